//! Judges the reads of a value that clients overwrite or delete, such as a committed offset.

use std::fmt;
use std::time::Duration;

use simulated_os::time;

/// It begins without a value.
pub(super) struct Register(Vec<Write>);

#[derive(Clone, Copy)]
pub(super) struct WriteId(usize);

struct Write {
    value: Option<i64>,
    sent: Duration,
    /// It had taken effect by then. A write without an answer may take effect at any later time.
    done: Option<Duration>,
    is_refused: bool,
}

impl Default for Register {
    fn default() -> Self {
        Self(vec![Write {
            value: None,
            sent: Duration::ZERO,
            done: Some(Duration::ZERO),
            is_refused: false,
        }])
    }
}

impl Register {
    /// Before the request is sent. `None` deletes the value.
    pub(super) fn begin(&mut self, value: Option<i64>) -> WriteId {
        self.0.push(Write {
            value,
            sent: time::now(),
            done: None,
            is_refused: false,
        });
        WriteId(self.0.len() - 1)
    }

    pub(super) fn confirm(&mut self, write: WriteId) {
        self.0[write.0].done.get_or_insert_with(time::now);
    }

    pub(super) fn refuse(&mut self, write: WriteId) {
        self.0[write.0].is_refused = true;
    }

    /// Whether a read that was sent at `began` may return `value` now. Later reads must agree with it.
    pub(super) fn admits(&mut self, began: Duration, value: Option<i64>) -> bool {
        let finished = self.0.iter().filter(|write| write.is_done_before(began));
        let newest = finished.map(|write| write.sent).max().unwrap_or_default();
        let is_source = |write: &&mut Write| {
            write.value == value && !write.is_refused && !write.is_done_before(newest)
        };
        let mut sources: Vec<_> = self.0.iter_mut().filter(is_source).collect();
        if let [only] = &mut sources[..] {
            only.done.get_or_insert_with(time::now);
        }
        !sources.is_empty()
    }
}

impl Write {
    fn is_done_before(&self, time: Duration) -> bool {
        self.done.is_some_and(|done| done < time)
    }
}

/// The last write that is known to have taken effect.
impl fmt::Display for Register {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let last = self
            .0
            .iter()
            .rev()
            .find_map(|write| Some((write.value, write.done?)));
        let (value, done) = last.unwrap_or_default();
        write!(f, "{value:?} since {done:.3?}")
    }
}
