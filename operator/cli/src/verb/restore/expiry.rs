//! Describes what the end of a restored cluster's hold lets expire.

use std::collections::BTreeMap;

use anyhow::Result;
use api::admin::{BrokerConfig, Figures, Named, Topic, Trim, TrimBefore};
use api::client::Admin;

use super::super::{cluster, topic};
use crate::output::counted;

/// Retention deletes whole segments, so the counts are upper bounds.
pub(super) async fn describe(admin: &Admin) -> Result<String> {
    let (defaults, figures) = (
        admin.broker_configs(None).await?,
        cluster::figures(admin).await,
    );
    let (figures, mut losses) = (figures.unwrap_or_default(), Named::default());
    for topic in admin.topics().await?.iter().filter(|of| !of.internal) {
        if let Some(loss) = of_topic(admin, topic, &defaults, &figures).await {
            losses.add(|| loss);
        }
    }
    for vhost in admin.vhosts().await? {
        for queue in admin.queues(&vhost).await? {
            let ready = queue.ready.filter(|count| *count > 0);
            if ready.is_some() && is_expiring(admin, &vhost, &queue.name).await? {
                let (messages, name) = (counted(ready, "message"), queue.name);
                losses.add(|| format!("up to {messages} of queue '{name}' in vhost '{vhost}'"));
            }
        }
    }
    let rest = "messages and offsets that are past their own expiry";
    Ok(match losses.count {
        0 => format!("only {rest}"),
        _ => format!("{losses}; also {rest}"),
    })
}

async fn of_topic(
    admin: &Admin,
    topic: &Topic,
    defaults: &[BrokerConfig],
    figures: &Figures,
) -> Option<String> {
    let (name, configs) = (&topic.name, topic::effective_configs(topic, defaults));
    configs
        .get("cleanup.policy")
        .filter(|policy| policy.contains("delete"))?;
    if let Some(retention_ms) = bound(&configs, "retention.ms") {
        let before_ms = jiff::Timestamp::now()
            .as_millisecond()
            .saturating_sub_unsigned(retention_ms);
        let trim = Trim {
            before: TrimBefore::TimeMs(before_ms.max(0)),
            partition: None,
            dry_run: true,
        };
        let Ok(partitions) = admin.trim_topic(name, &trim).await else {
            return Some(format!("any old records of topic '{name}'"));
        };
        let expired: u64 = partitions
            .iter()
            .map(|of| of.new_start.abs_diff(of.old_start))
            .sum();
        let all: u64 = partitions
            .iter()
            .map(|of| of.end.abs_diff(of.old_start))
            .sum();
        if expired > 0 {
            return Some(format!(
                "up to {expired} of {} of topic '{name}'",
                counted(all, "record")
            ));
        }
    }
    // One partition may have all the bytes.
    let is_larger = |bytes_max| {
        figures
            .topics
            .get(name)
            .is_none_or(|of| of.bytes.max(topic.tiered_bytes.unwrap_or(0)) > bytes_max)
    };
    bound(&configs, "retention.bytes")
        .is_some_and(is_larger)
        .then(|| format!("the records of topic '{name}' beyond its retention.bytes"))
}

/// `None` for no bound, which is -1.
fn bound(configs: &BTreeMap<&str, String>, key: &str) -> Option<u64> {
    configs.get(key)?.trim().parse().ok()
}

async fn is_expiring(admin: &Admin, vhost: &str, queue: &str) -> Result<bool> {
    let settings = admin.queue_details(vhost, queue).await?.settings;
    let is_expiry = |name: &str| matches!(name.trim_start_matches("x-"), "message-ttl" | "expires");
    Ok(settings.iter().any(|of| is_expiry(&of.name)))
}
