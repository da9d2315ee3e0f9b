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
use crate::object::{DEFAULT_EXCHANGE, Kind, Object};
use crate::page::manifest;
use crate::problem::{Problem, Result};
use crate::view::{Card, Command, Field, Form, Link, Page, Reply};
use crate::visit::Visit;

const TYPES: [(&str, &str); 3] = [
    ("quorum", "Quorum: replicated"),
    ("classic", "Classic: on one broker"),
    ("stream", "Stream: a topic"),
];

const OVERFLOWS: [(&str, &str); 3] = [
    ("", "Drop the oldest (default)"),
    ("reject-publish", "Refuse new messages"),
    ("reject-publish-dlx", "Refuse and dead-letter them"),
];
/// The arguments that have a field of their own. Each field has the argument's name without `x-`.
const NUMBERS: [&str; 3] = ["message-ttl", "max-length", "delivery-limit"];
const TEXTS: [&str; 3] = [
    "overflow",
    "dead-letter-exchange",
    "dead-letter-routing-key",
];

pub(crate) fn new_form(visit: &Visit) -> Result<Page> {
    let form = Form::post(visit, "Create the queue")
        .cancel(Link::to("queues"))
        .field(Field::text("name", "Name").wide())
        .field(Field::select("type", "Type", TYPES).needs("other arguments without x-queue-type"))
        .field(Field::vhost(visit))
        .field(Field::text("message-ttl", "Time to live of a message, in ms").example("no limit"))
        .field(Field::text("delivery-limit", "Delivery limit").hint("Of a quorum queue only."))
        .field(Field::text("max-length", "Most messages").example("no limit"))
        .field(Field::select("overflow", "When it is full", OVERFLOWS))
        .field(Field::text("dead-letter-exchange", "Dead-letter exchange").example("none"))
        .field(
            Field::text("dead-letter-routing-key", "Dead-letter routing key")
                .hint("Without an exchange, the name of the queue for the dead letters."),
        )
        .field(
            Field::area("arguments", "Other arguments", 3)
                .example("x-max-length-bytes=1000000")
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
    let mut arguments = given_arguments(form)?;
    let field = if arguments.is_empty() {
        "name"
    } else {
        "arguments"
    };
    let kind = arguments.get("x-queue-type").and_then(Value::as_str);
    if !arguments.contains_key("x-queue-type") || kind == form.peek("type") {
        arguments.insert("x-queue-type".to_owned(), form.text("type").into());
    }
    visit
        .change(
            Method::PUT,
            &object.management_path(),
            &json!({"durable": true, "arguments": arguments}),
        )
        .map_err(|problem| problem.about(field))?;
    Ok(Reply::done(object.page(), "created"))
}

fn given_arguments(form: &Input) -> Result<Arguments> {
    let mut fields = Vec::new();
    for name in NUMBERS {
        fields.extend(
            form.number::<i64>(name)?
                .map(|number| (name, json!(number))),
        );
    }
    for name in TEXTS {
        let is_default = name == "dead-letter-exchange" && form.text(name) == DEFAULT_EXCHANGE;
        fields.extend(
            form.optional(name)
                .map(|text| (name, if is_default { json!("") } else { json!(text) })),
        );
    }
    let mut arguments = form.arguments("arguments")?;
    for (name, value) in fields {
        if arguments.insert(format!("x-{name}"), value).is_some() {
            return Err(Problem::invalid(
                name,
                format!("the other arguments have x-{name} too; keep one of them"),
            ));
        }
    }
    if form.has("dead-letter-routing-key") {
        arguments
            .entry("x-dead-letter-exchange".to_owned())
            .or_insert_with(|| json!(""));
    }
    Ok(arguments)
}

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    let object = manifest::editable(visit, Kind::Queue, Operation::AlterConfigs)?;
    let mut arguments = as_json(&visit.queue(object)?.1.shown_arguments());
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
