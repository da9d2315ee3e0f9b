//! The indexes against walks of the whole image, and bindings against a plain list.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{BrokerId, TopicId, TopicPartition};
use proptest::prelude::*;
use uuid::Uuid;

use super::super::changes::Changes;
use super::super::command::{Command, Reply, StreamTopic};
use super::super::feature::{Level, Levels};
use super::super::image::{
    Binding, ConfigResource, Destination, ExchangeKind, Image, Partition, Queue, QueueKind,
};
use super::{Cluster, spread};
use crate::placement::zones;
use crate::value::{Table, Value};

const VHOSTS: [&str; 2] = ["/", "other"];
/// Of queues, exchanges, keys and topics.
const NAMES: u8 = 4;

/// Compares every index with a walk, and with the indexes of a restored snapshot.
pub(super) fn check(image: &Image) {
    let indexes = image.indexes();
    assert!(
        Arc::ptr_eq(&indexes, &image.indexes()),
        "apply has updated them"
    );
    let restored: Image = serde_json::from_slice(&serde_json::to_vec(image).unwrap()).unwrap();
    assert_eq!(restored.indexes(), indexes);
    assert_eq!(Changes::between(image, &restored).topics().count(), 0);
    assert_eq!(Changes::between(image, &restored).vhosts().count(), 0);
    check_partitions(image);
    check_queues(image);
    let mut keys = image.configs.values().flat_map(|configs| configs.keys());
    assert_eq!(
        indexes.has_zone_rules(),
        keys.any(|key| key.starts_with(zones::PREFIX))
    );
}

fn check_partitions(image: &Image) {
    let index = &image.indexes().partitions;
    let walk = |wanted: &dyn Fn(&Partition) -> bool| {
        let found = super::super::partition::all(image, wanted).into_iter();
        found
            .map(|(topic, partition)| TopicPartition { topic, partition })
            .collect::<Vec<_>>()
    };
    assert!(index.leaderless().iter().eq(&walk(&|p| p.leader.is_none())));
    assert!(index.moved().iter().eq(&walk(&|p| p.moved_for.is_some())));
    for id in (0..4).map(BrokerId) {
        let prefers = |p: &Partition| p.replicas.first() == Some(&id);
        assert_eq!(index.preferring(id), walk(&prefers).len());
        let displaced = walk(&|p| prefers(p) && p.isr.contains(&id) && p.leader != Some(id));
        assert_eq!(index.displacing(id), displaced.len());
        let holds = |p: &Partition| p.replicas.contains(&id) && !p.adding.contains(&id);
        let lagging = walk(&|p| holds(p) && p.leader.is_some() && !p.isr.contains(&id));
        assert_eq!(index.lagging_on(id), lagging.len());
    }
}

fn check_queues(image: &Image) {
    let index = &image.indexes().queues;
    let walk = |wanted: &dyn Fn(&Queue) -> bool| {
        let all = image.vhosts.values().flat_map(|v| v.queues.values());
        all.filter(|queue| wanted(queue))
            .cloned()
            .collect::<Vec<_>>()
    };
    for id in 0..image.next_queue_id {
        assert_eq!(index.get(id), walk(&|q| q.id == id).first());
    }
    for &home in image.brokers.keys() {
        assert_eq!(
            index.on_broker(home),
            walk(&|q| q.kind == QueueKind::Classic { home }).len()
        );
    }
    for &shard in image.shards.keys() {
        assert_eq!(
            index.in_shard(shard),
            walk(&|q| q.kind == QueueKind::Quorum { shard }).len()
        );
    }
    for &id in image.topics.keys() {
        let shows = |q: &Queue| matches!(q.kind, QueueKind::Stream { topic, .. } if topic == id);
        assert_eq!(index.streams_of(id), walk(&shows));
    }
    for owner in (0..2).map(Uuid::from_u128) {
        assert_eq!(index.owned_by(owner), walk(&|q| q.exclusive == Some(owner)));
    }
}

#[derive(Clone, Copy, Debug)]
enum Verb {
    Classic,
    Exclusive,
    Quorum,
    Stream,
    Override,
    DeleteQueue,
    Exchange,
    DeleteExchange,
    Bind,
    Unbind,
    Topic,
    DeleteTopic,
    ZoneRule,
    Vhost,
    DeleteVhost,
}

/// A verb, a virtual host, two names and a choice that the verb interprets.
type Step = (Verb, usize, u8, u8, u8);

fn step() -> impl Strategy<Value = Step> {
    use Verb::*;
    let rare = vec![
        Exclusive,
        Quorum,
        Stream,
        Override,
        DeleteExchange,
        Topic,
        DeleteTopic,
        ZoneRule,
        Vhost,
    ];
    let verb = prop_oneof![
        18 => proptest::sample::select(rare),
        16 => proptest::sample::select(vec![Classic, DeleteQueue, Exchange, Unbind]),
        20 => Just(Bind),
        1 => Just(DeleteVhost),
    ];
    let vhost = prop_oneof![5 => Just(0), 1 => Just(1)];
    (verb, vhost, 0..NAMES, 0..NAMES, 0..4_u8)
}

fn command(image: &Image, (verb, vhost, first, second, choice): Step) -> Command {
    let (vhost, name, other) = (
        VHOSTS[vhost].to_owned(),
        format!("n{first}"),
        format!("n{second}"),
    );
    let is_odd = choice % 2 == 1;
    let new_topic = TopicId(Uuid::from_u128(image.index.into()));
    let destination = match is_odd {
        true => Destination::Exchange(other.as_str().into()),
        false => Destination::Queue(other.as_str().into()),
    };
    let routing_key = format!("k{}", choice / 2);
    let arguments = Table::new();
    match verb {
        Verb::Classic | Verb::Exclusive | Verb::Quorum => Command::DeclareQueue {
            vhost,
            name,
            quorum: matches!(verb, Verb::Quorum),
            home: BrokerId((second % 3).into()),
            durable: true,
            auto_delete: false,
            exclusive: matches!(verb, Verb::Exclusive).then(|| Uuid::from_u128(is_odd.into())),
            arguments,
        },
        Verb::Stream => Command::DeclareStream {
            vhost,
            name,
            arguments,
            topic: StreamTopic {
                name: other,
                id: new_topic,
                shared: is_odd,
                replication_factor: 1,
                configs: Vec::new(),
            },
        },
        Verb::Override => Command::OverrideQueue {
            id: queue_id(image, &vhost, &name),
            vhost,
            name,
            overrides: Table::from([("x-max-length".to_owned(), Value::Int(choice.into()))]),
        },
        Verb::DeleteQueue => Command::DeleteQueue { vhost, name },
        Verb::Exchange => Command::DeclareExchange {
            vhost,
            name,
            kind: ExchangeKind::Direct,
            durable: true,
            auto_delete: choice > 0,
            internal: false,
            arguments,
        },
        Verb::DeleteExchange => Command::DeleteExchange {
            vhost,
            name,
            if_unused: false,
        },
        Verb::Bind => Command::Bind {
            vhost,
            source: name,
            destination,
            routing_key,
            arguments,
        },
        Verb::Unbind => Command::Unbind {
            vhost,
            source: name,
            destination,
            routing_key,
            arguments,
        },
        Verb::Topic => super::create(&name, new_topic, spread(2, 2)),
        Verb::DeleteTopic => Command::DeleteTopic {
            id: image
                .topic_names
                .get(name.as_str())
                .copied()
                .unwrap_or(new_topic),
        },
        Verb::ZoneRule => Command::AlterConfigs {
            resource: ConfigResource::Topic(name.into()),
            changes: vec![(
                format!("{}unused", zones::PREFIX),
                is_odd.then(|| "a".to_owned()),
            )],
        },
        Verb::Vhost => Command::CreateVhost { name: vhost },
        Verb::DeleteVhost => Command::DeleteVhost {
            name: VHOSTS[1].to_owned(),
        },
    }
}

fn queue_id(image: &Image, vhost: &str, name: &str) -> u64 {
    let queue = image
        .vhosts
        .get(vhost)
        .and_then(|vhost| vhost.queues.get(name));
    queue.map_or(0, |queue| queue.id)
}

/// The bindings of the virtual host `/`, by source and then in the order of their creation.
fn bindings(image: &Image) -> Vec<Binding> {
    let all = image.vhosts["/"].bindings.values().flat_map(|of| of.all());
    all.map(|binding| Binding::clone(binding)).collect()
}

/// The bindings and exchanges of `/` that a command should leave. `after` only supplies the queues.
fn expected(
    before: &Image,
    command: &Command,
    reply: &Reply,
    after: &Image,
) -> (Vec<Binding>, BTreeSet<Arc<str>>) {
    let known = &before.vhosts["/"];
    let mut left = bindings(before);
    let mut exchanges: BTreeSet<_> = known.exchanges.keys().cloned().collect();
    let is_created = *reply == Reply::Declared { created: true };
    match command.clone() {
        Command::DeclareExchange { vhost, name, .. } if vhost == "/" => {
            exchanges.insert(name.into());
        }
        Command::DeleteExchange { vhost, name, .. } if vhost == "/" => {
            exchanges.remove(name.as_str());
        }
        Command::Bind {
            vhost,
            source,
            destination,
            routing_key,
            arguments,
        } if vhost == "/" => {
            let binding = Binding {
                source: source.into(),
                destination,
                routing_key: routing_key.into(),
                arguments,
            };
            assert!(!is_created || !left.contains(&binding));
            left.extend(
                matches!(reply, Reply::Declared { .. })
                    .then_some(binding)
                    .filter(|b| !left.contains(b)),
            );
            left.sort_by_key(|binding| Arc::clone(&binding.source));
        }
        Command::Unbind {
            vhost,
            source,
            destination,
            routing_key,
            ..
        } if vhost == "/" => {
            left.retain(|b| {
                (&*b.source, &b.destination, &*b.routing_key)
                    != (&*source, &destination, &*routing_key)
            });
        }
        _ => {}
    }
    loop {
        let count = exchanges.len();
        left.retain(|binding| {
            exchanges.contains(&binding.source)
                && match &binding.destination {
                    Destination::Queue(name) => after.vhosts["/"].queues.contains_key(name),
                    Destination::Exchange(name) => exchanges.contains(name),
                }
        });
        exchanges.retain(|name| {
            let is_emptied =
                known.bindings.contains_key(name) && left.iter().all(|b| b.source != *name);
            !(is_emptied && known.exchanges[name].auto_delete)
        });
        if exchanges.len() == count {
            return (left, exchanges);
        }
    }
}

fn cluster() -> Cluster {
    let mut cluster = Cluster::with_racks(&["a", "b", "c"]);
    cluster.image.level = Level(Levels::BUILD.max);
    cluster
}

proptest! {
    #[test]
    fn indexes_equal_a_walk_and_a_restored_replica_stays_equal(
        steps in proptest::collection::vec(step(), 1..120),
        snapshot_at in 0..120_usize,
    ) {
        let (mut cluster, mut replica) = (cluster(), cluster());
        for (number, step) in steps.into_iter().enumerate() {
            if number == snapshot_at {
                replica.image = serde_json::from_slice(&serde_json::to_vec(&replica.image).unwrap()).unwrap();
            }
            let command = command(&cluster.image, step);
            prop_assert_eq!(cluster.apply(command.clone()), replica.apply(command));
            check(&cluster.image);
        }
        prop_assert_eq!(serde_json::to_string(&cluster.image).unwrap(), serde_json::to_string(&replica.image).unwrap());
    }

    #[test]
    fn bindings_and_auto_delete_exchanges_go_as_in_a_plain_list(steps in proptest::collection::vec(step(), 1..200)) {
        let mut cluster = cluster();
        for step in steps {
            let (before, command) = (cluster.image.clone(), command(&cluster.image, step));
            let reply = cluster.apply(command.clone());
            let vhost = &cluster.image.vhosts["/"];
            let found = (bindings(&cluster.image), vhost.exchanges.keys().cloned().collect());
            prop_assert_eq!(found, expected(&before, &command, &reply, &cluster.image));
            for of in vhost.bindings.values() {
                prop_assert!(!of.all().is_empty());
                prop_assert!(of.by_position().iter().eq(of.all()));
                prop_assert_eq!(of.by_key().values().map(|list| list.len()).sum::<usize>(), of.all().len());
                for (key, list) in of.by_key() {
                    prop_assert!(list.iter().eq(of.all().iter().filter(|b| b.routing_key == *key)));
                }
            }
        }
    }
}

#[test]
fn a_queue_that_was_declared_again_between_two_images_is_deleted_and_created() {
    let mut cluster = cluster();
    let mut run = |verb| {
        cluster.apply(command(&cluster.image, (verb, 0, 0, 0, 0)));
        cluster.image.clone()
    };
    let (before, _, after) = (
        run(Verb::Classic),
        run(Verb::DeleteQueue),
        run(Verb::Classic),
    );
    let ids = Changes::between(&before, &after)
        .queues()
        .map(|change| change.map(|queue| queue.id));
    let ids: Vec<_> = ids.map(|ids| (ids.before, ids.after)).collect();
    assert_eq!(ids, [(Some(0), None), (None, Some(1))]);
}

#[test]
fn indexes_follow_an_image_that_was_edited_without_a_command() {
    let mut cluster = cluster();
    let topic = cluster.create("t", spread(1, 1));
    let partitions = &mut Arc::make_mut(&mut cluster.image.topics[&topic]).partitions;
    Arc::make_mut(&mut partitions[0]).leader = None;
    assert_eq!(cluster.image.indexes().partitions.leaderless().len(), 1);
}
