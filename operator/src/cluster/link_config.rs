//! `spec.links` as a key of the brokers. Pure.

use api::config::allow::{AllowList, KEY};
use crds::broker_cluster::BrokerClusterSpec;

use crate::plan::Refusal;

pub fn property(spec: &BrokerClusterSpec) -> Option<(String, String)> {
    let links = spec.links.as_ref().filter(|of| !of.allow.is_empty())?;
    Some((KEY.to_owned(), links.allow.join(",")))
}

/// # Errors
/// A broker would not start with one of the entries.
pub(super) fn check(spec: &BrokerClusterSpec) -> Result<(), Refusal> {
    let parsed = property(spec).map(|(_, value)| AllowList::parse(&value));
    parsed.transpose().map(drop).map_err(|message| Refusal {
        field: "links.allow",
        reason: "InvalidConfig",
        message,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_list_becomes_one_key_and_a_bad_entry_is_refused() {
        let spec = |allow: &[&str]| -> BrokerClusterSpec {
            let spec = json!({ "storage": { "size": "1Gi" }, "links": { "allow": allow } });
            serde_json::from_value(spec).unwrap()
        };
        let good = spec(&["old:9092", "10.0.0.0/8"]);
        assert_eq!(property(&good).unwrap().1, "old:9092,10.0.0.0/8");
        assert_eq!(check(&good), Ok(()));
        assert_eq!(property(&spec(&[])), None);
        assert!(check(&spec(&["10.0.0.0/33"])).is_err());
    }
}
