use serde_json::Value;

use super::*;

fn claim(capacity: &str, conditions: &Value) -> PersistentVolumeClaim {
    serde_json::from_value(json!({
        "metadata": { "name": "data-main-0" },
        "spec": { "resources": { "requests": { "storage": "2Gi" } } },
        "status": { "capacity": { "storage": capacity }, "conditions": conditions },
    }))
    .unwrap()
}

fn pending() -> Value {
    json!([{ "type": RESIZE_PENDING, "status": "True", "lastTransitionTime": "2030-01-01T12:00:00Z" }])
}

#[test]
fn a_size_equals_the_form_in_which_the_api_server_stores_it() {
    for (written, stored) in [
        ("1.2Gi", "1288490188800m"),
        ("1024Mi", "1Gi"),
        ("1.5G", "1500M"),
    ] {
        let written: Bytes = written.parse().unwrap();
        assert_eq!(bytes(&Quantity(stored.to_owned())), Some(written.get()));
    }
}

#[test]
fn a_pod_restarts_once_and_only_for_a_file_system_that_did_not_grow_online() {
    let time = |text: &str| format!("2030-01-01T{text}Z");
    for (conditions, made, now, restarts) in [
        (json!([]), "11:00:00", "13:00:00", false),
        (pending(), "11:00:00", "12:01:59", false),
        (pending(), "11:00:00", "12:02:00", true),
        (pending(), "12:02:10", "13:00:00", false),
    ] {
        let pod = json!({ "metadata": { "creationTimestamp": time(made) } });
        let pod = serde_json::from_value(pod).unwrap();
        let found = needs_restart(&claim("1Gi", &conditions), &pod, time(now).parse().unwrap());
        assert_eq!(found, restarts, "made {made}, now {now}");
    }
}

#[test]
fn a_volume_below_its_claim_says_what_it_waits_for() {
    let failed =
        json!([{ "type": "ControllerResizeError", "status": "True", "message": "pool is full" }]);
    for (conditions, words) in [
        (json!([]), "waits for the storage driver"),
        (pending(), "waits for its file system"),
        (failed, "failed: pool is full"),
    ] {
        let expected = format!("growing data-main-0 from 1Gi to 2Gi {words}");
        assert_eq!(expansion(&claim("1Gi", &conditions)), Some(expected));
    }
    assert_eq!(expansion(&claim("3Gi", &json!([]))), None);
}
