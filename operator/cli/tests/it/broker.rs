//! `millrace broker` on properties files as users bring them.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

const MILLRACE: &str = env!("CARGO_BIN_EXE_millrace");

/// Runs a broker on a sample file and `more` lines until it has registered or ended. Returns whether it
/// registered, and its output until then.
fn start(sample: &str, more: &str) -> (bool, String) {
    start_logging(sample, more, None)
}

fn start_logging(sample: &str, more: &str, filter: Option<&str>) -> (bool, String) {
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../broker/testdata/properties");
    let mut text = std::fs::read_to_string(samples.join(sample)).unwrap();
    for port in [":9092", ":9093", ":9644", ":7644"] {
        text = text.replace(port, ":0");
    }
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join(sample), text + more).unwrap();
    let mut broker = Command::new(MILLRACE)
        .args(["broker", "--exit-with-parent", "--config", sample])
        .args(["--override", "millrace.wal.file.bytes=1048576"])
        .current_dir(&directory)
        .env_remove("RUST_LOG")
        .envs(filter.map(|filter| ("RUST_LOG", filter)))
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut output = String::new();
    let mut lines = BufReader::new(broker.stderr.take().unwrap()).lines();
    let registered = lines.any(|line| {
        output.extend([line.unwrap().as_str(), "\n"]);
        output.contains("broker registered")
    });
    broker.kill().unwrap();
    broker.wait().unwrap();
    (registered, output)
}

#[test]
fn files_in_javas_format_start_a_broker() {
    for sample in ["bom.properties", "continued-line.properties"] {
        let (registered, output) = start(sample, "");
        assert!(registered, "{sample}: {output}");
    }
}

#[test]
fn a_kraft_file_starts_a_broker_with_one_warning_for_each_key_without_effect() {
    let more = "cluster.id=shop\nnum.io.threads=8\nnum.partition=3\n";
    let (registered, output) = start("kafka-kraft.properties", more);
    assert!(registered, "{output}");
    let warnings: Vec<&str> = output
        .lines()
        .filter(|line| line.contains("configuration key"))
        .collect();
    let keys = ["num.io.threads", "num.partition", "process.roles"];
    assert_eq!(warnings.len(), keys.len(), "{output}");
    for (warning, key) in warnings.iter().zip(keys) {
        assert!(
            warning.contains("WARN") && warning.contains(key),
            "{output}"
        );
    }
}

#[test]
fn filters_and_log_lines_name_loggers_as_modules_of_the_broker() {
    let warning = "  WARN broker::config: unknown configuration key is ignored key=";
    for (filter, is_shown) in [
        ("broker::node=info", false),
        ("broker::node=info,broker::config=warn", true),
        ("broker::node=info,broker=warn", true),
        ("broker::config=error,broker=info", false),
        ("broker::node=info,broker::config=warn,broker=error", true),
    ] {
        let (registered, output) =
            start_logging("bom.properties", "\nnum.partition=3\n", Some(filter));
        assert!(registered, "{filter}: {output}");
        assert_eq!(output.contains(warning), is_shown, "{filter}: {output}");
        assert!(!output.contains(" broker_"), "{filter}: {output}");
    }
}

#[test]
fn a_broker_that_cannot_give_the_asked_protection_does_not_start() {
    let (registered, output) = start("sasl-listener.properties", "");
    assert!(!registered, "{output}");
    let refusal = "the listener KAFKA has TLS and no certificate";
    assert!(output.contains(refusal), "{output}");
}

#[test]
fn a_line_of_200_megabytes_gets_a_short_refusal_under_a_memory_cap() {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(b"{\"queues\":[").unwrap();
    file.as_file().set_len(200_000_000).unwrap();
    for command in [
        r#""$0" broker --config "$1""#,
        r#"cat "$1" 2>/dev/null | "$0" broker --config /dev/stdin"#,
    ] {
        let output = Command::new("sh")
            .args(["-c", &format!("ulimit -v 2000000; {command}"), MILLRACE])
            .arg(file.path())
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(1), "{command}");
        assert!(output.stderr.len() < 300, "{} bytes", output.stderr.len());
        let message = String::from_utf8(output.stderr).unwrap();
        assert!(message.contains("is larger than 4 MiB"), "{message}");
    }
}

#[test]
fn check_refuses_a_cluster_that_asks_for_protection() {
    let mut file = tempfile::NamedTempFile::with_suffix(".yaml").unwrap();
    let manifest = "apiVersion: millrace.dev/v1alpha1\nkind: BrokerCluster\nmetadata: {name: shop}\n\
                    spec:\n  replicas: 1\n  storage: {size: 1Gi}\n  config: {ssl.client.auth: required}\n";
    file.write_all(manifest.as_bytes()).unwrap();
    let mut check = Command::new(MILLRACE);
    let output = check
        .args(["check", "-f"])
        .arg(file.path())
        .output()
        .unwrap();
    let message = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{message}");
    assert!(message.contains("ssl.client.auth asks for"), "{message}");
}
