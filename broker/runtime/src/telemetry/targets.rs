//! Logger names that do not depend on the crate that holds the code.
//!
//! Users name loggers as modules of `broker`, such as `broker::kafka`, in `RUST_LOG` and in log lines. The target of a
//! log event is its real module path, such as `broker_kafka`. This module translates between the two.

/// A logger, and a module that belongs to it. The first row that matches a module names it.
const MODULES: [(&str, &str); 32] = [
    ("broker::admin", "broker_admin"),
    ("broker::amqp", "broker_amqp"),
    ("broker::amqp", "broker_auth"),
    ("broker::amqp", "broker_vhost"),
    ("broker::clock", "broker_runtime::clock"),
    ("broker::config", "broker_config"),
    ("broker::coordinator", "broker_coordinator"),
    ("broker::disk", "broker_runtime::disk"),
    ("broker::kafka", "broker_kafka"),
    ("broker::leaders", "broker_partition::leaders"),
    ("broker::management", "broker_management"),
    ("broker::metadata", "broker_metadata"),
    ("broker::net", "broker_net"),
    ("broker::partition", "broker_partition"),
    ("broker::peer", "broker_peer"),
    ("broker::queue", "broker_queue"),
    ("broker::queue::cache", "broker_queue_store::cache"),
    ("broker::queue::pack", "broker_queue_store::pack"),
    (
        "broker::queue::shared_store",
        "broker_queue_store::shared_store",
    ),
    ("broker::queue::store", "broker_queue_store::store"),
    ("broker::raft", "broker_raft"),
    ("broker::rebalancer", "broker_rebalancer"),
    ("broker::registry", "broker_registry"),
    ("broker::slow_sync", "broker_runtime::slow_sync"),
    ("broker::telemetry", "broker_runtime::telemetry"),
    ("broker::trim", "broker_runtime::trim"),
    ("broker_browser", "broker_messages"),
    ("broker_survey", "broker_stats"),
    ("machine::group", "broker_coordinator_machine"),
    ("operator::forward", "operator_plugin::forward"),
    ("operator::local", "operator_local"),
    ("operator::plugin::logs", "operator_plugin::logs"),
];

/// The logger of a log event's target, in two parts that are written one after the other.
pub fn logger(target: &str) -> (&str, &str) {
    let named = MODULES.iter().find_map(|(logger, module)| {
        let rest = target.strip_prefix(module)?;
        (rest.is_empty() || rest.starts_with("::")).then_some((*logger, rest))
    });
    named.unwrap_or((target, ""))
}

/// Adds to the directives of a log filter the same directives for the real module paths.
pub fn filter(directives: &str) -> String {
    let split = |directive| {
        let end = str::find(directive, ['[', '=']);
        str::split_at(directive, end.unwrap_or(directive.len()))
    };
    let mut given: Vec<(&str, &str)> = directives.split(',').map(split).collect();
    // A later directive replaces an earlier one with the same target, and the narrower logger must win.
    given.sort_by_key(|(target, _)| target.len());
    let mut all = vec![directives.to_owned()];
    for (target, level) in given.into_iter().filter(|(target, _)| !target.is_empty()) {
        // A filter matches by prefix.
        for (logger, module) in MODULES {
            if let Some(inside) = target.strip_prefix(logger) {
                all.push(format!("{module}{inside}{level}"));
            } else if logger.starts_with(target) {
                all.push(format!("{module}{level}"));
            }
        }
    }
    all.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_module_that_moved_keeps_its_released_logger() {
        for (module, released) in [
            ("broker_stats::remote", "broker_survey::remote"),
            ("broker_messages", "broker_browser"),
            ("operator_local::apply", "operator::local::apply"),
            ("operator_plugin::forward", "operator::forward"),
            ("operator_plugin::logs", "operator::plugin::logs"),
        ] {
            let (name, inside) = logger(module);
            assert_eq!(format!("{name}{inside}"), released);
            let directives = filter(&format!("warn,{released}=off"));
            assert_eq!(directives, format!("warn,{released}=off,{module}=off"));
        }
    }
}
