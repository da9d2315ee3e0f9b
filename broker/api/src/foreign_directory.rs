//! A broker exits with this message on the data directory of another broker or cluster. The operator reads it from the pod.

const BELONGS_TO: &str = "the data directory belongs to";

pub fn message(key: &str, found: &str, configured: &str) -> String {
    format!(
        "{BELONGS_TO} {key} {found}, not {configured}; give the directory of this broker or correct {key}"
    )
}

/// The cluster id of the directory, if `text` quotes that message.
pub fn cluster_id(text: &str) -> Option<&str> {
    let rest = text
        .split_once(BELONGS_TO)?
        .1
        .strip_prefix(" cluster.id ")?;
    Some(rest.split_once(", not ")?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_message_about_another_cluster_gives_an_id() {
        assert_eq!(
            cluster_id(&message("cluster.id", "old", "new")),
            Some("old")
        );
        assert_eq!(cluster_id(&message("node.id", "1", "2")), None);
    }
}
