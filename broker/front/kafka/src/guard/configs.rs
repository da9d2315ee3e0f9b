//! APIs for configs: the type of each resource decides which ACL counts.

use kafka_wire::messages::{alter_configs, describe_configs, incremental_alter_configs};
use machine::access::acl::{CLUSTER, Operation, ResourceType};
use machine::routing::checks;

use super::{CLUSTER_DENIED, GROUP_DENIED, Guard, TOPIC_DENIED, denied_text, take_denied};
use crate::configs::resource_type::{GROUP, TOPIC};
use crate::dispatch::{Answer, Call, Serve as _};
use crate::session::Rights;

/// The resource of the ACL, and the code of a denial. Brokers, loggers and client metrics belong to the cluster.
fn guarded(kind: i8, name: &str) -> (ResourceType, &str, i16) {
    match kind {
        TOPIC => (ResourceType::Topic, name, TOPIC_DENIED),
        GROUP => (ResourceType::Group, name, GROUP_DENIED),
        _ => (ResourceType::Cluster, CLUSTER, CLUSTER_DENIED),
    }
}

/// A check tells producers of its subject's schemas, and bounds the versions that the subject may get.
pub(super) fn may_name_subjects<'a>(
    rights: &Rights,
    topic: &str,
    configs: impl Iterator<Item = (&'a str, Option<&'a str>)>,
) -> bool {
    let mut named = configs.filter_map(|(key, value)| checks::foreign_topic(topic, key, value));
    named.all(|named| rights.may(Operation::Describe, ResourceType::Topic, named))
}

impl Guard for describe_configs::Request {
    async fn guard(mut self, call: Call) -> Answer<Self::Response> {
        let rights = call.rights();
        let denied = take_denied(&mut self.resources, |asked| {
            let (resource, name, _) = guarded(asked.resource_type, &asked.resource_name);
            rights.may(Operation::DescribeConfigs, resource, name)
        });
        let denied = denied
            .into_iter()
            .map(|asked| describe_configs::DescribeConfigsResult {
                error_code: guarded(asked.resource_type, "").2,
                error_message: denied_text(),
                resource_type: asked.resource_type,
                resource_name: asked.resource_name,
                configs: Vec::new(),
            });
        self.serve(call)
            .await
            .amend(|response| response.results.extend(denied))
    }
}

macro_rules! alters {
    ($($api:ident),+) => {$(
        impl Guard for $api::Request {
            async fn guard(mut self, call: Call) -> Answer<Self::Response> {
                let rights = call.rights();
                let denied = take_denied(&mut self.resources, |asked| {
                    let (resource, name, _) = guarded(asked.resource_type, &asked.resource_name);
                    let configs = asked.configs.iter().filter(|_| asked.resource_type == TOPIC);
                    let configs = configs.map(|one| (&*one.name, one.value.as_deref()));
                    may_name_subjects(&rights, name, configs)
                        && rights.may_change::<Self>(Operation::AlterConfigs, resource, name)
                });
                let denied = denied.into_iter().map(|asked| $api::AlterConfigsResourceResponse {
                    error_code: guarded(asked.resource_type, "").2,
                    error_message: denied_text(),
                    resource_type: asked.resource_type,
                    resource_name: asked.resource_name,
                });
                let answer = self.serve(call).await;
                answer.amend(|response| response.responses.extend(denied))
            }
        }
    )+};
}

alters!(alter_configs, incremental_alter_configs);
