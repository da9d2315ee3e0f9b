//! `millrace restore promote`, `fail-over` and `hand-over`.

use std::time::Duration;

use anyhow::{Result, bail};
use api::admin::{ClusterRestore, ErrorCode, HandoverPhase, RestorePhase};
use api::client::{Admin, Error};

use crate::output::{Consent, Format, Loss, done, note};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Failed requests in a row after which a verb stops waiting.
const FAILURES_MAX: u32 = 300;
/// The order to promote is repeated after so many polls. The standby withdraws it if the handover was cancelled.
const POLLS_PER_ORDER: u32 = 10;
/// A primary whose newest point is younger may still run.
const ALIVE_SECONDS: f64 = 60.0;

#[derive(clap::Args)]
pub(super) struct HandOver {
    /// Serve clients again. Do this only if no standby has been promoted
    #[arg(long)]
    cancel: bool,
    #[command(flatten)]
    consent: Consent,
}

/// The state of a verb that polls. It prints each new problem once.
#[derive(Default)]
struct Waiting {
    told: Option<String>,
    failures: u32,
}

impl Waiting {
    async fn tell(&mut self, problem: Option<&String>) {
        if let Some(problem) = problem.filter(|_| problem != self.told.as_ref()) {
            note(&format!("waiting: {problem}"));
            self.told = Some(problem.clone());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }

    /// `None` after a failure that may pass.
    fn answer<T>(&mut self, answer: Result<T, Error>) -> Result<Option<T>> {
        match answer {
            Ok(answer) => {
                self.failures = 0;
                Ok(Some(answer))
            }
            Err(error) if may_pass(&error) && self.failures < FAILURES_MAX => {
                self.failures += 1;
                Ok(None)
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// A broker that is starting answers 503 in plain text.
fn may_pass(error: &Error) -> bool {
    error.is_transient() || matches!(error, Error::Refused { status: 503, .. })
}

/// Repeats an order while the brokers elect a controller, or while a standby catches up.
async fn order<T, F: Future<Output = Result<T, Error>>>(send: impl Fn() -> F) -> Result<T> {
    let mut waiting = Waiting::default();
    loop {
        let is_patient = waiting.failures < FAILURES_MAX;
        let problem = match Box::pin(send()).await {
            Err(error) if is_patient && error.code() == Some(ErrorCode::Unavailable) => {
                error.to_string()
            }
            answer => return Ok(answer?),
        };
        waiting.failures += 1;
        waiting.tell(Some(&problem)).await;
    }
}

pub(super) async fn promote(admin: &Admin, format: Format) -> Result<()> {
    let cluster = order(|| admin.promote_standby()).await?;
    started(admin, format, cluster, true).await
}

pub(super) async fn fail_over(admin: &Admin, format: Format, consent: Consent) -> Result<()> {
    let cluster = admin.cluster_restore().await;
    let following = cluster
        .as_ref()
        .ok()
        .filter(|of| of.phase == RestorePhase::Following);
    if let Some(lag) = following
        .and_then(|of| of.lag_seconds)
        .filter(|lag| *lag < ALIVE_SECONDS)
    {
        note(&format!(
            "warning: the primary took a point {lag:.0} s ago, and may still run; stop it, or both clusters accept writes; after `millrace restore hand-over` there, `promote` loses nothing"
        ));
    }
    let loss = async {
        let cluster = cluster?;
        let point = cluster
            .point
            .filter(|_| cluster.phase == RestorePhase::Following);
        let since = point.map_or_else(
            || "its newest point".to_owned(),
            |of| super::time(of.time_ms),
        );
        let lost = format!("at most the primary's writes after {since}");
        Ok(Loss::new("start the standby without its primary", lost))
    };
    if !consent.required(format, loss).await? {
        return Ok(());
    }
    let cluster = order(|| admin.fail_over_standby()).await?;
    started(admin, format, cluster, false).await
}

async fn started(
    admin: &Admin,
    format: Format,
    mut cluster: ClusterRestore,
    is_promotion: bool,
) -> Result<()> {
    let (mut waiting, mut polls) = (Waiting::default(), 0);
    while !matches!(cluster.phase, RestorePhase::Held | RestorePhase::Finished) {
        waiting.tell(cluster.problem.as_ref()).await;
        polls += 1;
        let answer = match is_promotion && polls % POLLS_PER_ORDER == 0 {
            true => admin.promote_standby().await,
            false => admin.cluster_restore().await,
        };
        cluster = waiting.answer(answer)?.unwrap_or(cluster);
    }
    // Only a broker that serves answers this.
    while waiting.answer(admin.handover().await)?.is_none() {
        waiting.tell(None).await;
    }
    done(format, &cluster, &cluster.message)
}

impl HandOver {
    pub(super) async fn run(self, admin: &Admin, format: Format) -> Result<()> {
        let loss = match self.cancel {
            true => Loss::new(
                "serve clients again",
                "one history of the data, if a standby has been promoted",
            ),
            false => Loss::new(
                "close the cluster to all clients, until a standby is promoted or the handover is cancelled",
                "all client connections; the standby gets no transient message and no topic of millrace.backup.exclude",
            ),
        };
        if !self.consent.on_terminal(format, async { Ok(loss) }).await? {
            return Ok(());
        }
        let (mut handover, passing, wanted) = match self.cancel {
            true => (
                order(|| admin.cancel_handover()).await?,
                HandoverPhase::Reopening,
                HandoverPhase::None,
            ),
            false => (
                order(|| admin.hand_over()).await?,
                HandoverPhase::Closing,
                HandoverPhase::Final,
            ),
        };
        let mut waiting = Waiting::default();
        while handover.phase == passing {
            waiting.tell(handover.problem.as_ref()).await;
            handover = waiting.answer(admin.handover().await)?.unwrap_or(handover);
        }
        if handover.phase != wanted {
            bail!("another request has undone this one: {}", handover.message);
        }
        done(format, &handover, &handover.message)
    }
}
