//! The metadata of a run: its queues and its topic. Each broker learns of a change at its own pace.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use broker_metadata::Handle;
use broker_runtime::clock::sleep;
use machine::metadata::command::{Assignment, Command, Reply};
use machine::metadata::feature::{Level, Levels};
use machine::metadata::image::{Image, Queue, QueueKind};
use machine::metadata::shard::Shard;
use machine::metadata::topology::{SOURCE_TOPIC, deletion};
use machine::value::{Table, Value};
use model::{BrokerId, ShardId, TopicId};
use tokio::sync::watch;
use uuid::Uuid;

use super::log::MEMBERS;
use super::run::Run;
use crate::SOURCE_OFFSET;

pub(super) const SHARD: ShardId = ShardId(0);
/// Leads the topic. It runs no queues, and never fails for long.
pub(super) const TOPIC_LEADER: BrokerId = BrokerId(9);
pub(super) const PARTITIONS: usize = 2;

/// Clients publish to these queues, and a fault may delete them.
pub(super) const PUBLISHED: [&str; 2] = ["first", "second"];
pub(super) const FED: &str = "fed";
/// Takes the dead letters of all other queues.
pub(super) const DEAD: &str = "dead";

pub(super) struct Topology {
    run: Run,
    image: RefCell<Image>,
    commands: watch::Sender<Vec<Command>>,
}

impl Topology {
    /// The first brokers carry the shard. Only a mixed run has dead letters, classic queues and a fed queue.
    pub(super) fn new(run: Run, brokers: &[BrokerId], is_mixed: bool) -> Self {
        let mut image = Image::genesis();
        let shard = Shard::new(SHARD, brokers[..MEMBERS].to_vec(), brokers[0]);
        image.shards.insert(SHARD, Arc::new(shard));
        let topology = Self {
            run: run.clone(),
            image: RefCell::new(image),
            commands: watch::Sender::default(),
        };
        for broker in brokers.iter().chain([&TOPIC_LEADER]) {
            topology.register(*broker);
        }
        topology.image.borrow_mut().level = Level(Levels::BUILD.max);
        let home = |per_mille| {
            run.one_of(brokers)
                .filter(|_| is_mixed && run.chance(per_mille))
        };
        for (name, home) in PUBLISHED.into_iter().zip([None, home(700)]) {
            let mut arguments = dead_lettering(is_mixed);
            if run.chance(300) {
                arguments.insert("x-overflow".to_owned(), text("reject-publish"));
                arguments.insert("x-max-length".to_owned(), Value::Int(8));
            }
            topology.declare(name, home, arguments);
        }
        if is_mixed {
            topology.declare(DEAD, home(400), Table::new());
            topology.declare_fed();
        }
        topology
    }

    pub(super) fn queues(&self) -> Vec<Arc<Queue>> {
        queues_of(&self.image.borrow())
    }

    /// Deletes a queue, and declares another under its name. Returns the id of the deleted one.
    pub(super) fn replace(&self, name: &str) -> u64 {
        let queue = self.image.borrow().vhosts["/"].queues[name].clone();
        let command = deletion::command(&self.image.borrow(), &queue);
        self.apply(command);
        self.declare(name, home_of(&queue), Table::clone(&queue.arguments));
        queue.id
    }

    /// The metadata of a broker that starts now, and the task that keeps it current.
    pub(super) fn follow(
        self: &Rc<Self>,
        broker: BrokerId,
    ) -> (Handle, impl Future<Output = ()> + use<>) {
        let metadata = Handle::in_memory(broker, self.image.borrow().clone());
        let (run, handle, mut commands) = (
            self.run.clone(),
            metadata.clone(),
            self.commands.subscribe(),
        );
        let known = commands.borrow().len();
        let following = async move {
            for next in known.. {
                let command = commands.wait_for(|all| all.len() > next).await;
                let Ok(command) = command.map(|all| all[next].clone()) else {
                    return;
                };
                sleep(run.ms(0, if run.chance(200) { 500 } else { 10 })).await;
                handle.submit(command).await.unwrap();
            }
        };
        (metadata, following)
    }

    fn register(&self, id: BrokerId) {
        let reply = self.apply(Command::RegisterBroker {
            id,
            incarnation: Uuid::nil(),
            rack: None,
            endpoints: Vec::new(),
            previous_epoch: None,
            last_life: None,
            levels: Levels::BUILD,
        });
        let Reply::Registered { epoch } = reply else {
            unreachable!("{reply:?}")
        };
        self.apply(Command::UnfenceBroker { id, epoch });
    }

    fn declare_fed(&self) {
        self.apply(Command::CreateTopic {
            name: "source".into(),
            id: TopicId(Uuid::from_u128(7)),
            assignment: Assignment::Manual(vec![vec![TOPIC_LEADER]; PARTITIONS]),
            configs: Vec::new(),
        });
        let mut arguments = dead_lettering(true);
        arguments.insert(SOURCE_TOPIC.to_owned(), text("source"));
        arguments.insert(SOURCE_OFFSET.to_owned(), text("first"));
        self.declare(FED, None, arguments);
    }

    /// A queue with a `home` is a classic one.
    fn declare(&self, name: &str, home: Option<BrokerId>, mut arguments: Table) {
        if home.is_none() {
            // Only a rejection gives a message up.
            arguments.insert("x-delivery-limit".to_owned(), Value::Int(-1));
        }
        self.run.note(|| format!("{name} is declared on {home:?}"));
        self.apply(Command::DeclareQueue {
            vhost: "/".to_owned(),
            name: name.to_owned(),
            quorum: home.is_none(),
            home: home.unwrap_or(BrokerId(1)),
            durable: true,
            auto_delete: false,
            exclusive: None,
            arguments,
        });
    }

    fn apply(&self, command: Command) -> Reply {
        let mut image = self.image.borrow_mut();
        let index = image.index + 1;
        let reply = image.apply(command.clone(), 0, index);
        assert!(
            !matches!(reply, Reply::Refused(_)),
            "{command:?}: {reply:?}"
        );
        self.commands.send_modify(|all| all.push(command));
        reply
    }
}

pub(super) fn queues_of(image: &Image) -> Vec<Arc<Queue>> {
    image.vhosts["/"].queues.values().cloned().collect()
}

pub(super) fn home_of(queue: &Queue) -> Option<BrokerId> {
    match queue.kind {
        QueueKind::Classic { home } => Some(home),
        _ => None,
    }
}

pub(super) fn has_dead_letters(queue: &Queue) -> bool {
    queue.arguments.contains_key("x-dead-letter-exchange")
}

fn dead_lettering(is_wanted: bool) -> Table {
    let arguments = [
        ("x-dead-letter-exchange", ""),
        ("x-dead-letter-routing-key", DEAD),
    ];
    let arguments = arguments.into_iter().filter(|_| is_wanted);
    arguments
        .map(|(name, value)| (name.to_owned(), text(value)))
        .collect()
}

fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}
