//! MQTT sessions. The name of a session's queue stands for it, as it does for a client: `read` shows the session, and
//! `configure` ends it. A user with the tag `monitoring` sees all sessions of its virtual hosts, as it sees all connections.

use api::admin::{MqttSession, MqttSessionPage, MqttSessionSummary, MqttSubscription};
use api::mqtt::session_queue;
use axum::http::Method;
use machine::access::acl::Operation;

use super::{admin_path, command, link, list_page, listed_vhost, named, vhost_badge, visible_rows};
use crate::access::Role;
use crate::input::Input;
use crate::object::Object;
use crate::page::manifest;
use crate::problem::Result;
use crate::view::unit::{count, counted, known, seconds, time};
use crate::view::{
    Block, Card, Facts, Field, Form, Notice, Page, Reply, Span, Table, Tone, line, row,
};
use crate::visit::Visit;

pub(crate) fn list(visit: &Visit) -> Result<Page> {
    let (vhost, prefix) = (listed_vhost(visit), visit.query.text("prefix"));
    let page = Page::new("MQTT sessions")
        .command(command("session list", vhost, prefix).flag("after", visit.query.text("cursor")));
    let field = Field::text("prefix", "Client id begins with");
    Ok(list_page(visit, page, field, table(visit, vhost, prefix)))
}

pub(crate) fn show(visit: &Visit) -> Result<Page> {
    let (vhost, client_id) = (visit.vhost(), named(visit)?);
    let name = session_queue(client_id);
    let queue = Object::queue(vhost, &name);
    if !monitors(visit, vhost) {
        visit.access.check(Operation::Read, queue)?;
    }
    let session: MqttSession = visit.get(&admin_path(vhost, "sessions").and(client_id))?;
    let summary = &session.summary;
    let facts = Facts::default()
        .with("User", known(summary.user.as_deref(), str::to_owned))
        .with("Connected", connection(summary))
        .with("Expires", expiry(summary))
        .with("Will", if session.has_will { "yes" } else { "no" })
        .with("Waiting messages", known(summary.messages, count))
        .with("Queue", visit.exists(queue).then(|| queue.span()));
    let subscriptions: Block = match summary.subscription_count {
        Some(_) => Table::new(&["Filter", ">QoS", "State"])
            .page(
                visit,
                "subscriptions",
                &session.subscriptions,
                |subscription| {
                    row![
                        Span::code(&subscription.filter),
                        subscription.qos.to_string(),
                        state(subscription)
                    ]
                },
            )
            .into(),
        None => Block::Empty(
            "The session ends with its connection, so its subscriptions are not stored.".into(),
        ),
    };
    let delete = Span::danger(
        "Delete",
        link("mqtt-session-delete", vhost).with("name", client_id),
    );
    Ok(Page::new(client_id)
        .under("mqtt-sessions")
        .badge(vhost_badge(vhost))
        .action(visit.offers(Operation::Delete, queue).then_some(delete))
        .card(Card::new("Session").half().add(facts))
        .card(Card::new("Subscriptions").half().add(subscriptions))
        .command(command("session show", vhost, client_id)))
}

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    const TITLE: &str = "Delete the session";
    let (vhost, client_id) = (visit.vhost(), deletable(visit)?);
    let session = visit.get_soon::<MqttSession>(&admin_path(vhost, "sessions").and(client_id));
    let messages = session.ok().and_then(|session| session.summary.messages);
    let loss = line![
        "This deletes the subscriptions of ",
        Span::name(client_id),
        " and ",
        messages.map_or_else(
            || "its waiting messages".to_owned(),
            |number| counted(number, "waiting message")
        ),
        ". Its connection is closed, and its will is sent. There is no undo."
    ];
    let form = Form::post(visit, TITLE)
        .cancel(link("mqtt-sessions", vhost))
        .confirm(client_id);
    Ok(Page::new(TITLE)
        .under("mqtt-sessions")
        .badge(vhost_badge(vhost))
        .card(
            Card::plain()
                .add(Notice::new(Tone::Warning, loss))
                .add(form),
        )
        .command(command("session delete", vhost, client_id).switch("dry-run", true)))
}

pub(crate) fn delete(visit: &Visit, form: &Input) -> Result<Reply> {
    let (vhost, client_id) = (visit.vhost(), deletable(visit)?);
    Form::check_confirmed(form, client_id)?;
    visit.change(
        Method::DELETE,
        &admin_path(vhost, "sessions").and(client_id),
        &(),
    )?;
    Ok(Reply::done(link("mqtt-sessions", vhost), "deleted"))
}

fn table(visit: &Visit, vhost: &str, prefix: &str) -> Result<Table> {
    let empty = match prefix {
        "" => line!["There is no session that you may see."],
        _ => line![
            "No session that you may see begins with ",
            Span::code(prefix),
            "."
        ],
    };
    let table = Table::new(&[
        "Client id",
        "User",
        "Connected",
        "Expires",
        ">Subscriptions",
        ">Waiting messages",
    ])
    .empty(empty);
    if !visit.access.enters(vhost) {
        return Ok(table);
    }
    let ask = |after: &str| {
        let path = admin_path(vhost, "sessions")
            .with("prefix", prefix)
            .with("after", after);
        visit
            .get::<MqttSessionPage>(&path)
            .map(|page| (page.sessions, page.next))
    };
    let sees_all = monitors(visit, vhost);
    let is_visible = |client_id: &str| {
        sees_all
            || visit.access.may(
                Operation::Read,
                Object::queue(vhost, &session_queue(client_id)),
            )
    };
    let rows = visible_rows(
        visit,
        ask,
        |session: &MqttSessionSummary| &session.client_id,
        is_visible,
    )?;
    let cells = rows.items.iter().map(|session| {
        row![
            Span::name(&session.client_id)
                .link(link("mqtt-session", vhost).with("name", &session.client_id)),
            known(session.user.as_deref(), str::to_owned),
            connection(session),
            expiry(session),
            known(session.subscription_count, count),
            known(session.messages, count),
        ]
    });
    Ok(table.rows(cells).footer(rows.footer))
}

fn monitors(visit: &Visit, vhost: &str) -> bool {
    visit.access.is(Role::Monitoring) && visit.access.enters(vhost)
}

fn deletable(visit: &Visit) -> Result<&str> {
    let client_id = named(visit)?;
    let name = session_queue(client_id);
    let queue = Object::queue(visit.vhost(), &name);
    visit.access.check(Operation::Delete, queue)?;
    manifest::refuse_owned(visit, &queue.owned())?;
    Ok(client_id)
}

fn connection(session: &MqttSessionSummary) -> Span {
    session.broker.map_or_else(
        || Span::muted("no"),
        |broker| Span::whole(format!("to broker {broker}")),
    )
}

fn state(subscription: &MqttSubscription) -> Span {
    match subscription.is_suspended {
        true => Span::badge(Tone::Warning, "suspended: its user lacks the right"),
        false => Span::muted("active"),
    }
}

fn expiry(session: &MqttSessionSummary) -> Span {
    match (session.expires_at_ms, session.expiry_s) {
        (Some(at_ms), _) => Span::whole(time(at_ms)),
        (None, Some(0)) => Span::whole("with its connection"),
        (None, Some(after)) => {
            Span::whole(format!("{} after its connection", seconds(after.into())))
        }
        (None, None) => Span::muted("never"),
    }
}
