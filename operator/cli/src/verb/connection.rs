//! `millrace connection`: the connections of AMQP, MQTT, STOMP and Kafka clients.

use anyhow::{Result, ensure};
use clap::Subcommand;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Target;
use super::amqpctl::Management;
use super::target::ManagementAddress;
use crate::output::{
    Consent, Loss, Progress, Table, age, brief, cell, counted, done, known, note, show,
};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    management: ManagementAddress,
    #[command(flatten)]
    target: Target,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// The open AMQP, MQTT and STOMP connections
    List {
        #[command(flatten)]
        filter: Filter,
        /// List the connections of Kafka clients instead, through the admin API
        #[arg(long, conflicts_with = "vhost")]
        kafka: bool,
    },
    /// Close AMQP, MQTT and STOMP connections; their unacknowledged messages are delivered again
    Close {
        #[command(flatten)]
        filter: Filter,
        /// Needed to close without a filter
        #[arg(long)]
        all: bool,
        /// The text that the clients get
        #[arg(long, value_name = "TEXT", default_value = "closed by an administrator", value_parser = reason)]
        reason: String,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(clap::Args, Default, PartialEq)]
struct Filter {
    /// The name of a connection, its client's HOST:PORT, or the name that its client has given it
    name: Option<String>,
    /// Only connections to this virtual host
    #[arg(long)]
    vhost: Option<String>,
    /// Only connections of this user
    #[arg(long, value_name = "NAME")]
    of_user: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Connection {
    name: String,
    #[serde(alias = "user_provided_name")]
    client_name: Option<String>,
    user: String,
    vhost: String,
    node: String,
    state: String,
    channels: u64,
    #[serde(alias = "connected_at")]
    connected_ms: i64,
    client_properties: Value,
    #[serde(default)]
    protocol: String,
}

impl Connection {
    /// MQTT has no connection name, so the client id takes its place.
    fn with_client_id(mut self) -> Self {
        if self.client_name.is_none() && self.protocol.contains("MQTT") {
            let id = self.client_properties["client_id"].as_str();
            self.client_name = id.map(str::to_owned);
        }
        self
    }
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let (management, format) = (args.management.open(&args.target), args.target.output);
    match args.verb {
        Verb::List {
            filter,
            kafka: true,
        } => list_kafka(&args.target, &filter).await,
        Verb::List { filter, .. } => {
            show(format, &filter.select(&management.await?).await?, |all| {
                summary(all)
            })
        }
        Verb::Close {
            filter,
            all,
            reason,
            consent,
        } => {
            ensure!(
                all || filter != Filter::default(),
                "this would close every connection; name one, give a filter, or add --all"
            );
            let management = management.await?;
            let chosen = filter.select(&management).await?;
            ensure!(
                !chosen.is_empty() || filter.name.is_none(),
                "no connection has that name; see millrace connection list"
            );
            let connections = counted(chosen.len() as u64, "connection");
            let channels = counted(
                chosen.iter().map(|one| one.channels).sum::<u64>(),
                "channel",
            );
            let loss = Loss::new(
                format!("close {connections} with {channels}"),
                "their consumers, and their exclusive and auto-delete queues",
            );
            if !consent.required(format, async { Ok(loss) }).await? {
                return Ok(());
            }
            let (mut closed, mut progress) = (Vec::new(), Progress::new());
            for connection in chosen {
                management.close(&connection.name, &reason).await?;
                closed.push(connection.name);
                progress.update(&format!("closed {} of {connections}", closed.len()));
            }
            drop(progress);
            done(
                format,
                &json!({ "closed": closed }),
                &format!("closed {connections}"),
            )
        }
    }
}

async fn list_kafka(target: &Target, filter: &Filter) -> Result<()> {
    let mut found = target.admin()?.kafka_connections().await?;
    found.connections.retain(|one| {
        filter
            .name
            .as_ref()
            .is_none_or(|name| [&one.address, &one.client_id].contains(&name))
            && filter.of_user.as_ref().is_none_or(|user| *user == one.user)
    });
    for broker in &found.unanswered {
        note_missing(&broker.to_string());
    }
    show(target.output, &found.connections, |all| {
        let mut table = Table::new(["CONNECTION", "CLIENT", "USER", "BROKER", "SOFTWARE", "AGE"]);
        for one in all {
            table.row([
                one.address.clone(),
                brief(&one.client_id),
                one.user.clone(),
                one.broker.to_string(),
                brief(&one.software),
                age(one.since_ms),
            ]);
        }
        table
    })
}

fn note_missing(broker: &str) {
    note(&format!(
        "broker {broker} does not answer, so its connections are left out"
    ));
}

impl Filter {
    async fn select(&self, management: &Management) -> Result<Vec<Connection>> {
        let (all, nodes) = tokio::join!(
            management.list::<Connection>(&["connections"]),
            management.list::<Value>(&["nodes"])
        );
        // Only a user with the tag `monitoring` may list the brokers.
        for node in nodes
            .iter()
            .flatten()
            .filter(|node| node["running"] == false)
        {
            note_missing(&cell(&node["name"]));
        }
        let named = all?.into_iter().map(Connection::with_client_id);
        Ok(named.filter(|one| self.matches(one)).collect())
    }

    fn matches(&self, one: &Connection) -> bool {
        let names = [
            Some(one.name.as_str()),
            one.name.split(' ').next(),
            one.client_name.as_deref(),
        ];
        self.name
            .as_deref()
            .is_none_or(|name| names.contains(&Some(name)))
            && self.vhost.as_ref().is_none_or(|vhost| *vhost == one.vhost)
            && self.of_user.as_ref().is_none_or(|user| *user == one.user)
    }
}

/// The reason travels in an HTTP header.
fn reason(text: &str) -> Result<String, &'static str> {
    let is_printable = text.chars().all(|c| matches!(c, ' '..='~'));
    is_printable
        .then(|| text.to_owned())
        .ok_or("write printable ASCII characters only")
}

fn summary(connections: &[Connection]) -> Table<8> {
    let mut table = Table::new([
        "CONNECTION",
        "CLIENT",
        "USER",
        "VHOST",
        "STATE",
        "CHANNELS",
        "AGE",
        "PROTOCOL",
    ]);
    for one in connections {
        table.row([
            one.name.clone(),
            known(one.client_name.as_deref().map(brief)),
            one.user.clone(),
            one.vhost.clone(),
            one.state.clone(),
            one.channels.to_string(),
            age(one.connected_ms),
            one.protocol.clone(),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_id_selects_only_mqtt_connections() {
        let filter = Filter {
            name: Some("d7".to_owned()),
            ..Filter::default()
        };
        for (protocol, is_selected) in [
            ("MQTT 5-0", true),
            ("Web MQTT 3-1-1", true),
            ("AMQP 0-9-1", false),
        ] {
            let listed = json!({
                "name": "a -> b", "user_provided_name": null, "user": "u", "vhost": "/", "node": "n",
                "state": "running", "channels": 0, "connected_at": 0, "protocol": protocol,
                "client_properties": {"client_id": "d7"},
            });
            let one: Connection = serde_json::from_value(listed).unwrap();
            assert_eq!(filter.matches(&one.with_client_id()), is_selected);
        }
    }
}
