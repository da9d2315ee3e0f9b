//! The TLS, SASL and OAuth settings of one listener.

use std::path::PathBuf;
use std::time::Duration;

use api::identity::Role;
use api::secret::Secret;
use broker_config::Problem;
use broker_config::listener::{NamedEndpoint, Protocol};
use broker_net::Proxies;
use broker_net::tls::{self, ClientAuth, Source};
use machine::metadata::image::Listener as Kind;

use super::keys::{Keys, Scoped, items, refused};
use super::{jaas, tokens};
use crate::grants::GrantSettings;
use crate::jwt::Expected;
use crate::principal::Rules;
use crate::sasl::Mechanism;

const PROTOCOL_MAP: &str = "listener.security.protocol.map";

#[derive(Clone, Debug)]
pub(crate) struct ListenerSettings {
    pub(crate) endpoint: NamedEndpoint,
    pub(crate) is_first: bool,
    pub(crate) tls: Option<tls::Settings>,
    pub(crate) rules: Rules,
    pub(crate) mechanisms: Vec<Mechanism>,
    pub(crate) jaas_users: Vec<(String, Secret)>,
    pub(crate) oauth: Option<OAuth>,
    pub(crate) reauth_after: Vec<(Mechanism, Duration)>,
    pub(crate) checks_acls: bool,
    pub(crate) routes_by_sni: bool,
    pub(crate) proxies: Proxies,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OAuth {
    pub(crate) jwks_url: String,
    pub(crate) truststore: Option<PathBuf>,
    pub(crate) refresh: Duration,
    pub(crate) expected: Expected,
    pub(crate) grants: GrantSettings,
}

impl ListenerSettings {
    pub(super) fn read(
        keys: &Keys<'_>,
        endpoint: &NamedEndpoint,
        is_first: bool,
        has_authorizer: bool,
    ) -> Result<Self, Problem> {
        let (own, name, kind) = (keys.of(&endpoint.name), &endpoint.name, endpoint.listener);
        if kind == Kind::Peer && endpoint.protocol.has_sasl() {
            return Err(refused(
                PROTOCOL_MAP,
                format!("brokers identify each other by certificate; map {name} to SSL"),
            ));
        }
        let routes_by_sni = keys.lists("millrace.sni.listeners", name);
        if routes_by_sni && !(kind == Kind::Kafka && endpoint.protocol.has_tls()) {
            return Err(refused(
                "millrace.sni.listeners",
                format!("{name} is not a Kafka listener with TLS; remove it here"),
            ));
        }
        let has_sasl = kind == Kind::Kafka && endpoint.protocol.has_sasl();
        let mechanisms = if has_sasl {
            mechanisms(own, name)?
        } else {
            Vec::new()
        };
        let takes_tokens = match kind {
            Kind::Kafka => mechanisms.contains(&Mechanism::OAuthBearer),
            Kind::Amqp | Kind::Management => true,
            Kind::Admin | Kind::Registry => endpoint.protocol != Protocol::Plaintext,
            Kind::Peer => false,
        };
        let oauth = if takes_tokens {
            oauth(own.for_mechanism("oauthbearer"))?
        } else {
            None
        };
        if takes_tokens && kind == Kind::Kafka && oauth.is_none() {
            let reason = "OAUTHBEARER needs the keys that sign tokens; set sasl.oauthbearer.jwks.endpoint.url";
            return Err(own.refused("sasl.enabled.mechanisms", reason));
        }
        let tls = endpoint
            .protocol
            .has_tls()
            .then(|| tls(keys, own, endpoint))
            .transpose()?;
        let key = "ssl.principal.mapping.rules";
        let rules = own
            .get(key)
            .filter(|_| tls.is_some())
            .map(Rules::parse)
            .transpose();
        let reauth_after = |mechanism: &Mechanism| {
            let ms = own
                .for_mechanism(mechanism.name())
                .get("connections.max.reauth.ms")?
                .parse()
                .ok();
            Some((*mechanism, Duration::from_millis(ms.filter(|ms| *ms > 0)?)))
        };
        Ok(Self {
            endpoint: endpoint.clone(),
            is_first,
            rules: rules
                .map_err(|invalid| own.refused(key, invalid.to_string()))?
                .unwrap_or_default(),
            tls,
            jaas_users: jaas_users(own, &mechanisms)?,
            reauth_after: mechanisms.iter().filter_map(reauth_after).collect(),
            mechanisms,
            oauth,
            checks_acls: has_authorizer
                && !keys.lists("millrace.authorizer.exempt.listeners", name),
            routes_by_sni,
            proxies: proxies(keys, endpoint)?,
        })
    }
}

fn proxies(keys: &Keys<'_>, endpoint: &NamedEndpoint) -> Result<Proxies, Problem> {
    let (listeners, sources) = ("millrace.proxy.listeners", "millrace.proxy.sources");
    let proxies = Proxies::parse(items(keys.get(sources))).map_err(|entry| {
        let reason = format!("{entry:?} is no IP address or CIDR range; write it like 10.0.0.0/24");
        refused(sources, reason)
    })?;
    match (proxies.is_empty(), items(keys.get(listeners)).next()) {
        (true, Some(_)) => {
            let reason = format!("no proxy may send a header; name their addresses in {sources}");
            Err(refused(listeners, reason))
        }
        (false, None) => {
            let reason = format!("no listener takes the PROXY protocol; name one in {listeners}");
            Err(refused(sources, reason))
        }
        _ if !keys.lists(listeners, &endpoint.name) => Ok(Proxies::default()),
        _ if endpoint.listener == Kind::Peer => {
            let name = &endpoint.name;
            let reason = format!("brokers send no PROXY header to each other; remove {name} here");
            Err(refused(listeners, reason))
        }
        _ => Ok(proxies),
    }
}

fn mechanisms(own: Scoped<'_>, listener: &str) -> Result<Vec<Mechanism>, Problem> {
    let key = "sasl.enabled.mechanisms";
    let advice = "list some of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER";
    let known = |name| {
        Mechanism::named(name)
            .ok_or_else(|| own.refused(key, format!("{name} is not provided; {advice}")))
    };
    let mechanisms: Vec<Mechanism> = items(own.get(key)).map(known).collect::<Result<_, _>>()?;
    if mechanisms.is_empty() {
        return Err(refused(
            key,
            format!("the listener {listener} has SASL and no mechanism; {advice}"),
        ));
    }
    Ok(mechanisms)
}

fn jaas_users(own: Scoped<'_>, mechanisms: &[Mechanism]) -> Result<Vec<(String, Secret)>, Problem> {
    let mut users = Vec::new();
    for mechanism in mechanisms {
        let (own, key) = (own.for_mechanism(mechanism.name()), "sasl.jaas.config");
        let listed = own
            .get(key)
            .map(jaas::users)
            .transpose()
            .map_err(|reason| own.refused(key, reason))?;
        if *mechanism == Mechanism::Plain {
            users = listed.unwrap_or_default();
        }
    }
    Ok(users)
}

fn oauth(own: Scoped<'_>) -> Result<Option<OAuth>, Problem> {
    let key = "sasl.oauthbearer.jwks.endpoint.url";
    let Some(url) = own.get(key) else {
        return Ok(None);
    };
    // The catalogue has refused every class but Kafka's own validator, whose work this broker does.
    own.get("sasl.server.callback.handler.class");
    if !api::oauth::is_jwks_url(url) {
        return Err(own.refused(key, "give an https, http or file address"));
    }
    let audiences: Vec<String> = items(own.get("sasl.oauthbearer.expected.audience"))
        .map(str::to_owned)
        .collect();
    let issuer = own
        .get("sasl.oauthbearer.expected.issuer")
        .map(str::to_owned);
    for (is_missing, needed, waiver) in [
        (
            audiences.is_empty(),
            "sasl.oauthbearer.expected.audience",
            "sasl.oauthbearer.allow.unverified.audience",
        ),
        (
            issuer.is_none(),
            "sasl.oauthbearer.expected.issuer",
            "sasl.oauthbearer.allow.unverified.issuer",
        ),
    ] {
        if is_missing
            && !own
                .get(waiver)
                .is_some_and(|value| value.eq_ignore_ascii_case("true"))
        {
            return Err(own.refused(key, format!("tokens meant for another service would be accepted; set {needed}, or {waiver}=true")));
        }
    }
    let number = |key, default: u32| {
        own.get(key)
            .and_then(|value| value.parse().ok())
            .unwrap_or(default)
    };
    Ok(Some(OAuth {
        jwks_url: url.to_owned(),
        truststore: own
            .get("millrace.oauthbearer.jwks.truststore.location")
            .map(PathBuf::from),
        refresh: Duration::from_millis(
            number("sasl.oauthbearer.jwks.endpoint.refresh.ms", 3_600_000).into(),
        ),
        expected: Expected {
            audiences,
            issuer,
            name_claim: own
                .get("sasl.oauthbearer.sub.claim.name")
                .unwrap_or("sub")
                .to_owned(),
            skew_s: number("sasl.oauthbearer.clock.skew.seconds", 30).into(),
        },
        grants: tokens::grants(own)?,
    }))
}

fn tls(
    keys: &Keys<'_>,
    own: Scoped<'_>,
    endpoint: &NamedEndpoint,
) -> Result<tls::Settings, Problem> {
    let (name, is_peer) = (&endpoint.name, endpoint.listener == Kind::Peer);
    for key in ["ssl.keystore.type", "ssl.truststore.type"] {
        if own
            .get(key)
            .is_some_and(|kind| !kind.eq_ignore_ascii_case("PEM"))
        {
            return Err(own.refused(
                key,
                "only PEM is read; convert the store with openssl pkcs12, and set PEM",
            ));
        }
    }
    let Some((_, chain)) = source(
        own,
        "ssl.keystore.certificate.chain",
        "ssl.keystore.location",
    ) else {
        let reason = format!(
            "the listener {name} has TLS and no certificate; give a PEM file with a key and its certificate"
        );
        return Err(refused("ssl.keystore.location", reason));
    };
    // A listener with its own keystore does not take the key of the shared one.
    let has_own_chain = own
        .own("ssl.keystore.certificate.chain")
        .or_else(|| own.own("ssl.keystore.location"))
        .is_some();
    let key = source(own, "ssl.keystore.key", "millrace.ssl.key.location")
        .filter(|(is_own, _)| *is_own || !has_own_chain);
    let trust = source(
        own,
        "ssl.truststore.certificates",
        "ssl.truststore.location",
    )
    .map(|(_, trust)| trust);
    let client_auth = client_auth(keys, own, endpoint);
    if client_auth != ClientAuth::None && trust.is_none() {
        let reason = format!(
            "the listener {name} asks for certificates and trusts no CA; give a PEM file with the CAs"
        );
        return Err(refused("ssl.truststore.location", reason));
    }
    let versions: Vec<&str> = items(own.get("ssl.enabled.protocols")).collect();
    let allows = |version| versions.is_empty() || versions.contains(&version);
    let settings = tls::Settings {
        key: key.map_or_else(|| chain.clone(), |(_, key)| key),
        chain,
        trust,
        client_auth,
        allows_tls_1_2: allows("TLSv1.2"),
        allows_tls_1_3: allows("TLSv1.3"),
        cipher_suites: items(own.get("ssl.cipher.suites"))
            .map(str::to_owned)
            .collect(),
        required_uri: is_peer.then(|| Role::Broker.uri(&keys.config.cluster_id)),
    };
    if !settings.allows_tls_1_2 && !settings.allows_tls_1_3 {
        return Err(own.refused("ssl.enabled.protocols", "list TLSv1.2 or TLSv1.3"));
    }
    if !settings.has_cipher_suite() {
        let reason = "the broker has none of these suites; list one with AES-GCM or ChaCha20, such as TLS_AES_128_GCM_SHA256";
        return Err(own.refused("ssl.cipher.suites", reason));
    }
    Ok(settings)
}

/// As in Kafka, a `SASL_SSL` listener obeys only the key with its own prefix (KIP-684).
fn client_auth(keys: &Keys<'_>, own: Scoped<'_>, endpoint: &NamedEndpoint) -> ClientAuth {
    let key = "ssl.client.auth";
    let is_peer = endpoint.listener == Kind::Peer;
    let mut listeners = keys.config.listeners.iter();
    // The peer listener always asks. It must not make the shared key count as obeyed where that was meant for clients.
    let takes_shared = endpoint.protocol == Protocol::Ssl
        && !(is_peer && listeners.any(|e| e.protocol == Protocol::SaslSsl));
    match if takes_shared {
        own.get(key)
    } else {
        own.own(key)
    } {
        _ if is_peer => ClientAuth::Required,
        Some("required") => ClientAuth::Required,
        Some("requested") => ClientAuth::Requested,
        _ => ClientAuth::None,
    }
}

/// The source, and whether its key has the listener's prefix. A key with the prefix wins; then the inline text.
fn source(own: Scoped<'_>, inline: &str, file: &str) -> Option<(bool, Source)> {
    let inline = own.entry(inline).map(|(key, text)| {
        (
            key.clone(),
            Source::Inline {
                key,
                text: text.to_owned(),
            },
        )
    });
    let file = own
        .entry(file)
        .map(|(key, path)| (key, Source::File(path.into())));
    let found = inline
        .into_iter()
        .chain(file)
        .map(|(key, source)| (key.starts_with("listener.name."), source));
    found.min_by_key(|(is_own, _)| !is_own)
}
