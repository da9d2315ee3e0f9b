//! Links from Kafka and from RabbitMQ. The pages change nothing.

use api::admin::{self, LinkFinding, LinkMember, LinkState};

use crate::access::Role;
use crate::backend::Path;
use crate::object::{Kind, Object};
use crate::problem::Result;
use crate::view::unit::{count, known, seconds, word};
use crate::view::{Card, Command, Facts, Line, Link, Notice, Page, Span, Table, Tile, Tone, row};
use crate::visit::Visit;

pub(super) fn list(visit: &Visit) -> Result<Page> {
    let links: Vec<admin::Link> = visit.get(&Path::admin("links"))?;
    let table = Table::new(&["Link", "Source", "State", ">Lag", ">Remaining"])
        .empty("This cluster has no links. A link copies topics from a running Kafka, or moves queues from a running RabbitMQ.")
        .page(visit, "skip", &links, |link| {
            row![
                Span::name(&link.name).link(page(link)),
                source(link),
                badge(link.status.state),
                known(link.status.lag_seconds, seconds),
                count(link.status.remaining),
            ]
        });
    Ok(Page::new("Links")
        .live(true)
        .card(Card::plain().add(table))
        .command(Command::new("link list")))
}

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let link: admin::Link = visit.get(&Path::admin("links").and(visit.query.text("name")))?;
    let status = &link.status;
    let facts = Facts::default()
        .with("Address", source(&link))
        .with("Id", status.source_id.as_ref().map(Span::code))
        .with(
            "Age of the offsets",
            status.offsets_age_seconds.map(seconds),
        );
    let notice = Notice::new(tone(status.state), message(visit, &link));
    Ok(Page::new(&link.name)
        .under("links")
        .live(true)
        .badge(badge(status.state))
        .notices([notice])
        .tile(Tile::new("Lag", known(status.lag_seconds, seconds)))
        .tile(Tile::new("Copied", count(status.copied)))
        .tile(Tile::new("Remaining", count(status.remaining)))
        .card(Card::new("Source").add(facts))
        .card(findings(visit, &link))
        .card(members(visit, &link))
        .command(Command::new("link show").word(&link.name)))
}

/// The links that still copy. A cluster without links is not asked.
pub(super) fn active(visit: &Visit) -> Vec<admin::Link> {
    if visit.image.links.by_name.is_empty() || !visit.access.is(Role::Monitoring) {
        return Vec::new();
    }
    let mut links: Vec<admin::Link> = visit.get_soon(&Path::admin("links")).unwrap_or_default();
    links.retain(|link| link.status.state != LinkState::Promoted);
    links
}

/// The sentences for the overview.
pub(super) fn troubles(visit: &Visit) -> Vec<Notice> {
    let tell = |link: &admin::Link| {
        let tone = Some(tone(link.status.state)).filter(|tone| *tone == Tone::Bad)?;
        let text = Line::from("The link ").and(Span::name(&link.name));
        let text = text.and(format!(" has the state {}.", label(link.status.state)));
        Some(Notice::new(tone, text).action(Span::button("Link", page(link))))
    };
    active(visit).iter().filter_map(tell).collect()
}

/// Whether `link` brings data to `object`.
pub(super) fn feeds(link: &admin::Link) -> impl Fn(&Object<'_>) -> bool {
    let open = link.status.members.iter();
    let open = open.filter(|member| member.state != LinkState::Promoted);
    let names: std::collections::HashSet<&str> = open.map(|member| &*member.name).collect();
    let is_rabbit = link.spec.rabbitmq.is_some();
    move |object| match object.kind {
        Kind::Topic => !is_rabbit && names.contains(object.name),
        Kind::Queue => is_rabbit && names.contains(object.vhost),
        Kind::Exchange | Kind::Group => false,
    }
}

pub(super) fn page(link: &admin::Link) -> Link {
    Link::to("link").with("name", &link.name)
}

pub(super) fn lag(link: &admin::Link) -> String {
    format!("lag {}", known(link.status.lag_seconds, seconds))
}

pub(super) fn tone(state: LinkState) -> Tone {
    match state {
        LinkState::Following | LinkState::Promoted => Tone::Good,
        LinkState::Copying | LinkState::Promoting => Tone::Info,
        LinkState::Paused | LinkState::Unknown => Tone::Warning,
        LinkState::NeedsCredentials | LinkState::Unreachable | LinkState::Stopped => Tone::Bad,
    }
}

pub(super) fn label(state: LinkState) -> String {
    word(&state).replace('_', " ")
}

fn badge(state: LinkState) -> Span {
    Span::badge(tone(state), label(state))
}

/// The message of a stop names topics, and only an administrator sees every topic.
fn message<'a>(visit: &Visit, link: &'a admin::Link) -> &'a str {
    match link.status.state {
        LinkState::Stopped if !visit.access.is(Role::Administrator) => "Copying has stopped.",
        _ => &link.status.message,
    }
}

fn source(link: &admin::Link) -> Span {
    match (&link.spec.kafka, &link.spec.rabbitmq) {
        (Some(kafka), _) => Span::code(kafka.bootstrap.join(", ")),
        (None, Some(rabbit)) => Span::code(&rabbit.url),
        (None, None) => Span::muted("deleted"),
    }
}

/// Findings name topics, groups and queues, so only an administrator gets them.
fn findings(visit: &Visit, link: &admin::Link) -> Option<Card> {
    let status = &link.status;
    let problems = status.members.iter().filter_map(|of| of.problem.as_ref());
    let all: Vec<&LinkFinding> = problems.chain(&status.findings.first).collect();
    let more = (status.findings.count).saturating_sub(status.findings.first.len());
    let table = Table::new(&["Reason", "Subject", "Message"]).page(visit, "findings", &all, |of| {
        let tone = match of.is_blocking {
            true => Tone::Bad,
            false => Tone::Warning,
        };
        row![
            Span::badge(tone, &of.reason),
            Span::name(&of.subject),
            of.message.as_str()
        ]
    });
    let table = table.note((more > 0).then(|| format!("{} more", count(more))).into());
    (visit.access.is(Role::Administrator) && !all.is_empty())
        .then(|| Card::new("Findings").add(table))
}

fn members(visit: &Visit, link: &admin::Link) -> Card {
    let is_rabbit = link.spec.rabbitmq.is_some();
    let is_visible = |member: &&LinkMember| match is_rabbit {
        true => visit.vhosts().any(|(name, _)| name == member.name),
        false => visit.access.sees(Object::topic(&member.name)),
    };
    let visible: Vec<_> = link.status.members.iter().filter(is_visible).collect();
    let titles = ["Name", "State", ">Lag", ">Copied", ">Remaining"];
    let table = Table::new(&titles).page(visit, "skip", &visible, |member| {
        row![
            match is_rabbit {
                true => Span::name(&member.name),
                false => Object::topic(&member.name).span(),
            },
            badge(member.state),
            known(member.lag_seconds, seconds),
            count(member.copied),
            count(member.remaining),
        ]
    });
    Card::new(if is_rabbit { "Virtual hosts" } else { "Topics" }).add(table)
}
