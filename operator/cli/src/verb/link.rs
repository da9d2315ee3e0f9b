//! `millrace link`.

mod source;
mod view;

use anyhow::Result;
use api::admin::{LinkSelection, LinkState, Outcome};
use api::client::Admin;
use clap::Subcommand;
use serde_json::json;

use super::Target;
use crate::output::{Consent, Format, Loss, Progress, counted, done, duration, show};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Ask a source what would not move, and change nothing
    Check(source::Flags),
    /// Create a link, or replace its settings
    Create(source::Flags),
    /// List the links with their state and lag
    List,
    /// Show a link with its topics or virtual hosts, and its findings
    Show { name: String },
    /// Stop copying until the link is resumed
    Pause { name: String },
    /// Go on copying
    Resume { name: String },
    /// Compare both sides
    Verify(Members),
    /// Cut over if both sides agree, and otherwise name the differences
    Promote(Members),
    /// Cut over without the source, and report what may be missing
    FailOver {
        #[command(flatten)]
        members: Members,
        #[command(flatten)]
        consent: Consent,
    },
    /// Restart stopped mirrors. One that differs from the source is discarded and copied again. A RabbitMQ link discards nothing
    Resync {
        #[command(flatten)]
        members: Members,
        #[command(flatten)]
        consent: Consent,
    },
    /// Delete a link. Its data stays, and nothing is promoted
    Delete {
        name: String,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(clap::Args)]
struct Members {
    name: String,
    /// Topics, or virtual hosts of a RabbitMQ link; * stands for any text [default: all]
    #[arg(value_name = "PATTERN")]
    patterns: Vec<String>,
}

impl Members {
    fn selection(&self) -> LinkSelection {
        let names = self.patterns.clone();
        LinkSelection { names }
    }

    fn described(&self) -> String {
        match self.patterns.as_slice() {
            [] => format!("link '{}'", self.name),
            patterns => format!("{} of link '{}'", patterns.join(", "), self.name),
        }
    }
}

pub(crate) async fn run(Args { target, verb }: Args) -> Result<()> {
    let (admin, format) = (&target.admin()?, target.output);
    match verb {
        Verb::Check(flags) => {
            let request = flags.request()?;
            let asking = admin.check_link(&flags.name, &request);
            view::report(format, &Progress::during("checking", asking).await?)
        }
        Verb::Create(flags) => create(admin, format, &flags).await,
        Verb::List => show(format, &admin.links().await?, |links| view::links(links)),
        Verb::Show { name } => view::link(format, &admin.link(&name).await?),
        Verb::Pause { name } => {
            let sentence = format!("link '{name}' is paused");
            done(format, &admin.pause_link(&name).await?, &sentence)
        }
        Verb::Resume { name } => {
            let sentence = format!("link '{name}' is resumed");
            done(format, &admin.resume_link(&name).await?, &sentence)
        }
        Verb::Verify(members) => {
            let selection = members.selection();
            let asking = admin.verify_link(&members.name, &selection);
            view::report(format, &Progress::during("comparing", asking).await?)
        }
        Verb::Promote(members) => {
            let selection = members.selection();
            let asking = admin.promote_link(&members.name, &selection);
            view::report(format, &Progress::during("promoting", asking).await?)
        }
        Verb::FailOver { members, consent } => fail_over(admin, format, &members, consent).await,
        Verb::Resync { members, consent } => resync(admin, format, &members, consent).await,
        Verb::Delete { name, consent } => delete(admin, format, &name, consent).await,
    }
}

async fn create(admin: &Admin, format: Format, flags: &source::Flags) -> Result<()> {
    let name = &flags.name;
    let put = admin.put_link(name, &flags.request()?).await?;
    let outcome = match put.outcome {
        Outcome::Created => "created",
        Outcome::Altered => "changed",
        Outcome::Unchanged => "unchanged",
    };
    let sentence =
        format!("link '{name}' is {outcome}; follow it with `millrace link show {name}`");
    done(format, &put, &sentence)
}

async fn fail_over(admin: &Admin, format: Format, of: &Members, consent: Consent) -> Result<()> {
    let loss = async {
        let link = admin.link(&of.name).await?;
        let lost = match link.status.lag_seconds {
            _ if link.spec.rabbitmq.is_some() => {
                "the messages that have not moved, which stay at the source".to_owned()
            }
            Some(seconds) => format!(
                "the source's writes of the last {}, and open transactions",
                duration(seconds.ceil() as i64)
            ),
            None => "all that the link has not copied yet".to_owned(),
        };
        Ok(Loss::new(format!("fail over {}", of.described()), lost))
    };
    if !consent.required(format, loss).await? {
        return Ok(());
    }
    let selection = of.selection();
    let asking = admin.fail_over_link(&of.name, &selection);
    view::report(format, &Progress::during("failing over", asking).await?)
}

async fn resync(admin: &Admin, format: Format, of: &Members, consent: Consent) -> Result<()> {
    let loss = async {
        let link = admin.link(&of.name).await?;
        if link.spec.rabbitmq.is_some() {
            let lost = "no message; if the address leads to another cluster now, the link imports its users and takes its messages";
            return Ok(Loss::new(format!("resync link '{}'", of.name), lost));
        }
        let (members, selection) = (link.status.members, of.selection());
        let stopped = members.iter().filter(|of| of.state == LinkState::Stopped);
        let count = stopped.filter(|of| selection.selects(&of.name)).count();
        let topics = counted(count as u64, "stopped topic");
        let lost =
            format!("the records and group offsets here of up to {topics}, which are copied again");
        Ok(Loss::new(format!("resync {}", of.described()), lost))
    };
    if !consent.required(format, loss).await? {
        return Ok(());
    }
    let selection = of.selection();
    let asking = admin.resync_link(&of.name, &selection);
    view::report(format, &Progress::during("resyncing", asking).await?)
}

async fn delete(admin: &Admin, format: Format, name: &str, consent: Consent) -> Result<()> {
    let loss = async {
        let lost = if admin.link(name).await?.spec.rabbitmq.is_some() {
            "its credentials; the messages that have not moved stay at the source"
        } else {
            "its credentials; a mirror that is not promoted stops and takes no writes"
        };
        Ok(Loss::new(format!("delete link '{name}'"), lost))
    };
    if !consent.required(format, loss).await? {
        return Ok(());
    }
    admin.delete_link(name).await?;
    let sentence = format!("link '{name}' is deleted, and its data stays");
    done(format, &json!({ "deleted": name }), &sentence)
}
