//! Promotes virtual hosts: drain, stop the pumps, and see that the source stays empty.
//!
//! AMQP tells the ready messages and the consumers at once. Only the statistics tell unacknowledged messages, so the source
//! must be quiet for longer than they lag.

use std::sync::Arc;
use std::time::Duration;

use api::admin::{LinkFinding, LinkReport};
use broker_link::Reason;
use broker_runtime::clock::wall_ms;
use machine::metadata::link::{Phase, Request};
use tokio::time::{Instant, sleep};

use super::Links;
use super::census::{self, Census};
use super::finding::{self, Vhosts, blocker, blocks, counted_vhosts};
use super::follow::Watch;
use super::look::deleted;
use super::source::Source;
use super::verdict::{backlog, lasting, left_behind, not_caught_up, verdict};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A drain is given up when the backlog has not shrunk for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(15);
/// A pump returns what it cannot settle in time, so a drain may need a repetition.
const DRAINS_MAX: usize = 3;
const STOP_TIMEOUT: Duration = Duration::from_secs(15);
/// RabbitMQ's statistics lag by up to 5 seconds by default.
const QUIET_PERIOD: Duration = Duration::from_secs(6);
/// Further time for the statistics to lose the link's own deliveries.
const STATISTICS_TIMEOUT: Duration = Duration::from_secs(6);

/// The blocking findings that end a promotion.
type Step<T = ()> = Result<T, Vec<LinkFinding>>;

struct Promotion<'a> {
    links: &'a Links,
    id: u64,
    watch: &'a Watch,
    vhosts: &'a Vhosts,
}

fn one(finding: LinkFinding) -> Vec<LinkFinding> {
    vec![finding]
}

fn passed(findings: Vec<LinkFinding>) -> Step<Vec<LinkFinding>> {
    if blocks(&findings) {
        Err(findings)
    } else {
        Ok(findings)
    }
}

impl Links {
    /// The caller holds [`Watch::promotion`].
    pub(super) async fn promote_vhosts(
        &self,
        id: u64,
        watch: &Watch,
        vhosts: &Vhosts,
    ) -> LinkReport {
        let promotion = Promotion {
            links: self,
            id,
            watch,
            vhosts,
        };
        let promoted = Box::pin(promotion.run()).await;
        if promoted.is_err() {
            promotion.resume().await;
        }
        promotion.release().await;
        let done = format!("{} promoted; the source is empty", counted_vhosts(vhosts));
        let (Ok(findings) | Err(findings)) = promoted;
        finding::report(
            vhosts,
            findings,
            &done,
            "nothing is promoted, and the link goes on",
        )
    }

    pub(super) async fn move_vhosts(
        &self,
        link: u64,
        vhosts: &Vhosts,
        to: &Phase,
    ) -> Result<(), LinkFinding> {
        let vhosts = vhosts
            .iter()
            .map(|vhost| (Arc::clone(vhost), to.clone()))
            .collect();
        self.submit(Request::MoveVhosts { link, vhosts }).await
    }
}

impl Promotion<'_> {
    /// Returns the warnings.
    async fn run(&self) -> Step<Vec<LinkFinding>> {
        let source = self.prepare().await?;
        // No deadline ends it. A new controller carries on with it.
        self.enter(&Phase::Promoting { until_ms: i64::MAX }).await?;
        self.links.parts.metadata.await_others().await;
        for _ in 0..DRAINS_MAX {
            self.release().await;
            self.drain(&source).await?;
            self.hold().await?;
            if self
                .count(&source)
                .await?
                .values()
                .all(|count| count.ready == 0)
            {
                break;
            }
        }
        sleep(QUIET_PERIOD).await;
        let warnings = self.confirm(&source).await?;
        self.check_phase()?;
        let promoted = Phase::Promoted {
            ends: Arc::default(),
            at_ms: wall_ms(),
            has_failed_over: false,
        };
        self.enter(&promoted).await.map(|()| warnings)
    }

    /// Checks all that needs no drain. A drain would take the messages of the source's consumers.
    async fn prepare(&self) -> Step<Arc<Source>> {
        let Self {
            links,
            id,
            watch,
            vhosts,
        } = *self;
        let of = links.by_id(id).ok_or_else(deleted).map_err(one)?;
        if of.link.is_paused {
            return Err(one(paused()));
        }
        links.look(id, watch, true).await.map_err(one)?;
        let source = links.source(&of, watch).await.map_err(one)?;
        let counted = links.count_beside_pumps((id, watch), &source, vhosts).await;
        let (census, mut findings) = counted.map_err(one)?;
        let observed = watch.observed.lock();
        findings.extend(lasting(&observed, vhosts));
        let staying = observed.within(vhosts).filter(|(_, queue)| !queue.moves());
        findings.extend(staying.filter_map(|(name, queue)| left_behind(name, queue, &census)));
        passed(findings).map(|_| source)
    }

    async fn drain(&self, source: &Source) -> Step {
        let mut open = census::countable(self.watch, self.vhosts);
        let (mut least, mut since) = (u64::MAX, Instant::now());
        loop {
            self.check_phase()?;
            let census = census::count(source, &open).await.map_err(one)?;
            self.links.exchange(self.id, self.watch, false).await;
            let backlog = backlog(&self.watch.observed.lock(), self.vhosts, &census);
            let left = backlog
                .iter()
                .map(|(_, left)| *left)
                .fold(0, u64::saturating_add);
            if left == 0 {
                return Ok(());
            } else if left < least {
                (least, since) = (left, Instant::now());
            } else if since.elapsed() > STALL_TIMEOUT {
                let mut findings = self.watch.observed.lock().findings(self.vhosts);
                findings.extend(
                    backlog
                        .iter()
                        .map(|(name, left)| not_caught_up(name, *left)),
                );
                return Err(findings);
            }
            open.retain(|name| backlog.binary_search_by(|(own, _)| own.cmp(name)).is_ok());
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Stops the pumps, so that every consumer and every message at the source belongs to another client.
    async fn hold(&self) -> Step {
        self.watch.observed.lock().held = self.vhosts.clone();
        let began = Instant::now();
        while began.elapsed() < STOP_TIMEOUT {
            self.links.exchange(self.id, self.watch, false).await;
            if self
                .watch
                .observed
                .lock()
                .within(self.vhosts)
                .all(|(_, of)| of.pump.is_none())
            {
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(one(blocker(
            Reason::NotSettled,
            "link",
            "a broker still moves messages; try again",
        )))
    }

    async fn release(&self) {
        self.watch.observed.lock().held.clear();
        self.links.exchange(self.id, self.watch, false).await;
    }

    /// The count comes last. So it sees a message that was returned after the statistics were read.
    async fn confirm(&self, source: &Source) -> Step<Vec<LinkFinding>> {
        let began = Instant::now();
        loop {
            self.links
                .look(self.id, self.watch, true)
                .await
                .map_err(one)?;
            let census = self.count(source).await?;
            let (mut findings, doubts) = verdict(&self.watch.observed.lock(), self.vhosts, &census);
            if doubts.is_empty() || blocks(&findings) || began.elapsed() > STATISTICS_TIMEOUT {
                findings.extend(doubts);
                return passed(findings);
            }
            sleep(4 * POLL_INTERVAL).await;
        }
    }

    async fn count(&self, source: &Source) -> Step<Census> {
        let queues = census::countable(self.watch, self.vhosts);
        census::count(source, &queues).await.map_err(one)
    }

    fn check_phase(&self) -> Step {
        let of = self.links.by_id(self.id).ok_or_else(deleted).map_err(one)?;
        let goes_on = |vhost: &Arc<str>| of.is_promoting(vhost) && of.follows(vhost);
        if of.link.is_paused {
            Err(one(paused()))
        } else if self.links.parts.metadata.is_controller() && self.vhosts.iter().all(goes_on) {
            Ok(())
        } else {
            Err(one(blocker(
                Reason::Changed,
                "link",
                "the link has changed meanwhile; try again",
            )))
        }
    }

    async fn enter(&self, phase: &Phase) -> Step {
        self.links
            .move_vhosts(self.id, self.vhosts, phase)
            .await
            .map_err(one)
    }

    /// If this fails, the controller finds the promotion in the image, and runs it again.
    async fn resume(&self) {
        let Some(of) = self.links.by_id(self.id) else {
            return;
        };
        let vhosts: Vhosts = self
            .vhosts
            .iter()
            .filter(|vhost| of.is_promoting(vhost))
            .cloned()
            .collect();
        if !vhosts.is_empty() {
            drop(
                self.links
                    .move_vhosts(self.id, &vhosts, &Phase::Following)
                    .await,
            );
        }
    }
}

fn paused() -> LinkFinding {
    blocker(Reason::Paused, "link", "the link is paused; resume it")
}
