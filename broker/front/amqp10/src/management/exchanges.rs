//! `/exchanges/NAME`

use amqp_wire::method::exchange::{Declare, Delete};
use amqp10_wire::Value;
use broker_vhost::topology::{self, Client};

use super::{Answer, Form, Response, checked_key};

pub(super) async fn declare(client: &Client, name: &str, body: Value<'_>) -> Answer {
    let form = Form::of(
        body,
        &["type", "durable", "auto_delete", "internal", "arguments"],
    )?;
    let declare = Declare {
        exchange: name.into(),
        kind: checked_key(form.text("type")?.unwrap_or("direct"))?.into(),
        durable: form.flag("durable", true)?,
        auto_delete: form.flag("auto_delete", false)?,
        internal: form.flag("internal", false)?,
        arguments: form.arguments()?,
        ..Declare::default()
    };
    topology::exchange::declare(client, &declare).await?;
    Ok(Response::done())
}

pub(super) async fn delete(client: &Client, name: &str) -> Answer {
    let delete = Delete {
        exchange: name.into(),
        ..Delete::default()
    };
    topology::exchange::delete(client, &delete).await?;
    Ok(Response::done())
}
