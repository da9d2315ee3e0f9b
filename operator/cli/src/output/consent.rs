//! `--dry-run`, `--yes` and the question of a verb that destroys something.

use std::{
    fs,
    io::{self, BufRead as _, IsTerminal as _, Read as _},
};

use anyhow::{Result, ensure};
use rustix::process::{getpid, getppid, test_kill_process_group};
use serde_json::json;

use super::{Format, done, note};

const ANSWER_BYTES_MAX: u64 = 4_096;

#[derive(clap::Args, Clone, Copy, Debug, Default)]
pub(crate) struct Consent {
    /// Show what would happen, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do not ask for confirmation; MILLRACE_YES=1 does the same
    #[arg(short, long)]
    pub(crate) yes: bool,
}

pub(crate) struct Loss {
    action: String,
    lost: String,
}

impl Loss {
    /// Such as `purge queue 'mail'` and `3 ready messages`.
    pub(crate) fn new(action: impl Into<String>, lost: impl Into<String>) -> Self {
        Self {
            action: action.into(),
            lost: lost.into(),
        }
    }
}

impl Consent {
    /// Whether to act; false after a dry run. `loss` is awaited only if it is shown.
    ///
    /// # Errors
    /// The user has declined, or there is neither a terminal nor `--yes`.
    pub(crate) async fn required(
        &self,
        format: Format,
        loss: impl Future<Output = Result<Loss>>,
    ) -> Result<bool> {
        let is_given = self.yes || std::env::var_os("MILLRACE_YES").is_some_and(|yes| yes == "1");
        if is_given && !self.dry_run {
            return Ok(true);
        }
        let Loss { action, lost } = loss.await?;
        if self.dry_run {
            let value = json!({ "dry_run": true, "action": action, "lost": lost });
            done(format, &value, &format!("would {action}; lost: {lost}"))?;
            return Ok(false);
        }
        ensure!(
            can_ask(),
            "this would {action}; lost: {lost}; add --yes to confirm"
        );
        note(&format!("This will {action}."));
        note(&format!("Lost: {lost}."));
        eprint!("Continue? [y/N] ");
        let mut answer = String::new();
        io::stdin()
            .lock()
            .take(ANSWER_BYTES_MAX)
            .read_line(&mut answer)?;
        ensure!(
            matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"),
            "not confirmed; nothing was changed"
        );
        Ok(true)
    }

    /// As [`Self::required`], for a verb that existing scripts call without `--yes`. It acts at once unless it was
    /// typed at a prompt, and all three standard streams are terminals.
    pub(crate) async fn on_terminal(
        &self,
        format: Format,
        loss: impl Future<Output = Result<Loss>>,
    ) -> Result<bool> {
        let yes = self.yes || !(can_ask() && io::stdout().is_terminal() && is_job_of_a_shell());
        Self { yes, ..*self }.required(format, loss).await
    }
}

/// An interactive shell makes each command the leader of a process group. A script does not, although it passes its terminal
/// on. `ssh -t` and `docker run -t` make their command the leader of a session.
fn is_job_of_a_shell() -> bool {
    // A leader outside the PID namespace of a container has the id 0, which rustix's `getpgrp` and `getsid` cannot return.
    match fs::read("/proc/self/stat") {
        // The kernel may cut the name in the middle of a character.
        Ok(stat) => is_job(&String::from_utf8_lossy(&stat)),
        Err(_) => test_kill_process_group(getpid()).is_ok() && getppid().is_some(),
    }
}

/// `stat` begins with `pid (name) state parent group session`. The name may contain spaces and brackets.
fn is_job(stat: &str) -> bool {
    let (Some((pid, _)), Some((_, rest))) = (stat.split_once(' '), stat.rsplit_once(") ")) else {
        return false;
    };
    let fields: Vec<&str> = rest.split(' ').collect();
    matches!(fields[..], [_, parent, group, session, ..] if parent != "0" && group == pid && session != pid)
}

fn can_ask() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

#[cfg(test)]
mod tests {
    use super::is_job;

    #[test]
    fn only_a_group_leader_in_the_session_of_its_shell_is_a_job() {
        for (case, stat, expected) in [
            ("typed", "40 (millrace) R 30 40 30 0", true),
            ("odd name", "40 (a) 1 2) R 30 40 30 0", true),
            ("session outside", "40 (millrace) R 30 40 0 0", true),
            ("script", "40 (millrace) R 35 35 30 0", false),
            ("group outside", "40 (millrace) R 35 0 0 0", false),
            ("ssh -t", "40 (millrace) R 30 40 40 0", false),
            ("parent outside", "40 (millrace) R 0 40 0 0", false),
            ("empty", "", false),
        ] {
            assert_eq!(is_job(stat), expected, "{case}");
        }
    }
}
