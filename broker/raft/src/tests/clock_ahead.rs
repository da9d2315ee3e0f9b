//! A group whose log holds a time that is ahead of every broker's clock.

use broker_runtime::clock::wall_ms;

use super::*;

const HOUR_MS: i64 = 3_600_000;

/// Answers each command with the time of its entry.
struct Times;

impl StateMachine for Times {
    fn apply(&mut self, entry: &Entry) -> Result<Vec<Bytes>, Stuck> {
        Ok(vec![entry.now_ms.to_string().into(); entry.commands.len()])
    }

    fn leadership(&mut self, _leading: bool, _term: u64) {}

    fn snapshot(&self) -> Snapshot {
        Box::new(|_: &mut dyn Write| Ok(()))
    }

    fn restore(&mut self, _snapshot: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

async fn entry_ms(group: &Group) -> i64 {
    let reply = group.propose(Bytes::new()).await.expect("applied");
    String::from_utf8_lossy(&reply).parse().expect("a time")
}

/// Waits until both the group's clock and its entries have passed `ms`.
async fn passes(group: &Group, ms: i64) {
    let passing = async { while entry_ms(group).await <= ms || group.now_ms() <= ms {} };
    let passed = timeout(Duration::from_secs(30), passing).await;
    passed.expect("the time of the group passes");
}

#[tokio::test(flavor = "multi_thread")]
async fn time_passes_in_a_group_whose_log_is_an_hour_ahead_also_after_a_restart() {
    let dir = tempfile::tempdir().expect("directory");
    let (groups, group) = led_with(dir.path(), Config::default(), Times).await;
    entry_ms(&group).await;
    let ahead_ms = wall_ms() + HOUR_MS;
    let raft = &group.replicated.as_ref().expect("replicated").raft;
    let written = raft.client_write(codec::encode_commands(ahead_ms, &[]));
    written.await.expect("applied");
    passes(&group, ahead_ms + 20).await;
    let last_ms = entry_ms(&group).await;
    groups.close().await;

    let (groups, group) = led_with(dir.path(), Config::default(), Times).await;
    passes(&group, last_ms + 20).await;
    groups.close().await;
}
