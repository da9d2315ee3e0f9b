//! Named backups and restores of a local cluster.

use std::io::Write;
use std::time::Duration;

use api::admin::RestoreState;
use crds::backup::Backup;
use crds::restore::Restore;
use kube::ResourceExt;
use operator::{found, is_paused, plan};
use tokio::time::sleep;

use super::{Failure, Row, Run, paused, retry};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

impl<W: Write> Run<'_, W> {
    /// Does not wait for the point.
    pub(super) async fn backup(&self, backup: &Backup) -> Result<Row, Failure> {
        if is_paused(backup) {
            return Ok(paused());
        }
        let (name, wanted) = (backup.name_any(), plan::backup::request(backup));
        let word = match found(retry(|| self.admin.named_backup(&name)).await)? {
            None => "created",
            Some(known) if known.keep_ms == wanted.keep_ms => "unchanged",
            Some(_) => "altered",
        };
        let named = retry(|| self.admin.put_named_backup(&name, &wanted)).await?;
        let detail = match plan::backup::report(&named).0.point {
            Some(point) => format!("the point of {}", point.0),
            None => "it gets the next whole point".to_owned(),
        };
        Ok((word, detail))
    }

    /// Waits for the end of the job. Its id is the resource's name, so it runs once for a data directory.
    pub(super) async fn restore(&self, restore: &Restore) -> Result<Row, Failure> {
        if is_paused(restore) {
            return Ok(paused());
        }
        let (id, asked) = (restore.name_any(), plan::restore::request(&restore.spec));
        let known = found(retry(|| self.admin.restore(&id)).await)?;
        let has_ended = known.is_some_and(|job| job.state != RestoreState::Running);
        loop {
            let job = retry(|| self.admin.put_restore(&id, &asked, restore.spec.dry_run)).await?;
            let word = match (job.state, &job.problem) {
                (RestoreState::Planned, _) => "planned",
                (RestoreState::Done, _) if has_ended => "unchanged",
                (RestoreState::Done, _) => "restored",
                (RestoreState::Running, _) => {
                    sleep(POLL_INTERVAL).await;
                    continue;
                }
                (_, problem) => {
                    let problem = problem.as_deref().unwrap_or("the restore was cancelled");
                    return Err(Failure::Restore(problem.to_owned()));
                }
            };
            return Ok((word, plan::restore::subject(&job)));
        }
    }
}
