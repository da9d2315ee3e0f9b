//! The variables and the mounted files of RabbitMQ's image, as keys of `rabbitmq.conf`, and the users that they ask for.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use api::config::{Scope, catalogue};
use serde_json::{Value, json};

use super::{Reading, quorum, rabbitmq_oauth, rabbitmq_plugins};
use crate::protection::{UNKNOWN, looks_like_security_setting};
use crate::rabbitmq_conf::enabled::Enabled;
use crate::rabbitmq_conf::{self, ERLANG_TERMS, Keys, Meaning, below, is_bound, oauth, plugins};

const FOLDER: &str = "/etc/rabbitmq";
const BITNAMI_FILE: &str = "/bitnami/rabbitmq/conf/custom.conf";
/// Variables that stand for a key. Of two for one key, the later wins. The first three are Bitnami's.
const VARIABLES: [(&str, &str); 11] = [
    ("RABBITMQ_USERNAME", "default_user"),
    ("RABBITMQ_PASSWORD", "default_pass"),
    ("RABBITMQ_VHOST", "default_vhost"),
    ("RABBITMQ_DEFAULT_USER", "default_user"),
    ("RABBITMQ_DEFAULT_PASS", "default_pass"),
    ("RABBITMQ_DEFAULT_VHOST", "default_vhost"),
    ("RABBITMQ_SSL_CACERTFILE", "ssl_options.cacertfile"),
    ("RABBITMQ_SSL_CERTFILE", "ssl_options.certfile"),
    (
        "RABBITMQ_SSL_FAIL_IF_NO_PEER_CERT",
        "ssl_options.fail_if_no_peer_cert",
    ),
    ("RABBITMQ_SSL_KEYFILE", "ssl_options.keyfile"),
    ("RABBITMQ_SSL_VERIFY", "ssl_options.verify"),
];

pub(super) struct Rabbitmq {
    pub(super) keys: Keys,
    pub(super) enabled: Enabled,
    pub(super) is_configured: bool,
    pub(super) is_protected: bool,
}

/// `environment` fills in each `$(NAME)` of a file.
pub(super) fn read(
    reading: &mut Reading<'_>,
    environment: &BTreeMap<String, String>,
    is_kafka_protected: bool,
) -> Rabbitmq {
    let enabled = rabbitmq_plugins::read(reading);
    let mut keys = read_files(reading, environment);
    read_variables(reading, &mut keys, environment);
    for (key, value) in &keys {
        match plugins::meaning((&keys, &enabled), true, key, value) {
            Meaning::Setting(ours, value) => match catalogue(Scope::Broker).check(ours, &value) {
                Ok(_) => reading.set_default(ours, value),
                Err(refused) => reading.refuse(key, &refused.to_string()),
            },
            Meaning::Deployment => check_formation(reading, key),
            Meaning::Provider => {}
            Meaning::Ignored(why) => reading.ignore(key, why),
            Meaning::Refused(why) => reading.refuse(key, why),
        }
    }
    rabbitmq_plugins::complete_anonymous(reading, &keys, &enabled);
    if rabbitmq_conf::refuses_passwords(&keys) {
        reading.refuse("auth_mechanisms", rabbitmq_conf::NEEDS_PASSWORDS);
    }
    let has_definitions = find_definitions(reading, &keys);
    let takes_tokens = rabbitmq_oauth::read(reading, &keys);
    let has_only_tokens = oauth::is_only_backend(&keys);
    if has_only_tokens && has_definitions {
        reading.refuse("auth_backends", oauth::ONLY_TOKENS);
    }
    let is_guest_local = keys
        .get("loopback_users.guest")
        .is_some_and(|value| value == "true");
    let has_password = !has_definitions
        && keys
            .get("default_pass")
            .is_some_and(|password| password != "guest");
    let is_guest = has_definitions || keys.get("default_user").is_none_or(|name| name == "guest");
    if is_guest && !is_guest_local && !has_only_tokens && (has_password || !is_kafka_protected) {
        reading.set_default("millrace.amqp.guest.remote", "true");
    }
    if has_definitions {
        let vhost = Some("default_vhost").filter(|key| keys.contains_key(*key));
        for key in rabbitmq_conf::default_user_keys(&keys).chain(vhost) {
            reading.ignore(key, rabbitmq_conf::REPLACED_BY_DEFINITIONS);
        }
    } else if has_only_tokens {
        reading.note(oauth::NO_DEFAULT_USER);
        for key in rabbitmq_conf::default_user_keys(&keys) {
            reading.ignore(key, oauth::NO_DEFAULT_USER);
        }
        reading.container.has_only_tokens = true;
        reading.container.vhost = keys.get("default_vhost").cloned();
    } else if is_kafka_protected && !is_guest && !has_password {
        reading.refuse("default_user", "its password guest would also open Kafka, which is protected; set RABBITMQ_DEFAULT_PASS");
    } else if !keys.is_empty() || !is_kafka_protected {
        reading.container.first_users = Some(default_user(&keys));
    }
    let is_confined =
        below(&keys, "listeners.tcp").any(|(_, address)| address == "none" || is_bound(address));
    Rabbitmq {
        is_configured: !keys.is_empty(),
        is_protected: has_definitions
            || takes_tokens
            || is_guest_local
            || rabbitmq_conf::has_tls(&keys)
            || is_confined
            || has_password,
        keys,
        enabled,
    }
}

fn read_files(reading: &mut Reading<'_>, environment: &BTreeMap<String, String>) -> Keys {
    let folder = reading.is_image.then_some(Path::new(FOLDER));
    let named = reading.take("RABBITMQ_CONFIG_FILE").map(|path| {
        let has_extension = path.ends_with(".conf") || path.ends_with(".config");
        PathBuf::from(if has_extension {
            path
        } else {
            format!("{path}.conf")
        })
    });
    if let Some(path) = &named {
        reading.required_text("RABBITMQ_CONFIG_FILE", path);
    }
    let more = reading.take("RABBITMQ_CONFIG_FILES").map(PathBuf::from);
    if let Some(path) = more
        .as_ref()
        .filter(|path| reading.files.entries(path).is_none())
    {
        reading.required_text("RABBITMQ_CONFIG_FILES", path);
    }
    let more = more.or_else(|| folder.map(|folder| folder.join("conf.d")));
    let mut paths =
        Vec::from_iter(named.or_else(|| folder.map(|folder| folder.join("rabbitmq.conf"))));
    paths.extend(
        more.into_iter()
            .flat_map(|more| with_extension(reading, more, "conf")),
    );
    paths.extend(folder.map(|_| PathBuf::from(BITNAMI_FILE)));
    let mut keys = Keys::new();
    for path in paths {
        let name = path.display().to_string();
        let text = reading.text(&name, &path).unwrap_or_default();
        match rabbitmq_conf::parse(&text) {
            Ok(parsed) => keys.extend(parsed),
            Err(line) => reading.refuse(&name, &format!("line {line} is not key = value")),
        }
    }
    for (key, value) in &mut keys {
        if let Err(name) = interpolate(value, environment) {
            reading.refuse(key, &format!("the variable {name} is not set"));
        }
    }
    check_other_files(reading, folder);
    keys
}

fn check_other_files(reading: &mut Reading<'_>, folder: Option<&Path>) {
    let named = reading
        .take("RABBITMQ_ADVANCED_CONFIG_FILE")
        .map(PathBuf::from);
    let mounted =
        ["advanced.config", "rabbitmq.config"].map(|name| folder.map(|folder| folder.join(name)));
    for path in mounted.into_iter().chain([named]).flatten() {
        let name = path.display().to_string();
        let text = reading.text(&name, &path).unwrap_or_default();
        let mut lines = text
            .lines()
            .map(|line| line.split('%').next().unwrap_or_default());
        if lines.any(|line| line.contains('{')) {
            reading.refuse(&name, ERLANG_TERMS);
        }
    }
    if let Some(path) = folder.map(|folder| folder.join("rabbitmq-env.conf")) {
        let name = path.display().to_string();
        match reading.text(&name, &path) {
            Some(text)
                if ["IP_ADDRESS", "CONFIG_FILE"]
                    .iter()
                    .any(|word| text.contains(word)) =>
            {
                reading.refuse(&name, "this file is not read; set its variables in the environment, with the prefix RABBITMQ_");
            }
            Some(_) => reading.ignore(&name, "this file is not read"),
            None => {}
        }
    }
}

/// The files of a directory, or the path itself.
fn with_extension(reading: &Reading<'_>, path: PathBuf, extension: &str) -> Vec<PathBuf> {
    let Some(mut entries) = reading.files.entries(&path) else {
        return vec![path];
    };
    entries.retain(|entry| entry.extension().is_some_and(|own| own == extension));
    entries
}

/// The error is the name of a variable that is not set.
fn interpolate(value: &mut String, environment: &BTreeMap<String, String>) -> Result<(), String> {
    let (mut whole, mut rest) = (String::new(), value.as_str());
    while let Some((before, after)) = rest.split_once("$(")
        && let Some((name, after)) = after.split_once(')')
    {
        whole.extend([before, environment.get(name).ok_or(name)?]);
        rest = after;
    }
    *value = whole + rest;
    Ok(())
}

fn read_variables(
    reading: &mut Reading<'_>,
    keys: &mut Keys,
    environment: &BTreeMap<String, String>,
) {
    for (name, key) in VARIABLES {
        keys.extend(
            reading
                .take_secret(name)
                .map(|value| (key.to_owned(), value)),
        );
    }
    // With these variables, the image has only a listener with TLS, and it asks for a client certificate.
    if environment
        .get("RABBITMQ_SSL_CERTFILE")
        .is_some_and(|path| !path.is_empty())
    {
        for (key, value) in [
            ("listeners.tcp", "none"),
            ("listeners.ssl.default", "5671"),
            ("ssl_options.verify", "verify_peer"),
            ("ssl_options.fail_if_no_peer_cert", "true"),
        ] {
            keys.entry(key.to_owned())
                .or_insert_with(|| value.to_owned());
        }
    }
    let (host, port) = (
        reading.take("RABBITMQ_NODE_IP_ADDRESS"),
        reading.take("RABBITMQ_NODE_PORT"),
    );
    if host.is_some() || port.is_some() {
        let address = format!(
            "{}:{}",
            host.unwrap_or_default(),
            port.as_deref().unwrap_or("5672")
        );
        keys.insert("listeners.tcp.default".to_owned(), address);
    }
    for (name, value) in reading.rest("RABBITMQ_") {
        let is_link = name.starts_with("RABBITMQ_PORT") || name.starts_with("RABBITMQ_SERVICE_");
        if name.ends_with("_ERL_ARGS")
            && (looks_like_security_setting(&value)
                || ["definitions", "listener"]
                    .iter()
                    .any(|word| value.contains(word)))
        {
            reading.refuse(&name, ERLANG_TERMS);
        } else if (looks_like_security_setting(&name) || name.contains("DEFINITIONS")) && !is_link {
            reading.refuse(&name, UNKNOWN);
        } else {
            reading.ignore(&name, "it has no counterpart");
        }
    }
}

fn check_formation(reading: &mut Reading<'_>, key: &str) {
    match (
        key.starts_with("cluster_formation."),
        reading.get("controller.quorum.voters"),
    ) {
        (true, Some(_)) => reading.ignore(key, "the voters form the cluster"),
        (true, None) => reading.refuse(key, quorum::NEEDS_VOTERS),
        (false, _) => {}
    }
}

fn find_definitions(reading: &mut Reading<'_>, keys: &Keys) -> bool {
    let Some(path) = rabbitmq_conf::definitions(keys) else {
        return false;
    };
    reading.container.definitions = with_extension(reading, path.into(), "json");
    true
}

fn default_user(keys: &Keys) -> Value {
    let get = |key: &str| keys.get(key).map_or("guest", String::as_str);
    let user = json!({ "name": get("default_user"), "password": get("default_pass"), "tags": rabbitmq_conf::default_tags(keys) });
    let mut permission = rabbitmq_conf::default_permission(keys);
    permission["user"] = get("default_user").into();
    json!({ "users": [user], "vhosts": [{ "name": permission["vhost"] }], "permissions": [permission] })
}
