//! Every route of the schema registry without a login, with a wrong one, denied and allowed.

use reqwest::StatusCode;

use super::http_routes::paths;
use super::*;

const GUID: &str = "1bb3a3c0-0000-0000-0000-000000000000";
/// Each user has that operation on the topic `orders`, and `Cluster` has AlterConfigs on the cluster.
/// On the journal of `mail@1`, `Describe` has Read, `Write` has Write, and `AlterConfigs` has Alter.
const USERS: [&str; 6] = [
    "None",
    "Describe",
    "Write",
    "Delete",
    "AlterConfigs",
    "Cluster",
];
const ALL: &str = "None Describe Write Delete AlterConfigs Cluster";
/// Write and Delete imply Describe.
const READERS: &str = "Describe Write Delete";

/// The methods of each path, and the users that they serve. The rows that delete come last.
const TABLE: [(&str, &str, &str); 30] = [
    ("GET POST", "/", ALL),
    ("GET", "/associations/resources/{namespace}/{name}", ALL),
    ("GET", "/contexts", ALL),
    ("GET", "/schemas", ALL),
    ("GET", "/schemas/types", ALL),
    ("GET", "/subjects", ALL),
    ("GET", "/config /mode", ALL),
    ("GET", "/config/{subject} /mode/{subject}", READERS),
    ("GET", "/schemas/ids/{id}", READERS),
    ("GET", "/schemas/ids/{id}/schema", READERS),
    ("GET", "/schemas/ids/{id}/subjects", READERS),
    ("GET", "/schemas/ids/{id}/versions", READERS),
    ("GET", "/schemas/guids/{guid}", READERS),
    ("GET", "/schemas/guids/{guid}/ids", READERS),
    ("GET", "/subjects/{subject}/metadata", READERS),
    ("GET", "/subjects/{subject}/versions", READERS),
    ("GET", "/subjects/{subject}/versions/{version}", READERS),
    (
        "GET",
        "/subjects/{subject}/versions/{version}/schema",
        READERS,
    ),
    (
        "GET",
        "/subjects/{subject}/versions/{version}/referencedby",
        READERS,
    ),
    ("POST", "/subjects/{subject}", READERS),
    (
        "POST",
        "/compatibility/subjects/{subject}/versions",
        READERS,
    ),
    (
        "POST",
        "/compatibility/subjects/{subject}/versions/{version}",
        READERS,
    ),
    ("POST", "/subjects/{subject}/versions", "Write"),
    (
        "POST",
        "/ledger/v1/{consumer}/claim /ledger/v1/{consumer}/confirm /ledger/v1/{consumer}/release",
        "Write",
    ),
    ("GET", "/ledger/v1/{consumer}/receipt", "Describe"),
    ("POST", "/ledger/v1/{consumer}/resolve", "AlterConfigs"),
    ("PUT DELETE", "/config /mode", "Cluster"),
    (
        "PUT DELETE",
        "/config/{subject} /mode/{subject}",
        "AlterConfigs",
    ),
    ("DELETE", "/subjects/{subject}/versions/{version}", "Delete"),
    ("DELETE", "/subjects/{subject}", "Delete"),
];

struct Registry {
    secured: Secured,
}

impl Registry {
    async fn start() -> Self {
        let secured = Secured::start(1, &[]).await;
        for user in USERS {
            let mut granted = match user {
                "None" => json!([]),
                "Cluster" => {
                    json!([{"resource": "cluster", "name": "kafka-cluster", "operation": "alter_configs"}])
                }
                "AlterConfigs" => acls("orders", &["alter_configs"]),
                operation => acls("orders", &[&operation.to_lowercase()]),
            };
            let on_journal: &[&str] = match user {
                "Describe" => &["read"],
                "Write" => &["write"],
                "AlterConfigs" => &["alter"],
                _ => &[],
            };
            let on_journal = acls("ledger.mail.1", on_journal);
            granted
                .as_array_mut()
                .unwrap()
                .extend_from_slice(on_journal.as_array().unwrap());
            secured.user(user, json!({"acls": granted})).await;
        }
        let contract =
            serde_json::from_value(json!({"consumers": [{"name": "mail", "accepts": [1]}]}));
        secured
            .operator()
            .put_contract("mail", &contract.unwrap())
            .await
            .unwrap();
        let registry = Self { secured };
        registry
            .ask("root", "PUT /mode", json!({"mode": "IMPORT"}))
            .await;
        let schema = json!({"schema": "\"int\"", "id": 1, "guid": GUID});
        assert_eq!(
            registry
                .ask("root", "POST /subjects/orders-value/versions", schema)
                .await["id"],
            1
        );
        registry.ask("root", "DELETE /mode", Value::Null).await;
        registry
    }

    /// `nth` chooses the source address, because failed logins slow their address down.
    async fn send(
        &self,
        nth: usize,
        login: Option<(&str, &str)>,
        request: &str,
        body: &Value,
    ) -> reqwest::Response {
        let http = api::http::builder(&self.secured.tls(None))
            .unwrap()
            .no_proxy()
            .local_address(source(nth));
        let (method, path) = request.split_once(' ').unwrap();
        let url = format!("https://{}{path}", self.secured.cluster.registry(0));
        let mut request = http.build().unwrap().request(method.parse().unwrap(), url);
        if let Some((user, password)) = login {
            request = request.basic_auth(user, Some(password));
        }
        if matches!(method, "POST" | "PUT") {
            request = request.json(body);
        }
        request.send().await.unwrap()
    }

    async fn ask(&self, user: &str, request: &str, body: Value) -> Value {
        self.send(0, Some((user, PASSWORD)), request, &body)
            .await
            .json()
            .await
            .unwrap()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_route_serves_the_users_of_its_row() {
    let registry = Registry::start().await;
    let rows = TABLE.iter().flat_map(|(methods, paths, users)| {
        paths
            .split(' ')
            .flat_map(move |path| methods.split(' ').map(move |method| (method, path, *users)))
    });
    let names = [
        ("{subject}", "orders-value"),
        ("{version}", "1"),
        ("{id}", "1"),
        ("{guid}", GUID),
        ("{consumer}", "mail@1"),
    ];
    let filled = |path: &str| {
        names.iter().fold(path.to_owned(), |path, (name, value)| {
            path.replace(name, value)
        })
    };
    for path in paths(&broker::registry::described_routes()) {
        let options = registry
            .send(0, None, &format!("OPTIONS {}", filled(&path)), &Value::Null)
            .await;
        for method in options.headers()["allow"]
            .to_str()
            .unwrap()
            .split(',')
            .filter(|method| *method != "HEAD")
        {
            assert!(
                rows.clone().any(|row| (row.0, row.1) == (method, &path)),
                "{method} {path} has no row"
            );
        }
    }
    for (nth, (method, path, expected)) in rows.enumerate() {
        let request = format!("{method} {}", filled(path));
        let body = match path.strip_prefix("/ledger/v1/{consumer}/") {
            Some("claim") => json!({"event": {}, "token": "t"}),
            Some("resolve") => json!({"source": "s", "id": "a", "happened": true}),
            Some(_) => json!({"source": "s", "id": "a", "token": "t"}),
            None if path.starts_with("/mode") => json!({"mode": "READWRITE"}),
            None => json!({"schema": "\"int\""}),
        };
        for login in [None, Some(("root", "wrong"))] {
            assert_eq!(
                registry
                    .send(nth + 1, login, &request, &body)
                    .await
                    .status(),
                StatusCode::UNAUTHORIZED,
                "{request}"
            );
        }
        let mut served = Vec::new();
        for user in USERS {
            let status = registry
                .send(0, Some((user, PASSWORD)), &request, &body)
                .await
                .status();
            served.extend((status != StatusCode::FORBIDDEN).then_some(user));
        }
        assert_eq!(served.join(" "), expected, "{request}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_reaches_no_other_subject_by_a_list_a_reference_or_an_import() {
    let registry = Registry::start().await;
    let secret = json!({"schema": r#"{"type":"fixed","name":"S","size":1}"#});
    for subject in ["secret", ":.x:orders-value"] {
        registry
            .ask(
                "root",
                &format!("POST /subjects/{subject}/versions"),
                secret.clone(),
            )
            .await;
    }
    assert_eq!(
        registry.ask("Write", "GET /subjects", Value::Null).await,
        json!(["orders-value"])
    );
    assert_eq!(
        registry.ask("Write", "GET /contexts", Value::Null).await,
        json!(["."])
    );
    assert_eq!(
        registry
            .ask("None", "GET /schemas?subjectPrefix=:*:", Value::Null)
            .await,
        json!([])
    );
    let referring = json!({"schema": "\"S\"", "references": [{"name": "S", "subject": "secret", "version": 1}]});
    for (user, request, body) in [
        ("Write", "GET /schemas/ids/2", Value::Null),
        (
            "Write",
            "POST /subjects/orders-key/versions",
            json!({"schema": "\"int\"", "id": 9}),
        ),
        ("Write", "POST /subjects/orders-key/versions", referring),
        (
            "Write",
            "POST /contexts/.x/subjects/orders-value/versions",
            secret.clone(),
        ),
        (
            "AlterConfigs",
            "PUT /mode/orders-key",
            json!({"mode": "IMPORT"}),
        ),
    ] {
        assert_eq!(
            registry.ask(user, request, body).await["error_code"],
            40301,
            "{request}"
        );
    }
}
