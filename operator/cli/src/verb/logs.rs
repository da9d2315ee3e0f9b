//! `millrace logs`: the logs of the brokers' pods.

use anyhow::Result;
use api::escape;
use operator_plugin::{LogLine, LogOptions, Selection};

use crate::output::{self, Format};
use crate::plugin;

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    options: LogOptions,
    /// How to print the answer
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
    #[command(flatten)]
    selection: Selection,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let cluster = plugin::find(args.selection).await?;
    let print = |line: &LogLine| {
        match args.output {
            Format::Table => {
                output::print(&format!("{}  {}\n", line.pod, escape::line(&line.text)))?
            }
            format => output::item(format, line)?,
        }
        Ok(!output::reader_is_gone())
    };
    cluster.logs(&args.options, print).await
}
