//! The verbs, and what `help` says about them.

use anyhow::{Result, anyhow};

use super::listing;
use crate::output::Lines;

/// Each verb with its arguments and its purpose.
#[rustfmt::skip]
const VERBS: [(&str, &str, &str); 52] = [
    ("add_user", "NAME PASSWORD", "Creates a user without tags and permissions."),
    ("add_vhost", "[--default-queue-type TYPE] NAME", "Creates a virtual host."),
    ("await_startup", "", "Succeeds if the management API answers."),
    ("change_password", "NAME PASSWORD", "Sets the password of a user."),
    ("clear_global_parameter", "NAME", "Deletes a parameter of the cluster."),
    ("clear_operator_policy", "[-p VHOST] NAME", "Deletes an operator policy."),
    ("clear_parameter", "[-p VHOST] COMPONENT NAME", "Deletes a parameter of a virtual host."),
    ("clear_permissions", "[-p VHOST] USER", "Revokes a user's access to a virtual host."),
    ("clear_policy", "[-p VHOST] NAME", "Deletes a policy."),
    ("clear_topic_permissions", "[-p VHOST] USER [EXCHANGE]", "Deletes a user's topic permissions, for one exchange or for all."),
    ("close_all_connections", "[-p VHOST] [--limit N] [--per-connection-delay MS] REASON", "Closes the AMQP connections of one virtual host, or of all."),
    ("close_all_user_connections", "USER REASON", "Closes the AMQP connections of a user."),
    ("close_connection", "PID REASON", "Closes one AMQP connection; list_connections pid shows its PID."),
    ("delete_queue", "[-p VHOST] [--if-empty] [--if-unused] NAME", "Deletes a queue and its messages."),
    ("delete_user", "NAME", "Deletes a user and closes its connections."),
    ("delete_vhost", "NAME", "Deletes a virtual host and everything in it."),
    ("export_definitions", "FILE (- is standard output)", "Writes the definitions of the cluster as JSON."),
    ("import_definitions", "[-p VHOST] FILE (- is standard input)", "Imports definitions. Those that name no virtual host go to VHOST."),
    ("list_bindings", "[-p VHOST] [COLUMN...]", "Lists the bindings of a virtual host."),
    ("list_channels", "[COLUMN...]", "Lists AMQP channels."),
    ("list_connections", "[COLUMN...]", "Lists the connections of AMQP, MQTT and STOMP clients."),
    ("list_consumers", "[-p VHOST] [COLUMN...]", "Lists the consumers of a virtual host."),
    ("list_exchanges", "[-p VHOST] [COLUMN...]", "Lists the exchanges of a virtual host."),
    ("list_global_parameters", "", "Lists the parameters of the cluster."),
    ("list_mqtt_connections", "[COLUMN...]", "Lists the MQTT connections without a WebSocket."),
    ("list_operator_policies", "[-p VHOST]", "Lists the operator policies of a virtual host."),
    ("list_parameters", "[-p VHOST]", "Lists the parameters of virtual hosts."),
    ("list_permissions", "[-p VHOST]", "Lists the permissions in a virtual host."),
    ("list_policies", "[-p VHOST]", "Lists the policies of a virtual host."),
    ("list_queues", "[-p VHOST] [COLUMN...]", "Lists the queues of a virtual host."),
    ("list_stomp_connections", "[COLUMN...]", "Lists STOMP connections."),
    ("list_topic_permissions", "[-p VHOST]", "Lists the topic permissions in a virtual host."),
    ("list_user_permissions", "USER", "Lists the permissions of a user."),
    ("list_users", "", "Lists users and their tags."),
    ("list_vhosts", "[COLUMN...]", "Lists virtual hosts."),
    ("list_web_mqtt_connections", "[COLUMN...]", "Lists the MQTT connections over a WebSocket."),
    ("ping", "", "Succeeds if the management API answers."),
    ("purge_queue", "[-p VHOST] NAME", "Deletes the ready messages of a queue."),
    ("set_disk_free_limit", "SIZE | mem_relative FACTOR", "Sets the free disk space below which this broker blocks AMQP publishers."),
    ("set_global_parameter", "NAME JSON", "Sets a parameter of the cluster."),
    ("set_operator_policy", "[-p VHOST] [--priority N] [--apply-to KIND] NAME PATTERN JSON", "Sets limits for the queues whose names match PATTERN. Users' policies cannot lift them."),
    ("set_parameter", "[-p VHOST] COMPONENT NAME JSON", "Sets a parameter of a virtual host."),
    ("set_permissions", "[-p VHOST] USER CONFIGURE WRITE READ", "Sets the patterns of the names that a user may configure, write to and read from."),
    ("set_policy", "[-p VHOST] [--priority N] [--apply-to KIND] NAME PATTERN JSON", "Sets arguments for the queues and exchanges whose names match PATTERN."),
    ("set_topic_permissions", "[-p VHOST] USER EXCHANGE WRITE READ", "Sets the patterns of the routing keys that a user may publish and bind with."),
    ("set_user_tags", "NAME [TAG...]", "Replaces the tags of a user."),
    ("set_vhost_limits", "[-p VHOST] JSON", "Sets max-connections and max-queues of a virtual host."),
    ("set_vm_memory_high_watermark", "FRACTION | absolute SIZE", "Sets the memory of messages above which this broker blocks AMQP publishers."),
    ("status", "", "Prints the overview of the cluster as JSON."),
    ("trace_off", "[-p VHOST]", "Clears the tracing flag of a virtual host."),
    ("trace_on", "[-p VHOST]", "Sets the tracing flag of a virtual host. The flag has no effect."),
    ("version", "", "Prints the version of RabbitMQ that the broker reports."),
 ];

const OPTIONS: &str = "\
Options of every verb:
  --formatter json|csv|table  How to print the result
  -q, --quiet                 Do not say what is being done
  -s, --silent                As --quiet, and print no table header
  -h, --help                  Describe the verb
";

pub(super) struct Help {
    verb: &'static str,
    arguments: &'static str,
    purpose: &'static str,
}

impl Help {
    /// # Errors
    /// The list of verbs, when `verb` is not among them.
    pub(super) fn of(verb: &str) -> Result<Self> {
        match VERBS.into_iter().find(|(known, ..)| *known == verb) {
            Some((verb, arguments, purpose)) => Ok(Self {
                verb,
                arguments,
                purpose,
            }),
            None => Err(with_verbs(&format!("'{verb}' is no verb"))),
        }
    }

    pub(super) fn usage(&self) -> String {
        let usage = format!("millrace amqpctl {} {}", self.verb, self.arguments);
        usage.trim_end().to_owned()
    }

    pub(super) fn text(&self) -> String {
        let mut text = format!("{}\n\nUsage: {}\n\n", self.purpose, self.usage());
        if let Some(list) = listing::of(self.verb) {
            text += &format!("Default columns: {}\n\n", list.columns.join(" "));
        }
        text + OPTIONS
    }
}

/// What `help` without a verb prints.
pub(super) fn overview() -> String {
    let verbs = verb_lines().collect::<Vec<_>>().join("\n");
    format!("Verbs (`millrace amqpctl help VERB` describes one):\n{verbs}\n\n{OPTIONS}")
}

/// An error that lists the verbs below `problem`.
pub(super) fn with_verbs(problem: &str) -> anyhow::Error {
    let head = [problem.to_owned(), "the verbs are:".to_owned()];
    anyhow!(Lines(head.into_iter().chain(verb_lines()).collect()))
}

fn verb_lines() -> impl Iterator<Item = String> {
    let lines = VERBS.into_iter();
    lines.map(|(verb, arguments, _)| format!("  {verb} {arguments}").trim_end().to_owned())
}
