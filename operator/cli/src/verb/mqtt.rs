//! `millrace mqtt`.

mod retained;
mod session;

use anyhow::Result;
use api::admin::MQTT_PAGE_ROWS_MAX;
use clap::Subcommand;

use super::Target;
use crate::output::{duration, note};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    /// Virtual host
    #[arg(long, global = true, default_value = "/")]
    vhost: String,
    #[command(subcommand)]
    noun: Noun,
}

#[derive(Subcommand)]
enum Noun {
    /// List, show and delete retained messages
    #[command(subcommand)]
    Retained(retained::Verb),
    /// List, show and delete sessions
    #[command(subcommand)]
    Session(session::Verb),
}

#[derive(clap::Args)]
struct Paging {
    /// Begin after this topic or client id
    #[arg(long, value_name = "NAME")]
    after: Option<String>,
    /// Show so many rows at most; the default is also the maximum
    #[arg(long, default_value_t = MQTT_PAGE_ROWS_MAX)]
    limit: usize,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let (admin, format) = (args.target.admin()?, args.target.output);
    match args.noun {
        Noun::Retained(verb) => retained::run(&admin, format, &args.vhost, verb).await,
        Noun::Session(verb) => session::run(&admin, format, &args.vhost, verb).await,
    }
}

fn note_more(next: Option<&str>) {
    if let Some(next) = next {
        let word = shlex::try_quote(next).unwrap_or_else(|_| next.into());
        note(&format!("more rows follow; go on with --after={word}"));
    }
}

/// Such as `in 5m`.
fn time_left(at_ms: i64) -> String {
    let left_ms = at_ms.saturating_sub(jiff::Timestamp::now().as_millisecond());
    format!("in {}", duration(left_ms / 1_000))
}
