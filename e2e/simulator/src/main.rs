//! Runs whole `millrace` brokers under faults, on a simulated operating system. See README.md.
//!
//! ```text
//! search -> scenario -> run -> cluster, fault, workload -> client -> check
//! ```

mod check;
mod client;
mod cluster;
mod coverage;
mod fault;
mod run;
mod scenario;
mod search;
mod shrink;
mod store;
mod upgrade;
mod workload;
mod world;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

use crate::run::Runner;
use crate::scenario::Choice;

#[derive(Parser)]
#[command(name = "simulate")]
struct Options {
    #[command(flatten)]
    runner: Runner,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Run many seeds, and fail if one breaks a rule
    Seeds(search::Options),
    /// Run one scenario, and print its timeline
    Replay(Choice),
    /// Find a smaller scenario that breaks the same rule, and print the path of its timeline
    Shrink(Choice),
    /// Print a scenario as JSON, which `replay` accepts as a file
    Show(Choice),
    /// Runs the scenario of the standard input in this process
    #[command(hide = true)]
    Child,
}

fn main() -> anyhow::Result<ExitCode> {
    let Options { runner, command } = Options::parse();
    let has_passed = match command {
        Command::Seeds(options) => search::run(&runner, &options)?,
        Command::Replay(choice) => {
            let report = runner.run(&choice.scenario()?)?;
            print!("{}", report.timeline);
            let verdict = report.violation.as_ref().map_or_else(
                || "PASSED".to_owned(),
                |broken| format!("FAILED: {}: {}", broken.rule, broken.detail),
            );
            println!("{verdict} (digest {:016x})", report.digest);
            report.violation.is_none()
        }
        Command::Shrink(choice) => {
            let path = shrink::run(&runner, choice.scenario()?)?;
            println!("{}.{{json,log}}", path.display());
            true
        }
        Command::Show(choice) => {
            println!("{}", serde_json::to_string_pretty(&choice.scenario()?)?);
            true
        }
        Command::Child => runner.run_here()?,
    };
    Ok(ExitCode::from(u8::from(!has_passed)))
}
