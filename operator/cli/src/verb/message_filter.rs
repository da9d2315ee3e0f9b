//! The flags that select the records of a topic or the messages of a queue.

use anyhow::{Result, ensure};
use api::admin::MessageFilter;

use super::key_value;

#[derive(clap::Args)]
pub(super) struct Conditions {
    /// Only messages with this key, decoded key or routing key
    #[arg(short, long)]
    key: Option<String>,
    /// Only messages with this header; may be repeated
    #[arg(short = 'H', long = "header", value_name = "KEY=VALUE", value_parser = key_value)]
    headers: Vec<(String, String)>,
    /// Only messages with this text in the body or in the decoded body
    #[arg(long)]
    text: Option<String>,
    /// Only messages with this value in the decoded body, such as customer.id=7; may be repeated
    #[arg(long = "field", value_name = "PATH=VALUE", value_parser = key_value)]
    fields: Vec<(String, String)>,
}

impl Conditions {
    pub(super) fn with_key_fields(
        self,
        key_fields: Vec<(String, String)>,
    ) -> Result<MessageFilter> {
        let given = self.headers.len() + self.fields.len() + key_fields.len();
        let filter = MessageFilter {
            key: self.key,
            key_fields: key_fields.into_iter().collect(),
            headers: self.headers.into_iter().collect(),
            text: self.text,
            fields: self.fields.into_iter().collect(),
        };
        ensure!(
            filter.headers.len() + filter.fields.len() + filter.key_fields.len() == given,
            "a header or a field is named twice; a filter takes one value for each"
        );
        Ok(filter)
    }
}
