//! The list of topics, and one topic.

pub(super) mod edit;

use api::admin::{HistoryOf, PartitionOffsets, Topic};
use machine::access::acl::Operation;
use machine::metadata::contract;
use machine::metadata::failure::named;

use super::backup::tier::Tiers;
use super::{manifest, map, setting, trouble};
use crate::access::topic_behind;
use crate::object::{Kind, Object};
use crate::problem::Result;
use crate::view::unit::{bytes, count, joined, known, rate};
use crate::view::{
    Card, Chart, Command, Field, Link, List, Page, Span, Table, Tile, Tone, line, row,
};
use crate::visit::Visit;

pub(super) fn list(visit: &Visit) -> Result<Page> {
    let mut topics = visit.objects(Kind::Topic);
    let has_internal = visit.query.is_ticked("internal");
    topics.retain(|topic| has_internal || !is_internal(visit, *topic));
    let figures = |topic: &Object<'_>| visit.figures().topics.get(topic.name);
    let list = List::new(visit, topics, |topic| topic.name)
        .filter(Field::check("internal", "Internal topics"))
        .text("Name", |topic| {
            line![topic.span(), manifest::mark(visit, &topic.owned())]
        })
        .text("State", |topic| state(visit, *topic))
        .figure("Partitions", count, |topic| {
            Some(named(&visit.image, topic.name)?.partitions.len() as f64)
        })
        .figure("Records", count, |topic| {
            Some(figures(topic)?.records as f64)
        })
        .figure(
            "Size",
            |size| bytes(size as u64),
            |topic| Some(figures(topic)?.bytes as f64),
        )
        .figure("Produced", rate, |topic| figures(topic)?.rate_in);
    Ok(Page::new("Topics")
        .live(true)
        .action(
            (!visit.console.is_read_only)
                .then(|| Span::primary("New topic", Link::to("topic-new"))),
        )
        .card(list.card(
            "There are no topics that you may see. Create one here, or apply a Topic manifest.",
        ))
        .command(Command::new("topic list")))
}

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let object = visit.object(&[Kind::Topic], Operation::Describe)?;
    let topic: Topic = visit.get(&object.admin_path())?;
    let (figures, history) = (
        visit.figures().topics.get(object.name),
        visit.history(HistoryOf::Topic(topic.name.clone())),
    );
    let letters = figures.and_then(|of| of.dead_letters);
    let tiers = Tiers::of(visit, object);
    let page = Page::of(object)
        .badge(state(visit, object))
        .badge(tiers.badge())
        .action(
            visit
                .access
                .may(Operation::Read, object)
                .then(|| Span::primary("Messages", object.link("messages"))),
        )
        .action(
            visit
                .offers(Operation::Write, object)
                .then(|| Span::button("Publish", object.link("publish"))),
        )
        .action(
            manifest::offers_edit(visit, object, Operation::AlterConfigs)
                .then(|| Span::button("Edit", object.link("topic-edit"))),
        )
        .tile(Tile::new("Records", known(figures, |of| count(of.records))))
        .tile(letters.map(|letters| {
            Tile::new("Dead letters", count(letters.records)).link(object.link("letters"))
        }))
        .tile(Tile::new("Size", known(figures, |of| bytes(of.bytes))).note("of one replica"))
        .tile(tiers.tile())
        .tile(Tile::new(
            "Produced",
            known(figures.and_then(|of| of.rate_in), rate),
        ))
        .tile(Tile::new("Partitions", count(topic.partitions.len())))
        .tile(
            Tile::new("Replicas", count(topic.replication_factor()))
                .note(format!("at least {} in sync", topic.min_insync_replicas)),
        )
        .card(
            Chart::new(&history, "rate")
                .series("rate_in", "Produced")
                .card(visit, "Records per second")
                .half(),
        )
        .card(
            Chart::new(&history, "bytes")
                .series("bytes", "Size")
                .card(visit, "Size")
                .half(),
        )
        .card(Card::new("Consumers").half().add(consumers(visit, object)))
        .card(
            visit
                .access
                .may(Operation::DescribeConfigs, object)
                .then(|| setting::of_topic(visit, object).half()),
        )
        .card(Card::new("Partitions").add(partitions(visit, object, &topic, &tiers)))
        .card(super::access::card(visit, object))
        .command(object.command("show"));
    Ok(manifest::finish(visit, object, page))
}

/// The brokers' own topics, and the journals of ledgers.
pub(super) fn is_internal(visit: &Visit, topic: Object<'_>) -> bool {
    named(&visit.image, topic.name).is_some_and(|topic| {
        topic.internal || (contract::is_topic(topic.id) && !contract::is_inbox(topic.id))
    })
}

/// The groups and queues that read the topic, if the user may see them.
pub(super) fn readers<'a>(visit: &'a Visit, topic: Object<'_>) -> Vec<Object<'a>> {
    let groups = visit
        .figures()
        .groups
        .iter()
        .filter(|(_, group)| group.topics.contains_key(topic.name))
        .map(|(id, _)| Object::group(id));
    let queues = visit
        .vhosts()
        .flat_map(|(_, vhost)| vhost.queues.values())
        .filter(|queue| topic_behind(&visit.image, queue) == Some(topic.name));
    groups
        .filter(|group| visit.access.sees(*group))
        .chain(queues.map(|queue| Object::queue(&queue.vhost, &queue.name)))
        .collect()
}

fn state(visit: &Visit, topic: Object<'_>) -> Option<Span> {
    named(&visit.image, topic.name)?;
    let (tone, state) = trouble::of_partitions(visit, topic).unwrap_or((Tone::Good, "in sync"));
    Some(Span::badge(tone, state))
}

fn consumers(visit: &Visit, topic: Object<'_>) -> Table {
    Table::new(&["Name", "Kind", ">State"])
        .empty("No group or queue reads this topic.")
        .page(visit, "consumers", &readers(visit, topic), |reader| {
            row![
                reader.span(),
                reader.kind.name(),
                map::detail(visit, *reader)
            ]
        })
}

fn partitions(visit: &Visit, object: Object<'_>, topic: &Topic, tiers: &Tiers) -> Table {
    let offsets: Vec<PartitionOffsets> = visit
        .get_soon(&object.admin_path().and("offsets"))
        .unwrap_or_default();
    Table::new(&[
        "Partition",
        "Leader",
        "Replicas",
        "In sync",
        ">Start offset",
        ">Tiered up to",
        ">End offset",
    ])
    .page(visit, "partitions", &topic.partitions, |partition| {
        let offsets = offsets
            .iter()
            .find(|of| of.partition == partition.partition)
            .copied()
            .unwrap_or_default();
        let missing = partition.replicas.len().saturating_sub(partition.isr.len());
        row![
            Span::name(partition.partition.to_string()).link(
                object
                    .link("messages")
                    .with("partition", partition.partition)
            ),
            partition.leader.map_or_else(
                || Span::badge(Tone::Bad, "offline"),
                |id| Span::whole(format!("Broker {id}"))
            ),
            Span::whole(joined(&partition.replicas)),
            line![
                Span::whole(joined(&partition.isr)),
                (missing > 0).then(|| Span::badge(Tone::Warning, format!("{missing} missing")))
            ],
            known(offsets.start, count),
            tiers.end(partition.partition),
            known(offsets.end, count),
        ]
    })
}
