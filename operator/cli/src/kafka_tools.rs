//! The binary under the names of Kafka's and Confluent's tools. Each asks only the broker at the given address.

mod login;
mod topics;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, bail, ensure};
use broker_mirror::client::{Address, Connection, Error, Login};
use clap::Parser;
use kafka_wire::ApiKey;
use kafka_wire::messages::metadata;

use crate::{container, image, output, runtime, shell};

const TOOLS: [&str; 6] = [
    "cub",
    "kafka-broker-api-versions",
    "kafka-cluster",
    "kafka-metadata-quorum",
    "kafka-topics",
    "ub",
];
/// Kafka's tools wait as long for a broker, and scripts rely on that.
const PATIENCE: Duration = Duration::from_secs(60);
/// For a health check beside a ready broker. Docker ends a check after a few seconds.
const CHECK_PATIENCE: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Parser)]
#[command(multicall = true, infer_long_args = true)]
enum Tool {
    /// List, describe, create, grow and delete topics
    KafkaTopics(topics::Args),
    /// Print the versions of each API that a broker serves
    KafkaBrokerApiVersions(Target),
    /// Print the id of the cluster
    KafkaCluster {
        #[arg(value_parser = ["cluster-id"])]
        _action: String,
        #[arg(long, short = 'c')]
        config: Option<PathBuf>,
        #[command(flatten)]
        target: Target,
    },
    /// Print the id of the cluster, and its controller
    KafkaMetadataQuorum {
        #[arg(value_parser = ["describe"])]
        _action: String,
        #[arg(long = "status", required = true)]
        _status: bool,
        #[command(flatten)]
        target: Target,
    },
    /// Wait until a cluster has a number of brokers
    #[command(alias = "ub")]
    Cub {
        #[arg(value_parser = ["kafka-ready"])]
        _action: String,
        brokers: usize,
        seconds: u32,
        #[arg(long, short = 'c')]
        config: Option<PathBuf>,
        #[command(flatten)]
        target: Target,
    },
}

#[derive(clap::Args)]
struct Target {
    /// Addresses of brokers, separated by commas
    #[arg(long, short = 'b', value_name = "HOST:PORT")]
    bootstrap_server: Option<String>,
    /// The properties file of a Kafka client, with TLS and the login
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    #[arg(long = "zookeeper", hide = true)]
    _zookeeper: Option<String>,
}

/// The broker has answered, and does not accept the login. Kafka's tools fail then, also as a health check.
#[derive(Debug)]
struct RefusedLogin(String);

impl std::fmt::Display for RefusedLogin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

/// A broker that has answered.
struct Session {
    connection: Connection,
    /// With every topic.
    cluster: metadata::Response,
}

pub(crate) fn is_tool(program: &str) -> bool {
    TOOLS.contains(&program.trim_end_matches(".sh"))
}

/// `words` lacks the program.
pub(crate) fn run(program: &str, words: &[OsString]) -> ExitCode {
    let name = OsString::from(program.trim_end_matches(".sh"));
    match Tool::try_parse_from([&name].into_iter().chain(words)) {
        Ok(tool) => shell::exit_code(runtime::one_thread(Box::pin(tool.run()))),
        Err(error) if error.use_stderr() => {
            eprintln!("{error}\nFor other options, keep Kafka's image for this service.");
            ExitCode::FAILURE
        }
        Err(help) => help.exit(),
    }
}

impl Tool {
    async fn run(self) -> Result<()> {
        match self {
            Self::KafkaTopics(args) => topics::run(args).await,
            Self::KafkaBrokerApiVersions(target) => match target.open_for_check().await? {
                Some(session) => output::print(&api_versions(&session)),
                None => Ok(()),
            },
            Self::KafkaCluster { config, target, .. } => {
                let cluster = target.with(config).open(PATIENCE, 1).await?.cluster;
                let id = cluster.cluster_id.unwrap_or_default();
                output::print(&format!("Cluster ID: {id}\n"))
            }
            Self::KafkaMetadataQuorum { target, .. } => {
                let cluster = target.open(PATIENCE, 1).await?.cluster;
                let (id, leader) = (
                    cluster.cluster_id.unwrap_or_default(),
                    cluster.controller_id,
                );
                output::print(&format!(
                    "ClusterId:              {id}\nLeaderId:               {leader}\n"
                ))
            }
            Self::Cub {
                brokers,
                seconds,
                config,
                target,
                ..
            } => {
                let patience = Duration::from_secs(seconds.into());
                target.with(config).open(patience, brokers).await.map(drop)
            }
        }
    }
}

impl Target {
    /// Some tools call the file `--config`.
    fn with(mut self, config: Option<PathBuf>) -> Self {
        self.command_config = self.command_config.or(config);
        self
    }

    /// `None` if the address cannot be used, but the broker of this container is ready. That passes a health check.
    async fn open_for_check(&self) -> Result<Option<Session>> {
        // Outside the image, a broker at the default admin address may belong to any cluster.
        let is_ready = || container::is_image() && image::verb(&["health"]).is_ok();
        let patience = if is_ready() { CHECK_PATIENCE } else { PATIENCE };
        match self.open_or_yield(patience, 1, is_ready).await {
            Ok(session) => Ok(Some(session)),
            Err(error) if !error.is::<RefusedLogin>() && is_ready() => {
                output::note(&format!(
                    "{error:#}. This container's broker answers instead."
                ));
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    async fn open(&self, patience: Duration, brokers: usize) -> Result<Session> {
        self.open_or_yield(patience, brokers, || false).await
    }

    /// Tries each address again until the cluster has that many brokers, or until `yields` holds after a failure.
    async fn open_or_yield(
        &self,
        patience: Duration,
        brokers: usize,
        yields: impl Fn() -> bool,
    ) -> Result<Session> {
        let addresses = self.addresses()?;
        let login = login::read(self.command_config.as_deref())?;
        let deadline = Instant::now() + patience;
        let mut failure = anyhow!("no broker answers");
        loop {
            for address in &addresses {
                let left = deadline.saturating_duration_since(Instant::now());
                let attempt = Box::pin(Session::open(address.clone(), login.clone()));
                failure = match tokio::time::timeout(left.max(CHECK_PATIENCE), attempt).await {
                    Ok(Ok(session)) if session.cluster.brokers.len() >= brokers => {
                        return Ok(session);
                    }
                    Ok(Ok(session)) => {
                        let found = session.cluster.brokers.len();
                        anyhow!("the cluster has {found} of {brokers} brokers")
                    }
                    Ok(Err(error @ Error::Connect(_))) => error.into(),
                    Ok(Err(Error::Lost { .. })) => anyhow!(
                        "{address} closes the connection; if it needs TLS or a login, add --command-config"
                    ),
                    Ok(Err(error @ Error::Login { .. })) => {
                        bail!(RefusedLogin(login::reworded(&error.to_string())))
                    }
                    Ok(Err(error)) => bail!("{}", login::reworded(&error.to_string())),
                    Err(_) => anyhow!("{address} does not answer"),
                };
            }
            if Instant::now() >= deadline || yields() {
                return Err(failure);
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    fn addresses(&self) -> Result<Vec<Address>> {
        let Some(list) = &self.bootstrap_server else {
            bail!("name a broker with --bootstrap-server HOST:PORT; --zookeeper is not provided");
        };
        let mut addresses = Vec::new();
        for entry in list.split(',').map(str::trim) {
            // As in Kafka, a listener's name before the address has no meaning.
            let address = entry.split_once("://").map_or(entry, |(_, rest)| rest);
            // Kafka takes an empty host for this machine.
            let host = if address.starts_with(':') {
                "localhost"
            } else {
                ""
            };
            let parsed = Address::parse(&format!("{host}{address}"));
            ensure!(parsed.is_ok(), "--bootstrap-server takes HOST:PORT");
            addresses.extend(parsed);
        }
        Ok(addresses)
    }
}

impl Session {
    async fn open(address: Address, login: Login) -> Result<Self, Error> {
        let mut connection = Connection::direct(address, login).await?;
        let request = metadata::Request {
            topics: None,
            allow_auto_topic_creation: false,
            ..Default::default()
        };
        let cluster = connection.call(&request).await?;
        Ok(Self {
            connection,
            cluster,
        })
    }
}

/// Each broker is shown with the versions of the one that was asked.
fn api_versions(session: &Session) -> String {
    let apis = Vec::from_iter(ApiKey::ALL.iter().map(|api| {
        let versions = match session.connection.offered(*api) {
            Some(offer) => format!("{} to {max} [usable: {max}]", offer.min, max = offer.max),
            None => "UNSUPPORTED".to_owned(),
        };
        format!("\t{api:?}({}): {versions}", api.code())
    }));
    let apis = apis.join(",\n");
    let brokers = session.cluster.brokers.iter().map(|broker| {
        let (host, port, id) = (&broker.host, broker.port, broker.node_id);
        let rack = broker.rack.as_deref().unwrap_or("null");
        format!("{host}:{port} (id: {id} rack: {rack}) -> (\n{apis}\n)\n")
    });
    Vec::from_iter(brokers).concat()
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    #[test]
    fn the_usual_command_lines_are_understood() {
        for line in [
            "kafka-topics --bootstrap-server=a:1 --create --topic t --replication 1 --config a=b",
            "kafka-topics --list --zookeeper z:2181",
            "kafka-broker-api-versions --bootstrap-server a:1 --command-config f",
            "kafka-cluster cluster-id --bootstrap-server a:1 --config f",
            "kafka-metadata-quorum --bootstrap-server a:1 describe --status",
            "cub kafka-ready -b a:1 1 20",
            "ub kafka-ready 1 20 -b a:1",
        ] {
            if let Err(error) = super::Tool::try_parse_from(line.split(' ')) {
                panic!("{line}: {error}");
            }
        }
    }
}
