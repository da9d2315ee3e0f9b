//! Makes a pump that drains a backlog yield to live traffic.
//!
//! A delivery does not tell how many messages wait behind it. So after each step the pump asks the source, unless the budget
//! has no limit.

use broker_runtime::background::{Background, Kind, Pacer, STEP_BYTES};
use tokio::sync::oneshot::{self, error::TryRecvError};
use tokio::time::Instant;

use super::SourceQueue;
use crate::client::QueueDeclaration;

/// The source's number of ready messages, once it has answered.
type Depth = oneshot::Receiver<u64>;

pub struct Yielding {
    pacer: Pacer,
    is_urgent: Box<dyn Fn() -> bool + Send + Sync>,
    /// Taken since the last step.
    bytes: usize,
    depth: Option<Depth>,
    resumes_at: Option<Instant>,
}

impl Yielding {
    /// The pump makes no pause while `is_urgent`.
    pub fn new(
        background: &Background,
        is_urgent: impl Fn() -> bool + Send + Sync + 'static,
    ) -> Self {
        Self {
            pacer: background.pacer(Kind::Link),
            is_urgent: Box::new(is_urgent),
            bytes: 0,
            depth: None,
            resumes_at: None,
        }
    }

    pub(super) fn took(&mut self, bytes: usize) {
        self.bytes += bytes;
    }

    /// The end of the present pause.
    pub(super) fn pause(&mut self, now: Instant, ask: impl FnOnce() -> Depth) -> Option<Instant> {
        match self.depth.as_mut().map(Depth::try_recv) {
            Some(Err(TryRecvError::Empty)) => {}
            Some(answer) => {
                self.depth = None;
                let bytes = std::mem::take(&mut self.bytes);
                // A pump without a backlog does no background work.
                if let Ok(depth @ 1..) = answer {
                    self.resumes_at = Some(now + self.pacer.after_gaining(bytes, depth));
                }
            }
            None if self.bytes < STEP_BYTES => {}
            None if self.pacer.is_limited() && !(self.is_urgent)() => self.depth = Some(ask()),
            None => self.pacer.count(std::mem::take(&mut self.bytes)),
        }
        self.resumes_at.filter(|at| now < *at)
    }
}

/// Asks in a task, because the answer may come behind deliveries that the pump must take first.
pub(super) fn ask_depth(source: &SourceQueue) -> Depth {
    let (answer, depth) = oneshot::channel();
    let connection = source.connection.clone();
    let queue = QueueDeclaration {
        name: source.name.clone(),
        arguments: None,
    };
    tokio::spawn(async move {
        if let Ok(declared) = connection.ensure_queue(&queue).await {
            let _ended = answer.send(u64::from(declared.message_count));
        }
    });
    depth
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// Whether each step is followed by a pause, given the source's depth after it.
    fn pauses(background: &Background, depths: [u64; 5], is_urgent: bool) -> [bool; 5] {
        let mut yielding = Yielding::new(background, move || is_urgent);
        let mut now = Instant::now();
        depths.map(|ready| {
            let ask = || {
                let (answer, depth) = oneshot::channel();
                answer.send(ready).unwrap();
                depth
            };
            now += Duration::from_secs(1);
            yielding.took(8 * STEP_BYTES);
            assert_eq!(yielding.pause(now, ask), None);
            yielding.pause(now, ask).is_some()
        })
    }

    #[test]
    fn a_pump_pauses_only_under_live_load_while_it_gains_and_unless_it_is_urgent() {
        let (background, depths) = (Background::default(), [90, 80, 85, 70, 0]);
        assert_eq!(pauses(&background, depths, false), [false; 5]);
        background.pin_lowest();
        let gaining = [false, true, false, true, false];
        assert_eq!(pauses(&background, depths, false), gaining);
        assert_eq!(pauses(&background, depths, true), [false; 5]);
    }
}
