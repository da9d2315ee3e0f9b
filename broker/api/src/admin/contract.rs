//! Event contracts.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ContractSpec {
    /// Of its exchanges and queues, and of the queues of its consumers.
    pub vhost: String,
    pub topics: Vec<String>,
    pub exchanges: Vec<String>,
    pub queues: Vec<String>,
    /// Publishes that break the contract are only counted.
    pub observe: bool,
    pub source_prefixes: Vec<String>,
    pub types: Vec<String>,
    /// `subject`, `occurredAt`.
    pub optional: Vec<String>,
    pub subject: Option<String>,
    pub consumers: Vec<ConsumerSpec>,
}

/// With neither a queue nor a group, the consumer uses HTTP.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ConsumerSpec {
    pub name: String,
    pub result_version: u32,
    pub accepts: Vec<i32>,
    pub reads: Vec<String>,
    pub queue: Option<String>,
    pub group: Option<ConsumerGroupSpec>,
    pub external: bool,
    pub refuse_renamed: bool,
    pub keep_ms: i64,
    pub receipts_max: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConsumerGroupSpec {
    pub id: String,
    pub from: String,
    pub inbox: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Contract {
    pub name: String,
    pub spec: ContractSpec,
    /// The newest version of the subject.
    pub newest_version: Option<i32>,
    /// The ids of the consumers that do not accept it.
    pub behind: Vec<String>,
    /// The objects that it names and the cluster lacks, as in `queue 'orders'`.
    #[serde(default)]
    pub absent: Vec<String>,
    /// One sentence for each field that a consumer reads and that one of its accepted versions has dropped.
    #[serde(default)]
    pub warnings: Vec<String>,
}

impl Default for ContractSpec {
    fn default() -> Self {
        Self {
            vhost: "/".to_owned(),
            topics: Vec::new(),
            exchanges: Vec::new(),
            queues: Vec::new(),
            observe: false,
            source_prefixes: Vec::new(),
            types: Vec::new(),
            optional: Vec::new(),
            subject: None,
            consumers: Vec::new(),
        }
    }
}

impl Default for ConsumerSpec {
    fn default() -> Self {
        Self {
            name: String::new(),
            result_version: 1,
            accepts: Vec::new(),
            reads: Vec::new(),
            queue: None,
            group: None,
            external: false,
            refuse_renamed: false,
            keep_ms: 7 * 86_400_000,
            receipts_max: 100_000_000,
        }
    }
}
