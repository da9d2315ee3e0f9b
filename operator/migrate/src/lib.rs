//! Manifests for what exists already: the objects of a live cluster ([`export`]), and the resources of Strimzi, the
//! resources of RabbitMQ's topology operator and RabbitMQ's definitions ([`convert`]). [`container`] configures a broker
//! from the variables of Kafka's and RabbitMQ's images.
//!
//! ```text
//! export ──┐                                                       ┌─ manifests
//!          ├─ draft ─────── assembly: verdict, name, spec, yaml ───┤
//! convert ─┘  broker terms                                         └─ remarks
//! ```
//!
//! Each manifest is read back before it is printed. It must pass admission and declare exactly the object of its draft.
//! An object that fails is left out with a [`Remark`].
#![forbid(unsafe_code)]

pub mod container;
pub mod convert;
pub mod export;

mod assembly;
mod draft;
mod editor;
mod name;
mod protection;
mod rabbitmq_conf;
mod read_back;
mod remark;
mod spec;
#[cfg(test)]
mod testing;
mod yaml;

use api::admin::{Binding, ErrorBody, ExchangeSpec, QueueSpec, TopicSpec};
use crds::deletion::DeletionPolicy;

pub use editor::Editor;
pub use name::{parse_cluster, parse_namespace};
pub use remark::{Remark, Severity};

/// The cluster of a resource when neither the user nor the input names one.
pub const CLUSTER_DEFAULT: &str = "main";

/// The policies that every kind has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
#[value(rename_all = "PascalCase")]
pub enum Deletion {
    Retain,
    Delete,
}

impl From<Deletion> for DeletionPolicy {
    fn from(deletion: Deletion) -> Self {
        match deletion {
            Deletion::Retain => Self::Retain,
            Deletion::Delete => Self::Delete,
        }
    }
}

/// The result of an export or a conversion.
#[derive(Debug, Default)]
pub struct Output {
    /// YAML documents, sorted by cluster, kind, virtual host and name.
    pub manifests: String,
    pub resources: usize,
    /// The names that the brokers have for the objects of those resources.
    pub objects: std::collections::BTreeSet<String>,
    pub remarks: Vec<Remark>,
}

impl Output {
    /// Number of objects and settings that the output lacks.
    #[must_use]
    pub fn left_out(&self) -> usize {
        let remarks = self.remarks.iter();
        remarks.filter(|r| r.severity == Severity::LeftOut).count()
    }
}

/// The brokers' verdict on declarations, on one cluster in memory. This crate cannot depend on the brokers.
pub trait DryRun {
    fn topic(&mut self, name: &str, spec: TopicSpec) -> Result<(), ErrorBody>;
    fn queue(&mut self, vhost: &str, name: &str, spec: &QueueSpec) -> Result<(), ErrorBody>;
    fn exchange(&mut self, vhost: &str, name: &str, spec: &ExchangeSpec) -> Result<(), ErrorBody>;
    fn bind(&mut self, vhost: &str, source: &str, binding: Binding) -> Result<(), ErrorBody>;
}

/// What only the brokers' code knows.
pub trait Brokers {
    /// A new, empty cluster.
    fn dry_run(&self) -> Box<dyn DryRun>;
    /// The topic that a stream without `x-topic` makes for itself.
    fn stream_topic(&self, vhost: &str, queue: &str) -> String;
}
