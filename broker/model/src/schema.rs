//! Formats and compatibility levels of schemas. The serialized names are those of Confluent's REST API.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Format {
    #[default]
    Avro,
    Protobuf,
    Json,
}

/// Which versions of a subject must be able to read each other's data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Compatibility {
    None,
    #[default]
    Backward,
    BackwardTransitive,
    Forward,
    ForwardTransitive,
    Full,
    FullTransitive,
}

/// How JSON Schemas and the numbers of Protobuf schemas are compared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Policy {
    /// The reader must accept every value that the writer's schema allows.
    #[default]
    Strict,
    /// The writer is assumed to send only the properties that it names.
    Lenient,
    /// As `Strict`, and a Protobuf number that leaves a schema stays reserved. Needs level 10.
    NoReuse,
}

impl Compatibility {
    /// Whether a new version must read the data of earlier ones.
    pub fn is_backward(self) -> bool {
        !matches!(self, Self::None | Self::Forward | Self::ForwardTransitive)
    }

    /// Whether earlier versions must read the data of a new one.
    pub fn is_forward(self) -> bool {
        !matches!(self, Self::None | Self::Backward | Self::BackwardTransitive)
    }

    /// How many of the latest versions a new one is compared with.
    pub fn versions_compared(self) -> usize {
        match self {
            Self::None => 0,
            Self::Backward | Self::Forward | Self::Full => 1,
            Self::BackwardTransitive | Self::ForwardTransitive | Self::FullTransitive => usize::MAX,
        }
    }
}
