//! `millrace completion`.

use anyhow::Result;
use clap::{Command, ValueEnum};

use crate::output::print;

#[derive(clap::Args)]
#[command(after_help = "Load it in the shell's start-up file:
  bash  source <(millrace completion bash)
  zsh   source <(millrace completion zsh)     (after compinit)
  fish  millrace completion fish | source")]
pub(crate) struct Args {
    /// The shell that loads the script
    shell: Shell,
}

#[derive(Clone, Copy, ValueEnum)]
enum Shell {
    Bash,
    Zsh,
    Fish,
}

pub(crate) fn run(args: &Args, mut command: Command) -> Result<()> {
    let shell = match args.shell {
        Shell::Bash => clap_complete::Shell::Bash,
        Shell::Zsh => clap_complete::Shell::Zsh,
        Shell::Fish => clap_complete::Shell::Fish,
    };
    // The library panics when it writes to a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, "millrace", &mut script);
    print(&String::from_utf8(script)?)
}
