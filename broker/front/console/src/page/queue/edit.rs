//! Declares a queue, and changes its arguments in place.

use api::admin::{Arguments, QueueOverrides};
use api::manifest::Edit;
use axum::http::Method;
use broker_queue_store::values::json;
use machine::access::acl::Operation;
use machine::policy::Matcher;
use machine::value::Table;
use serde_json::{Value, json};

use crate::input::{Input, arguments_text, changes};
use crate::object::{Kind, Object};
use crate::page::manifest;
use crate::problem::Result;
use crate::view::{Card, Command, Field, Form, Link, Page, Reply};
use crate::visit::Visit;

const TYPES: [(&str, &str); 3] = [
    ("quorum", "Quorum: replicated"),
    ("classic", "Classic: on one broker"),
    ("stream", "Stream: a topic"),
];

pub(crate) fn new_form(visit: &Visit) -> Result<Page> {
    let form = Form::post(visit, "Create the queue")
        .cancel(Link::to("queues"))
        .field(Field::text("name", "Name").wide())
        .field(Field::select("type", "Type", TYPES))
        .field(Field::vhost(visit))
        .field(
            Field::area("arguments", "Arguments", 4)
                .example("x-message-ttl=60000")
                .hint("One name=value on each line. The queue is durable."),
        );
    Ok(Page::new("New queue")
        .under("queues")
        .card(Card::plain().add(form))
        .command(Command::new("queue put NAME")))
}

pub(crate) fn create(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = Object::queue(form.required("vhost")?, form.required("name")?);
    manifest::check_new(visit, object)?;
    let mut arguments = form.arguments("arguments")?;
    let field = if arguments.is_empty() {
        "name"
    } else {
        "arguments"
    };
    arguments
        .entry("x-queue-type".to_owned())
        .or_insert_with(|| form.text("type").into());
    visit
        .change(
            Method::PUT,
            &object.management_path(),
            &json!({"durable": true, "arguments": arguments}),
        )
        .map_err(|problem| problem.about(field))?;
    Ok(Reply::done(object.page(), "created"))
}

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    let object = manifest::editable(visit, Kind::Queue, Operation::AlterConfigs)?;
    let mut arguments = as_json(&visit.queue(object)?.1.own_arguments());
    arguments.remove("x-queue-type");
    let (page, form) = manifest::edit_page(visit, object, "Edit the queue", "Save");
    let hint = "One name=value on each line. Limits, TTLs, dead-lettering and schema checks change in place. A lower limit or TTL drops messages.";
    let form = form
        .field(
            Field::area("arguments", "Arguments", 8)
                .value(arguments_text(&arguments))
                .example("x-max-length=10000")
                .hint(hint),
        )
        .field(Field::hidden("shown", arguments_text(&arguments)));
    Ok(page.card(Card::plain().add(form)))
}

pub(crate) fn save(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = manifest::editable(visit, Kind::Queue, Operation::AlterConfigs)?;
    let changed = changes(&form.arguments("shown")?, &form.arguments("arguments")?);
    let changed: Arguments = changed
        .into_iter()
        .map(|(name, value)| (name, value.unwrap_or_default()))
        .collect();
    if manifest::is_owned(visit, object) {
        return manifest::proposal(visit, object, &Edit::Queue { arguments: changed })
            .map_err(|problem| problem.about("arguments"));
    }
    // A limit or a TTL can drop the messages, or send them to the dead-letter exchange. A declare needs these rights too.
    let (vhost, queue) = visit.queue(object)?;
    visit.access.check(Operation::Read, object)?;
    for arguments in [
        &changed,
        &as_json(&Matcher::new(vhost).queue_arguments(queue)),
    ] {
        if let Some(Value::String(exchange)) = arguments.get("x-dead-letter-exchange") {
            visit
                .access
                .check(Operation::Write, Object::exchange(object.vhost, exchange))?;
        }
    }
    let mut arguments = queue.overrides.as_deref().map(as_json).unwrap_or_default();
    arguments.extend(changed);
    arguments.retain(|name, value| !value.is_null() || queue.arguments.contains_key(name));
    visit
        .change(
            Method::PUT,
            &object.admin_path().and("overrides"),
            &QueueOverrides { arguments },
        )
        .map_err(|problem| problem.about("arguments"))?;
    Ok(Reply::done(object.page(), "saved"))
}

pub(crate) fn as_json(table: &Table) -> Arguments {
    table
        .iter()
        .map(|(name, value)| (name.clone(), json::of(value)))
        .collect()
}
