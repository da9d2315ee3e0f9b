//! Tells a ledger the outcomes of the records that an ordered group reads from its inbox.
//!
//! The ledger hears of each outcome before it is stored here, so a new leader tells it again.

use std::sync::Arc;
use std::time::Duration;

use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::letter::Cause;
use futures::future::BoxFuture;
use machine::metadata::contract;
use model::batch::Record;
use tokio::time::sleep;

use crate::hosted::Hosted;
use crate::{Error, Shares, inbox};

/// Bytes of records in one call.
const CALL_BYTES: usize = 256 << 10;
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone)]
pub struct Outcomes {
    pub group: GroupId,
    pub topic: Arc<str>,
    pub partition: i32,
    /// A record without a cause has succeeded. The others become dead letters.
    pub records: Vec<(Record, Option<Cause>)>,
}

/// Answers false if the call has to be repeated.
pub type OutcomesListener = Box<dyn Fn(Outcomes) -> BoxFuture<'static, bool> + Send + Sync>;

impl Shares {
    /// Until this call, ordered groups on a ledger's inbox finish no record.
    pub fn listen_to_outcomes(&self, listener: OutcomesListener) {
        self.0.outcomes_listener.get_or_init(|| listener);
    }
}

/// Returns when the ledger knows these outcomes. Does nothing for the source of any other group.
pub(crate) async fn tell_ledger(
    shares: &Shares,
    hosted: &Hosted,
    mut ended: Vec<(i64, Option<Cause>)>,
) -> Result<(), Error> {
    if !contract::is_inbox(hosted.partition.topic) || inbox::policy(shares, hosted).is_none() {
        return Ok(());
    }
    ended.sort_unstable_by_key(|(offset, _)| *offset);
    let replica = shares
        .0
        .roster
        .get(hosted.partition)
        .ok_or(Error::NotLeader)?;
    while !ended.is_empty() {
        let offsets = ended.iter().map(|(offset, _)| *offset).collect();
        let (covered, mut originals) = shares.originals(&replica, offsets, CALL_BYTES).await?;
        let records = ended.drain(..covered);
        let records =
            records.filter_map(|(offset, cause)| Some((originals.remove(&offset)?, cause)));
        let outcomes = Outcomes {
            group: hosted.group.clone(),
            topic: inbox::source_name(shares, hosted).ok_or(Error::NotLeader)?,
            partition: hosted.partition.partition,
            records: records.collect(),
        };
        while !deliver(shares, outcomes.clone()).await {
            sleep(RETRY_INTERVAL).await;
        }
    }
    Ok(())
}

async fn deliver(shares: &Shares, outcomes: Outcomes) -> bool {
    match shares.0.outcomes_listener.get() {
        Some(listener) => listener(outcomes).await,
        None => false,
    }
}
