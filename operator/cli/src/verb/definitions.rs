//! `millrace definitions`: users, virtual hosts, policies and topology in RabbitMQ's format.

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;

use anyhow::{Context as _, Result, bail, ensure};
use clap::Subcommand;
use serde_json::{Value, json};

use super::Target;
use super::amqpctl::{Management, read_definitions};
use super::target::ManagementAddress;
use crate::output::{Consent, Format, Loss, Progress, Table, cell, counted, data, note, show};

/// Each list of a file. For objects that an import overwrites, the fields that identify one.
const KINDS: [(&str, &[&str]); 10] = [
    ("users", &["name"]),
    ("vhosts", &["name"]),
    ("permissions", &["vhost", "user"]),
    ("topic_permissions", &["vhost", "user", "exchange"]),
    ("parameters", &["vhost", "component", "name"]),
    ("global_parameters", &["name"]),
    ("policies", &["vhost", "name"]),
    ("exchanges", &[]),
    ("queues", &[]),
    ("bindings", &[]),
];
/// Overwritten objects that the confirmation names.
const NAMED_MAX: usize = 10;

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
    /// Write the definitions as JSON; those of a whole cluster include password hashes
    Export {
        /// The file to write; `-` is standard output
        #[arg(default_value = "-")]
        file: String,
        /// Only this virtual host, in a form that can be imported into another
        #[arg(long)]
        vhost: Option<String>,
    },
    /// Create what a file of definitions describes; asks before it overwrites users, permissions or policies
    Import {
        /// The file to read; `-` is standard input
        file: String,
        /// The virtual host of the objects that name none
        #[arg(long)]
        vhost: Option<String>,
        #[command(flatten)]
        consent: Consent,
    },
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let (management, format) = (
        args.management.open(&args.target).await?,
        args.target.output,
    );
    match args.verb {
        Verb::Export { file, vhost } => {
            let path: Vec<&str> = ["definitions"]
                .into_iter()
                .chain(vhost.as_deref())
                .collect();
            let definitions = management
                .find(&path)
                .await?
                .context("there is no such vhost; see millrace vhost list")?;
            if file == "-" {
                return data(format, &definitions);
            }
            let opened = File::options()
                .write(true)
                .create(true)
                .truncate(true)
                .mode(0o600)
                .open(&file);
            opened
                .and_then(|mut file| file.write_all(format!("{definitions:#}\n").as_bytes()))
                .with_context(|| format!("cannot write {file}"))?;
            let counts = counts(&definitions);
            show(format, &json!({ "exported": counts }), |_| {
                table("EXPORTED", &counts)
            })
        }
        Verb::Import {
            file,
            vhost,
            consent,
        } => {
            let definitions =
                read(&file, vhost.as_deref()).with_context(|| format!("cannot import {file}"))?;
            import(&management, format, &definitions, consent).await
        }
    }
}

fn read(file: &str, vhost: Option<&str>) -> Result<Value> {
    let mut document = read_definitions(file)?;
    ensure!(
        document.has_lists(),
        "it has no list of queues, users or other definitions; give a file that millrace definitions export wrote"
    );
    for object in document.without_vhost() {
        let vhost = vhost.context("an object names no virtual host; give one with --vhost")?;
        object.insert("vhost".to_owned(), vhost.into());
    }
    let definitions: Value = serde_json::from_str(&document.into_request()?)?;
    for (kind, _) in KINDS {
        ensure!(
            matches!(definitions[kind], Value::Null | Value::Array(_)),
            "{kind} is not a list"
        );
    }
    Ok(definitions)
}

async fn import(
    management: &Management,
    format: Format,
    definitions: &Value,
    mut consent: Consent,
) -> Result<()> {
    let mut counts = counts(definitions);
    let total = counted(counts.values().sum::<u64>(), "definition");
    let overwritten = overwritten(&management.get(&["definitions"]).await?, definitions);
    consent.yes |= overwritten.is_empty();
    let lost = match overwritten.len() {
        0 => "nothing".to_owned(),
        1..=NAMED_MAX => format!("the present settings of {}", overwritten.join(", ")),
        all => format!(
            "the present settings of {} and {} more",
            overwritten[..NAMED_MAX].join(", "),
            all - NAMED_MAX
        ),
    };
    if !consent
        .required(format, async {
            Ok(Loss::new(format!("import {total}"), lost))
        })
        .await?
    {
        return Ok(());
    }
    let outcome = Progress::during(
        &format!("importing {total}"),
        management.post(&["definitions"], definitions.to_string()),
    )
    .await?;
    let skipped = objects(&outcome, "skipped");
    // An entry with a key is an object that was imported without that key.
    for entry in skipped.iter().filter(|entry| entry["key"].is_null()) {
        if let Some(count) = entry["kind"].as_str().and_then(|kind| counts.get_mut(kind)) {
            *count = count.saturating_sub(1);
        }
    }
    show(
        format,
        &json!({ "imported": counts, "skipped": skipped }),
        |_| table("IMPORTED", &counts),
    )?;
    for entry in skipped {
        let [kind, name, reason] = ["kind", "name", "reason"].map(|field| cell(&entry[field]));
        let part = entry["key"]
            .as_str()
            .map(|key| format!("{key} of "))
            .unwrap_or_default();
        note(&format!("left out: {part}{kind} '{name}': {reason}"));
    }
    match skipped.len() {
        0 => Ok(()),
        left_out => bail!("{left_out} left out; everything else is imported"),
    }
}

/// The objects of `old` for which `new` states another value.
fn overwritten(old: &Value, new: &Value) -> Vec<String> {
    let mut names = Vec::new();
    for (kind, key) in KINDS.into_iter().filter(|(_, key)| !key.is_empty()) {
        let identity = |object: &Value| -> Vec<String> {
            key.iter().map(|field| cell(&object[field])).collect()
        };
        let present: HashMap<_, _> = objects(old, kind)
            .iter()
            .map(|object| (identity(object), object))
            .collect();
        for object in objects(new, kind) {
            let differs = |old: &&Value| match (kind, object.as_object()) {
                // A virtual host that is only named keeps its settings.
                ("vhosts", Some(fields)) if fields.len() == 1 => false,
                _ => *old != object,
            };
            if present.get(&identity(object)).is_some_and(differs) {
                names.push(format!("{kind} '{}'", identity(object).join(" ")));
            }
        }
    }
    names
}

fn objects<'a>(document: &'a Value, list: &str) -> &'a [Value] {
    document[list].as_array().map_or(&[], Vec::as_slice)
}

fn counts(definitions: &Value) -> BTreeMap<&'static str, u64> {
    let counts = KINDS.map(|(kind, _)| (kind, objects(definitions, kind).len() as u64));
    counts.into_iter().filter(|(_, count)| *count > 0).collect()
}

fn table(head: &str, counts: &BTreeMap<&str, u64>) -> Table<2> {
    let mut table = Table::new(["KIND", head]);
    for (kind, count) in counts {
        table.row([(*kind).to_owned(), count.to_string()]);
    }
    table
}
