//! Brokers for tests, and the output as values.

use std::path::Path;

use api::admin::{Binding, ErrorBody, ErrorCode, ExchangeSpec, QueueSpec, TopicSpec};
use serde_json::Value;

use super::{Brokers, DryRun, Output};
use operator_local::manifest::raw;

/// Refuses the name and the routing key `refused`.
pub(super) struct Lenient;

impl Brokers for Lenient {
    fn dry_run(&self) -> Box<dyn DryRun> {
        Box::new(Self)
    }

    fn stream_topic(&self, vhost: &str, queue: &str) -> String {
        format!("{vhost}.{queue}")
    }
}

impl DryRun for Lenient {
    fn topic(&mut self, name: &str, _: TopicSpec) -> Result<(), ErrorBody> {
        verdict(name)
    }

    fn queue(&mut self, _: &str, name: &str, _: &QueueSpec) -> Result<(), ErrorBody> {
        verdict(name)
    }

    fn exchange(&mut self, _: &str, name: &str, _: &ExchangeSpec) -> Result<(), ErrorBody> {
        verdict(name)
    }

    fn bind(&mut self, _: &str, _: &str, binding: Binding) -> Result<(), ErrorBody> {
        verdict(&binding.routing_key)
    }
}

fn verdict(name: &str) -> Result<(), ErrorBody> {
    if name != "refused" {
        return Ok(());
    }
    Err(ErrorBody {
        code: ErrorCode::Invalid,
        message: "not here".to_owned(),
        field: None,
    })
}

pub(super) fn values(yaml: &str) -> Vec<Value> {
    let documents = raw::parse(Path::new("out"), yaml).unwrap();
    documents.iter().map(raw::value).collect()
}

/// That field of each resource.
pub(super) fn each(output: &Output, pointer: &str) -> Value {
    let resources = values(&output.manifests).into_iter();
    resources
        .map(|resource| resource.pointer(pointer).cloned().unwrap_or_default())
        .collect()
}

/// Each remark begins with its line of `expected`.
#[track_caller]
pub(super) fn assert_remarks(output: &Output, expected: &[&str]) {
    let remarks: Vec<String> = output.remarks.iter().map(ToString::to_string).collect();
    let matches = remarks.iter().zip(expected).all(|(r, e)| r.starts_with(e));
    assert!(matches && remarks.len() == expected.len(), "{remarks:#?}");
}
