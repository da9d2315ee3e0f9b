//! The flags that describe a link's source.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use api::admin::{
    KafkaSource, LinkCredentials, LinkMessages, LinkRequest, LinkSpec, MirrorWrites, NameFilter,
    RabbitSource,
};
use api::secret::Secret;
use clap::ArgGroup;

/// Kubernetes' limit for a whole Secret.
const VALUE_BYTES_MAX: usize = 1 << 20;

#[derive(clap::Args)]
#[command(group = ArgGroup::new("source").required(true))]
pub(super) struct Flags {
    pub(super) name: String,
    /// The bootstrap brokers of a Kafka, a Redpanda or another Millrace
    #[arg(
        long,
        group = "source",
        value_name = "HOST:PORT",
        value_delimiter = ','
    )]
    kafka: Vec<String>,
    /// The topics to copy; * stands for any text [default: *]
    #[arg(
        long,
        conflicts_with = "rabbitmq",
        value_name = "PATTERN",
        value_delimiter = ','
    )]
    topics: Vec<String>,
    /// Topics to leave out
    #[arg(
        long,
        conflicts_with = "rabbitmq",
        value_name = "PATTERN",
        value_delimiter = ','
    )]
    exclude_topics: Vec<String>,
    /// The groups whose offsets are copied [default: *]
    #[arg(
        long,
        conflicts_with = "rabbitmq",
        value_name = "PATTERN",
        value_delimiter = ','
    )]
    groups: Vec<String>,
    /// Groups to leave out
    #[arg(
        long,
        conflicts_with = "rabbitmq",
        value_name = "PATTERN",
        value_delimiter = ','
    )]
    exclude_groups: Vec<String>,
    /// Copy the source's ACLs
    #[arg(long, conflicts_with = "rabbitmq")]
    acls: bool,
    /// Copy the schemas of this registry, under their ids
    #[arg(long, conflicts_with = "rabbitmq", value_name = "URL")]
    registry: Option<String>,
    /// Pass producers' writes to the source until the promotion, instead of refusing them
    #[arg(long, conflicts_with = "rabbitmq")]
    forward: bool,
    /// The AMQP address of a RabbitMQ, without a user
    #[arg(
        long,
        group = "source",
        value_name = "URL",
        requires = "source_management"
    )]
    rabbitmq: Option<String>,
    /// The management API of that RabbitMQ
    #[arg(
        long = "management",
        id = "source_management",
        conflicts_with = "kafka",
        value_name = "URL"
    )]
    management: Option<String>,
    /// The virtual hosts to move; * stands for any text [default: *]
    #[arg(
        long,
        conflicts_with = "kafka",
        value_name = "PATTERN",
        value_delimiter = ','
    )]
    vhosts: Vec<String>,
    /// Move all messages at once, and not only for waiting consumers
    #[arg(long, conflicts_with = "kafka")]
    drain: bool,
    /// A folder with one file for each key of the login, such as username, password and ca.crt
    #[arg(long, value_name = "DIR")]
    secret: Option<PathBuf>,
}

impl Flags {
    pub(super) fn request(&self) -> Result<LinkRequest> {
        let spec = LinkSpec {
            kafka: (!self.kafka.is_empty()).then(|| self.kafka_source()),
            rabbitmq: self.rabbitmq.as_deref().map(|url| self.rabbit_source(url)),
        };
        let credentials = self.secret.as_deref().map(read_secret).transpose()?;
        Ok(LinkRequest { spec, credentials })
    }

    fn kafka_source(&self) -> KafkaSource {
        KafkaSource {
            bootstrap: self.kafka.clone(),
            topics: filter(&self.topics, &self.exclude_topics),
            groups: filter(&self.groups, &self.exclude_groups),
            acls: self.acls,
            registry: self.registry.clone(),
            writes: if self.forward {
                MirrorWrites::Forward
            } else {
                MirrorWrites::Refuse
            },
        }
    }

    fn rabbit_source(&self, url: &str) -> RabbitSource {
        RabbitSource {
            url: url.to_owned(),
            management: self.management.clone().unwrap_or_default(),
            vhosts: self.vhosts.clone(),
            messages: if self.drain {
                LinkMessages::Drain
            } else {
                LinkMessages::OnDemand
            },
        }
    }
}

fn filter(include: &[String], exclude: &[String]) -> NameFilter {
    let include = match include {
        [] => vec!["*".to_owned()],
        given => given.to_vec(),
    };
    let exclude = exclude.to_vec();
    NameFilter { include, exclude }
}

/// Reads a folder as Kubernetes mounts a Secret. Hidden entries are skipped, because such a mount has some.
fn read_secret(folder: &Path) -> Result<LinkCredentials> {
    let unreadable = |path: &Path| format!("cannot read {}", path.display());
    let mut credentials = LinkCredentials::new();
    let no_folder = || {
        format!(
            "{} as a folder with one file for each key",
            unreadable(folder)
        )
    };
    for entry in fs::read_dir(folder).with_context(no_folder)? {
        let entry = entry.with_context(|| unreadable(folder))?;
        let (key, path) = (entry.file_name(), entry.path());
        let key = key.to_string_lossy();
        if !key.starts_with('.') {
            let value = read_value(&path).with_context(|| unreadable(&path))?;
            credentials.insert(key.into_owned(), value);
        }
    }
    // Without credentials the link would connect in plain text.
    ensure!(
        !credentials.is_empty(),
        "{} has no files; add one for each key, or leave out --secret",
        folder.display()
    );
    Ok(credentials)
}

fn read_value(path: &Path) -> Result<Secret> {
    ensure!(path.is_file(), "it is not a file");
    let mut text = String::new();
    let mut file = File::open(path)?.take(VALUE_BYTES_MAX as u64 + 1);
    file.read_to_string(&mut text)?;
    ensure!(text.len() <= VALUE_BYTES_MAX, "it has more than 1 MiB");
    Ok(operator::plan::link::credential(&text))
}
