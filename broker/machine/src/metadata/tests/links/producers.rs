use super::*;
use crate::metadata::image::ConfigResource;

fn allocate(cluster: &mut Cluster) -> i64 {
    let broker = BrokerId(0);
    match cluster.apply(Command::AllocateProducerIds { broker }) {
        Reply::ProducerIds { first, .. } => first,
        other => panic!("no block: {other:?}"),
    }
}

fn restored(parent: &Image, directory_id: u128) -> Cluster {
    let mut own = Cluster::with_racks(&[]);
    own.register(0, "a", directory_id);
    own.image = restore::transplant(parent, &own.image, &[BrokerId(0)]);
    own
}

#[test]
fn the_first_kafka_link_moves_the_ids_once_and_for_good() {
    let mut cluster = Cluster::with_racks(&["a"]);
    cluster.apply(put("blue", Kind::Rabbit, ""));
    let early = allocate(&mut cluster);
    assert_eq!(early, 0);
    cluster.apply(put("old", Kind::Kafka, ""));
    let first = allocate(&mut cluster);
    assert_eq!(first, (1 << 48) + 7_000);
    cluster.done(delete());
    cluster.apply(put("new", Kind::Kafka, ""));
    assert_eq!(allocate(&mut cluster), first + 1_000);
    let ids = [-1, early, first - 1, first, first + 1_999, first + 2_000];
    let own = ids.map(|id| cluster.image.is_own_producer(id));
    assert_eq!(own, [false, false, false, true, true, false]);
}

#[test]
fn a_move_never_goes_down_and_never_overflows() {
    for next in [0, 1 << 60, i64::MAX - (1 << 56) - 1, i64::MAX - (1 << 55)] {
        let mut cluster = Cluster::with_racks(&["a"]);
        cluster.image.next_producer_id = next;
        cluster.apply(Command::Link(Request::Put {
            name: "old".into(),
            definition: definition(Kind::Kafka, ""),
            random: u64::MAX,
        }));
        assert!(allocate(&mut cluster) >= next.max(1 << 48));
    }
}

#[test]
fn a_forced_recovery_keeps_forwarding_the_producers_that_it_may_have_forgotten() {
    let mut cluster = Cluster::linked();
    let known = allocate(&mut cluster);
    cluster.done(Command::Recovery(recovery::Request::Resume {
        number: 1,
        lost: Vec::new(),
        is_cut: true,
    }));
    assert!(cluster.image.is_own_producer(known + 1_000));
    assert!(allocate(&mut cluster) > known + 1_000_000);
}

#[test]
fn a_restored_cluster_keeps_the_links_and_gets_ids_and_an_allow_list_of_its_own() {
    let mut parent = Cluster::linked();
    parent.add_mirror("orders");
    let changes = vec![("millrace.links.allow".to_owned(), Some("a".to_owned()))];
    let resource = ConfigResource::BrokerDefault;
    parent.done(Command::AlterConfigs { resource, changes });
    let of_parent = allocate(&mut parent);

    let mut first = restored(&parent.image, 1 << 30);
    assert_eq!(
        first.image.links,
        restored(&parent.image, 1 << 30).image.links
    );
    assert_eq!(first.image.links.by_name, parent.image.links.by_name);
    assert_eq!(first.image.links.mirrors, parent.image.links.mirrors);
    assert!(first.image.configs.is_empty());
    assert!(!first.image.is_own_producer(of_parent));
    let of_sibling = allocate(&mut restored(&parent.image, 1 << 31));
    let own = allocate(&mut first);
    assert!(own > of_parent + (1 << 30) && of_sibling > own + (1 << 30));

    let without_links = Cluster::with_racks(&["a"]);
    assert!(restored(&without_links.image, 1).image.links.is_unused());
}
