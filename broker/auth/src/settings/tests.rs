use super::*;
use broker_net::tls::{ClientAuth, Source};

/// `listeners` has the names of the client listeners. Lines of `more` are separated by `|`.
fn read(listeners: &str, more: &str) -> Result<Settings, String> {
    let named: String = listeners
        .split(' ')
        .map(|name| format!(",{name}://:0"))
        .collect();
    let text = format!(
        "node.id=1\ncluster.id=c\nlog.dirs=/d\ncontroller.quorum.voters=1@a:1\nlisteners=PEER://:1{named}\n{}",
        more.replace('|', "\n")
    );
    let config = Config::parse(&text, &[]).map_err(|invalid| invalid.to_string())?;
    let mut problems = Vec::new();
    let settings = Settings::read(&config, &mut problems);
    problems
        .first()
        .map_or(Ok(settings), |problem| Err(problem.to_string()))
}

#[test]
fn a_protection_that_would_not_hold_is_refused_with_its_key() {
    let store = "ssl.keystore.location=/k";
    let sasl = "ssl.keystore.location=/k|sasl.enabled.mechanisms";
    let jwks = "sasl.oauthbearer.jwks.endpoint.url";
    for (listeners, more, expected) in [
        (
            "KAFKA",
            store.to_owned(),
            "ssl.keystore.location cannot be obeyed: it asks for TLS, and no listener",
        ),
        (
            "KAFKA",
            "sasl.enabled.mechanisms=PLAIN".into(),
            "sasl.enabled.mechanisms cannot",
        ),
        (
            "KAFKA",
            "allow.everyone.if.no.acl.found=false".into(),
            "no authorizer is set",
        ),
        (
            "KAFKA",
            "listener.security.protocol.map=KAFAK:SSL".into(),
            "no listener is named KAFAK",
        ),
        (
            "KAFKA",
            "listener.security.protocol.map=KAFKA:TLS".into(),
            "'KAFKA:TLS' is not NAME:PROTOCOL",
        ),
        (
            "KAFKA",
            "listener.security.protocol.map=KAFKA:PLAINTEXT,KAFKA:SSL".into(),
            "listed twice",
        ),
        (
            "KAFKA",
            "listener.security.protocol.map=PEER:SASL_SSL".into(),
            "map PEER to SSL",
        ),
        (
            "KAFKA",
            "advertised.listeners=SSL://a:1".into(),
            "SSL is not among the listeners",
        ),
        (
            "KAFKA",
            "security.inter.broker.protocol=SSL".into(),
            "brokers reach each other on the PEER listener",
        ),
        (
            "KAFKA",
            "millrace.peer.tls.required=true".into(),
            "the PEER listener has no TLS",
        ),
        (
            "KAFKA",
            "millrace.sni.listeners=KAFKA".into(),
            "not a Kafka listener with TLS",
        ),
        (
            "KAFKA",
            "millrace.proxy.listeners=KAFKA".into(),
            "no proxy may send a header",
        ),
        (
            "KAFKA",
            "millrace.proxy.sources=::1".into(),
            "no listener takes the PROXY protocol",
        ),
        (
            "KAFKA",
            "millrace.proxy.listeners=KAFKA|millrace.proxy.sources=10.0.0.0/33".into(),
            "is no IP address or CIDR range",
        ),
        (
            "KAFKA",
            "millrace.proxy.listeners=PEER|millrace.proxy.sources=::1".into(),
            "remove PEER here",
        ),
        (
            "KAFKA",
            "millrace.proxy.listeners=KAFAK|millrace.proxy.sources=::1".into(),
            "no listener is named KAFAK",
        ),
        (
            "KAFKA",
            "authorizer.class.name=AclAuthorizer|super.users=admin".into(),
            "write User:admin",
        ),
        (
            "AMQPS",
            String::new(),
            "the listener AMQPS has TLS and no certificate",
        ),
        (
            "SSL",
            format!("{store}|ssl.keystore.type=JKS"),
            "only PEM is read",
        ),
        (
            "SSL",
            format!("{store}|ssl.client.auth=required"),
            "trusts no CA",
        ),
        (
            "SSL",
            format!("{store}|ssl.enabled.protocols=TLSv1.1"),
            "list TLSv1.2 or TLSv1.3",
        ),
        (
            "SSL",
            format!("{store}|ssl.cipher.suites=TLS_RSA_WITH_RC4_128_MD5"),
            "none of these suites",
        ),
        (
            "SSL",
            format!("{store}|ssl.principal.mapping.rules=RULE:(/x/"),
            "ssl.principal.mapping.rules cannot",
        ),
        (
            "SSL",
            format!("{store}|listener.name.sls.ssl.client.auth=required"),
            "listener.name.sls.ssl.client.auth cannot",
        ),
        ("SASL_SSL", store.to_owned(), "has SASL and no mechanism"),
        (
            "SSL",
            format!("{store}|listener.name.sls.ssl.enabled.protocols=TLSv1.3"),
            "no listener is named sls",
        ),
        (
            "SSL",
            format!("{store}|listener.name.typo.millrace.oauthbearer.jwks.truststore.location=/ca"),
            "no listener is named typo",
        ),
        (
            "SASL_SSL",
            format!("{sasl}=GSSAPI"),
            "GSSAPI is not provided",
        ),
        (
            "SASL_SSL",
            format!("{sasl}=PLAIN|ssl.client.auth=required"),
            "ssl.client.auth cannot",
        ),
        (
            "SASL_SSL",
            format!("{sasl}=PLAIN|sasl.jaas.config=LdapLoginModule required;"),
            "login module is not provided",
        ),
        (
            "SASL_SSL",
            format!("{sasl}=OAUTHBEARER"),
            "needs the keys that sign tokens",
        ),
        (
            "SASL_SSL",
            format!("{sasl}=OAUTHBEARER|{jwks}=https://a/keys"),
            "set sasl.oauthbearer.expected.audience",
        ),
    ] {
        let refusal = read(listeners, &more).expect_err(&more);
        assert!(refusal.contains(expected), "{more}: {refusal}");
    }
}

#[test]
fn a_listeners_own_keys_win_over_the_shared_ones() {
    let more = "ssl.keystore.location=/all.crt|millrace.ssl.key.location=/all.key|ssl.truststore.location=/ca|\
                ssl.client.auth=required|listener.name.amqps.ssl.keystore.location=/amqp.pem|\
                listener.name.amqps.ssl.client.auth=requested";
    let settings = read("SSL AMQPS", more).unwrap();
    let tls = |at: usize| {
        settings.listeners[at]
            .tls
            .clone()
            .map(|tls| (tls.key, tls.client_auth))
    };
    assert_eq!(tls(0), None);
    assert_eq!(
        tls(1),
        Some((Source::File("/all.key".into()), ClientAuth::Required))
    );
    assert_eq!(
        tls(2),
        Some((Source::File("/amqp.pem".into()), ClientAuth::Requested))
    );
}

#[test]
fn jaas_users_are_read_from_continued_lines_and_never_shown() {
    let more = "sasl.enabled.mechanisms=PLAIN|listener.name.sasl_plaintext.plain.sasl.jaas.config=a.PlainLoginModule required \\|\
                username=\"x\" user_ann=\"hunter2; user_eve=1\" \\|user_bob=plain;";
    let settings = read("SASL_PLAINTEXT", more).unwrap();
    let users = settings.listeners[1].jaas_users.iter();
    let users: Vec<_> = users
        .map(|(name, password)| (name.as_str(), password.expose()))
        .collect();
    assert_eq!(users, [("ann", "hunter2; user_eve=1"), ("bob", "plain")]);
    assert!(!format!("{settings:?}").contains("hunter2"));
}

#[test]
fn a_mechanism_may_have_its_own_session_length() {
    let more = "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512|listener.name.sasl_plaintext.plain.connections.max.reauth.ms=1000";
    let settings = read("SASL_PLAINTEXT", more).unwrap();
    assert_eq!(
        settings.listeners[1].reauth_after,
        [(crate::sasl::Mechanism::Plain, Duration::from_secs(1))]
    );
}

#[test]
fn super_users_may_be_escaped_as_java_writes_them() {
    let settings = read(
        "KAFKA",
        r"authorizer.class.name=AclAuthorizer|super.users=User\:CN\=admin",
    )
    .unwrap();
    assert_eq!(settings.acls.unwrap().super_users, ["User:CN=admin"]);
}

#[test]
fn a_key_for_scopes_groups_or_the_console_is_obeyed_or_refused() {
    let tokens = "sasl.oauthbearer.jwks.endpoint.url=https://id/keys|sasl.oauthbearer.expected.audience=a|sasl.oauthbearer.expected.issuer";
    let groups =
        format!("{tokens}=i|millrace.oauthbearer.groups.claim=g|millrace.oauthbearer.group.scopes");
    let client = "millrace.console.oidc.client.id=c";
    for (listeners, more, expected) in [
        (
            "AMQP",
            "millrace.oauthbearer.groups.claim=g".into(),
            "no listener takes tokens",
        ),
        (
            "AMQP",
            format!("{tokens}=i|millrace.oauthbearer.group.scopes=a=tag:b"),
            "set millrace.oauthbearer.groups.claim",
        ),
        ("AMQP", format!("{groups}=ops"), "names no group"),
        ("AMQP", format!("{groups}=ops=administrator"), "is no scope"),
        (
            "MANAGEMENT",
            format!("{tokens}=http://id|{client}"),
            "the provider's https address",
        ),
        (
            "MANAGEMENT",
            format!("{tokens}=https://id|{client}|millrace.console.oidc.url=console"),
            "write an address",
        ),
    ] {
        let problem = read(listeners, &more).err().unwrap_or_default();
        assert!(problem.contains(expected), "{more}: {problem}");
    }
    let settings = read("AMQP", &format!("{groups}=cn=a b,o=c=tag:x read:*/q;")).unwrap();
    let oauth = settings.listeners.into_iter().find_map(|own| own.oauth);
    let expected = ["tag:x", "read:*/q"].map(|scope| ("cn=a b,o=c".to_owned(), scope.to_owned()));
    assert_eq!(oauth.unwrap().grants.group_scopes, expected);
}

#[test]
fn a_listeners_own_key_for_scopes_or_groups_is_obeyed_or_refused() {
    let shared = "sasl.oauthbearer.jwks.endpoint.url=https://id/keys|sasl.oauthbearer.expected.audience=a|\
                  sasl.oauthbearer.expected.issuer=i|millrace.oauthbearer.groups.claim=all";
    let own = "listener.name.amqp.millrace.oauthbearer.groups.claim";
    let more = format!("{shared}|{own}=own|{own}.required=false");
    let listeners = read("AMQP MANAGEMENT", &more).unwrap().listeners;
    let grants = listeners.into_iter().filter_map(|own| own.oauth);
    let claims: Vec<_> = grants
        .map(|own| {
            (
                own.grants.groups_claim.unwrap(),
                own.grants.is_groups_claim_optional,
            )
        })
        .collect();
    assert_eq!(claims, [("own".into(), true), ("all".into(), false)]);
    for (key, cause) in [
        (
            "listener.name.kafka.millrace.oauthbearer.groups.claim",
            "reads it",
        ),
        (
            "listener.name.AMQP.millrace.oauthbearer.groups.claim",
            "reads it",
        ),
        (
            "listener.name.amqp.millrace.oauthbearer.group.claim",
            "reads it",
        ),
        (
            "listener.name.management.millrace.console.oidc.client.id",
            "reads it",
        ),
        (
            "listener.name.amqp.millrace.oauthbearer.scope.claims",
            "no effect alone",
        ),
        (
            "listener.name.amqp.millrace.oauthbearer.group.scopes",
            "names no group",
        ),
        ("millrace.console.oidc.scopes", "no effect alone"),
    ] {
        let problem = read("KAFKA AMQP MANAGEMENT", &format!("{shared}|{key}=x")).unwrap_err();
        assert!(
            problem.contains(key) && problem.contains(cause),
            "{problem}"
        );
    }
}

#[test]
fn mqtt_and_stomp_listeners_are_secured_as_amqp_listeners_are() {
    let more = "ssl.keystore.location=/k|ssl.truststore.location=/ca|listener.name.mqtts.ssl.client.auth=required\
        |sasl.oauthbearer.jwks.endpoint.url=file:///keys|sasl.oauthbearer.expected.audience=a|sasl.oauthbearer.expected.issuer=i\
        |authorizer.class.name=StandardAuthorizer|millrace.proxy.listeners=STOMP_WSS|millrace.proxy.sources=10.0.0.0/8";
    let settings = read("MQTTS STOMP_WSS AMQP", more).unwrap();
    let [_, mqtt, stomp, amqp] = &settings.listeners[..] else {
        panic!("four listeners");
    };
    let client_auth = |own: &ListenerSettings| own.tls.as_ref().unwrap().client_auth;
    assert_eq!(client_auth(mqtt), ClientAuth::Required);
    assert_eq!(client_auth(stomp), ClientAuth::None);
    assert!(mqtt.proxies.is_empty() && !stomp.proxies.is_empty());
    for own in [mqtt, stomp] {
        assert!(own.oauth.is_some() && own.checks_acls && !own.is_first);
    }
    assert!(amqp.is_first);
    let refusal = read("MQTT_WSS", "").unwrap_err();
    assert!(refusal.contains("has TLS and no certificate"), "{refusal}");
}
