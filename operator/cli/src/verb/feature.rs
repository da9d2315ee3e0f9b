//! `millrace feature`.

use anyhow::{Result, ensure};
use api::admin::Features;
use api::client::Admin;
use clap::Subcommand;

use super::Target;
use crate::output::{Consent, Format, Loss, Table, show};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    #[command(subcommand)]
    verb: Option<Verb>,
}

#[derive(Subcommand)]
enum Verb {
    /// The features and their levels (the default)
    List,
    /// Raise millrace.version, which the other features follow
    Raise {
        /// It cannot be lowered again [default: the highest that all brokers support]
        level: Option<i16>,
        #[command(flatten)]
        consent: Consent,
    },
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let (admin, format) = (args.target.admin()?, args.target.output);
    match args.verb.unwrap_or(Verb::List) {
        Verb::List => show(format, &admin.kafka_features().await?, |features| {
            let mut table = Table::new(["FEATURE", "LEVEL", "SUPPORTED"]);
            for one in features {
                table.row([
                    one.name.clone(),
                    one.level.to_string(),
                    format!("{}-{}", one.supported_min, one.supported_max),
                ]);
            }
            table
        }),
        Verb::Raise { level, consent } => {
            let now = admin.features().await?;
            let level = level.unwrap_or(now.supported);
            if level == now.level {
                return show_level(format, now);
            }
            if !consent.required(format, loss(&admin, level)).await? {
                return Ok(());
            }
            show_level(format, admin.raise_level(level).await?)
        }
    }
}

pub(super) async fn loss(admin: &Admin, wanted: i16) -> Result<Loss> {
    let Features { level, supported } = admin.features().await?;
    ensure!(
        wanted >= level,
        "the cluster is at level {level}, and a level is never lowered"
    );
    ensure!(
        wanted <= supported,
        "not all brokers support a level above {supported}; upgrade them first"
    );
    Ok(Loss::new(
        format!("raise millrace.version from {level} to {wanted}"),
        "the way back to a release without that level",
    ))
}

pub(super) fn show_level(format: Format, features: Features) -> Result<()> {
    show(format, &features, |features| {
        let mut table = Table::new(["LEVEL", "ALL BROKERS SUPPORT"]);
        table.row([features.level, features.supported].map(|n| n.to_string()));
        table
    })
}
