//! Brokers: whether each may restart, the permit, drains and shards.

use api::admin::{
    Broker, Cluster, Named, PartitionName, Permit, QueueName, QuorumGroup, Shard, Verdict,
};
use axum::http::Method;
use broker_config::effective::topic_settings;

use crate::access::Role;
use crate::backend::Path;
use crate::input::Input;
use crate::object::Object;
use crate::problem::{Problem, Result};
use crate::view::unit::{bytes, count, counted, joined, known, seconds, time};
use crate::view::{
    Card, Command, Form, Line, Link, Notice, Page, Reply, Span, Table, Tone, line, row,
};
use crate::visit::Visit;

const NAMES_MAX: usize = 3;

pub(super) fn list(visit: &Visit) -> Result<Page> {
    let cluster: Cluster = visit.get(&Path::admin("cluster"))?;
    let permit: Option<Permit> = visit.get(&Path::admin("restart-permit"))?;
    let permit = match permit.filter(|permit| permit.expires_at_ms > visit.now_ms) {
        Some(Permit {
            holder,
            broker,
            expires_at_ms,
            ..
        }) => {
            line![
                Span::name(holder),
                format!(
                    " holds the permit to restart broker {broker}, until {}. Restart no other broker.",
                    time(expires_at_ms)
                )
            ]
        }
        None => line!["No restart permit is held. Each verdict is for one broker at a time."],
    };
    let may_drain = visit.access.is(Role::Administrator) && !visit.console.is_read_only;
    let verdicts = Table::new(&["Broker", "May it restart?", "Reason", ""]).page(
        visit,
        "brokers",
        &cluster.brokers,
        |broker| {
            let (answer, reason) = verdict(visit, broker);
            let link = Link::to("drain")
                .with("broker", broker.id)
                .with("cancel", if broker.draining { "1" } else { "" });
            let drain = (may_drain && !broker.fenced).then(|| {
                Span::button(
                    if broker.draining {
                        "End drain"
                    } else {
                        "Drain"
                    },
                    link,
                )
            });
            row![
                Span::whole(format!("Broker {}", broker.id)),
                answer,
                reason,
                drain
            ]
        },
    );
    let growing = cluster.growing.iter().map(|work| {
        Notice::new(
            Tone::Info,
            format!("The cluster has grown, and still replicates: {work}."),
        )
    });
    Ok(Page::new("Brokers")
        .live(true)
        .lead(line![
            "Cluster ",
            Span::code(&cluster.cluster_id),
            format!(", feature level {}.", visit.image.level.0)
        ])
        .notices(growing)
        .card(Card::new("Restarts").text(permit).add(verdicts))
        .card(Card::new("Brokers by zone").add(by_zone(visit)))
        .card(Card::new("Shards of quorum queues").add(shards(visit)))
        .command(Command::new("cluster verdict").word(cluster.answered_by)))
}

pub(super) fn by_zone(visit: &Visit) -> Result<Table> {
    let mut cluster: Cluster = visit.get(&Path::admin("cluster"))?;
    cluster
        .brokers
        .sort_by(|a, b| (&a.rack, a.id).cmp(&(&b.rack, b.id)));
    let titles = [
        "Zone",
        "Broker",
        "State",
        ">Leaders",
        ">Replicas",
        ">Connections",
        ">Memory",
        ">Free disk",
        ">Up for",
    ];
    Ok(
        Table::new(&titles).page(visit, "skip", &cluster.brokers, |broker| {
            let figures = visit.figures().brokers.get(&broker.id);
            let (tone, state) = match figures {
                None => (Tone::Bad, "no answer"),
                Some(_) if broker.fenced => (Tone::Warning, "fenced"),
                Some(own) if own.memory_alarm || own.disk_alarm => (Tone::Bad, "blocks publishers"),
                Some(_) if broker.draining => (Tone::Warning, "drained"),
                Some(_) => (Tone::Good, "serving"),
            };
            let is_cordoned = visit.image.cordoned.iter().any(|id| id.0 == broker.id);
            row![
                Span::whole(broker.rack.as_deref().unwrap_or("no zone")),
                Span::whole(format!("Broker {}", broker.id)),
                line![
                    Span::badge(tone, state),
                    (cluster.controller == Some(broker.id)).then(|| Span::tag("controller")),
                    is_cordoned.then(|| Span::tag("cordoned"))
                ],
                count(broker.leaders),
                count(broker.replicas),
                known(figures, |own| count(
                    own.kafka_connections + own.amqp_connections
                )),
                known(figures, |own| bytes(own.memory_bytes)),
                known(figures, |own| bytes(own.disk_free_bytes)),
                known(figures, |own| seconds((own.uptime_ms / 1_000) as f64)),
            ]
        }),
    )
}

/// Links to the partitions that the user may see. Those of internal topics come last.
pub(super) fn partitions<'a>(
    visit: &'a Visit,
    names: &'a [PartitionName],
) -> impl Iterator<Item = Span> + 'a {
    visible(visit, names)
        .map(|name| Span::name(name.to_string()).link(Object::topic(&name.topic).page()))
}

pub(super) fn drain_form(visit: &Visit) -> Result<Page> {
    let (broker, cancels) = (named(visit)?, visit.query.has("cancel"));
    let (verb, effect) = if cancels {
        (
            "End the drain of",
            "The broker may lead partitions again, and reports itself as ready.".to_owned(),
        )
    } else {
        let leaders = counted(broker.leaders, "partition");
        (
            "Drain",
            format!(
                "The broker hands the leadership of {leaders} to other replicas. It reports itself as not ready until it restarts or the drain ends."
            ),
        )
    };
    let (title, (answer, reason)) = (
        format!("{verb} broker {}", broker.id),
        verdict(visit, &broker),
    );
    let card = Card::plain()
        .text(effect)
        .text(line!["May it restart? ", answer, " ", reason])
        .add(Form::post(visit, &title).cancel(Link::to("brokers")));
    Ok(Page::new(&title).under("brokers").card(card).command(
        Command::new("cluster drain")
            .word(broker.id)
            .switch("cancel", cancels),
    ))
}

pub(super) fn drain(visit: &Visit, _: &Input) -> Result<Reply> {
    let method = if visit.query.has("cancel") {
        Method::DELETE
    } else {
        Method::POST
    };
    visit.change(
        method,
        &Path::admin(&format!("brokers/{}/drain", named(visit)?.id)),
        &(),
    )?;
    Ok(Reply::done(Link::to("brokers"), "saved"))
}

fn named(visit: &Visit) -> Result<Broker> {
    let (cluster, id): (Cluster, _) = (
        visit.get(&Path::admin("cluster"))?,
        visit.query.number("broker")?,
    );
    cluster
        .brokers
        .into_iter()
        .find(|broker| Some(broker.id) == id)
        .ok_or_else(|| Problem::not_found("there is no such broker"))
}

fn visible<'a>(
    visit: &'a Visit,
    names: &'a [PartitionName],
) -> impl Iterator<Item = &'a PartitionName> {
    let those = move |is_internal| {
        names
            .iter()
            .filter(move |name| name.topic.starts_with("__") == is_internal)
    };
    those(false)
        .chain(those(true))
        .filter(|name| visit.access.sees(Object::topic(&name.topic)))
}

fn verdict(visit: &Visit, broker: &Broker) -> (Span, Line) {
    let verdict: Verdict = match visit.get(&Path::admin(&format!("brokers/{}/verdict", broker.id)))
    {
        Ok(verdict) => verdict,
        Err(problem) => {
            return (
                Span::badge(Tone::Warning, "unknown"),
                problem.sentence().into(),
            );
        }
    };
    let unanswered = &visit.figures().unanswered;
    if unanswered.contains(&broker.id) {
        return (
            Span::badge(Tone::Warning, "down"),
            "It does not answer.".into(),
        );
    }
    // A verdict comes from the metadata, which learns of a failure only while it has its quorum.
    if verdict.may_stop
        && visit
            .image
            .brokers
            .values()
            .any(|other| !other.fenced && unanswered.contains(&other.id.0))
    {
        return (
            Span::badge(Tone::Bad, "not now"),
            "Another broker does not answer, and the controller has not fenced it yet.".into(),
        );
    }
    let named = |names: &[PartitionName], effect: &str| {
        let shown: Vec<_> = partitions(visit, names).take(NAMES_MAX).collect();
        let others = match (shown.len(), names.len() - shown.len()) {
            (_, 0) => String::new(),
            (0, all) => counted(all, "partition"),
            (_, more) => format!(" and {}", counted(more, "more partition")),
        };
        (!names.is_empty()).then(|| line![Line::list(shown, NAMES_MAX), others, effect])
    };
    let mut minimums = visible(visit, &verdict.would_block_writes)
        .take(NAMES_MAX)
        .map(|name| {
            topic_settings(&visit.console.parts.config, &visit.image, &name.topic)
                .min_insync_replicas
        });
    let minimum = minimums
        .next()
        .filter(|first| minimums.all(|other| other == *first));
    let minimum = minimum.map_or_else(
        || "min.insync.replicas".to_owned(),
        |minimum| format!("{minimum} in sync"),
    );
    let (offline, pausing): (Vec<_>, Vec<_>) = verdict
        .tolerated
        .iter()
        .cloned()
        .partition(|name| verdict.tolerated_offline.binary_search(name).is_ok());
    let reason = line![
        (verdict.may_stop && verdict.tolerated.is_empty() && verdict.tolerated_groups.is_empty())
            .then_some("Every partition and quorum stays available. "),
        named(&verdict.would_go_offline, " would go offline. "),
        named(
            &verdict.would_block_writes,
            &format!(" would fall below {minimum}. ")
        ),
        quorums(&verdict.quorum_critical, "would lose the majority"),
        named(&offline, " would go offline, for lack of a spare replica. "),
        named(&pausing, " would pause, for lack of a spare replica. "),
        quorums(
            &verdict.tolerated_groups,
            "would pause, for lack of a spare member"
        ),
        queues(visit, &verdict.would_stop_queues),
    ];
    (
        if verdict.may_stop {
            Span::badge(Tone::Good, "yes")
        } else {
            Span::badge(Tone::Bad, "not now")
        },
        reason,
    )
}

fn queues(visit: &Visit, stopped: &Named<QueueName>) -> Option<Line> {
    let all = stopped
        .first
        .iter()
        .map(|queue| Object::queue(&queue.vhost, &queue.name));
    let shown: Vec<_> = all
        .filter(|queue| visit.access.sees(*queue))
        .take(NAMES_MAX)
        .map(Object::span)
        .collect();
    let lead = if shown.len() < stopped.count {
        ", such as "
    } else {
        ": "
    };
    let names = (!shown.is_empty()).then(|| line![lead, Line::list(shown, NAMES_MAX)]);
    (stopped.count > 0).then(|| {
        line![
            counted(stopped.count, "queue"),
            " would be unavailable until it is back",
            names,
            "."
        ]
    })
}

fn quorums(groups: &[QuorumGroup], effect: &str) -> Option<String> {
    let subject = match (groups.contains(&QuorumGroup::Metadata), groups.len()) {
        (_, 0) => return None,
        (true, 1) => "The metadata quorum".to_owned(),
        (true, all) => format!("The metadata quorum and {}", counted(all - 1, "shard")),
        (false, shards) => counted(shards, "shard"),
    };
    Some(format!("{subject} {effect}. "))
}

fn shards(visit: &Visit) -> Result<Table> {
    let shards: Vec<Shard> = visit.get(&Path::admin("shards"))?;
    let table = Table::new(&[
        "Shard",
        "Members",
        "Leader",
        "Preferred leader",
        "Change",
        ">Queues",
    ])
    .empty("The shards are created with the first quorum queue.");
    Ok(table.page(visit, "shards", &shards, |shard| {
        let change = line![
            shard.joining.map(|id| format!("broker {id} joins ")),
            shard.leaving.map(|id| format!("broker {id} leaves"))
        ];
        row![
            count(shard.id),
            joined(&shard.members),
            known(shard.leader, |id| id.to_string()),
            shard.preferred.to_string(),
            change,
            count(shard.queues)
        ]
    }))
}
