//! The record of a run: a timeline for people, and a digest that shows whether two runs were equal.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;
use std::time::Duration;

use crate::{Changes, time};

#[derive(Clone, Debug, Hash)]
pub struct Line {
    pub at: Duration,
    pub source: Rc<str>,
    pub text: String,
}

thread_local! {
    static LINES: RefCell<Vec<Line>> = const { RefCell::new(Vec::new()) };
    static ADDED: Rc<Changes> = Rc::default();
    static DIGEST: RefCell<DefaultHasher> = RefCell::default();
    static CALLS: Cell<u64> = const { Cell::new(0) };
}

pub fn note(source: impl Into<Rc<str>>, text: impl fmt::Display) {
    let line = Line {
        at: time::now(),
        source: source.into(),
        text: text.to_string(),
    };
    digest_of(&line);
    LINES.with_borrow_mut(|lines| lines.push(line));
    ADDED.with(|added| added.notify());
}

pub fn with_lines<T>(read: impl FnOnce(&[Line]) -> T) -> T {
    LINES.with_borrow(|lines| read(lines))
}

/// Waits for a later line that `is_wanted`.
pub async fn next_line(is_wanted: impl Fn(&Line) -> bool) -> Line {
    let mut seen = with_lines(<[Line]>::len);
    let mut look = |lines: &[Line]| {
        let new = &lines[std::mem::replace(&mut seen, lines.len())..];
        new.iter().find(|line| is_wanted(line)).cloned()
    };
    let added = ADDED.with(Rc::clone);
    added.until_some(|| with_lines(&mut look)).await
}

/// Covers each line, each byte on the network, and the time of each answered system call.
pub fn digest() -> u64 {
    DIGEST.with_borrow(Hasher::finish)
}

/// The system calls that the simulator has answered.
pub fn calls() -> u64 {
    CALLS.get()
}

pub(crate) fn count_call(number: i64) {
    CALLS.set(CALLS.get() + 1);
    digest_of(&(time::now(), number));
}

pub(crate) fn digest_of(value: &(impl Hash + ?Sized)) {
    DIGEST.with_borrow_mut(|digest| value.hash(digest));
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.at.as_secs_f64();
        write!(f, "{seconds:10.4} {:<10} {}", self.source, self.text)
    }
}
