//! `millrace restore topic` and `millrace restore queue`.

use std::time::Duration;

use anyhow::{Result, bail};
use api::admin::{RestoreJob, RestoreKind, RestoreSpec, RestoreState};
use api::client::Admin;

use super::super::cluster::size;
use super::{Point, time};
use crate::output::{Format, Progress, Table, counted, done, known, note};

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Failed requests in a row after which the verb stops waiting.
const FAILURES_MAX: u32 = 150;

#[derive(clap::Args)]
pub(super) struct Order {
    /// The name at the point
    name: String,
    /// The new name. It must be free
    #[arg(long = "as", value_name = "NAME")]
    new_name: String,
    #[command(flatten)]
    point: Point,
    /// Read another timeline of the cluster's store, as `millrace backup list` shows them
    #[arg(long, value_name = "ID")]
    timeline: Option<String>,
    /// Show the point and the size, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Return once the restore has begun
    #[arg(long, conflicts_with = "dry_run")]
    no_wait: bool,
    /// Names the restore. A repeated command with the same id starts no second one [default: a new id]
    #[arg(long)]
    id: Option<String>,
}

impl Order {
    pub(super) async fn run(
        self,
        admin: &Admin,
        format: Format,
        (kind, vhost): (RestoreKind, Option<String>),
    ) -> Result<()> {
        let spec = RestoreSpec {
            kind,
            vhost,
            name: self.name,
            new_name: self.new_name,
            time_ms: self.point.time,
            backup: self.point.backup,
            timeline: self.timeline,
        };
        let fresh = || format!("{:x}", jiff::Timestamp::now().as_microsecond());
        let id = self.id.unwrap_or_else(fresh);
        let mut job = admin.put_restore(&id, &spec, self.dry_run).await?;
        super::note_distance(spec.time_ms, job.point.time_ms);
        if job.point.behind.count > 0 {
            let behind = &job.point.behind;
            note(&format!("these are as of their last upload: {behind}"));
        }
        if !self.dry_run && !self.no_wait {
            job = ended(admin, job).await?;
        }
        if !job.left_out.is_empty() {
            let (name, settings) = (&spec.new_name, job.left_out.join(", "));
            note(&format!("{name} does not get these settings: {settings}"));
        }
        match job.state {
            RestoreState::Failed | RestoreState::Cancelled => bail!(sentence(&job)),
            _ => report(format, &job),
        }
    }
}

async fn ended(admin: &Admin, mut job: RestoreJob) -> Result<RestoreJob> {
    let (mut progress, mut told, mut failures) = (Progress::new(), None, 0);
    while job.state == RestoreState::Running {
        if let Some(problem) = job.problem.as_ref().filter(|_| job.problem != told) {
            // Erases the line of the progress.
            progress = Progress::new();
            note(&format!("restore {} waits: {problem}", job.id));
            told.clone_from(&job.problem);
        }
        progress.update(&format!("restore {}: {}", job.id, amount(&job)));
        tokio::time::sleep(POLL_INTERVAL).await;
        match admin.restore(&job.id).await {
            Ok(now) => (job, failures) = (now, 0),
            Err(error) if error.is_transient() && failures < FAILURES_MAX => failures += 1,
            Err(error) => {
                note(&format!(
                    "restore {} may go on; see `millrace restore status`",
                    job.id
                ));
                return Err(error.into());
            }
        }
    }
    Ok(job)
}

pub(super) fn report(format: Format, job: &RestoreJob) -> Result<()> {
    done(format, job, &sentence(job))
}

fn sentence(job: &RestoreJob) -> String {
    let (id, at) = (&job.id, time(job.point.time_ms));
    let mut what = format!("{} as {}, to {at}", object(job), job.spec.new_name);
    if let Some(groups) = job.groups {
        what += &format!(", with the offsets of {}", counted(groups, "group"));
    }
    match job.state {
        RestoreState::Planned => {
            format!("would restore {what}, and read {}", size(job.bytes_total))
        }
        RestoreState::Running | RestoreState::Unknown => format!("restore {id} brings back {what}"),
        RestoreState::Done => format!("restored {what}: {}", amount(job)),
        RestoreState::Cancelled => format!("restore {id} is cancelled"),
        RestoreState::Failed => format!("restore {id} has failed: {}", known(job.problem.as_ref())),
    }
}

fn object(job: &RestoreJob) -> String {
    let name = &job.spec.name;
    match job.spec.vhost.as_deref() {
        None => format!("topic {name}"),
        Some("/") => format!("queue {name}"),
        Some(vhost) => format!("queue {name} in vhost {vhost}"),
    }
}

fn amount(job: &RestoreJob) -> String {
    match (job.messages, job.state) {
        (Some(messages), _) => counted(messages, "message"),
        (None, RestoreState::Done) => size(job.bytes_total),
        (None, _) => format!("{} of {}", size(job.bytes_done), size(job.bytes_total)),
    }
}

pub(super) fn table(jobs: &[RestoreJob]) -> Table<7> {
    let mut table = Table::new([
        "ID", "OBJECT", "AS", "POINT", "STATE", "RESTORED", "PROBLEM",
    ]);
    for job in jobs {
        table.row([
            job.id.clone(),
            object(job),
            job.spec.new_name.clone(),
            time(job.point.time_ms),
            format!("{:?}", job.state).to_lowercase(),
            amount(job),
            known(job.problem.as_ref()),
        ]);
    }
    table
}
