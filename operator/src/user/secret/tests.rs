use serde_json::json;

use super::*;
use crate::user::credentials;
use crate::user::testing::user;

fn generated(user: &User) -> (Credentials, Secret) {
    let credentials = Credentials {
        password: credentials::password(user, None, None, 7, credentials::generate),
        identity: None,
    };
    let secret = wanted(user, None, &credentials, &Endpoints::default());
    (credentials, secret)
}

#[test]
fn a_secret_of_another_owner_is_never_taken() {
    let app = user(json!({ "secret": { "name": "shared" } }));
    let mut other = app.clone();
    other.metadata.name = Some("other".into());
    for stored in [Secret::default(), generated(&other).1] {
        let refusal = held(&app, Some(&stored), true).unwrap_err();
        assert_eq!(refusal.reason, "SecretTaken");
    }
}

#[test]
fn a_restored_resource_keeps_its_password_and_a_revoked_one_does_not_return() {
    let first = user(json!({}));
    let (credentials, stored) = generated(&first);
    let mut second = first.clone();
    second.metadata.uid = Some("uid-2".into());
    let kept = |user, exists| held(user, Some(&stored), exists).unwrap();
    assert_eq!(kept(&first, false), credentials);
    assert_eq!(kept(&second, true), credentials);
    assert_eq!(kept(&second, false), Credentials::default());

    let taken = wanted(&second, Some(&stored), &credentials, &Endpoints::default());
    let owners: Vec<_> = taken.owner_references().iter().map(|o| &o.uid).collect();
    assert_eq!(owners, ["uid-2"]);
}

#[test]
fn an_unchanged_secret_is_not_written_and_a_retained_one_has_no_owner() {
    let (app, endpoints) = (user(json!({})), Endpoints::default());
    let (credentials, mut stored) = generated(&app);
    stored.labels_mut().insert("team".into(), "shop".into());
    assert_eq!(
        wanted(&app, Some(&stored), &credentials, &endpoints),
        stored
    );

    let retained = user(json!({ "deletionPolicy": "Retain" }));
    let secret = wanted(&retained, Some(&stored), &credentials, &endpoints);
    assert_eq!(secret.owner_references(), []);
}
