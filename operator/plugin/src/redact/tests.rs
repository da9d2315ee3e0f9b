use serde_json::json;

use super::*;

#[test]
fn secrets_go_and_their_neighbours_stay() {
    let object = |secret: &str| {
        json!([{
            "metadata": { "annotations": { "vault/login": secret, "millrace.dev/rack": "a" } },
            "config": { "listener.name.x.ssl.keystore.key": secret, "sasl.jaas.config": secret, "num.partitions": 3 },
            "env": [{ "name": "A", "value": secret }, { "name": "B", "valueFrom": {} }],
            "password": { "secretKeyRef": { "name": "app" } },
            "caSecretName": "ca",
            "urls": [if secret == REDACTED { secret } else { "https://me:pw@idp/keys" }, "https://idp/@me"],
        }])
    };
    let mut value = object("hunter2");
    redact(&mut value);
    assert_eq!(value, object(REDACTED));
}
