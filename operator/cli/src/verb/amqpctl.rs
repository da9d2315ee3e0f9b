//! `millrace amqpctl`: the verbs of `rabbitmqctl` that scripts and test suites call, over the management API.
//! A file named `rabbitmqctl` that runs `millrace amqpctl "$@"` stands in for it.

mod change;
mod listing;
mod management;
mod term;
mod threshold;
mod words;

use anyhow::{Result, bail};
use serde_json::{Value, json};

use crate::output;
use management::Management;
use words::Words;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Address of the management API, with a user and a password
    #[arg(
        long,
        value_name = "URL",
        env = "MILLRACE_MANAGEMENT",
        hide_env_values = true,
        default_value = "http://guest:guest@localhost:15672"
    )]
    management: String,
    /// A verb of rabbitmqctl, its arguments and its options; nothing: list the verbs
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<String>,
}

/// Verbs with what follows them.
const VERBS: [(&str, &str); 49] = [
    ("add_user", "NAME PASSWORD"),
    ("add_vhost", "[--default-queue-type TYPE] NAME"),
    ("await_startup", ""),
    ("change_password", "NAME PASSWORD"),
    ("clear_global_parameter", "NAME"),
    ("clear_operator_policy", "[-p VHOST] NAME"),
    ("clear_parameter", "[-p VHOST] COMPONENT NAME"),
    ("clear_permissions", "[-p VHOST] USER"),
    ("clear_policy", "[-p VHOST] NAME"),
    ("clear_topic_permissions", "[-p VHOST] USER [EXCHANGE]"),
    ("close_all_connections", "[-p VHOST] REASON"),
    ("close_all_user_connections", "USER REASON"),
    ("close_connection", "PID REASON"),
    ("delete_queue", "[-p VHOST] [--if-empty] [--if-unused] NAME"),
    ("delete_user", "NAME"),
    ("delete_vhost", "NAME"),
    ("export_definitions", "FILE (- is standard output)"),
    ("import_definitions", "FILE (- is standard input)"),
    ("list_bindings", "[-p VHOST] [COLUMN...]"),
    ("list_channels", "[COLUMN...]"),
    ("list_connections", "[COLUMN...]"),
    ("list_consumers", "[-p VHOST] [COLUMN...]"),
    ("list_exchanges", "[-p VHOST] [COLUMN...]"),
    ("list_global_parameters", ""),
    ("list_operator_policies", "[-p VHOST]"),
    ("list_parameters", "[-p VHOST]"),
    ("list_permissions", "[-p VHOST]"),
    ("list_policies", "[-p VHOST]"),
    ("list_queues", "[-p VHOST] [COLUMN...]"),
    ("list_topic_permissions", "[-p VHOST]"),
    ("list_user_permissions", "USER"),
    ("list_users", ""),
    ("list_vhosts", "[COLUMN...]"),
    ("ping", ""),
    ("purge_queue", "[-p VHOST] NAME"),
    ("set_disk_free_limit", "SIZE | mem_relative FACTOR"),
    ("set_global_parameter", "NAME JSON"),
    (
        "set_operator_policy",
        "[-p VHOST] [--priority N] [--apply-to KIND] NAME PATTERN JSON",
    ),
    ("set_parameter", "[-p VHOST] COMPONENT NAME JSON"),
    ("set_permissions", "[-p VHOST] USER CONFIGURE WRITE READ"),
    (
        "set_policy",
        "[-p VHOST] [--priority N] [--apply-to KIND] NAME PATTERN JSON",
    ),
    (
        "set_topic_permissions",
        "[-p VHOST] USER EXCHANGE WRITE READ",
    ),
    ("set_user_tags", "NAME [TAG...]"),
    ("set_vhost_limits", "[-p VHOST] JSON"),
    ("set_vm_memory_high_watermark", "FRACTION | absolute SIZE"),
    ("status", ""),
    ("trace_off", "[-p VHOST]"),
    ("trace_on", "[-p VHOST]"),
    ("version", ""),
];

pub(crate) async fn run(args: Args) -> Result<()> {
    let words = Words::read(args.words)?;
    let Some((verb, arguments)) = words.split_verb() else {
        bail!("name a verb\n{}", verbs());
    };
    let Some((_, usage)) = VERBS.iter().find(|(known, _)| *known == verb) else {
        bail!("'{verb}' is no verb\n{}", verbs());
    };
    let management = Management::new(&args.management)?;
    if let Some(changes) = change::of(verb, &arguments, &words)? {
        for change in changes {
            words.say(&change.said)?;
            management.carry_out(change).await?;
        }
        return Ok(());
    }
    match (verb, arguments.as_slice()) {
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
            change_user(&management, name, "password", json!(password)).await
        }
        ("set_user_tags", [name, tags @ ..]) => {
            let tags = tags.join(",");
            words.say(&format!("Setting tags for user \"{name}\" to [{tags}] ..."))?;
            change_user(&management, name, "tags", json!(tags)).await
        }
        ("close_all_connections", [reason]) => {
            words.say(&format!("Closing all connections (reason: {reason}) ..."))?;
            close_all(&management, words.option("vhost"), reason).await
        }
        ("export_definitions", [file]) => {
            let definitions = management.get(&["definitions"]).await?;
            let text = serde_json::to_string_pretty(&definitions)? + "\n";
            match *file {
                "-" => output::print(&text),
                file => Ok(std::fs::write(file, text)?),
            }
        }
        ("import_definitions", [file]) => {
            let text = match *file {
                "-" => std::io::read_to_string(std::io::stdin())?,
                file => std::fs::read_to_string(file)?,
            };
            let definitions: Value = serde_json::from_str(&text)?;
            let skipped = management.post(&["definitions"], &definitions).await?;
            match skipped {
                Value::Null => Ok(()),
                skipped => output::print(&format!("{skipped:#}\n")),
            }
        }
        ("version", []) => {
            let overview = management.get(&["overview"]).await?;
            output::print(&format!("{}\n", term::text(&overview["rabbitmq_version"])))
        }
        ("status", []) => {
            let overview = management.get(&["overview"]).await?;
            output::print(&format!("{overview:#}\n"))
        }
        ("ping" | "await_startup", []) => {
            management.get(&["whoami"]).await?;
            words.say("Ping succeeded")
        }
        _ => match listing::of(verb) {
            Some(list) => list.print(&management, &arguments, &words).await,
            None => bail!("write: millrace amqpctl {verb} {usage}"),
        },
    }
}

fn verbs() -> String {
    let lines = VERBS.map(|(verb, arguments)| format!("  {verb} {arguments}"));
    let lines = lines.map(|line| line.trim_end().to_owned());
    format!("the verbs are:\n{}", lines.join("\n"))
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

async fn close_all(management: &Management, vhost: Option<&str>, reason: &str) -> Result<()> {
    let connections = management.get(&["connections"]).await?;
    let connections = connections.as_array().into_iter().flatten();
    for connection in connections.filter(|of| vhost.is_none_or(|vhost| of["vhost"] == vhost)) {
        let name = connection["name"].as_str().unwrap_or_default();
        management.close(name, reason).await?;
    }
    Ok(())
}
