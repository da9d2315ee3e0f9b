//! The binary under the names `rabbitmq-diagnostics` and `rabbitmqctl`, which the image has for health checks and scripts.

use std::ffi::OsString;

/// Each asks whether the node serves clients.
const HEALTH_VERBS: [&str; 11] = [
    "await_startup",
    "check_alarms",
    "check_local_alarms",
    "check_port_connectivity",
    "check_port_listener",
    "check_running",
    "cluster_status",
    "check_virtual_hosts",
    "is_running",
    "node_health_check",
    "ping",
];
/// `await_startup` waits as long in RabbitMQ.
const STARTUP_SECONDS: &str = "300";

/// The command line of `millrace` that does the same. `words` lacks the program.
pub(crate) fn command_line(is_diagnostics: bool, words: &[OsString]) -> Vec<OsString> {
    let mut operands = words.iter().filter_map(|word| word.to_str());
    let is_known = |word: &&str| HEALTH_VERBS.contains(word) || *word == "status";
    // A verb of rabbitmqctl comes first or behind options, and a later word may be a user or a queue called ping.
    let verb = match is_diagnostics {
        true => operands.find(is_known),
        false => operands
            .find(|word| !word.starts_with('-'))
            .filter(is_known),
    };
    let own: &[&str] = match verb {
        Some("await_startup") => &["millrace", "health", "--wait", STARTUP_SECONDS],
        Some("check_alarms") => &["millrace", "health", "--alarms", "cluster"],
        Some("check_local_alarms" | "node_health_check") => {
            &["millrace", "health", "--alarms", "local"]
        }
        Some(_) => &["millrace", "health"],
        None => {
            let is_named = std::env::var_os("MILLRACE_MANAGEMENT").is_some();
            let login = crate::container::management_url().filter(|_| !is_named);
            let login = login.map(|url| format!("--management={url}"));
            let start = ["millrace".to_owned(), "amqpctl".to_owned()]
                .into_iter()
                .chain(login);
            return start
                .map(OsString::from)
                .chain(words.iter().cloned())
                .collect();
        }
    };
    own.iter().map(OsString::from).collect()
}
