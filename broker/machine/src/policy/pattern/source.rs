//! The text of a stored pattern, with the dialect in which it was stored.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Pattern;
use crate::metadata::feature::Level;

/// A pattern that is stored from this level on is PCRE.
pub const PCRE_LEVEL: Level = Level(10);

/// Commands carry `Plain`. Only the metadata machine makes `Pcre`.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Source {
    Plain(Arc<str>),
    Pcre { pcre: Arc<str> },
}

impl Source {
    /// The form in which the image stores this pattern in place of `known`. An unchanged text keeps its dialect.
    #[must_use]
    pub fn stored(&self, known: Option<&Self>, level: Level) -> Self {
        match known {
            Some(known) if known == self => known.clone(),
            _ if level >= PCRE_LEVEL => Self::Pcre {
                pcre: Arc::from(&**self),
            },
            _ => self.clone(),
        }
    }

    /// # Errors
    /// The text says what is wrong with the pattern.
    pub fn compile(&self) -> Result<Pattern, String> {
        self.compile_as(self)
    }

    /// Reads another text in the dialect of this one.
    pub(crate) fn compile_as(&self, text: &str) -> Result<Pattern, String> {
        match self {
            Self::Plain(_) => Pattern::before_pcre(text),
            Self::Pcre { .. } => Pattern::new(text),
        }
    }
}

/// By the text, so that a requested pattern equals the stored one.
impl PartialEq for Source {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Deref for Source {
    type Target = str;

    fn deref(&self) -> &str {
        let (Self::Plain(text) | Self::Pcre { pcre: text }) = self;
        text
    }
}

impl From<&str> for Source {
    fn from(text: &str) -> Self {
        Self::Plain(text.into())
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self)
    }
}
