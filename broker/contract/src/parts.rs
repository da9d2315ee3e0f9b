//! A record or a message, as far as checks read it.

use std::borrow::Cow;

use model::batch::{Record, View};

#[derive(Clone, Debug, Default)]
pub struct Parts<'a> {
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    /// The AMQP property. A record has the header `content-type` in its place.
    pub content_type: Option<&'a [u8]>,
    /// Values that are not bytes are given as text.
    pub headers: Vec<(&'a [u8], Cow<'a, [u8]>)>,
}

impl<'a> Parts<'a> {
    pub fn of(record: &'a Record) -> Self {
        let headers = record
            .headers
            .iter()
            .filter_map(|(name, value)| Some((&**name, value.as_deref()?.into())));
        Self {
            key: record.key.as_deref(),
            value: record.value.as_deref(),
            content_type: None,
            headers: headers.collect(),
        }
    }

    /// Keeps the memory of the headers.
    #[inline]
    pub fn set_record(&mut self, record: &View<'a>) {
        (self.key, self.value) = (record.key(), record.value());
        self.headers.clear();
        record.each_header(|name, value| {
            self.headers.extend(value.map(|value| (name, value.into())))
        });
    }

    /// The last header of a name counts, as in Kafka's clients.
    #[inline]
    pub(crate) fn header(&self, name: &str) -> Option<&[u8]> {
        self.headers
            .iter()
            .rfind(|(own, _)| *own == name.as_bytes())
            .map(|(_, value)| &**value)
    }
}
