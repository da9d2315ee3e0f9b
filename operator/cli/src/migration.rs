//! What `export` and `convert` share: the brokers' verdict on declarations, and the way the result is printed.

use anyhow::{Result, ensure};
use api::admin::{Binding, ErrorBody, ExchangeSpec, QueueSpec, TopicSpec};
use broker::admin::DryRun;
use broker::queue::stream;
use operator_local::manifest::Manifests;
use operator_migrate::{self as migrate, Output};

use crate::manifests::BROKERS;
use crate::output;

/// Brokers with the default configuration, as `check` has them without a BrokerCluster.
pub(crate) struct Brokers(stream::Defaults);

impl Brokers {
    pub(crate) fn new() -> Result<Self> {
        let config = broker::Config::parse(&Manifests::default().broker_properties(), &[])?;
        Ok(Self(config.stream_defaults()))
    }
}

impl migrate::Brokers for Brokers {
    fn dry_run(&self) -> Box<dyn migrate::DryRun> {
        Box::new(Cluster(DryRun::new(self.0, BROKERS)))
    }

    fn stream_topic(&self, vhost: &str, queue: &str) -> String {
        stream::own_topic_name(vhost, queue)
    }
}

struct Cluster(DryRun);

impl migrate::DryRun for Cluster {
    fn topic(&mut self, name: &str, spec: TopicSpec) -> Result<(), ErrorBody> {
        self.0.topic(name, spec)
    }

    fn queue(&mut self, vhost: &str, name: &str, spec: &QueueSpec) -> Result<(), ErrorBody> {
        self.0.queue(vhost, name, spec)
    }

    fn exchange(&mut self, vhost: &str, name: &str, spec: &ExchangeSpec) -> Result<(), ErrorBody> {
        self.0.exchange(vhost, name, spec)
    }

    fn bind(&mut self, vhost: &str, source: &str, binding: Binding) -> Result<(), ErrorBody> {
        self.0.bind(vhost, source, binding)
    }
}

/// Prints the remarks to standard error.
///
/// # Errors
/// With `strict`, something is left out.
pub(crate) fn report(result: &Output, strict: bool) -> Result<()> {
    for remark in &result.remarks {
        output::note(&remark.to_string());
    }
    let left_out = result.left_out();
    ensure!(
        !strict || left_out == 0,
        "{left_out} left out, so --strict writes nothing"
    );
    Ok(())
}

/// Prints the manifests, and their number to standard error.
pub(crate) fn print(result: &Output) -> Result<()> {
    output::print(&result.manifests)?;
    let (resources, left_out) = (result.resources, result.left_out());
    let noun = if resources == 1 {
        "resource"
    } else {
        "resources"
    };
    output::note(&format!("{resources} {noun}; {left_out} left out"));
    Ok(())
}
