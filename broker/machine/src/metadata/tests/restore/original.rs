use super::*;
use crate::metadata::image::Destination;
use crate::metadata::restore::original::Depth;

fn numbers(pairs: &[(&str, i64)]) -> Table {
    let pair = |(name, number): &(&str, i64)| ((*name).to_owned(), Value::Int(*number));
    pairs.iter().map(pair).collect()
}

fn policy(author: Author, definition: Table) -> Command {
    Command::SetPolicy {
        vhost: "/".to_owned(),
        author,
        policy: Policy {
            name: "all".into(),
            pattern: ".*".into(),
            apply_to: ApplyTo::Queues,
            priority: 0,
            definition,
        },
    }
}

/// Deletes the queue `jobs`, and begins to fill it again.
fn refill(live: &mut Cluster) {
    let point = live.image.clone();
    let (vhost, name) = ("/".to_owned(), "jobs".to_owned());
    live.done(Command::DeleteQueue { vhost, name });
    let mut job = job(live, Kind::Topic, "orders", "other").unwrap();
    (job.order.object, job.order.new_name) = (owned(Kind::Queue, "jobs"), "jobs".to_owned());
    let plan = plan::plan(&point, &live.image, &job.order, (NEW_TOPIC, "jobs")).unwrap();
    (job.state, job.left_out, job.original) = (plan.state, plan.left_out, plan.original);
    live.done(Step::Start(job).of("j"));
    fill(live);
}

fn protection(live: &Cluster, ready: u64, consumers: u32) -> Table {
    let depth = Depth {
        ready,
        ready_bytes: 0,
        consumers,
    };
    let original = live.image.restore.jobs["j"].original.as_ref().unwrap();
    original.protection(&live.image, queue(live, "jobs").unwrap(), depth)
}

fn reinstate(live: &mut Cluster, messages: u64) {
    let step = Step::Reinstate {
        filling: live.image.restore.jobs["j"].filling().unwrap(),
        messages,
        protection: protection(live, messages, 0),
    };
    live.done(step.of("j"));
}

fn effective(live: &Cluster) -> Table {
    let queue = queue(live, "jobs").unwrap();
    let mut arguments = Matcher::new(&live.image.vhosts["/"]).queue_arguments(queue);
    live.image.restore.protect(queue, &mut arguments);
    arguments
}

#[test]
fn a_queue_is_filled_without_limits_and_then_has_its_arguments_and_policies() {
    let declared = numbers(&[("x-message-ttl", 5), ("x-max-length", 9)]);
    let mut live = parent();
    live.apply(declare("jobs", true, true, declared.clone()));
    live.apply(policy(Author::Operator, numbers(&[("max-length", 8)])));
    live.apply(Command::Bind {
        vhost: "/".to_owned(),
        source: "amq.direct".to_owned(),
        destination: Destination::Queue("jobs".into()),
        routing_key: "key".to_owned(),
        arguments: Table::new(),
    });
    refill(&mut live);
    assert!(effective(&live).keys().eq(["x-restored-from"]));

    reinstate(&mut live, 8);
    live.apply(policy(Author::User, numbers(&[("delivery-limit", 3)])));
    let expected = [
        ("x-message-ttl", 5),
        ("x-max-length", 8),
        ("x-delivery-limit", 3),
    ];
    assert_eq!(effective(&live), numbers(&expected));
    let again = live.apply(declare("jobs", true, true, declared));
    assert_eq!(again, Reply::Declared { created: false });
    let job = &live.image.restore.jobs["j"];
    assert_eq!(
        job.left_out,
        ["the binding to exchange 'amq.direct' with key 'key'"]
    );
    assert_eq!(job.guard, None);
}

#[test]
fn a_queue_neither_drops_its_head_nor_expires_until_its_guard_ends() {
    let mut live = parent();
    live.apply(declare(
        "jobs",
        false,
        true,
        numbers(&[("x-max-length", 2)]),
    ));
    live.apply(policy(Author::User, numbers(&[("expires", 5)])));
    refill(&mut live);
    reinstate(&mut live, 3);
    let guarded = effective(&live);
    assert!(
        guarded.keys().eq(["x-max-length", "x-overflow"]),
        "{guarded:?}"
    );
    assert_eq!(
        guarded["x-overflow"],
        Value::String("reject-publish".to_owned())
    );
    for (ready, consumers, is_needed) in [(3, 1, true), (2, 0, true), (2, 1, false), (0, 0, false)]
    {
        assert_eq!(!protection(&live, ready, consumers).is_empty(), is_needed);
    }

    live.done(Step::Release.of("j"));
    assert_eq!(
        effective(&live),
        numbers(&[("x-max-length", 2), ("x-expires", 5)])
    );
    assert_eq!(queue(&live, "jobs").unwrap().overrides, None);
}

#[test]
fn the_old_name_is_treated_as_any_other_below_its_level() {
    let mut live = at_newest_level(Cluster::with_racks(&["a"]));
    let planned = job(&live, Kind::Queue, "quorum", "quorum").unwrap();
    live.image.level.0 = 10;
    assert!(live.image.admits(&Step::Start(planned).of("j")).is_err());
    let planned = job(&live, Kind::Queue, "quorum", "quorum").unwrap();
    assert_eq!(planned.left_out, ["x-message-ttl"]);
    assert!(live.image.admits(&Step::Start(planned).of("j")).is_ok());
}

#[test]
fn a_topic_is_awaited_only_while_its_job_can_create_it() {
    for is_cancelled in [false, true] {
        let mut live = at_newest_level(Cluster::with_racks(&["a"]));
        start(&mut live, "k", Kind::Topic, "orders", "other");
        start(&mut live, "j", Kind::Topic, "orders", "orders");
        assert!(live.image.awaited_topics().eq([("orders", NEW_TOPIC)]));
        if is_cancelled {
            live.done(Step::Cancel.of("j"));
        } else {
            live.create("orders", spread(1, 1));
        }
        assert_eq!(live.image.awaited_topics().count(), 0);
    }
}
