//! Addresses of pages. All are relative, so they work under any path prefix.

use std::fmt;

use crate::input::Input;

/// Names go in the query, because a queue may be called `..`.
#[derive(Clone, Debug)]
pub(crate) struct Link {
    path: &'static str,
    query: Vec<(String, String)>,
}

impl Link {
    pub(crate) fn to(path: &'static str) -> Self {
        Self {
            path,
            query: Vec::new(),
        }
    }

    /// Replaces a parameter. An empty value removes it.
    pub(crate) fn with(self, name: &str, value: impl fmt::Display) -> Self {
        let (mut link, value) = (self.without(&[name]), value.to_string());
        if !value.is_empty() {
            link.query.push((name.to_owned(), value));
        }
        link
    }

    pub(crate) fn with_all(self, input: &Input) -> Self {
        input
            .fields
            .iter()
            .fold(self, |link, (name, value)| link.with(name, value))
    }

    pub(crate) fn without(mut self, names: &[&str]) -> Self {
        self.query
            .retain(|(name, _)| !names.contains(&name.as_str()));
        self
    }

    /// Another page with the same query.
    pub(crate) fn at(self, path: &'static str) -> Self {
        Self { path, ..self }
    }

    pub(crate) fn path(&self) -> &'static str {
        if self.path.is_empty() {
            "./"
        } else {
            self.path
        }
    }

    pub(crate) fn query(&self) -> String {
        form_urlencoded::Serializer::new(String::new())
            .extend_pairs(&self.query)
            .finish()
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}{}{}",
            self.path(),
            if self.query.is_empty() { "" } else { "?" },
            self.query()
        )
    }
}
