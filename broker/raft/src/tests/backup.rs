//! Cuts, kept entries, bases and seeded groups.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{End, Rebuild};

const GROUP: GroupId = GroupId(1);
const LONG: Duration = Duration::from_secs(3600);

/// The first byte of each command. Every reply is all of them.
#[derive(Default)]
struct Letters {
    all: Vec<u8>,
    at_cut: Option<(u64, Vec<u8>)>,
}

impl StateMachine for Letters {
    fn apply(&mut self, entry: &Entry) -> Result<Vec<Bytes>, Stuck> {
        let commands = entry.commands.iter();
        self.all.extend(commands.map(|command| command[0]));
        Ok(vec![self.all.clone().into(); entry.commands.len()])
    }

    fn leadership(&mut self, _leading: bool, _term: u64) {}

    fn snapshot(&self) -> Snapshot {
        let all = self.all.clone();
        Box::new(move |out: &mut dyn Write| out.write_all(&all))
    }

    fn restore(&mut self, snapshot: &mut dyn Read) -> io::Result<()> {
        self.all.clear();
        snapshot.read_to_end(&mut self.all).map(drop)
    }

    fn cut(&mut self, cut: u64) {
        self.at_cut = Some((cut, self.all.clone()));
    }
}

async fn write(group: &Group, letters: &str) {
    for letter in letters.bytes() {
        group.propose(vec![letter].into()).await.unwrap();
    }
}

async fn cut(groups: &Groups) -> Option<End> {
    let cut = groups.barrier().close(LONG);
    assert!(groups.barrier().open(cut));
    groups.note(GROUP, cut).await
}

async fn entries(groups: &Groups, from: u64, end: End) -> Option<Bytes> {
    let read = groups.entries(GROUP, from..end.next_index, usize::MAX);
    read.await.unwrap().map(|(bytes, _)| bytes)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_that_waits_at_the_barrier_is_outside_the_cut() {
    let dir = tempfile::tempdir().unwrap();
    let (groups, group) = led_with(dir.path(), Config::default(), Letters::default()).await;
    write(&group, "ab").await;
    let cut = groups.barrier().close(LONG);
    let late = group.enqueue(Bytes::from_static(b"c")).unwrap();
    assert!(groups.barrier().open(cut));
    assert_eq!(late.await.unwrap().unwrap(), "abc");
    let end = groups.note(GROUP, cut).await.unwrap();
    let at_cut = group.inspect(|letters: &Letters| letters.at_cut.clone());
    assert_eq!(at_cut, Some(Some((cut, b"ab".to_vec()))));

    let (mut rebuild, mut letters) = (Rebuild::new(end, None), Letters::default());
    let chunk = entries(&groups, 0, end).await.unwrap();
    rebuild.take(&mut letters, chunk, false).unwrap();
    rebuild.finish(&mut letters).unwrap();
    assert_eq!(letters.all, b"ab");

    assert!(self::cut(&groups).await.is_some());
    assert_eq!(groups.note(GROUP, cut).await, None, "an earlier cut");
    groups.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_began_after_the_closing_notes_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let closed = |groups: &Groups| assert!(groups.barrier().open(groups.barrier().close(LONG)));
    let brokers = three_after(dir.path(), closed).await;
    let [(_, groups, group), (_, follower, _), _] = &brokers;
    while group.propose(Bytes::from_static(b"a")).await.is_err() {
        tokio::task::yield_now().await;
    }
    assert_eq!(groups.note(GROUP, 1).await, None);
    assert!(cut(groups).await.is_some());
    assert_eq!(cut(follower).await, None);

    for (mesh, groups, _) in &brokers[1..] {
        groups.close().await;
        mesh.close();
    }
    assert_eq!(cut(groups).await, None, "no majority confirms it");
    groups.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_waits_for_the_store_within_the_bound() {
    let dir = tempfile::tempdir().unwrap();
    let (groups, group) = led_with(dir.path(), Config::default(), Letters::default()).await;
    groups.keep_entries(1 << 20);
    write(&group, "abcdef").await;
    let end = cut(&groups).await.unwrap();
    groups.base(GROUP, end.next_index).await.unwrap().unwrap();
    group.purge(0).await.unwrap();
    let mut metrics = group.replicated.as_ref().unwrap().raft.metrics();
    while group.footprint().log_bytes > 0 {
        openraft::rt::WatchReceiver::changed(&mut metrics)
            .await
            .unwrap();
    }
    assert!(entries(&groups, 0, end).await.is_some());
    groups.stored(GROUP, 4);
    groups.keep_entries(1 << 20);
    assert!(entries(&groups, 3, end).await.is_none());
    assert!(entries(&groups, 4, end).await.is_some());
    groups.keep_entries(10);
    assert_eq!(groups.logged(GROUP).unwrap().first_index, end.next_index);
    assert_eq!(groups.term_at(GROUP, end.next_index - 1), Some(end.term));
    groups.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_base_and_entries_seed_a_group_of_other_members() {
    let [old, new] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let (groups, group) = led_with(old.path(), Config::default(), Letters::default()).await;
    write(&group, "abc").await;
    let first = cut(&groups).await.unwrap();
    let mut base = groups.base(GROUP, first.next_index).await.unwrap().unwrap();
    let chunk = base.next().await.unwrap().unwrap();
    assert_eq!((base.end, base.next().await.unwrap()), (first, None));
    write(&group, "de").await;
    let end = cut(&groups).await.unwrap();
    let overlapping = entries(&groups, 2, end).await.unwrap();
    let last = entries(&groups, end.next_index - 1, end).await.unwrap();
    groups.close().await;

    let rebuilt = |entries: &[&Bytes]| {
        let (mut rebuild, mut letters) = (Rebuild::new(end, Some(old.path())), Letters::default());
        rebuild.take(&mut letters, chunk.clone(), true)?;
        for chunk in entries {
            rebuild.take(&mut letters, Bytes::clone(chunk), false)?;
        }
        rebuild.finish(&mut letters).map(|()| (rebuild, letters))
    };
    let refusal = |entries: &[&Bytes]| rebuilt(entries).err().unwrap().to_string();
    assert!(refusal(&[]).contains("the point ends before entry"));
    assert!(refusal(&[&last]).contains("lacks entry"));
    assert!(refusal(&[&last.slice(..last.len() - 1)]).contains("malformed"));
    let (rebuild, letters) = rebuilt(&[&overlapping]).unwrap();
    assert_eq!(letters.all, b"abcde");

    let seed = |groups: &Groups| {
        // The first one stands for an interrupted restore.
        groups.seed(GROUP, &[HERE], &rebuild, &letters).unwrap();
        groups.seed(GROUP, &THREE, &rebuild, &letters).unwrap();
    };
    let brokers = three_after(new.path(), seed).await;
    let mut leader = brokers[0].2.leader();
    let leader = leader.wait_for(Option::is_some).await.unwrap().unwrap();
    let group = &brokers[THREE.iter().position(|id| *id == leader).unwrap()].2;
    group.propose(Bytes::from_static(b"f")).await.unwrap();
    for (_, _, member) in &brokers {
        let mut applied = member.applied();
        let has_all = applied.wait_for(|index| *index > end.next_index);
        has_all.await.unwrap();
        assert_eq!(member.status().voters, THREE);
    }
    for (mesh, groups, _) in &brokers {
        groups.close().await;
        mesh.close();
    }
}
