//! A publish, in the terms of `basic.publish`: checks what the properties claim, finds the queues, hands the message over.

use std::sync::Arc;

use amqp_wire::field::{self, ShortStr};
use amqp_wire::method::basic;
use amqp_wire::{Content, Properties, ReplyCode, Table, Value};
use broker_queue::{Message, PublishTally};
use broker_queue_store::values;
use machine::access::Action;
use machine::metadata::feature::Level;
use machine::policy::RESTORED_FROM;
use machine::routing;
use uuid::Uuid;

use super::access::{Denied, Resource};
use super::checks;
use super::direct_reply::{self, Token};
use super::topology;
use super::topology::Client;

/// Why a message was not taken. Texts are RabbitMQ's.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("no exchange '{name}' in vhost '{vhost}'")]
    NoExchange { name: String, vhost: Arc<str> },
    #[error("cannot publish to internal exchange '{name}' in vhost '{vhost}'")]
    InternalExchange { name: String, vhost: Arc<str> },
    #[error("user_id property set to '{claimed}' but authenticated user was '{user}'")]
    UserId { claimed: String, user: String },
    #[error("invalid expiration '{text}': {why}")]
    Expiration { text: String, why: String },
    #[error("invalid message: {{unacceptable_type_in_header,\"{header}\",{kind}}}")]
    SenderSelected {
        header: &'static str,
        /// RabbitMQ's name of the type.
        kind: &'static str,
    },
    #[error("{what} of {bytes} bytes is larger than the limit of {max}")]
    TooLarge {
        what: &'static str,
        bytes: usize,
        max: usize,
    },
    #[error("fast reply consumer does not exist")]
    NoReplyConsumer,
    #[error(
        "queue '{name}' in vhost '{vhost}' is being restored and takes no message; wait until `millrace restore status` shows it as done"
    )]
    Restoring { name: Arc<str>, vhost: Arc<str> },
    #[error(transparent)]
    Denied(#[from] Denied),
    #[error(transparent)]
    Check(#[from] checks::Refused),
    #[error("message properties: {0}")]
    Properties(#[from] field::Invalid),
}

/// An exchange and a routing key.
pub type Address = (Arc<str>, Arc<str>);

/// The channel or the connection that publishes.
pub struct Sender<'a> {
    /// Of its last publish.
    pub last_address: &'a mut Address,
    /// Of its consumer of direct replies.
    pub reply_token: Option<Token>,
}

/// A message with the queues it goes to.
#[derive(Debug)]
pub struct Routed {
    /// Streams of exchanges that remember it are among its queues.
    pub to: Arc<routing::Routed>,
    /// It reaches nobody.
    pub is_unroutable: bool,
    /// Requesters that it is a direct reply to.
    pub replies: Vec<Token>,
    pub message: Message,
    /// Set when it is mandatory and reaches nobody: goes back before its confirm.
    pub returned: Option<(basic::Return, Content)>,
}

impl Routed {
    pub fn count(&self, tally: &mut PublishTally) {
        tally.count(&self.message.exchange, &self.to, self.is_unroutable, 1);
    }

    /// Whether no queue or binding that this broker does not know could add a destination.
    pub fn is_complete_on_any_image(&self) -> bool {
        !self.is_unroutable && self.message.names_one_queue()
    }
}

/// The longest time to live of a message, in milliseconds: ten years.
const EXPIRATION_MS_MAX: u64 = 315_360_000_000;

/// Headers whose values are more routing keys. BCC is taken out of what is delivered.
const CC: &str = "CC";
const BCC: &str = "BCC";

/// Checks and routes one publish.
pub fn route(
    client: &Client,
    cache: &mut routing::Cache,
    sender: Sender<'_>,
    publish: &basic::Publish,
    content: Content,
) -> Result<Routed, Error> {
    let vhost = client.vhost();
    let exchange = publish.exchange.as_str();
    let exchange = if exchange.contains(['\r', '\n']) {
        &topology::name(&publish.exchange)
    } else {
        exchange
    };
    client.may_in(&vhost, Action::Write, Resource::Exchange(exchange))?;
    let found = vhost.exchanges.get(exchange);
    if let Some(found) = found
        && found.internal
    {
        return Err(Error::InternalExchange {
            name: exchange.to_owned(),
            vhost: client.vhost.clone(),
        });
    }
    let mut properties = Properties::parse(content.properties.clone())?;
    check_user(client, &properties)?;
    let is_request = address_reply(sender.reply_token, &mut properties)?;
    let expiration = expiration(&properties)?;
    let headers = properties.headers.as_ref();
    let mut keys = vec![publish.routing_key.as_str()];
    keys.extend(sender_selected(headers, CC)?);
    let blind = sender_selected(headers, BCC)?;
    let blind_copies = blind_copies(client, &blind);
    keys.extend(blind);
    if let Some(found) = found {
        for key in &keys {
            client.may_by_topic(&vhost, Action::Write, found, key)?;
        }
    }
    let replies = if exchange.is_empty() {
        take_tokens(client, &mut keys)
    } else {
        Vec::new()
    };
    let all_headers = || headers.map(values::from_wire).unwrap_or_default();
    let mut routed = if keys.is_empty() {
        Arc::default()
    } else {
        let publish = routing::Publish {
            keys: &keys,
            headers: &all_headers,
            property: &|property| values::property(&properties, property),
            broker: client.front.metadata.this_broker(),
            random: &|| Uuid::new_v4().as_u64_pair().0,
        };
        let routed = cache.route(&vhost, exchange, &publish);
        routed.map_err(|_| Error::NoExchange {
            name: exchange.to_owned(),
            vhost: client.vhost.clone(),
        })?
    };
    if let Err(denied) = client.may_write_topics(&routed) {
        // A route in the cache counts as allowed.
        *cache = routing::Cache::default();
        return Err(denied.into());
    }
    let persistent = properties.is_persistent();
    let priority = properties.priority;
    let stripped = properties.headers.as_mut().and_then(|h| h.remove(BCC));
    let encoded = if stripped.is_some() || is_request {
        properties.to_bytes()
    } else {
        content.properties
    };
    let is_unroutable = routed.queues.is_empty() && routed.later.is_none() && replies.is_empty();
    let returned = (publish.mandatory && is_unroutable).then(|| {
        let content = Content {
            properties: encoded.clone(),
            body: content.body.clone(),
        };
        (unroutable(publish), content)
    });
    let (exchange, routing_key) = address(sender.last_address, exchange, &publish.routing_key);
    let message = Message {
        exchange,
        routing_key,
        properties: encoded,
        body: content.body,
        persistent,
        expiration,
        priority,
        delay_ms: None,
        blind_copies,
        deaths: None,
        stamp: None,
        original: None,
        annotations: None,
    };
    checks::check(&client.front, &routed, &message)?;
    if !routed.histories.is_empty() && message.is_remembered() {
        let routed = Arc::make_mut(&mut routed);
        routed.queues.append(&mut routed.histories);
    }
    Ok(Routed {
        to: routed,
        is_unroutable,
        replies,
        message,
        returned,
    })
}

/// Whether [`route`] has nothing to check or to change in these properties.
pub(crate) fn is_plain(properties: &Properties) -> bool {
    let has_copies = |headers: &Table| headers.get(CC).or_else(|| headers.get(BCC)).is_some();
    properties.user_id.is_none()
        && properties.expiration.is_none()
        && properties.reply_to.as_deref() != Some(direct_reply::NAME)
        && !properties.headers.as_ref().is_some_and(has_copies)
}

/// As [`route`], for [plain](is_plain) properties and a route to queues that it has allowed before.
pub(crate) fn along(
    client: &Client,
    to: &Arc<routing::Routed>,
    (exchange, routing_key): Address,
    properties: &Properties,
    content: Content,
) -> Result<Routed, Error> {
    let message = Message {
        exchange,
        routing_key,
        properties: content.properties,
        body: content.body,
        persistent: properties.is_persistent(),
        priority: properties.priority,
        ..Message::default()
    };
    checks::check(&client.front, to, &message)?;
    Ok(Routed {
        to: to.clone(),
        is_unroutable: false,
        replies: Vec::new(),
        message,
        returned: None,
    })
}

/// Refuses a publish to a queue that a restore is filling. A channel without confirms would not hear the queue's refusal.
#[inline]
pub fn check_not_restoring(client: &Client, to: &routing::Routed) -> Result<(), Error> {
    let later = to.later.iter().flat_map(|later| later.queues.iter());
    let queues = to.queues.iter().chain(later);
    for queue in queues.filter(|queue| queue.arguments.contains_key(RESTORED_FROM)) {
        // A filling that begins again has a new queue with the same name.
        let image = client.front.metadata.image();
        let present = (image.vhosts.get(&queue.vhost)).and_then(|of| of.queues.get(&queue.name));
        if present.is_some_and(|of| image.restore.is_filling(of.id)) {
            let (name, vhost) = (queue.name.clone(), queue.vhost.clone());
            return Err(Error::Restoring { name, vhost });
        }
    }
    Ok(())
}

/// Repeats the access checks of [`route`], for a publish that waits for its commit.
pub fn check_again(client: &Client, routed: &Routed) -> Result<(), Error> {
    let (vhost, message) = (client.vhost(), &routed.message);
    client.may_publish(&message.exchange, &routed.to)?;
    let properties = Properties::parse(message.properties.clone())?;
    check_user(client, &properties)?;
    let Some(exchange) = vhost.exchanges.get(&*message.exchange) else {
        return Ok(());
    };
    let mut keys = vec![&*message.routing_key];
    keys.extend(sender_selected(properties.headers.as_ref(), CC)?);
    let blind = message.blind_copies.as_deref().unwrap_or_default();
    keys.extend(blind.iter().map(|key| &**key));
    for key in keys {
        client.may_by_topic(&vhost, Action::Write, exchange, key)?;
    }
    Ok(())
}

/// For dead letters, which queues of older builds would not understand.
fn blind_copies(client: &Client, keys: &[&str]) -> Option<Arc<[Arc<str>]>> {
    if keys.is_empty() || client.front.metadata.image().level < Level(4) {
        return None;
    }
    Some(keys.iter().copied().map(Arc::from).collect())
}

/// Puts the channel's own token for the pseudo queue in a request's `reply_to`.
fn address_reply(token: Option<Token>, properties: &mut Properties) -> Result<bool, Error> {
    if properties.reply_to.as_deref() != Some(direct_reply::NAME) {
        return Ok(false);
    }
    let token = token.ok_or(Error::NoReplyConsumer)?.to_string();
    properties.reply_to = Some(token.as_str().into());
    Ok(true)
}

/// Takes the tokens of requesters out of `keys`. One of a broker that the cluster has is routable,
/// whether or not its requester still lives there.
fn take_tokens(client: &Client, keys: &mut Vec<&str>) -> Vec<Token> {
    let mut tokens = Vec::new();
    keys.retain(|key| {
        if !direct_reply::is_pseudo(key) {
            return true;
        }
        if let Some(token) = Token::parse(key)
            && client.knows(token.broker())
            && !tokens.contains(&token)
        {
            tokens.push(token);
        }
        false
    });
    tokens
}

/// Consecutive publishes to one place share its name.
pub(crate) fn address(
    last: &mut Address,
    exchange: &str,
    routing_key: &str,
) -> (Arc<str>, Arc<str>) {
    let (last_exchange, last_key) = last;
    // An empty name may have a dangling pointer, on which glibc's `memcmp` for AVX-512 is slow.
    let differs =
        |last: &str, name: &str| last.len() != name.len() || (!name.is_empty() && last != name);
    if differs(last_exchange, exchange) {
        *last_exchange = exchange.into();
    }
    if differs(last_key, routing_key) {
        *last_key = routing_key.into();
    }
    (last_exchange.clone(), last_key.clone())
}

fn check_user(client: &Client, properties: &Properties) -> Result<(), Error> {
    match &properties.user_id {
        Some(claimed) if !client.access.may_publish_as(claimed.as_str()) => Err(Error::UserId {
            claimed: claimed.to_string(),
            user: client.user.clone(),
        }),
        _ => Ok(()),
    }
}

fn expiration(properties: &Properties) -> Result<Option<u64>, Error> {
    let Some(text) = &properties.expiration else {
        return Ok(None);
    };
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    // The reasons are RabbitMQ's, word by word.
    let why = match text.strip_prefix('-').map(str::parse::<u64>) {
        _ if digits > 0 && digits == text.len() => match text.parse() {
            Ok(milliseconds) if milliseconds <= EXPIRATION_MS_MAX => {
                return Ok(Some(milliseconds));
            }
            _ => format!("{{value_too_large,{text}}}"),
        },
        Some(Ok(negative)) => format!("{{value_negative,-{negative}}}"),
        _ if digits == 0 => "no_integer".to_owned(),
        _ => {
            let rest = text.get(digits..).unwrap_or_default();
            format!("{{leftover_string,\"{rest}\"}}")
        }
    };
    Err(Error::Expiration {
        text: text.to_string(),
        why,
    })
}

fn sender_selected<'a>(
    headers: Option<&'a Table>,
    header: &'static str,
) -> Result<Vec<&'a str>, Error> {
    match headers.and_then(|headers| headers.get(header)) {
        None => Ok(Vec::new()),
        // What is no text among them is no key.
        Some(Value::Array(keys)) => Ok(keys.iter().filter_map(Value::as_text).collect()),
        Some(other) => Err(Error::SenderSelected {
            header,
            kind: values::type_name(other),
        }),
    }
}

fn unroutable(publish: &basic::Publish) -> basic::Return {
    basic::Return {
        reply_code: ReplyCode::NoRoute.number(),
        reply_text: ShortStr::from_static(ReplyCode::NoRoute.name()),
        exchange: publish.exchange.clone(),
        routing_key: publish.routing_key.clone(),
    }
}
