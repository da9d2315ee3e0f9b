//! Decisions about parked keys while the leader of the shard changes.

use std::collections::VecDeque;

use broker_metadata::Handle;
use broker_peer::simulated::Wire;
use broker_raft::{self as raft, Groups};
use broker_runtime::process;
use machine::metadata::feature::Level;
use machine::metadata::image::{Image, Vhost};
use machine::metadata::shard::Shard;
use machine::queue::{MAX_PARKED, Resolution};
use machine::value::Value;
use model::ShardId;
use parking_lot::Mutex;

use super::*;
use crate::links::Links;
use crate::parked::{ParkedError, Resolved};
use crate::quorum::command::Command;
use crate::remote::Remote;
use crate::remote::frame::Proposed;
use crate::testing::queue_of;
use crate::{Config, Metrics, Queues};

const THIS: BrokerId = BrokerId(1);
const MEMBER: BrokerId = BrokerId(2);

/// A report of one key with two messages, after one delivery.
const REPORT: &[u8] = &[1, 1, 2, 0];
const RELEASED: Resolved = Resolved {
    keys: 1,
    messages: 2,
};

/// A member of the shard that gives these answers in turn.
struct Member(Mutex<VecDeque<Proposed>>);

impl Wire for Member {
    fn call(
        &self,
        _from: BrokerId,
        _to: BrokerId,
        _service: Service,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, peer::Error>> {
        let answer = match Frame::decode(request) {
            Ok(Frame::Shard(_, command)) => match Command::decode(command).unwrap() {
                // The link's greeting.
                Command::Batch(..) => applied(&[0]).encode(),
                _ => self.0.lock().pop_front().unwrap().encode(),
            },
            _ => Bytes::new(),
        };
        std::future::ready(Ok(answer)).boxed()
    }
}

fn applied(reply: &'static [u8]) -> Proposed {
    Proposed::Applied(Bytes::from_static(reply))
}

async fn release(is_declared: bool, answers: Vec<Proposed>) -> Result<Resolved, ParkedError> {
    let id = ShardId(0);
    let queue = queue_of(id, 1, [(MAX_PARKED.to_owned(), Value::Int(4))].into());
    let mut vhost = Vhost::default();
    if is_declared {
        vhost.queues.insert(queue.name.clone(), queue.clone());
    }
    let mut image = Image::genesis();
    image.level = Level(4);
    image.vhosts.insert(queue.vhost.clone(), Arc::new(vhost));
    let shard = Shard::new(id, vec![MEMBER], MEMBER);
    image.shards.insert(id, Arc::new(shard));
    let metadata = Handle::in_memory(THIS, image);
    let links = Arc::new(Links::new(THIS, Config::default(), Some(metadata)));
    let mesh = Mesh::over(THIS, Arc::new(Member(Mutex::new(answers.into()))));
    let groups = Groups::in_memory(THIS, raft::Config::default());
    let dir = tempfile::tempdir().unwrap();
    let bodies = dir.path().to_owned();
    let remote = Remote::start(&links, &mesh, groups, Metrics::default(), bodies);
    links.set_remote(remote);
    mesh.hears(MEMBER, true);
    let drivers = Arc::default();
    let queues = Queues { links, drivers };
    let releasing = queues.resolve_parked(&queue, Some("a"), Resolution::Release);
    releasing.await
}

#[test]
fn report_is_asked_for_again_if_a_former_leader_has_answered() {
    let main = || async {
        let answers = vec![applied(&[]), applied(REPORT), applied(&[1, 2])];
        assert_eq!(release(true, answers).await, Ok(RELEASED));
    };
    process::simulate(|_| 0, main);
}

#[test]
fn deleted_queue_ends_the_asking() {
    let main = || async {
        let released = release(false, vec![applied(&[])]).await;
        assert_eq!(released, Err(ParkedError::Unavailable));
    };
    process::simulate(|_| 0, main);
}

#[test]
fn release_counts_also_if_its_first_reply_was_lost() {
    let main = || async {
        let answers = vec![applied(REPORT), Proposed::Unknown, applied(&[0, 0])];
        assert_eq!(release(true, answers).await, Ok(RELEASED));
        // Another client has decided first.
        let answers = vec![applied(REPORT), applied(&[0, 0])];
        assert_eq!(release(true, answers).await, Ok(Resolved::default()));
        let answers = vec![applied(REPORT), Proposed::Elsewhere(None), applied(&[0, 0])];
        assert_eq!(release(true, answers).await, Ok(Resolved::default()));
    };
    process::simulate(|_| 0, main);
}
