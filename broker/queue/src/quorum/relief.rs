//! A shard gives memory back while its publishers wait for that.
//!
//! Bodies leave memory behind a snapshot, and with an entry. Both come with publishes otherwise, of which there are none then.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use broker_raft::Group;
use broker_runtime::clock::sleep;

use super::command::Command;
use super::keeper::Outlook;
use crate::links::Links;
use crate::pressure::Shortage;

/// Between two tries while the shortage lasts.
const AGAIN: Duration = Duration::from_millis(250);

/// Runs on every member, for as long as it is one.
pub(crate) async fn run(outlook: Arc<Outlook>, group: Group, links: Arc<Links>) {
    let mut anywhere = links.pressure().anywhere();
    let is_of_memory = |shortage: &Option<Shortage>| shortage.is_some_and(Shortage::has_memory);
    while anywhere.wait_for(is_of_memory).await.is_ok() {
        if links.budget().is_tight()
            && outlook.has_unlogged.load(Ordering::Relaxed)
            && group.begin_snapshot().await.is_err()
        {
            return;
        }
        sleep(AGAIN).await;
        // It may be another member that is short.
        let leads = *group.leader().borrow() == Some(links.broker());
        if leads && let Err(error) = group.propose(Command::Tick.encode()).await {
            tracing::debug!(%error, "a shard keeps its bodies in memory until its next entry");
        }
    }
}
