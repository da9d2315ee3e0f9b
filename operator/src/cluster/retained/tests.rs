use super::*;
use crate::cluster::validated::tests::{made, validated};

/// Broker 0 refuses a volume of the cluster `old`. Broker 1 is `ready` or not.
fn view(ready: bool) -> View {
    let line = "millrace: the data directory belongs to cluster.id old, not u-0; give the directory of this broker";
    let container = json!({
        "name": "broker", "image": "", "imageID": "", "ready": false, "restartCount": 1,
        "state": { "terminated": { "exitCode": 1, "message": line } },
    });
    let condition = json!({ "type": "Ready", "status": if ready { "True" } else { "False" } });
    let pods = json!([
        { "metadata": { "name": "main-0" }, "status": { "containerStatuses": [container] } },
        { "metadata": { "name": "main-1" }, "status": { "conditions": [condition] } },
    ]);
    View {
        pods: serde_json::from_value(pods).unwrap(),
        ..View::default()
    }
}

#[test]
fn the_status_names_the_id_and_the_next_step() {
    let said = |ready| stall(&view(ready), "u-0").unwrap().to_string();
    assert!(said(false).ends_with("set spec.clusterId to old to go on with that data"));
    assert!(said(true).contains("give the claim data-main-0"));
    assert!(stall(&view(false), "old").is_none());
}

#[test]
fn the_id_changes_only_to_that_of_a_volume_and_only_while_no_broker_serves() {
    let adopted = |wanted, view: View| {
        let mut made = made();
        let is_ok = adopt(&mut made, wanted, &view).is_ok();
        (made.cluster_id, is_ok)
    };
    assert_eq!(adopted(Some("old"), view(false)), ("old".into(), true));
    assert_eq!(adopted(Some("old"), view(true)), ("u-0".into(), false));
    assert_eq!(adopted(Some("typo"), view(false)), ("u-0".into(), false));
    assert_eq!(adopted(Some("u-0"), view(true)), ("u-0".into(), true));
    assert_eq!(adopted(None, view(false)), ("u-0".into(), true));
}

#[test]
fn a_new_cluster_takes_the_id_of_its_spec() {
    assert_eq!(
        validated(json!({ "clusterId": "old" })).properties["cluster.id"],
        "old"
    );
}
