use serde_json::json;

use super::*;
use crate::cluster::build::{service_account, statefulset};
use crate::cluster::validated::tests::{validated, with_storage};
use crate::cluster::validated::validate;

#[test]
fn the_fields_become_keys_that_brokers_know_and_that_name_the_mounted_folders() {
    let cluster = validated(json!({
        "objectStore": { "url": "s3://acme/main", "secretName": "s3", "kmsKey": "k", "region": "eu" },
        "backup": { "interval": "1s", "window": "1h", "exclude": ["logs.*", "tmp"] },
        "restore": {
            "from": { "url": "s3://acme/old", "endpoint": "https://minio", "caSecretName": "ca" },
            "time": "2027-01-05T10:30:00.25+01:00",
        },
    }));
    let text = cluster.properties_text();
    for line in [
        "millrace.object.store.url=s3://acme/main",
        "millrace.object.store.credentials.dir=/etc/object-store/store-keys",
        "millrace.object.store.kms.key=k",
        "millrace.backup.enable=true",
        "millrace.backup.window.ms=3600000",
        "millrace.backup.exclude=logs.*,tmp",
        "millrace.restore.ca.file=/etc/object-store/restore-ca/ca.crt",
        "millrace.restore.time=2027-01-05T09:30:00.25Z",
    ] {
        assert!(text.lines().any(|l| l == line), "{line} in\n{text}");
    }
    assert_eq!(crate::cluster::config::warning(&cluster), None);

    let set = statefulset::build(&cluster).unwrap();
    let pod = set.spec.unwrap().template.spec.unwrap();
    assert_eq!(pod.automount_service_account_token, Some(false));
    for (name, secret) in [("store-keys", "s3"), ("restore-ca", "ca")] {
        let volume = pod.volumes.iter().flatten().find(|of| of.name == name);
        let source = volume.unwrap().secret.as_ref().unwrap();
        assert_eq!(
            (source.secret_name.as_deref(), source.optional),
            (Some(secret), Some(true))
        );
        let mut mounts = pod.containers[0].volume_mounts.iter().flatten();
        let mount = mounts.find(|of| of.name == name).unwrap();
        assert_eq!(mount.mount_path, format!("{DIRECTORY}/{name}"));
    }
}

#[test]
fn a_workload_identity_has_the_token_of_an_annotated_account() {
    let cluster = validated(json!({
        "objectStore": { "url": "s3://acme", "workloadIdentity": true },
        "template": { "serviceAccount": { "annotations": { "role": "backup" } } },
    }));
    let set = statefulset::build(&cluster).unwrap();
    let pod = set.spec.unwrap().template.spec.unwrap();
    assert_eq!(pod.automount_service_account_token, Some(true));
    assert_eq!(
        cluster.properties["millrace.object.store.workload.identity"],
        "true"
    );
    let account = service_account::build(&cluster);
    assert_eq!(account.metadata.annotations.unwrap()["role"], "backup");
}

#[test]
fn what_competes_with_the_fields_or_cannot_work_in_a_pod_is_refused() {
    let store = json!({ "url": "s3://a", "secretName": "s" });
    let config =
        |key: &str| json!({ "objectStore": store, "backup": {}, "config": { key: "100" } });
    let volumes = json!({ "pod": { "volumes": [{ "name": "store-keys", "emptyDir": {} }] } });
    for (spec, field) in [
        (config("millrace.backup.hold.ms"), None),
        (config("millrace.backup.interval.ms"), Some("config")),
        (config("millrace.object.store.region"), Some("config")),
        (json!({ "template": volumes }), None),
        (
            json!({ "template": volumes, "objectStore": store }),
            Some("template"),
        ),
        (
            json!({ "restore": { "from": { "url": "file:///a" } } }),
            Some("restore.from"),
        ),
    ] {
        let refusal = validate(&with_storage(spec.clone()), "img", None).err();
        assert_eq!(refusal.map(|of| of.field), field, "{spec}");
    }
}
