//! Verbs that list: where the rows come from, and their columns.

use anyhow::{Result, bail};
use serde_json::Value;

use super::formatter::Formatter;
use super::management::Management;
use super::words::Words;
use crate::output;

pub(super) struct List {
    verb: &'static str,
    path: &'static str,
    /// Whether it is of one virtual host.
    is_within: bool,
    /// What is told before it.
    title: &'static str,
    pub(super) columns: &'static [&'static str],
}

const LISTS: [List; 18] = [
    List {
        verb: "list_bindings",
        path: "bindings",
        is_within: true,
        title: "bindings",
        columns: &[
            "source_name",
            "source_kind",
            "destination_name",
            "destination_kind",
            "routing_key",
            "arguments",
        ],
    },
    List {
        verb: "list_channels",
        path: "channels",
        is_within: false,
        title: "channels",
        columns: &["name", "user", "consumer_count", "messages_unacknowledged"],
    },
    List {
        verb: "list_connections",
        path: "connections",
        is_within: false,
        title: "connections",
        columns: &["user", "peer_host", "peer_port", "state"],
    },
    List {
        verb: "list_consumers",
        path: "consumers",
        is_within: true,
        title: "consumers",
        columns: &[
            "queue_name",
            "channel_name",
            "consumer_tag",
            "ack_required",
            "prefetch_count",
            "active",
            "arguments",
        ],
    },
    List {
        verb: "list_exchanges",
        path: "exchanges",
        is_within: true,
        title: "exchanges",
        columns: &["name", "type"],
    },
    List {
        verb: "list_global_parameters",
        path: "global-parameters",
        is_within: false,
        title: "global runtime parameters",
        columns: &["name", "value"],
    },
    List {
        verb: "list_mqtt_connections",
        path: "connections",
        is_within: false,
        title: "MQTT connections",
        columns: &["client_id", "conn_name"],
    },
    List {
        verb: "list_operator_policies",
        path: "operator-policies",
        is_within: true,
        title: "operator policy overrides",
        columns: POLICY,
    },
    List {
        verb: "list_parameters",
        path: "parameters",
        is_within: false,
        title: "runtime parameters",
        columns: &["vhost", "component", "name", "value"],
    },
    List {
        verb: "list_permissions",
        path: "permissions",
        is_within: true,
        title: "permissions",
        columns: &["user", "configure", "write", "read"],
    },
    List {
        verb: "list_policies",
        path: "policies",
        is_within: true,
        title: "policies",
        columns: POLICY,
    },
    List {
        verb: "list_queues",
        path: "queues",
        is_within: true,
        title: "queues",
        columns: &["name", "messages"],
    },
    List {
        verb: "list_stomp_connections",
        path: "connections",
        is_within: false,
        title: "STOMP connections",
        columns: &["conn_name", "user"],
    },
    List {
        verb: "list_topic_permissions",
        path: "topic-permissions",
        is_within: true,
        title: "topic permissions",
        columns: &["user", "exchange", "write", "read"],
    },
    List {
        verb: "list_user_permissions",
        path: "permissions",
        is_within: false,
        title: "permissions of the user",
        columns: &["vhost", "configure", "write", "read"],
    },
    List {
        verb: "list_users",
        path: "users",
        is_within: false,
        title: "users",
        columns: &["user", "tags"],
    },
    List {
        verb: "list_vhosts",
        path: "vhosts",
        is_within: false,
        title: "vhosts",
        columns: &["name"],
    },
    List {
        verb: "list_web_mqtt_connections",
        path: "connections",
        is_within: false,
        title: "Web MQTT connections",
        columns: &["client_id", "conn_name"],
    },
];

const POLICY: &[&str] = &[
    "vhost",
    "name",
    "pattern",
    "apply-to",
    "definition",
    "priority",
];

pub(super) fn of(verb: &str) -> Option<&'static List> {
    LISTS.iter().find(|list| list.verb == verb)
}

/// Commas separate columns too, as in `rabbitmqctl`.
fn columns_of<'a>(arguments: &[&'a str]) -> Vec<&'a str> {
    let columns = arguments.iter().flat_map(|argument| argument.split(','));
    columns
        .map(str::trim)
        .filter(|column| !column.is_empty())
        .collect()
}

impl List {
    pub(super) async fn print(
        &self,
        management: &Management,
        arguments: &[&str],
        words: &Words,
    ) -> Result<()> {
        let vhost = words.vhost();
        words.say(&match self.is_within {
            true => format!("Listing {} for vhost {vhost} ...", self.title),
            false => format!("Listing {} ...", self.title),
        })?;
        let (path, arguments) = self.path(vhost, arguments)?;
        let all = management.get(&path).await?;
        let named = columns_of(arguments);
        let columns = if named.is_empty() {
            self.columns
        } else {
            &named
        };
        let is_bare = words.has("silent") || words.has("bare");
        output::print(&self.text(&all, columns, words.formatter, is_bare)?)
    }

    /// Where it is, and what is left of the arguments.
    fn path<'a>(
        &self,
        vhost: &'a str,
        arguments: &'a [&'a str],
    ) -> Result<(Vec<&'a str>, &'a [&'a str])> {
        let path = match (self.verb, self.path, arguments) {
            ("list_user_permissions", _, [user]) => {
                return Ok((vec!["users", user, "permissions"], &[]));
            }
            ("list_user_permissions", ..) => bail!("name one user"),
            (_, "permissions", _) => vec!["vhosts", vhost, "permissions"],
            (_, "topic-permissions", _) => vec!["vhosts", vhost, "topic-permissions"],
            (_, path, _) if self.is_within => vec![path, vhost],
            (_, path, _) => vec![path],
        };
        Ok((path, arguments))
    }

    fn text(
        &self,
        all: &Value,
        columns: &[&str],
        formatter: Formatter,
        is_bare: bool,
    ) -> Result<String> {
        let all = all.as_array().into_iter().flatten();
        let all = Vec::from_iter(all.filter(|item| self.has(item)));
        for column in columns {
            if !all.is_empty() && all.iter().all(|item| self.field(item, column).is_none()) {
                bail!("{} have no '{column}'", self.title);
            }
        }
        let row = |item: &Value| -> Vec<Value> {
            let fields = columns.iter().map(|column| self.field(item, column));
            fields.map(Option::unwrap_or_default).collect()
        };
        let rows: Vec<_> = all.into_iter().map(row).collect();
        formatter.rows(columns, &rows, !is_bare)
    }

    /// The lists of RabbitMQ's plugins have the connections of one protocol each.
    fn has(&self, item: &Value) -> bool {
        let protocol = item["protocol"].as_str().unwrap_or_default();
        match self.verb {
            "list_mqtt_connections" => protocol.starts_with("MQTT"),
            "list_web_mqtt_connections" => protocol.starts_with("Web MQTT"),
            "list_stomp_connections" => protocol.contains("STOMP"),
            _ => true,
        }
    }

    /// Some columns have another name in the API.
    fn field(&self, item: &Value, column: &str) -> Option<Value> {
        let field = match (self.path, column) {
            ("bindings", "source_kind") => return Some("exchange".into()),
            ("bindings", "source_name") => "source",
            ("bindings", "destination_name") => "destination",
            ("bindings", "destination_kind") => "destination_type",
            ("consumers", "queue_name") => return item.pointer("/queue/name").cloned(),
            ("consumers", "channel_name" | "channel_pid") => {
                return item.pointer("/channel_details/name").cloned();
            }
            ("connections", "conn_name") => "name",
            ("connections", "client_id") => {
                return Some(item["client_properties"]["client_id"].clone());
            }
            ("users", "user") => "name",
            (_, column) => column,
        };
        item.get(field).cloned()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Formatter::Table;

    #[test]
    fn the_list_of_a_plugin_has_only_its_protocol() {
        let all = ["AMQP 0-9-1", "MQTT 5-0", "Web MQTT 3-1-1", "Web STOMP 1.2"].map(
            |protocol| json!({ "protocol": protocol, "client_properties": { "client_id": "d" } }),
        );
        for (verb, expected) in [
            ("list_mqtt_connections", "MQTT 5-0\td\n"),
            ("list_web_mqtt_connections", "Web MQTT 3-1-1\td\n"),
            ("list_stomp_connections", "Web STOMP 1.2\td\n"),
        ] {
            let list = super::of(verb).unwrap();
            let text = list.text(&json!(all), &["protocol", "client_id"], Table, true);
            assert_eq!(text.unwrap(), expected);
        }
    }

    #[test]
    fn columns_are_apart_by_tabs_under_their_names() {
        let users =
            json!([{ "name": "guest", "tags": ["administrator"] }, { "name": "a", "tags": [] }]);
        let list = super::of("list_users").unwrap();
        let text = list.text(&users, list.columns, Table, false).unwrap();
        assert_eq!(text, "user\ttags\nguest\t[administrator]\na\t[]\n");
        let text = list.text(&users, &["user"], Table, true).unwrap();
        assert_eq!(text, "guest\na\n");
        let refused = list.text(&users, &["nope"], Table, true).unwrap_err();
        assert_eq!(refused.to_string(), "users have no 'nope'");
    }
}
