//! The verdict of a run: the first broken rule, and the counts of what happened.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use simulated_os::{Changes, trace};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Violation {
    /// A fixed sentence. Shrinking keeps it.
    pub(crate) rule: String,
    pub(crate) detail: String,
}

/// A result that looks wrong, and that the manual allows.
pub(crate) struct Excuse {
    pub(crate) name: &'static str,
    /// Below `docs`.
    pub(crate) page: &'static str,
    /// A test checks that the page has these words.
    pub(crate) words: &'static str,
}

pub(crate) type Counts = BTreeMap<String, u64>;

thread_local! {
    static VIOLATION: RefCell<Option<Violation>> = const { RefCell::new(None) };
    static FAILED: Rc<Changes> = Rc::default();
    static COUNTS: RefCell<Counts> = RefCell::default();
}

/// Ends the run when the caller next waits. `rule` is the promise that was broken.
pub(crate) fn fail(rule: &'static str, detail: impl Display) {
    if violation().is_none() {
        trace::note("VIOLATION", format_args!("{rule}: {detail}"));
        let (rule, detail) = (rule.to_owned(), detail.to_string());
        VIOLATION.set(Some(Violation { rule, detail }));
        FAILED.with(|failed| failed.notify());
    }
}

/// `ensure!(condition, "rule", "format of the detail", arguments)`
macro_rules! ensure {
    ($holds:expr, $rule:expr, $($detail:tt)+) => {
        if !$holds {
            $crate::check::fail($rule, format_args!($($detail)+));
        }
    };
}
pub(crate) use ensure;

pub(crate) fn count(name: impl Into<String>) {
    COUNTS.with_borrow_mut(|counts| *counts.entry(name.into()).or_default() += 1);
}

pub(crate) fn excuse(Excuse { name, page, words }: &Excuse) {
    count(format!("excused: {name} ({page}: \"{words}\")"));
}

/// The run has ended early, and passes.
pub(crate) fn withdraw_violation(reason: &Excuse) {
    VIOLATION.take();
    excuse(reason);
}

pub(crate) async fn failed() {
    FAILED.with(Rc::clone).until_some(violation).await;
}

pub(crate) fn violation() -> Option<Violation> {
    VIOLATION.with_borrow(Clone::clone)
}

pub(crate) fn counts() -> Counts {
    COUNTS.with_borrow(Clone::clone)
}
