//! The keys of RabbitMQ's plugins for MQTT and STOMP, and what each means here. Pure.

use api::listener::Plugin;

use super::enabled::Enabled;
use super::{Keys, Meaning, below, protection};

#[cfg(test)]
mod tests;

pub(crate) const ANONYMOUS_KEYS: [&str; 2] =
    ["millrace.mqtt.anonymous", "millrace.stomp.anonymous"];
pub(crate) const ANONYMOUS_MQTT: &str = "MQTT clients without a user name are refused, unlike in RabbitMQ; give them a login, or set mqtt.allow_anonymous and anonymous_login_user";

/// Each of RabbitMQ's keys with ours, and with our value for `infinity`.
const SAME_VALUE: [(&str, &str, &str); 14] = [
    ("mqtt.exchange", "millrace.mqtt.exchange", ""),
    (
        "mqtt.max_connections",
        "millrace.mqtt.connections.max",
        INT_MAX,
    ),
    (
        "mqtt.max_packet_size_authenticated",
        "millrace.mqtt.packet.max.bytes",
        "",
    ),
    (
        "mqtt.max_session_expiry_interval_seconds",
        SESSION_EXPIRY,
        FOR_EVER,
    ),
    ("mqtt.prefetch", "millrace.mqtt.prefetch", ""),
    (
        "mqtt.retained_message_store.max_messages",
        "millrace.mqtt.retained.max",
        INT_MAX,
    ),
    (
        "mqtt.retained_message_store.max_size_bytes",
        "millrace.mqtt.retained.max.bytes",
        LONG_MAX,
    ),
    ("mqtt.ssl_cert_login", "millrace.mqtt.certificate.login", ""),
    (
        "mqtt.topic_alias_maximum",
        "millrace.mqtt.topic.aliases.max",
        "",
    ),
    ("mqtt.vhost", "millrace.mqtt.vhost", ""),
    ("stomp.default_vhost", "millrace.stomp.vhost", ""),
    (
        "stomp.max_connections",
        "millrace.stomp.connections.max",
        INT_MAX,
    ),
    (
        "stomp.ssl_cert_login",
        "millrace.stomp.certificate.login",
        "",
    ),
    ("web_stomp.ws_frame", "millrace.stomp.websocket.frames", ""),
];
const SESSION_EXPIRY: &str = "millrace.mqtt.session.expiry.max.s";
const FOR_EVER: &str = "4294967295";
const INT_MAX: &str = "2147483647";
const LONG_MAX: &str = "9223372036854775807";

/// A listener of an enabled plugin.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Address<'a> {
    /// `None` if no key states it.
    pub(crate) host: Option<&'a str>,
    /// `None` is the usual one.
    pub(crate) port: Option<&'a str>,
    pub(crate) has_tls: bool,
}

/// The start of its keys.
pub(crate) fn prefix(plugin: Plugin) -> &'static str {
    match plugin {
        Plugin::Mqtt => "mqtt.",
        Plugin::WebMqtt => "web_mqtt.",
        Plugin::Stomp => "stomp.",
        Plugin::WebStomp => "web_stomp.",
    }
}

/// The plugin of a key, and the rest of the key.
pub(crate) fn split(key: &str) -> Option<(Plugin, &str)> {
    let mut all = Plugin::ALL.into_iter();
    all.find_map(|plugin| Some((plugin, key.strip_prefix(prefix(plugin))?)))
}

/// As [`super::meaning`], for every key. `has_guest`: anonymous clients may log in as `guest`.
pub(crate) fn meaning(
    (keys, enabled): (&Keys, &Enabled),
    has_guest: bool,
    key: &str,
    value: &str,
) -> Meaning {
    use Meaning::{Deployment, Ignored, Refused, Setting};
    let Some((plugin, rest)) = split(key) else {
        return super::meaning(keys, key, value);
    };
    if !enabled.contains(&plugin) {
        return Ignored("its plugin is not enabled; supply an enabled_plugins that lists it");
    }
    if let Some((_, ours, unlimited)) = SAME_VALUE.iter().find(|(theirs, ..)| *theirs == key) {
        let is_unlimited = value == "infinity" && !unlimited.is_empty();
        return Setting(
            ours,
            if is_unlimited { unlimited } else { value }.to_owned(),
        );
    }
    let has = |start: &str| rest.starts_with(start);
    match (key, rest, value) {
        ("mqtt.allow_anonymous", _, "false") => Setting(ANONYMOUS_KEYS[0], value.to_owned()),
        ("mqtt.allow_anonymous", _, "true") => anonymous(keys, plugin, has_guest),
        ("mqtt.allow_anonymous", ..) => Refused("the value must be true or false"),
        ("stomp.default_user", ..) => anonymous(keys, plugin, has_guest),
        (_, "default_user" | "default_pass", _) => {
            Ignored("anonymous clients have anonymous_login_user and anonymous_login_pass")
        }
        ("mqtt.subscription_ttl", _, "undefined") => Setting(SESSION_EXPIRY, FOR_EVER.to_owned()),
        ("mqtt.subscription_ttl", ..) => value.parse().map_or(
            Refused("the value must be a number of milliseconds"),
            |ms: u64| Setting(SESSION_EXPIRY, ms.div_ceil(1_000).to_string()),
        ),
        ("mqtt.max_packet_size_unauthenticated" | "stomp.max_frame_size_unauthenticated", ..) => {
            Ignored("a client may send 64 KiB before its login")
        }
        ("web_stomp.use_http_auth", ..) => Ignored("a client logs in with its CONNECT frame"),
        (_, "proxy_protocol", "true") => super::meaning(keys, rest, value),
        (_, "hide_server_info", "true") => {
            Refused("the broker always states its product and version; remove the key")
        }
        (_, "ssl_cert_client_id_from", _) => {
            Refused("a client id is not compared with the certificate; remove the key")
        }
        (_, "listeners.tcp" | "listeners.ssl", _) if value != "none" => {
            Refused("without a name after it, this key takes only none")
        }
        (_, "ws_path", _) => Ignored("the path is always /ws"),
        _ if plugin.is_websocket() && has("allow_origins.") => origins(keys, enabled),
        _ if is_about_listener(plugin, rest) => Deployment,
        _ if has("listener") || has("allow_") && value != "none" => Refused(protection::UNKNOWN),
        _ if protection::looks_like_security_setting(rest)
            && !matches!(value, "false" | "none")
            && !has("num_acceptors.") =>
        {
            Refused(protection::UNKNOWN)
        }
        _ => Ignored("it has no counterpart"),
    }
}

fn is_about_listener(plugin: Plugin, rest: &str) -> bool {
    match (
        plugin.is_websocket(),
        rest.split('.').collect::<Vec<_>>().as_slice(),
    ) {
        (true, ["ssl", _, ..] | ["tcp", "listener" | "ip" | "port"]) => true,
        (true, ["port"]) => plugin == Plugin::WebStomp,
        (false, ["listeners", "tcp" | "ssl", ..]) => true,
        _ => false,
    }
}

/// All protocols share one anonymous user here. Taking a plugin's own would give its rights to anonymous AMQP clients.
fn anonymous(keys: &Keys, plugin: Plugin, has_guest: bool) -> Meaning {
    let shared = keys.get("anonymous_login_user").map(String::as_str);
    let shared = shared.or_else(|| has_guest.then_some("guest"));
    let own = keys.get(&format!("{}default_user", prefix(plugin)));
    let [mqtt, stomp] = ANONYMOUS_KEYS;
    match shared {
        Some(user) if user != "none" && own.is_none_or(|own| own == user) => {
            let ours = if plugin == Plugin::Mqtt { mqtt } else { stomp };
            Meaning::Setting(ours, "true".to_owned())
        }
        _ => Meaning::Ignored(
            "clients without a login are refused; name their user in anonymous_login_user, which holds for AMQP too",
        ),
    }
}

/// One list holds for both protocols.
fn origins(keys: &Keys, enabled: &Enabled) -> Meaning {
    let mut lists = Vec::new();
    for plugin in enabled.iter().filter(|plugin| plugin.is_websocket()) {
        let start = format!("{}allow_origins.", prefix(*plugin));
        let mut list = Vec::from_iter(below(keys, &start).map(|(_, origin)| origin));
        list.sort_unstable();
        list.dedup();
        lists.extend((!list.is_empty()).then(|| list.join(",")));
    }
    lists.dedup();
    match <[String; 1]>::try_from(lists) {
        Ok([list]) => Meaning::Setting("millrace.websocket.allowed.origins", list),
        Err(_) => Meaning::Refused("MQTT and STOMP share one list of origins; give both the same"),
    }
}

/// The listeners of an enabled plugin.
pub(crate) fn addresses(keys: &Keys, plugin: Plugin) -> Vec<Address<'_>> {
    let get = |rest: &str| {
        keys.get(&format!("{}{rest}", prefix(plugin)))
            .map(String::as_str)
    };
    let mut all = Vec::new();
    for (family, has_tls) in [("tcp", false), ("ssl", true)] {
        let address = |host, port| Address {
            host,
            port,
            has_tls,
        };
        let stated = |text| match str::rsplit_once(text, ':') {
            Some((host, port)) => address(Some(host), Some(port)),
            None => address(Some(""), Some(text)),
        };
        let values = |start: String| {
            let named = keys.iter().filter(move |(key, _)| key.starts_with(&start));
            Vec::from_iter(named.map(|(_, value)| value.as_str()))
        };
        if !plugin.is_websocket() {
            let named = values(format!("{}listeners.{family}.", prefix(plugin)));
            let is_default = !has_tls && named.is_empty() && get("listeners.tcp").is_none();
            all.extend(is_default.then(|| address(None, None)));
            all.extend(named.into_iter().map(stated));
            continue;
        }
        let port = get(&format!("{family}.port")).or_else(|| get("port").filter(|_| !has_tls));
        match get(&format!("{family}.listener")) {
            Some("none") => {}
            Some(text) => all.push(stated(text)),
            None if has_tls && values(format!("{}ssl.", prefix(plugin))).is_empty() => {}
            None => all.push(address(get(&format!("{family}.ip")), port)),
        }
    }
    all
}
