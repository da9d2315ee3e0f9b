//! Tells how the restore of a local cluster goes.

use std::io::Write;
use std::time::Duration;

use api::admin::{ClusterRestore, RestorePhase};
use api::client::Admin;
use tokio::time::{Instant, sleep};

use super::report::Report;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The least time between two lines.
const LINE_INTERVAL: Duration = Duration::from_secs(2);
const STANDBY: &str = "the cluster is a standby; its resources are applied after `millrace restore promote` or `fail-over`";

/// Returns when the data is laid out and a standby has started, however long that takes. The brokers keep trying after a problem.
pub(super) async fn follow(admin: &Admin, report: &mut Report<impl Write>) {
    let (mut told, mut due) = (String::new(), Instant::now() + LINE_INTERVAL);
    loop {
        if let Ok(ClusterRestore {
            phase,
            message,
            problem,
            ..
        }) = admin.cluster_restore().await
        {
            let message = match phase {
                RestorePhase::Preparing | RestorePhase::Copying => message,
                RestorePhase::Following => STANDBY.to_owned(),
                _ => return report.say(message),
            };
            let line = match problem {
                Some(problem) => format!("{message}; {problem}"),
                None => message,
            };
            if line != told && Instant::now() >= due {
                report.say(&line);
                (told, due) = (line, Instant::now() + LINE_INTERVAL);
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}
