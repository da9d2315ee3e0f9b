//! `spec.schema` of a Topic, a Queue or an Exchange: the brokers check what is written to it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub const ARGUMENTS: [&str; 3] = ["x-schema-check", "x-schema-mode", "x-schema-subject"];
pub const CONFIGS: [&str; 4] = [
    "millrace.schema.check",
    "millrace.schema.mode",
    "millrace.schema.subject",
    "millrace.schema.key",
];

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SchemaCheck {
    /// Id: the value names a version of the subject. Payload: it also decodes with that version.
    pub check: Depth,
    /// Enforce refuses a value that fails. Observe only counts it.
    #[serde(default)]
    pub mode: Mode,
    /// The registry's subject. Absent: the object's name with the suffix -value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    pub subject: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TopicSchemaCheck {
    #[serde(flatten)]
    pub value: SchemaCheck,
    /// Checks keys too, by the subject with the topic's name and the suffix -key.
    #[serde(default)]
    pub key: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Depth {
    Id,
    Payload,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Mode {
    #[default]
    Enforce,
    Observe,
}

impl SchemaCheck {
    /// By the names of [`ARGUMENTS`].
    pub fn arguments(&self) -> impl Iterator<Item = (&'static str, String)> {
        self.named(&ARGUMENTS)
    }

    fn named(
        &self,
        names: &'static [&'static str],
    ) -> impl Iterator<Item = (&'static str, String)> {
        let words = [format!("{:?}", self.check), format!("{:?}", self.mode)]
            .map(|word| word.to_lowercase());
        names
            .iter()
            .copied()
            .zip(words.into_iter().chain(self.subject.clone()))
    }
}

impl TopicSchemaCheck {
    /// By the names of [`CONFIGS`].
    pub fn configs(&self) -> impl Iterator<Item = (String, String)> {
        let [.., key] = CONFIGS;
        let key = self.key.then(|| (key, "true".to_owned()));
        self.value
            .named(&CONFIGS)
            .chain(key)
            .map(|(name, value)| (name.to_owned(), value))
    }
}
