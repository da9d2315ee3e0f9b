//! Decides where a consumer's failure report goes.

use model::batch::Record;

use super::{Cause, Facts, Origin, connect, last, spring, text};

/// `TOPIC:PARTITION:OFFSET` of the record as the consumer read it.
pub(super) const SOURCE: &str = "millrace-source";
pub(super) const ERROR: &str = "millrace-error";
pub(super) const PERMANENT: &str = "millrace-permanent";

/// The consumer's own statements about a failure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    pub source: Option<Origin>,
    pub error: Option<String>,
    pub is_permanent: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Route {
    /// After this delay. 0 is at once.
    Retry(i64, Facts),
    DeadLetter(Facts),
    /// The leader of the record's source partition reads the report itself.
    Ordered,
}

impl Report {
    pub fn of(record: &Record) -> Self {
        let is_permanent = last(record, PERMANENT)
            .is_some_and(|value| value.eq_ignore_ascii_case(b"true") || value == b"1");
        let error = text(record, ERROR);
        match text(record, SOURCE) {
            Some(source) => Self {
                source: parse(&source),
                error,
                is_permanent,
            },
            None => {
                let foreign = [spring(record, last), connect(record)]
                    .into_iter()
                    .find(|facts| facts.origin.is_some())
                    .unwrap_or_default();
                Self {
                    source: foreign.origin,
                    error: error.or(foreign.error),
                    is_permanent,
                }
            }
        }
    }
}

fn parse(source: &str) -> Option<Origin> {
    let (rest, offset) = source.rsplit_once(':')?;
    let (topic, partition) = rest.rsplit_once(':')?;
    let origin = Origin {
        topic: topic.to_owned(),
        partition: partition.parse().ok()?,
        offset: offset.parse().ok()?,
    };
    Some(origin).filter(Origin::is_possible)
}

/// Counts the attempt, and chooses a tier or the dead-letter topic.
///
/// `is_held` tells whether the leader of the source partition still has the record of a retry. If not, the report is the only copy.
pub fn route(
    record: &Record,
    group: &str,
    inbox: &str,
    tiers_ms: &[i64],
    attempts_max: i16,
    is_held: impl Fn(&Facts) -> bool,
) -> Route {
    let (report, earlier) = (Report::of(record), Facts::own(record));
    // Headers that an application has copied to another topic say nothing about this group's attempts.
    let is_retry = earlier.group.as_deref() == Some(group)
        && earlier.origin.is_some()
        && report
            .source
            .as_ref()
            .is_some_and(|source| source.topic == inbox || earlier.origin.as_ref() == Some(source));
    let mut facts = Facts {
        group: Some(group.to_owned()),
        error: report.error,
        ..Facts::default()
    };
    let attempts = match report.source {
        Some(source) if is_retry && source.topic == inbox && is_held(&earlier) => {
            return Route::Ordered;
        }
        Some(_) if is_retry => {
            facts.origin = earlier.origin;
            earlier.attempts.unwrap_or(0).max(0).saturating_add(1)
        }
        Some(source) if source.topic != inbox => {
            facts.origin = Some(source);
            1
        }
        source => {
            let fix = match source {
                Some(_) => "Copy the headers of the failed record to its report.",
                None => "Set the header millrace-source to TOPIC:PARTITION:OFFSET.",
            };
            let said = facts
                .error
                .map(|error| format!(" The consumer's error: {error}"))
                .unwrap_or_default();
            facts.error = Some(format!("{} {fix}{said}", Cause::Unreadable.message()));
            facts.cause = Some(Cause::Unreadable);
            return Route::DeadLetter(facts);
        }
    };
    facts.attempts = Some(attempts);
    if report.is_permanent || attempts >= attempts_max {
        facts.cause = Some(if report.is_permanent {
            Cause::Rejected
        } else {
            Cause::DeliveryLimit
        });
        return Route::DeadLetter(facts);
    }
    Route::Retry(crate::share::backoff_ms(tiers_ms, attempts), facts)
}
