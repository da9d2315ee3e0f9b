//! The one error of the crate.

use std::fmt::Display;
use std::io;
use std::sync::Arc;

use uuid::Uuid;

const MISSING: &str = "missing";

/// One sentence with the cause and the fix. It never contains a credential.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub struct Error {
    text: Arc<str>,
    /// The path of a missing or damaged object, and what is wrong with it.
    damage: Option<Arc<(String, String)>>,
    is_misfit: bool,
}

impl Error {
    pub fn new(text: impl Into<Arc<str>>) -> Self {
        let text = text.into();
        Self {
            text,
            damage: None,
            is_misfit: false,
        }
    }

    pub(crate) fn misfit(text: String) -> Self {
        Self {
            is_misfit: true,
            ..Self::new(text)
        }
    }

    pub(crate) fn missing(object: &dyn Display) -> Self {
        Self::of_object(object, MISSING)
    }

    /// `how` says what is wrong with the object.
    pub fn damaged(object: &dyn Display, how: &str) -> Self {
        Self::of_object(object, &format!("damaged ({how})"))
    }

    /// The error with this [`Self::object`] and this [`Self::finding`].
    pub fn of_object(object: &dyn Display, state: &str) -> Self {
        let text = format!(
            "the object {object} is {state}: put it back from a copy of the store, or use a point that `millrace backup verify` finds restorable"
        );
        Self {
            damage: Some(Arc::new((object.to_string(), state.to_owned()))),
            ..Self::new(text)
        }
    }

    /// Whether the store has answered, and a selector fits no timeline or several. Waiting will hardly help then.
    pub fn is_misfit(&self) -> bool {
        self.is_misfit
    }

    /// Whether an object is missing or damaged. Another try will not help then.
    pub fn is_damage(&self) -> bool {
        self.damage.is_some()
    }

    /// Whether an object is missing. Every object is while the folder of a store is not mounted.
    pub fn is_missing(&self) -> bool {
        self.is_damage() && self.finding().starts_with(MISSING)
    }

    /// The path of the missing or damaged object, below the store's URL.
    pub fn object(&self) -> Option<&str> {
        self.damage.as_deref().map(|(object, _)| object.as_str())
    }

    /// The timeline of that object.
    pub fn timeline(&self) -> Option<Uuid> {
        Uuid::try_parse(self.object()?.split_once('/')?.0).ok()
    }

    /// The same damage, with a remark on the object.
    pub(crate) fn noting(self, remark: &str) -> Self {
        match self.damage.as_deref() {
            Some((object, how)) => Self::of_object(object, &format!("{how}, {remark}")),
            None => self,
        }
    }

    /// The state of that object, in a few words.
    pub fn finding(&self) -> &str {
        self.damage
            .as_deref()
            .map_or(&*self.text, |(_, how)| how.as_str())
    }
}

impl From<Error> for io::Error {
    fn from(error: Error) -> Self {
        let kind = if error.is_damage() {
            io::ErrorKind::InvalidData
        } else {
            io::ErrorKind::Other
        };
        Self::new(kind, error)
    }
}

/// Separates damage, which a caller may be able to work around, from the failure of a request.
pub(crate) fn apart<T>(result: Result<T, Error>) -> Result<Result<T, Error>, Error> {
    match result {
        Err(error) if !error.is_damage() => Err(error),
        result => Ok(result),
    }
}

/// `None` for a missing or damaged object.
pub fn sound<T>(read: Result<T, Error>) -> Result<Option<T>, Error> {
    apart(read).map(Result::ok)
}
