//! Properties files as users write them.

use std::collections::BTreeMap;
use std::path::Path;

use broker_config::file;
use machine::metadata::image::Listener;

use super::SMALL;
use crate::Config;

fn sample(name: &str, overrides: &[&str]) -> Result<Config, String> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/properties");
    let text = file::read(&directory.join(name)).expect("readable");
    let overrides: Vec<String> = overrides.iter().map(|line| (*line).to_owned()).collect();
    Config::parse(&text, &overrides).map_err(|invalid| invalid.to_string())
}

fn settings_of(bytes: &[u8]) -> BTreeMap<String, String> {
    let written = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&written, bytes).expect("written");
    let text = file::read(written.path()).expect("readable");
    Config::parse(&text, &[]).expect(&text).base.settings
}

fn refusal(text: &str) -> String {
    Config::parse(text, &[]).expect_err("invalid").to_string()
}

fn ports(config: &Config) -> Vec<(Listener, u16)> {
    let listeners = config.listeners.iter();
    listeners.map(|e| (e.listener, e.port)).collect()
}

#[test]
fn a_byte_order_mark_is_no_part_of_the_first_key() {
    let config = sample("bom.properties", &[]).expect("valid");
    assert_eq!((config.node_id.0, config.unknown.len()), (1, 0));
}

#[test]
fn lines_are_continued_and_a_colon_separates() {
    let config = sample("continued-line.properties", &[]).expect("valid");
    let expected = [
        (Listener::Kafka, 9092),
        (Listener::Admin, 9644),
        (Listener::Peer, 7644),
    ];
    assert_eq!(ports(&config), expected);
    assert_eq!(config.setting("log.retention.hours"), Some("720"));
}

#[test]
fn a_kraft_file_needs_only_the_cluster_id() {
    let refused = sample("kafka-kraft.properties", &[]).expect_err("no cluster id");
    assert!(
        refused.starts_with("the configuration lacks cluster.id"),
        "{refused}"
    );
    let config = sample("kafka-kraft.properties", &["cluster.id=shop"]).expect("valid");
    assert_eq!(
        ports(&config),
        [(Listener::Kafka, 9092), (Listener::Peer, 9093)]
    );
    assert_eq!(config.advertised, config.listeners);
}

#[test]
fn kafkas_older_keys_and_custom_listener_names_are_taken() {
    let text = "broker.id=7\nlog.dir=/data\ncluster.id=c\ncontroller.quorum.voters=7@a:2\n\
                listeners=INSIDE://:1,QUORUM://:2\ncontroller.listener.names=QUORUM\n\
                listener.security.protocol.map=INSIDE:PLAINTEXT,QUORUM:PLAINTEXT\n";
    let config = Config::parse(text, &[]).expect("valid");
    assert_eq!(
        (config.node_id.0, &*config.log_dir),
        (7, Path::new("/data"))
    );
    assert_eq!(ports(&config), [(Listener::Kafka, 1), (Listener::Peer, 2)]);
    let both = Config::parse(text, &["node.id=3".to_owned()]).expect("valid");
    assert_eq!(both.node_id.0, 3);
}

#[test]
fn a_file_that_asks_for_protection_is_obeyed_or_refused() {
    let refused = sample("sasl-listener.properties", &[]).expect_err("no certificate");
    assert!(
        refused.contains("the listener KAFKA has TLS and no certificate"),
        "{refused}"
    );
    let config = sample(
        "sasl-listener.properties",
        &["ssl.keystore.location=/tls.pem"],
    )
    .expect("valid");
    assert_eq!(config.unknown, []);
    let refused = refusal(&format!("{SMALL}sasl.jaas.config: Module required user=x;"));
    assert!(
        refused.starts_with("sasl.jaas.config cannot be obeyed"),
        "{refused}"
    );
}

#[test]
fn all_problems_are_told_at_once_and_each_key_once() {
    let text = "broker.id=5\nzookeeper.connect=zk:2181\nlisteners=PLAINTEXT://:9092\nlog.dirs=/a,/b\n\
                num.partitions=many\nmillrace.queue.drivers=0\n";
    let refused = refusal(text);
    let expected = [
        "the configuration has 6 problems:",
        "Invalid value 0 for configuration millrace.queue.drivers",
        "Invalid value many for configuration num.partitions",
        "add PEER://host:7644",
        "lacks cluster.id",
        "one directory is supported",
        "add a line controller.quorum.voters=5@localhost:7644",
    ];
    assert_eq!(refused.lines().count(), expected.len(), "{refused}");
    for (line, expected) in refused.lines().zip(expected) {
        assert!(line.contains(expected), "{refused}");
    }
}

#[test]
fn a_file_of_plain_lines_keeps_its_backslashes() {
    let text = format!(
        "# C:\\users\n{SMALL}log.dirs=/data\\new\\\nbroker.rack=a\\u0041\\\\b\nnum.partitions=3\n"
    );
    let settings = settings_of(text.as_bytes());
    assert_eq!(settings["log.dirs"], r"/data\new\");
    assert_eq!(settings["broker.rack"], r"a\u0041\\b");
    assert_eq!(settings["num.partitions"], "3");
}

#[test]
fn a_file_that_java_wrote_is_unescaped() {
    let text = format!(
        "# C:\\users\n{}broker.rack caf\\u00e9\\ é\\\\1\nnum.partitions=3\\",
        SMALL.replace(':', "\\:")
    );
    let settings = settings_of(text.as_bytes());
    assert_eq!(settings["controller.quorum.voters"], "1@a:7644");
    assert_eq!(settings["broker.rack"], r"café é\1");
    assert_eq!(settings["num.partitions"], "3");
    let refused = refusal(&format!("{SMALL}broker.rack: \\u00"));
    assert!(refused.starts_with("line 6 of the configuration has a \\u"));
}

#[test]
fn encodings_and_line_ends_do_not_matter() {
    let text = format!("# café\n{SMALL}broker.rack=zürich\n");
    let utf16 = |unit: fn(u16) -> [u8; 2]| {
        let marked = format!("\u{feff}{text}");
        marked.encode_utf16().flat_map(unit).collect::<Vec<u8>>()
    };
    let latin1 = text.chars().map(|c| u8::try_from(c).expect("ISO 8859-1"));
    for bytes in [
        utf16(u16::to_le_bytes),
        utf16(u16::to_be_bytes),
        latin1.collect(),
        text.replace('\n', "\r\n").into_bytes(),
        text.replace('\n', "\r").into_bytes(),
    ] {
        assert_eq!(settings_of(&bytes), settings_of(text.as_bytes()));
    }
}

#[test]
fn a_refusal_is_short_and_free_of_control_characters() {
    let refused = refusal(&format!(
        "{SMALL}num.partitions=\x1b[2J{}",
        "9".repeat(5_000)
    ));
    assert!(
        refused.len() < 600 && !refused.contains('\x1b'),
        "{refused}"
    );
    assert!(
        refused.contains("num.partitions: Not a number"),
        "{refused}"
    );
    let many = refusal(&format!("{SMALL}{}", "=x\n".repeat(100)));
    assert!(many.ends_with("\n  and 80 more"), "{many}");
    let keys: Vec<String> = (0..3_000).map(|n| format!("k{n}=1")).collect();
    assert!(refusal(&keys.join("\n")).starts_with("the configuration has 3000 keys"));
}

#[test]
fn the_refusal_of_a_quoted_value_names_the_quotes() {
    for line in ["num.partitions=\"3\"", "listeners='PEER://:7644'"] {
        let refused = refusal(&format!("{SMALL}{line}"));
        assert!(refused.ends_with("so remove them"), "{refused}");
    }
}
