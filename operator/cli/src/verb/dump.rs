//! `millrace dump`: the topics and queues of a stopped broker's directory, as a list or as lines of JSON.

mod folder;
mod line;
mod writer;

use std::io;
use std::path::PathBuf;

use anyhow::{Result, bail, ensure};
use broker::dump::{Directory, Selection};
use serde_json::json;

use self::folder::Folder;
use self::writer::{Destination, Row, Writer};
use crate::output::{self, Format, Table, counted, known};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The data directory of a stopped broker; it is only read
    dir: PathBuf,
    /// Write the records of this topic, as `topic produce --json` reads them
    #[arg(long, value_name = "NAME", conflicts_with = "queue")]
    topic: Option<String>,
    /// Write the messages of this queue or stream, as `publish --json` reads them
    #[arg(long, value_name = "NAME")]
    queue: Option<String>,
    /// The virtual host of --queue
    #[arg(long, default_value = "/", requires = "queue")]
    vhost: String,
    /// Write one file for each topic and queue into this new or empty folder
    #[arg(long, value_name = "FOLDER")]
    out: Option<PathBuf>,
    /// Include the records of aborted and undecided transactions
    #[arg(long, conflicts_with = "queue")]
    uncommitted: bool,
    /// How to print the list
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let selection = match (&args.topic, &args.queue) {
        (Some(name), _) => Selection::Topic(name.clone()),
        (_, Some(name)) => Selection::Queue {
            vhost: args.vhost.clone(),
            name: name.clone(),
        },
        _ => Selection::All,
    };
    let mut writer = Writer::new(args.uncommitted);
    let directory = Directory::open(&args.dir, &mut writer)?;
    ensure!(
        !folder::is_inside(&std::env::temp_dir(), &args.dir)?,
        "the folder for temporary files is inside {}; set TMPDIR to another one",
        args.dir.display()
    );
    writer.destination = match (&args.out, &selection) {
        (Some(out), _) => Destination::Folder(Folder::create(out, &args.dir)?),
        (None, Selection::All) => Destination::Nowhere,
        (None, _) => Destination::StandardOutput,
    };
    match directory.read(&selection, &mut writer) {
        // The reader has had enough, as `head` does.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {}
        read => read?,
    }
    let dir = args.dir.display();
    match selection {
        Selection::Topic(name) if !writer.has_found => {
            bail!("{dir} holds no topic '{name}'; list its contents without --topic")
        }
        Selection::Queue { vhost, name } if !writer.has_found => {
            bail!(
                "{dir} holds no readable queue '{name}' of vhost '{vhost}'; list its contents without --queue"
            )
        }
        _ => {}
    }
    if !matches!(writer.destination, Destination::StandardOutput) {
        list(args.output, &directory, &writer.rows)?;
    }
    ensure!(
        writer.damages == 0,
        "{dir} is damaged; everything was read except for the {} above",
        counted(writer.damages, "finding")
    );
    Ok(())
}

fn list(format: Format, directory: &Directory, rows: &[Row]) -> Result<()> {
    let (broker, cluster) = (directory.broker_id, directory.cluster_id.as_deref());
    if format == Format::Table {
        let cluster = api::escape::line(&known(cluster));
        output::print(&format!(
            "broker {} of cluster {cluster}\n\n",
            known(broker)
        ))?;
    }
    let value = json!({ "broker_id": broker, "cluster_id": cluster, "objects": rows });
    output::show(format, &value, |_| {
        let mut table = Table::new([
            "KIND",
            "VHOST",
            "NAME",
            "PARTITION",
            "START",
            "END",
            "MESSAGES",
            "FILE",
        ]);
        for row in rows {
            table.row([
                row.kind.to_owned(),
                known(row.vhost.as_ref()),
                row.name.clone(),
                known(row.partition),
                known(row.start_offset),
                known(row.end_offset),
                row.messages.to_string(),
                known(row.file.as_ref()),
            ]);
        }
        table
    })
}
