use serde_json::{Value, json};

use super::*;

#[test]
fn only_a_volume_that_one_node_can_mount_is_local() {
    let claim = json!({ "metadata": { "annotations": { SELECTED_NODE: "n1" } } });
    let claim = serde_json::from_value(claim).unwrap();
    let term = |key: &str, values: &[&str]| json!({ "matchExpressions": [{ "key": key, "operator": "In", "values": values }] });
    let zone = "topology.kubernetes.io/zone";
    for (terms, expected) in [
        (
            json!([term(HOSTNAME, &["host-1"])]),
            Some((HOSTNAME, "host-1")),
        ),
        (json!([term("lvm/node", &["n1"])]), Some(("lvm/node", "n1"))),
        (json!([term(zone, &["zone-a"])]), None),
        (json!([term(HOSTNAME, &["n1", "n2"])]), None),
        (
            json!([term(HOSTNAME, &["n1"]), term(HOSTNAME, &["n2"])]),
            None,
        ),
    ] {
        let affinity = json!({ "required": { "nodeSelectorTerms": terms } });
        let volume = serde_json::from_value(json!({ "spec": { "nodeAffinity": affinity } }));
        assert_eq!(home(&volume.unwrap(), &claim), expected, "{terms}");
    }
    assert_eq!(home(&PersistentVolume::default(), &claim), None);
}

#[test]
fn a_node_is_out_unless_it_is_ready() {
    let node = |ready: &str| -> Node {
        let conditions: Value = json!([{ "type": "Ready", "status": ready }]);
        let node =
            json!({ "spec": { "unschedulable": true }, "status": { "conditions": conditions } });
        serde_json::from_value(node).unwrap()
    };
    assert_eq!(outage(&[node("True")]), None);
    assert_eq!(outage(&[node("Unknown")]), Some("is not ready"));
    assert_eq!(outage(&[]), Some("is gone"));
}

#[test]
fn another_failed_mount_is_no_lost_volume() {
    let missing = r#"MountVolume.NewMounter initialization failed for volume "pv-1" : path "/var/lib/pv/pv-1" does not exist"#;
    assert!(is_path_missing(missing, "pv-1"));
    assert!(!is_path_missing(missing, "pv-2"));
    let secret = r#"MountVolume.SetUp failed for volume "users" : secret "people" not found"#;
    assert!(!is_path_missing(secret, "users"));
}
