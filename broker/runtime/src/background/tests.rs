//! A model of a broker in virtual time: the latency of live traffic depends on the rate of background work.

use std::time::Duration;

use super::control::{RATE_MIN, RATE_START, gains};
use super::{Background, Kind, Pacer, STEP_BYTES};
use crate::clock;

const MIB: u64 = 1 << 20;
const TICK: Duration = Duration::from_millis(1);
/// Without a pause, a pacer makes one step in each tick.
const FULL_MIB: u64 = 1000;

struct Model {
    background: Background,
    /// Each pacer, and the rest of its pause.
    pacers: Vec<(Pacer, Duration)>,
    written_mib: u64,
    /// Steps in each of the last 100 ticks.
    recent: [u64; 100],
    ticks: usize,
}

impl Model {
    fn new(kinds: &[Kind]) -> Self {
        let background = Background::default();
        let pacers = kinds.iter().map(|kind| background.pacer(*kind));
        Self {
            pacers: pacers.map(|pacer| (pacer, Duration::ZERO)).collect(),
            background,
            written_mib: 0,
            recent: [0; 100],
            ticks: 0,
        }
    }

    /// Two seconds of live traffic alone, with a latency of 2 ms.
    async fn warm(kinds: &[Kind]) -> Self {
        let mut model = Self::new(kinds);
        let pacers = std::mem::take(&mut model.pacers);
        model.run(2, |_| Some(2)).await;
        Self { pacers, ..model }
    }

    /// Returns the MiB of background work each second. `latency_ms` gets the recent value of that rate.
    async fn run(&mut self, seconds: u64, latency_ms: impl Fn(u64) -> Option<u64>) -> u64 {
        let mut total = 0;
        for _ in 0..seconds * 1000 {
            tokio::time::advance(TICK).await;
            if let Some(ms) = latency_ms(self.recent.iter().sum::<u64>() * 10) {
                self.background
                    .answered(clock::now() - Duration::from_millis(ms));
                self.background
                    .wrote((self.written_mib * MIB / 1000) as usize);
            }
            let mut steps = 0;
            for (pacer, pause) in &mut self.pacers {
                *pause = pause.saturating_sub(TICK);
                if pause.is_zero() {
                    *pause = pacer.after(STEP_BYTES);
                    steps += 1;
                }
            }
            self.ticks += 1;
            self.recent[self.ticks % 100] = steps;
            total += steps;
        }
        total / seconds
    }
}

/// Live traffic suffers above 100 MiB/s.
fn saturating(background_mib: u64) -> Option<u64> {
    Some(if background_mib > 100 { 20 } else { 2 })
}

/// Live writes are very slow above 100 MiB/s.
fn stalling(background_mib: u64) -> Option<u64> {
    Some(if background_mib > 100 { 200 } else { 2 })
}

fn tasks() -> Vec<Kind> {
    let kinds = Kind::ALL.into_iter();
    kinds.filter(|kind| !kind.is_consumer()).collect()
}

#[tokio::test(start_paused = true)]
async fn consumer_has_full_speed_at_once_beside_live_traffic_that_suffers_a_little() {
    for kind in [Kind::CatchUp, Kind::Drain] {
        let mut model = Model::warm(&[kind]).await;
        assert_eq!(model.run(5, saturating).await, FULL_MIB, "{kind:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn consumer_is_slowed_while_live_traffic_suffers_by_much() {
    for kind in [Kind::CatchUp, Kind::Drain] {
        let mut model = Model::warm(&[kind]).await;
        model.run(2, stalling).await;
        let beside = model.run(5, stalling).await;
        assert!((50..=110).contains(&beside), "{kind:?}: {beside}");
        model.run(2, |_| None).await;
        assert_eq!(model.run(1, |_| None).await, FULL_MIB, "{kind:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn task_yields_before_a_consumer() {
    let mut model = Model::warm(&[Kind::CatchUp, Kind::Scrub]).await;
    model.run(2, stalling).await;
    let before = model.background.usage(Kind::Scrub).bytes;
    let together = model.run(5, stalling).await;
    let scrub = (model.background.usage(Kind::Scrub).bytes - before) / MIB / 5;
    assert!((3..=5).contains(&scrub), "{scrub}");
    assert!(together >= 50, "{together}");
}

#[tokio::test(start_paused = true)]
async fn each_task_takes_less_under_live_load_and_everything_when_idle() {
    for kind in tasks() {
        let mut model = Model::warm(&[kind]).await;
        let beside = model.run(5, saturating).await;
        assert!((50..=110).contains(&beside), "{kind:?}: {beside}");
        model.run(2, |_| None).await;
        let paused = model.background.usage(kind).paused;
        assert_eq!(model.run(1, |_| None).await, FULL_MIB, "{kind:?}");
        assert_eq!(model.background.usage(kind).paused, paused);
        assert_eq!(model.background.limit(), None);
    }
}

#[tokio::test(start_paused = true)]
async fn all_tasks_share_one_rate() {
    let mut model = Model::warm(&tasks()).await;
    let together = model.run(10, saturating).await;
    assert!((50..=110).contains(&together), "{together}");
    for kind in tasks() {
        let share = model.background.usage(kind).bytes / MIB / 10;
        assert!(share >= together / 10, "{kind:?}: {share} of {together}");
    }
}

#[tokio::test(start_paused = true)]
async fn harmless_work_reaches_full_speed_beside_live_traffic() {
    let mut model = Model::warm(&[Kind::Compaction]).await;
    assert_eq!(model.background.limit(), Some(RATE_START as u64));
    model.run(8, |_| Some(2)).await;
    assert_eq!(model.run(1, |_| Some(2)).await, FULL_MIB);
}

#[tokio::test(start_paused = true)]
async fn slow_start_lowers_only_an_unused_rate() {
    let mut model = Model::warm(&[Kind::Rebalance]).await;
    let pacer = model.background.pacer(Kind::Rebalance);
    pacer.begin_slowly();
    let first = model.run(1, |_| Some(2)).await;
    assert!((4..=16).contains(&first), "{first}");
    model.run(14, |_| Some(2)).await;
    pacer.begin_slowly();
    assert_eq!(model.run(1, |_| Some(2)).await, FULL_MIB);
}

#[tokio::test(start_paused = true)]
async fn latency_from_another_cause_slows_the_work_only_briefly() {
    for kind in [Kind::Upload, Kind::CatchUp] {
        let mut model = Model::warm(&[kind]).await;
        model.run(20, |_| Some(50)).await;
        assert_eq!(model.run(1, |_| Some(50)).await, FULL_MIB, "{kind:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn live_traffic_that_begins_later_is_protected_too() {
    let mut model = Model::new(&[Kind::Rebalance]);
    assert_eq!(model.run(2, |_| None).await, FULL_MIB);
    model.run(5, saturating).await;
    let beside = model.run(5, saturating).await;
    assert!((50..=110).contains(&beside), "{beside}");
}

#[tokio::test(start_paused = true)]
async fn work_that_follows_the_writes_stays_faster_than_they_are() {
    for (kind, least) in [
        (Kind::CatchUp, 90),
        (Kind::Compaction, 170),
        (Kind::Scrub, RATE_MIN as u64 / MIB),
    ] {
        let mut model = Model::new(&[kind]);
        model.background.pin_lowest();
        model.written_mib = 50;
        model.run(3, |_| Some(2)).await;
        let rate = model.run(2, |_| Some(2)).await;
        assert!((least..least * 2).contains(&rate), "{kind:?}: {rate}");
    }
}

#[tokio::test(start_paused = true)]
async fn link_pauses_only_while_its_backlog_falls() {
    let background = Background::default();
    background.pin_lowest();
    let mut pacer = background.pacer(Kind::Link);
    let paused = [100, 90, 95, 91, 89].map(|lag| !pacer.after_gaining(STEP_BYTES, lag).is_zero());
    assert_eq!(paused, [false, true, false, false, true]);
}

#[test]
fn link_that_is_barely_faster_than_its_source_catches_up() {
    // A second without a pause lowers the backlog by 2, and a pause raises it by 50.
    let (mut lowest, mut backlog) = (None, 1_000);
    for second in 0..1_000 {
        if gains(&mut lowest, backlog, Duration::from_secs(second)) {
            backlog += 50;
        } else {
            backlog -= 2;
        }
    }
    assert!(backlog < 1_000, "{backlog}");
}

#[test]
fn link_pauses_again_for_a_later_and_larger_backlog() {
    let mut lowest = None;
    let paused = [(0, 9), (1, 5), (2, 7), (20, 900), (21, 800)]
        .map(|(second, lag)| gains(&mut lowest, lag, Duration::from_secs(second)));
    assert_eq!(paused, [false, true, false, false, true]);
}

#[tokio::test(start_paused = true)]
async fn budget_that_is_switched_off_limits_nothing() {
    let mut model = Model::warm(&[Kind::Drain]).await;
    model.background.enable(false);
    assert_eq!(model.run(2, stalling).await, FULL_MIB);
    assert_eq!(model.background.usage(Kind::Drain).paused, Duration::ZERO);
}
