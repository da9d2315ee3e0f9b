use super::*;

fn resyncing(partition: i32, from: i64) -> Phase {
    let from = OrdMap::unit(partition, Offset(from));
    Phase::Resyncing { from }
}

/// The note of the present leader of partition 0.
fn note(cluster: &Cluster, topic: TopicId, epoch: i32, start: i64) -> EpochNote {
    let (led, start) = (cluster.partition(topic, 0), Offset(start));
    EpochNote {
        partition: TopicPartition {
            topic,
            partition: 0,
        },
        by: led.leader.unwrap(),
        leader_epoch: led.leader_epoch,
        source: SourceEpoch { epoch, start },
    }
}

fn log(cluster: &mut Cluster, topic: TopicId, epochs: &[(i32, i64)]) {
    let notes = epochs.iter();
    let notes = notes.map(|(epoch, start)| note(cluster, topic, *epoch, *start));
    let request = Request::NoteEpochs(notes.collect());
    cluster.done(Command::Link(request));
}

fn epochs(cluster: &Cluster, topic: TopicId) -> Vec<(i32, i64)> {
    let known = cluster.mirror(topic).source_epochs.get(&0).into_iter();
    known.flatten().map(|of| (of.epoch, of.start.0)).collect()
}

#[test]
fn a_mirror_takes_only_the_steps_of_the_diagram() {
    let phases = [
        Phase::Following,
        PROMOTING,
        stopped(Cause::Diverged),
        resyncing(0, 0),
        Phase::FailingOver,
        promoted(2, false),
        promoted(2, true),
    ];
    // A column for each of `phases`.
    for (path, allowed) in [
        (vec![], "-xxxx--"),
        (vec![PROMOTING], "xxx-xx-"),
        (vec![stopped(Cause::Diverged)], "--xxx--"),
        (vec![stopped(Cause::OtherCluster)], "x-xxx--"),
        (vec![resyncing(0, 0)], "x-xxx--"),
        (vec![Phase::FailingOver], "------x"),
        (vec![PROMOTING, promoted(2, false)], "-------"),
    ] {
        let verdicts = phases.iter().map(|to| {
            let mut cluster = Cluster::linked();
            let topic = cluster.add_mirror("orders");
            for phase in &path {
                cluster.enter(topic, phase.clone());
            }
            let request = Request::Move(vec![cluster.step(topic, to.clone())]);
            match cluster.apply(Command::Link(request)) {
                Reply::Done => 'x',
                _ => '-',
            }
        });
        assert_eq!(verdicts.collect::<String>(), allowed, "after {path:?}");
    }
}

#[test]
fn a_promotion_moves_all_mirrors_or_none() {
    let mut cluster = Cluster::linked();
    let topics = [cluster.add_mirror("a"), cluster.add_mirror("b")];
    let promotion = |cluster: &Cluster, partitions: [usize; 2]| {
        let steps = topics.iter().zip(partitions);
        let steps = steps.map(|(topic, count)| cluster.step(*topic, promoted(count, false)));
        Command::Link(Request::Move(steps.collect()))
    };
    for topic in topics {
        cluster.enter(topic, PROMOTING);
    }
    // The checks were made before the second mirror took writes again.
    let outdated = promotion(&cluster, [2, 2]);
    cluster.enter(topics[1], Phase::Following);
    cluster.enter(topics[1], PROMOTING);
    assert!(cluster.refused_whole(outdated).contains("'b' has changed"));
    cluster.refused_whole(promotion(&cluster, [2, 1]));
    cluster.done(promotion(&cluster, [2, 2]));
    assert_eq!(cluster.image.links.mirrors_of("old").count(), 0);
    assert_eq!(cluster.image.links.mirror(topics[0]), None);
}

#[test]
fn only_the_leader_of_a_copying_mirror_notes_epochs() {
    let mut cluster = Cluster::linked();
    let topic = cluster.add_mirror("orders");
    log(&mut cluster, topic, &[(1, 0), (1, 5), (2, 10), (4, 20)]);
    assert_eq!(epochs(&cluster, topic), [(1, 0), (2, 10), (4, 20)]);

    let former = note(&cluster, topic, 5, 30);
    cluster.fence(former.by.0);
    let other_epoch = EpochNote {
        leader_epoch: Epoch(99),
        ..note(&cluster, topic, 5, 30)
    };
    cluster.done(Command::Link(Request::NoteEpochs(vec![
        former,
        other_epoch,
    ])));
    assert_eq!(epochs(&cluster, topic).len(), 3);
    // The new leader's log ends at 15.
    log(&mut cluster, topic, &[(3, 15)]);
    assert_eq!(epochs(&cluster, topic), [(1, 0), (2, 10), (3, 15)]);

    let many: Vec<_> = (10..30).map(|n| (n, i64::from(n) * 10)).collect();
    log(&mut cluster, topic, &many);
    cluster.enter(topic, stopped(Cause::Diverged));
    log(&mut cluster, topic, &[(99, 999)]);
    assert_eq!(epochs(&cluster, topic), &many[12..]);

    let json = serde_json::to_string(&cluster.image).unwrap();
    let read: Image = serde_json::from_str(&json).unwrap();
    assert_eq!(read.links, cluster.image.links);
}

#[test]
fn a_resync_forgets_the_epochs_that_it_discards() {
    let mut cluster = Cluster::linked();
    let topic = cluster.add_mirror("a");
    log(&mut cluster, topic, &[(1, 0), (2, 10)]);
    let unknown = cluster.step(topic, resyncing(2, 0));
    cluster.refused_whole(Command::Link(Request::Move(vec![unknown])));
    cluster.enter(topic, resyncing(0, 10));
    assert_eq!(epochs(&cluster, topic).len(), 2);
    cluster.enter(topic, Phase::Following);
    assert_eq!(epochs(&cluster, topic), [(1, 0)]);
}

#[test]
fn the_last_promotion_finishes_a_link_until_its_spec_changes() {
    let mut cluster = Cluster::linked();
    let (first, last) = (cluster.add_mirror("a"), cluster.add_mirror("b"));
    cluster.promote(first);
    assert!(!cluster.link().is_finished);
    cluster.promote(last);
    cluster.apply(put("old", Kind::Kafka, "{}"));
    assert!(cluster.link().is_finished);
    cluster.apply(put("old", Kind::Kafka, "wider"));
    assert!(!cluster.link().is_finished);
}

#[test]
fn a_long_cause_is_cut_and_still_stops_the_mirror() {
    let mut cluster = Cluster::linked();
    let topic = cluster.add_mirror("orders");
    let (cause, message) = (Cause::InvalidBatch, "€".repeat(5_000).into());
    cluster.enter(topic, Phase::Stopped(Stop { cause, message }));
    let phase = &cluster.mirror(topic).phase;
    assert!(matches!(phase, Phase::Stopped(stop) if stop.message.len() == 2_046));
}

#[test]
fn a_recovery_that_may_have_lost_a_promotion_stops_the_mirrors() {
    let mut cluster = Cluster::linked();
    let (following, done) = (cluster.add_mirror("a"), cluster.add_mirror("b"));
    cluster.promote(done);
    for (number, is_cut) in [(1, false), (2, true)] {
        cluster.done(Command::Recovery(recovery::Request::Resume {
            number,
            lost: Vec::new(),
            is_cut,
        }));
        assert_eq!(cluster.mirror(following).phase.is_copying(), !is_cut);
        assert!(cluster.mirror(done).phase.is_promoted());
    }
}
