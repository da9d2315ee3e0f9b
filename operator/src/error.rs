//! What makes a reconcile fail, and how its status tells of that.

use crds::condition::Summary;

use crate::plan::Refusal;

/// Reason of the condition when the API server answers a request with an error.
pub(crate) const API_SERVER_REFUSED: &str = "ApiServerRefused";

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("the API server refused to {doing}")]
    Kube {
        doing: &'static str,
        #[source]
        source: Box<kube::Error>,
    },
    #[error("the brokers could not {doing}")]
    Brokers {
        doing: &'static str,
        #[source]
        source: Box<api::client::Error>,
    },
    #[error("no broker of cluster {0} can be reached")]
    NoBroker(String),
    #[error("the object has no {0}")]
    Incomplete(&'static str),
    #[error("a built object cannot be serialised")]
    Serialise(#[from] serde_json::Error),
    #[error("the reconcile panicked")]
    Panicked(#[from] tokio::task::JoinError),
    /// The user has to change the resource, or an object that is in its way.
    #[error("{message}")]
    Stalled {
        reason: &'static str,
        message: String,
    },
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        Self::Stalled {
            reason: refusal.reason,
            // The name is the one field outside the spec, and its message says so.
            message: match refusal.field {
                "name" => refusal.message,
                _ => refusal.to_string(),
            },
        }
    }
}

impl Error {
    /// Label of the error metric.
    pub(crate) fn label(&self) -> &'static str {
        match self {
            Self::Kube { .. } => "kubernetes",
            Self::Brokers { .. } | Self::NoBroker(_) => "brokers",
            Self::Incomplete(_) | Self::Serialise(_) | Self::Panicked(_) | Self::Stalled { .. } => {
                "object"
            }
        }
    }

    /// The API server's answer, if it gave one.
    pub(crate) fn answer(&self) -> Option<&kube::core::Status> {
        match self {
            Self::Kube { source, .. } => match &**source {
                kube::Error::Api(answer) => Some(answer),
                _ => None,
            },
            _ => None,
        }
    }

    /// Whether an object changed between its read and a write. The next reconcile reads it again.
    pub(crate) fn is_conflict(&self) -> bool {
        self.answer().is_some_and(|answer| answer.code == 409)
    }

    /// The state of a resource whose reconcile failed with this error.
    pub(crate) fn summary(&self) -> Summary {
        let message = self.chain();
        let (reason, stalled) = match (self, self.answer()) {
            (Self::Stalled { reason, .. }, _) => (*reason, true),
            _ if self.is_conflict() => ("Retrying", false),
            (_, Some(answer)) => (API_SERVER_REFUSED, matches!(answer.code, 400 | 403 | 422)),
            (Self::Brokers { .. } | Self::NoBroker(_), _) => ("BrokersUnavailable", false),
            _ => ("ReconcileFailed", false),
        };
        if stalled {
            let reason = reason.to_owned();
            Summary::Stalled { reason, message }
        } else {
            Summary::Reconciling { reason, message }
        }
    }

    /// The error and its causes in one line.
    pub(crate) fn chain(&self) -> String {
        if let Some(answer) = self.answer() {
            return format!("{self}: {}", answer.message);
        }
        let mut text = self.to_string();
        let mut cause: Option<&dyn std::error::Error> = std::error::Error::source(self);
        while let Some(e) = cause {
            text.push_str(": ");
            text.push_str(&e.to_string());
            cause = e.source();
        }
        text
    }
}

/// Says what was being done when a call failed.
pub(crate) trait Doing<T> {
    fn doing(self, what: &'static str) -> Result<T, Error>;
}

impl<T> Doing<T> for Result<T, kube::Error> {
    fn doing(self, doing: &'static str) -> Result<T, Error> {
        self.map_err(|source| Error::Kube {
            doing,
            source: Box::new(source),
        })
    }
}

impl<T> Doing<T> for Result<T, api::client::Error> {
    fn doing(self, doing: &'static str) -> Result<T, Error> {
        self.map_err(|source| Error::Brokers {
            doing,
            source: Box::new(source),
        })
    }
}

/// `None` for what is not there.
pub fn found<T>(answer: Result<T, api::client::Error>) -> Result<Option<T>, api::client::Error> {
    match answer {
        Ok(object) => Ok(Some(object)),
        Err(e) if e.is_not_found() => Ok(None),
        Err(e) => Err(e),
    }
}
