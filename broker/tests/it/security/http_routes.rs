//! Every route of both HTTP APIs without a login, with a wrong one, and with each role.
//!
//! The routes come from the routers themselves. `http_routes.txt` says which roles each one serves, so a new route fails the
//! test until it has a line there.

use futures::{StreamExt as _, stream};
use reqwest::header::ALLOW;
use reqwest::{Method as Verb, StatusCode};

use super::*;

const TABLE: &str = include_str!("http_routes.txt");
/// Each is a user with that tag; `untagged` has none that means anything.
const ROLES: [&str; 6] = [
    "untagged",
    "management",
    "policymaker",
    "monitoring",
    "editor",
    "administrator",
];

/// The paths in the debug output of a router.
pub(super) fn paths(described: &str) -> Vec<String> {
    let quoted = described.split('"').skip(1).step_by(2);
    let mut paths: Vec<String> = quoted
        .filter(|path| path.starts_with('/') && !path.contains("__private"))
        .map(str::to_owned)
        .collect();
    paths.sort();
    paths.dedup();
    paths
}

/// Names nothing that exists, so that an allowed request changes nothing. Only a virtual host exists.
fn url(secured: &Secured, kind: Listener, path: &str) -> String {
    let segments = path.split('/').map(|segment| match segment {
        "{vhost}" if path != "/api/vhosts/{vhost}" => "%2F",
        _ if segment.starts_with('{') => "999",
        _ => segment,
    });
    format!(
        "https://{}{}?timeout_ms=0",
        secured.address(0, kind),
        segments.collect::<Vec<_>>().join("/")
    )
}

async fn rows(secured: &Secured, nth: usize, kind: Listener, path: String) -> Vec<String> {
    let http = api::http::builder(&secured.tls(None))
        .unwrap()
        .no_proxy()
        .local_address(source(nth))
        .build()
        .unwrap();
    let url = url(secured, kind, &path);
    let send = async |verb: &Verb, login: Option<(&str, &str)>| {
        let request = http.request(verb.clone(), &url);
        login
            .into_iter()
            .fold(request, |request, (user, password)| {
                request.basic_auth(user, Some(password))
            })
            .send()
            .await
            .unwrap()
    };
    let is_served = |status| !matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN);
    let options = send(&Verb::OPTIONS, Some(("administrator", PASSWORD))).await;
    let allow = options
        .headers()
        .get(ALLOW)
        .map_or("", |allow| allow.to_str().unwrap());
    let mut rows = Vec::new();
    for verb in allow
        .split(',')
        .filter(|verb| !matches!(*verb, "" | "HEAD"))
    {
        let verb: Verb = verb.parse().unwrap();
        let mut served = Vec::new();
        for role in ROLES {
            if is_served(send(&verb, Some((role, PASSWORD))).await.status()) {
                served.push(role);
            }
        }
        if is_served(send(&verb, None).await.status()) {
            served = vec!["public"];
        } else {
            let wrong = send(&verb, Some(("administrator", "wrong"))).await;
            assert_eq!(wrong.status(), StatusCode::UNAUTHORIZED, "{verb} {path}");
        }
        rows.push(format!("{kind:?} {verb} {path}: {}", served.join(" ")));
    }
    rows
}

#[tokio::test(flavor = "multi_thread")]
async fn each_route_serves_the_roles_of_its_row() {
    let secured = &Secured::start(1, &[]).await;
    for role in ROLES {
        secured
            .user(role, json!({"tags": [role], "permissions": everything()}))
            .await;
    }
    let admin = paths(&broker::admin::described_routes())
        .into_iter()
        .chain(["/v1/security", "/v1/recovery", "/v1/handover"].map(str::to_owned))
        .chain(["promote", "fail-over"].map(|order| format!("/v1/standby/{order}")))
        .chain(["", "/finish", "s", "s/{id}"].map(|end| format!("/v1/restore{end}")));
    let management = paths(&broker::management::described_routes()).into_iter();
    let all = admin
        .map(|path| (Listener::Admin, path))
        .chain(management.map(|path| (Listener::Management, path)));
    let asked = all
        .enumerate()
        .map(|(nth, (kind, path))| rows(secured, nth, kind, path));
    let found: Vec<String> = stream::iter(asked).buffered(16).concat().await;

    let listed: Vec<&str> = TABLE
        .lines()
        .filter(|line| !line.starts_with('#'))
        .collect();
    let unlisted: Vec<&str> = found
        .iter()
        .map(String::as_str)
        .filter(|row| !listed.contains(row))
        .collect();
    assert!(
        unlisted.is_empty(),
        "not in http_routes.txt:\n{}",
        unlisted.join("\n")
    );
    assert_eq!(
        found.len(),
        listed.len(),
        "http_routes.txt has a line for a route that is gone"
    );
}
