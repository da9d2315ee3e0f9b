//! `millrace amqpctl`: the verbs of `rabbitmqctl` that scripts and test suites call, over the management API.
//! A file named `rabbitmqctl` that runs `millrace amqpctl "$@"` stands in for it.

mod change;
mod definitions;
mod formatter;
mod help;
mod listing;
mod management;
mod term;
mod threshold;
mod words;

use std::time::Duration;

use anyhow::{Result, bail};
use serde_json::{Value, json};

use crate::access::{self, Api};
use crate::output;
pub(super) use definitions::read as read_definitions;
use formatter::Formatter;
use help::Help;
pub(super) use management::Management;
use words::Words;

#[derive(clap::Args)]
#[command(after_help = help::overview())]
pub(crate) struct Args {
    /// Address of the management API, which may have a user and a password [default:
    /// http://guest:guest@localhost:15672]
    #[arg(
        long,
        value_name = "URL",
        env = "MILLRACE_MANAGEMENT",
        hide_env_values = true
    )]
    #[allow(rustdoc::bare_urls, reason = "the comment is the text of --help")]
    management: Option<String>,
    #[command(flatten)]
    access: access::Flags,
    /// A verb of rabbitmqctl, its arguments and its options; `help` lists the verbs
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<String>,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let words = Words::read(args.words)?;
    let asked = words.split_verb();
    let (verb, arguments) = match asked.as_ref().map(|(verb, rest)| (*verb, rest.as_slice())) {
        None if !words.has("help") => return Err(help::with_verbs("name a verb")),
        None | Some(("help", [] | ["help", ..])) => {
            let usage = "Usage: millrace amqpctl [--management URL] VERB [ARGUMENT...]";
            return output::print(&format!("{usage}\n\n{}", help::overview()));
        }
        Some(("help", [verb, ..])) => return output::print(&Help::of(verb)?.text()),
        Some(asked) => asked,
    };
    let help = Help::of(verb)?;
    if words.has("help") {
        return output::print(&help.text());
    }
    let management = connect(args.management, args.access).await?;
    if let Some(list) = listing::of(verb) {
        return list.print(&management, arguments, &words).await;
    }
    if let Some(text) = report(&management, verb, arguments, &words).await? {
        return output::print(&text);
    }
    // Asked first: the verb may take the user's access away.
    let done = match words.formatter {
        Formatter::Json => {
            let overview = management.get(&["overview"]).await?;
            format!("{}\n", json!({ "node": overview["node"], "result": "ok" }))
        }
        Formatter::Table | Formatter::Csv => String::new(),
    };
    match (verb, arguments) {
        ("export_definitions", [file]) => {
            definitions::export(&management, file).await?;
            if *file == "-" {
                return Ok(());
            }
        }
        ("import_definitions", [file]) => {
            let has_printed = definitions::import(&management, file, words.option("vhost")).await?;
            if has_printed {
                return Ok(());
            }
        }
        _ => apply(&management, verb, arguments, &words, &help).await?,
    }
    output::print(&done)
}

async fn connect(address: Option<String>, access: access::Flags) -> Result<Management> {
    if address.is_none() && std::env::var_os("MILLRACE_ADMIN").is_none() {
        let connection = super::Connection {
            admin: Vec::new(),
            access,
        };
        return connection.management(&[]).await;
    }
    let mut endpoint = access.endpoint_without_admin(Api::Management, address.as_slice())?;
    Management::new(endpoint.addresses.pop().as_deref(), endpoint.access)
}

/// The output of a verb that only asks and is no list; `None` for another verb.
async fn report(
    management: &Management,
    verb: &str,
    arguments: &[&str],
    words: &Words,
) -> Result<Option<String>> {
    Ok(Some(match (verb, arguments) {
        ("version", []) => {
            let overview = management.get(&["overview"]).await?;
            let version = &overview["rabbitmq_version"];
            match words.formatter {
                Formatter::Json => {
                    let value = json!({ "version": version });
                    let result =
                        json!({ "node": overview["node"], "result": "ok", "value": value });
                    format!("{result}\n")
                }
                other => other.rows(
                    &["version"],
                    &[vec![version.clone()]],
                    other == Formatter::Csv,
                )?,
            }
        }
        ("status", []) if words.formatter == Formatter::Csv => {
            bail!("status has no rows for CSV; use --formatter json")
        }
        ("status", []) => format!("{:#}\n", management.get(&["overview"]).await?),
        ("ping" | "await_startup", []) => {
            management.get(&["whoami"]).await?;
            let message = "Ping succeeded";
            words.say(message)?;
            match words.formatter {
                Formatter::Json => format!("{}\n", json!({ "message": message })),
                Formatter::Table | Formatter::Csv => String::new(),
            }
        }
        _ => return Ok(None),
    }))
}

/// Carries out a verb that changes something.
async fn apply(
    management: &Management,
    verb: &str,
    arguments: &[&str],
    words: &Words,
    help: &Help,
) -> Result<()> {
    if let Some(changes) = change::of(verb, arguments, words)? {
        for change in changes {
            words.say(&change.said)?;
            management.carry_out(change).await?;
        }
        return Ok(());
    }
    match (verb, arguments) {
        ("add_user", [name, password]) => {
            words.say(&format!("Adding user \"{name}\" ..."))?;
            if management.find(&["users", name]).await?.is_some() {
                bail!("User \"{name}\" already exists");
            }
            let user = json!({ "password": password, "tags": "" });
            management.put(&["users", name], &user).await?;
            words.say(&format!(
                "Done. {name} may enter no virtual host yet: see set_permissions."
            ))
        }
        ("change_password", [name, password]) => {
            words.say(&format!("Changing password for user \"{name}\" ..."))?;
            change_user(management, name, "password", json!(password)).await
        }
        ("set_user_tags", [name, tags @ ..]) => {
            let tags = tags.join(",");
            words.say(&format!("Setting tags for user \"{name}\" to [{tags}] ..."))?;
            change_user(management, name, "tags", json!(tags)).await
        }
        ("close_all_connections", [reason]) => {
            words.say(&format!("Closing all connections (reason: {reason}) ..."))?;
            close_all(management, words, reason).await
        }
        _ => bail!("write: {}", help.usage()),
    }
}

/// Sets a field of a user and keeps the others.
async fn change_user(management: &Management, name: &str, field: &str, value: Value) -> Result<()> {
    let path = ["users", name];
    let Some(mut user) = management.find(&path).await? else {
        bail!("User \"{name}\" does not exist");
    };
    user[field] = value;
    management.put(&path, &user).await
}

async fn close_all(management: &Management, words: &Words, reason: &str) -> Result<()> {
    let number = |option: &str, flag: &str| match words.option(option).map(str::parse::<u32>) {
        None => Ok(0),
        Some(Ok(number)) => Ok(number),
        Some(Err(_)) => bail!("{flag} takes a whole number, such as 10"),
    };
    // As in rabbitmqctl, 0 is no limit.
    let limit = match number("limit", "--limit")? {
        0 => usize::MAX,
        limit => limit as usize,
    };
    let delay = Duration::from_millis(number("delay", "--per-connection-delay")?.into());
    let vhost = words.option("vhost");
    let connections = management.get(&["connections"]).await?;
    let connections = connections.as_array().into_iter().flatten();
    let chosen = connections.filter(|of| vhost.is_none_or(|vhost| of["vhost"] == vhost));
    for connection in chosen.take(limit) {
        let name = connection["name"].as_str().unwrap_or_default();
        management.close(name, reason).await?;
        tokio::time::sleep(delay).await;
    }
    Ok(())
}
