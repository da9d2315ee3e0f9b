//! `millrace ledger`.

use anyhow::{Result, bail};
use api::admin::{Ledger, LedgerReplay, LedgerReplayed, LedgerResolve, Receipt, RewindFrom};
use clap::{ArgGroup, Subcommand};

use super::Target;
use crate::output::{Consent, Loss, Table, counted, done, note, show};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// The ledgers of all consumers
    List,
    /// The outcomes and uncertain effects of one consumer, or the receipt of one event
    Show {
        /// NAME@RESULTVERSION
        consumer: String,
        /// The source of the event
        #[arg(long, requires = "id")]
        source: Option<String>,
        /// The id of the event
        #[arg(long, requires = "source")]
        id: Option<String>,
    },
    /// Say whether an uncertain effect has happened
    #[command(group(ArgGroup::new("answer").required(true)))]
    Resolve {
        /// NAME@RESULTVERSION
        consumer: String,
        /// The source of the event
        #[arg(long)]
        source: String,
        /// The id of the event
        #[arg(long)]
        id: String,
        /// Record a receipt
        #[arg(long, group = "answer")]
        happened: bool,
        /// Free the event, so that a replay delivers it
        #[arg(long, group = "answer")]
        not_happened: bool,
        /// A remark for the journal
        #[arg(long, default_value = "")]
        note: String,
        #[command(flatten)]
        consent: Consent,
    },
    /// Send stored events through a consumer's ledger again, unchanged
    #[command(group(ArgGroup::new("events").required(true)))]
    Replay {
        /// NAME@RESULTVERSION
        consumer: String,
        /// The events in the consumer's .refused queue
        #[arg(long, group = "events")]
        refused: bool,
        /// The events in the consumer's topic from this point on: first, or an age such as 2h
        #[arg(long, group = "events", value_parser = time_ms)]
        from: Option<i64>,
        /// Also remove the refused events that break the contract
        #[arg(long, conflicts_with = "from")]
        drop_rejected: bool,
        /// Look at no more than this many events
        #[arg(long)]
        limit: Option<u64>,
        #[command(flatten)]
        consent: Consent,
    },
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let (admin, format) = (args.target.admin()?, args.target.output);
    match args.verb {
        Verb::List => show(format, &admin.ledgers().await?, |ledgers| summary(ledgers)),
        Verb::Show {
            consumer,
            source,
            id,
        } => match source.zip(id) {
            Some((source, id)) => show(
                format,
                &admin.receipt(&consumer, &source, &id).await?,
                receipt,
            ),
            None => show(format, &admin.ledger(&consumer).await?, details),
        },
        Verb::Resolve {
            consumer,
            source,
            id,
            happened,
            note,
            consent,
            ..
        } => {
            let (answer, lost, sentence) = match happened {
                true => (
                    "has happened",
                    "any further delivery of the event",
                    "the effect is recorded",
                ),
                false => (
                    "has not happened",
                    "the protection against a second effect",
                    "the event is free; a replay or a new claim gets it",
                ),
            };
            let loss = async {
                admin.ledger(&consumer).await?;
                Ok(Loss::new(
                    format!("record that the effect of event '{id}' {answer}"),
                    lost,
                ))
            };
            if !consent.on_terminal(format, loss).await? {
                return Ok(());
            }

            let resolve = LedgerResolve {
                source,
                id,
                happened,
                note,
            };
            admin.resolve_effect(&consumer, &resolve).await?;
            done(format, &resolve, sentence)
        }
        Verb::Replay {
            consumer,
            from,
            limit,
            consent,
            drop_rejected,
            ..
        } => {
            let dry_run = consent.dry_run;
            let request = LedgerReplay {
                from_ms: from,
                dry_run,
                limit,
                drop_rejected,
                new_id: None,
            };
            if drop_rejected && !dry_run {
                let loss = async {
                    let refused = counted(admin.ledger(&consumer).await?.refused, "refused event");
                    Ok(Loss::new(
                        format!("replay up to {refused} of '{consumer}'"),
                        "those that break the contract",
                    ))
                };
                consent.on_terminal(format, loss).await?;
            }
            let replayed = admin.replay_ledger(&consumer, &request).await?;
            show(format, &replayed, outcomes)?;
            if dry_run {
                note("dry run: nothing was delivered");
            }
            match replayed.stopped {
                Some(reason) => bail!("{reason}"),
                None => Ok(()),
            }
        }
    }
}

fn time_ms(text: &str) -> Result<i64, String> {
    match super::queue::place(text) {
        Ok(RewindFrom::First) => Ok(0),
        Ok(RewindFrom::TimeMs(time_ms)) => Ok(time_ms),
        _ => Err(format!("write first, {}", api::time::FORMS)),
    }
}

fn summary(ledgers: &[Ledger]) -> Table<6> {
    let mut table = Table::new([
        "CONSUMER",
        "ACCEPTS",
        "RECEIPTS",
        "PENDING",
        "UNCERTAIN",
        "REFUSED",
    ]);
    for ledger in ledgers {
        let [receipts, pending, uncertain, refused] = [
            ledger.receipts,
            ledger.pending,
            ledger.uncertain,
            ledger.refused,
        ]
        .map(|count| count.to_string());
        table.row([
            ledger.consumer.clone(),
            crate::output::list(&ledger.accepts),
            receipts,
            pending,
            uncertain,
            refused,
        ]);
    }
    table
}

fn details(ledger: &Ledger) -> Table<2> {
    let mut table = Table::new(["OUTCOME", "TOTAL SO FAR"]);
    for (outcome, count) in &ledger.outcomes {
        table.row([outcome.clone(), count.to_string()]);
    }
    for effect in &ledger.uncertain_effects {
        table.row([
            "uncertain now".to_owned(),
            format!("source {} id {}", effect.source, effect.id),
        ]);
    }
    table
}

fn receipt(receipt: &Receipt) -> Table<5> {
    let mut table = Table::new([
        "KEY",
        "STATE",
        "INPUT SCHEMA VERSION",
        "RESULT VERSION",
        "RESULT",
    ]);
    table.row([
        receipt.key.clone(),
        receipt.state.clone(),
        receipt.input_schema_version.to_string(),
        receipt.result_version.to_string(),
        (receipt.result.as_ref()).map_or_else(|| "-".to_owned(), ToString::to_string),
    ]);
    table
}

fn outcomes(replayed: &LedgerReplayed) -> Table<2> {
    let mut table = Table::new(["OUTCOME", "EVENTS"]);
    for (outcome, count) in &replayed.outcomes {
        table.row([outcome.clone(), count.to_string()]);
    }
    table
}
