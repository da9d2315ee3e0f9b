//! The flow map, as a drawing or as a table.

use std::collections::{BTreeMap, HashMap};

use machine::access::acl::Operation;
use serde_json::{Value, json};

use super::trouble::Troubles;
use super::{group, link, topic};
use crate::flow::fold::{Node, fold};
use crate::flow::{self, Edge, Way};
use crate::object::{Kind, Object};
use crate::problem::Result;
use crate::view::unit::{count, counted, known, rate, seconds};
use crate::view::{Block, Card, Command, Field, Form, Link, Page, Span, Table, Tone, line, row};
use crate::visit::Visit;

const NODES_MAX: usize = 150;
/// The browser's layout gets slow with more.
const EDGES_MAX: usize = 400;
/// Of the links, and of the lines that leave them.
const LINKS_MAX: usize = 20;
const LINK_EDGES_MAX: usize = 150;
const STEPS: usize = 2;

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let centre = visit
        .query
        .has("kind")
        .then(|| visit.object(&Kind::ALL, Operation::Describe))
        .transpose()?;
    let mut edges = flow::edges(&visit.image, visit.figures());
    edges.retain(|edge| visit.access.sees(edge.from) && visit.access.sees(edge.to));
    let mut objects: Vec<_> = centre.into_iter().collect();
    if let Some(centre) = centre {
        let near = flow::around(&edges, centre, STEPS);
        edges.retain(|edge| near.contains(&edge.from) && near.contains(&edge.to));
    } else {
        objects = Kind::ALL
            .into_iter()
            .flat_map(|kind| visit.objects(kind))
            .filter(|object| !is_built_in(visit, *object))
            .collect();
    }
    let wanted = visit.query.text("q").trim().to_lowercase();
    let matches =
        |object: &Object<'_>| wanted.is_empty() || object.label().to_lowercase().contains(&wanted);
    objects.retain(matches);
    edges.retain(|edge| matches(&edge.from) || matches(&edge.to));
    let is_table = visit.query.text("view") == "table";
    let mut links = link::active(visit);
    if centre.is_some() || !wanted.is_empty() {
        let ends = || edges.iter().flat_map(|edge| [&edge.from, &edge.to]);
        links.retain(|of| objects.iter().chain(ends()).any(link::feeds(of)));
    }
    let content = if is_table {
        table(visit, &edges).into()
    } else if objects.is_empty() && edges.is_empty() && links.is_empty() {
        Block::Empty("There is nothing to draw. Exchanges, queues, topics and groups appear here with the ways between them.".into())
    } else {
        drawing(visit, objects, &edges, centre, &links)
    };
    let lead = match centre {
        Some(centre) => line![
            "Two steps around the ",
            centre.kind.name(),
            " ",
            centre.span(),
            "."
        ],
        None => line![
            "Both protocols, with depth, lag and rates. Dashed lines carry retries and dead letters."
        ],
    };
    Ok(Page::new("Flow map")
        .live(true)
        .lead(lead)
        .action(Span::choice(
            "Map",
            visit.here().with("view", ""),
            !is_table,
        ))
        .action(Span::choice(
            "Table",
            visit.here().with("view", "table"),
            is_table,
        ))
        .action(centre.map(|_| Span::button("Whole cluster", Link::to("map"))))
        .card(
            Card::plain()
                .add(Form::filter(visit, "Filter").field(Field::text("q", "Name contains")))
                .add(content),
        )
        .command(Command::new("export")))
}

/// Draws `objects` and both ends of each edge.
pub(super) fn drawing<'a>(
    visit: &Visit,
    mut objects: Vec<Object<'a>>,
    edges: &[Edge<'a>],
    centre: Option<Object<'a>>,
    links: &[api::admin::Link],
) -> Block {
    objects.extend(edges.iter().flat_map(|edge| [edge.from, edge.to]));
    objects.sort();
    objects.dedup();
    let mut nodes_max = NODES_MAX;
    let (nodes, lines) = loop {
        let nodes = fold(objects.clone(), centre, nodes_max);
        let lines = merged(&nodes, edges);
        if lines.len() <= EDGES_MAX {
            break (nodes, lines);
        }
        nodes_max /= 2;
    };
    let lines = lines
        .iter()
        .map(|((from, to, way), per_second)| json!([from, to, way.name(), per_second.map(rate)]));
    let (link_nodes, link_lines) = sources(links, &nodes);
    let troubles = Troubles::new(visit);
    let nodes = nodes.iter().map(|Node { object, members }| {
        let (label, detail, link) = match members.len() {
            1 => (
                object.label().to_owned(),
                detail(visit, *object),
                object.page(),
            ),
            many => (
                format!("{}*", object.name),
                counted(many, object.kind.name()),
                Link::to(object.kind.plural()).with("q", object.name),
            ),
        };
        let worst = members
            .iter()
            .filter_map(|member| troubles.of(*member))
            .min();
        let trouble = worst.map(|(tone, text)| [class(tone), text]);
        json!([
            object.kind.name(),
            api::escape::line(&label),
            detail,
            link.to_string(),
            centre.is_some_and(|centre| *members == [centre]),
            trouble
        ])
    });
    let nodes: Vec<_> = nodes.chain(link_nodes).collect();
    let lines: Vec<_> = lines.chain(link_lines).collect();
    Block::Map(json!({"nodes": nodes, "edges": lines}).to_string())
}

/// The nodes of `links`, which follow `nodes`, and their lines.
fn sources(links: &[api::admin::Link], nodes: &[Node<'_>]) -> (Vec<Value>, Vec<Value>) {
    let (mut added, mut lines) = (Vec::new(), Vec::new());
    for (number, of) in (nodes.len()..).zip(links.iter().take(LINKS_MAX)) {
        let (feeds, fed) = (link::feeds(of), nodes.iter().enumerate());
        let fed = fed.filter(|(_, node)| node.members.iter().any(&feeds));
        let fed = fed.take(LINK_EDGES_MAX.saturating_sub(lines.len()));
        lines.extend(fed.map(|(to, _)| json!([number, to, "link", null])));
        let (tone, state) = (link::tone(of.status.state), link::label(of.status.state));
        let trouble = (tone != Tone::Good).then(|| [class(tone), state.as_str()]);
        let (lag, page) = (link::lag(of), link::page(of).to_string());
        added.push(json!(["link", of.name, lag, page, false, trouble]));
    }
    (added, lines)
}

fn class(tone: Tone) -> &'static str {
    match tone {
        Tone::Bad => "bad",
        Tone::Warning => "warning",
        Tone::Info | Tone::Good => "info",
    }
}

/// The depth, lag or rate of an object, in a few words.
pub(super) fn detail(visit: &Visit, object: Object<'_>) -> String {
    let figures = visit.figures();
    match object.kind {
        Kind::Exchange => super::exchange::kind_of(visit, object).to_owned(),
        Kind::Queue => format!("{} ready", known(super::queue::ready(visit, object), count)),
        Kind::Topic => match figures
            .topics
            .get(object.name)
            .map(|topic| (topic.dead_letters, topic.records))
        {
            Some((Some(letters), _)) => counted(letters.records, "dead letter"),
            Some((None, records)) => counted(records, "record"),
            None => "– records".to_owned(),
        },
        Kind::Group => format!(
            "lag {}",
            known(
                figures.groups.get(object.name).and_then(group::lag_seconds),
                seconds
            )
        ),
    }
}

/// Edges by the numbers of their nodes. The rates of edges that are folded together add up.
fn merged(nodes: &[Node<'_>], edges: &[Edge<'_>]) -> BTreeMap<(usize, usize, Way), Option<f64>> {
    let numbers: HashMap<_, _> = nodes
        .iter()
        .enumerate()
        .flat_map(|(number, node)| node.members.iter().map(move |member| (*member, number)))
        .collect();
    let mut lines = BTreeMap::<_, Option<f64>>::new();
    for edge in edges {
        if let (Some(from), Some(to)) = (numbers.get(&edge.from), numbers.get(&edge.to)) {
            let sum = lines.entry((*from, *to, edge.way)).or_default();
            *sum = sum.iter().copied().chain(edge.rate).reduce(|a, b| a + b);
        }
    }
    lines
}

fn table(visit: &Visit, edges: &[Edge<'_>]) -> Table {
    let troubles = Troubles::new(visit);
    let end = |object| {
        let trouble = troubles
            .of(object)
            .map(|(tone, text)| Span::badge(tone, text));
        line![Span::tag(object.kind.name()), " ", object.span(), trouble]
    };
    Table::new(&["From", "Way", "To", "State", ">Rate"])
        .empty("No ways connect these objects.")
        .page(visit, "skip", edges, |edge| {
            row![
                end(edge.from),
                edge.way.name(),
                end(edge.to),
                detail(visit, edge.to),
                known(edge.rate, rate)
            ]
        })
}

/// Such an object is drawn only if an edge reaches it.
fn is_built_in(visit: &Visit, object: Object<'_>) -> bool {
    match object.kind {
        Kind::Exchange => object.label().starts_with("amq."),
        Kind::Topic => {
            topic::is_internal(visit, object)
                || machine::metadata::failure::owner(&visit.image, object.name).is_some()
        }
        Kind::Queue | Kind::Group => false,
    }
}
