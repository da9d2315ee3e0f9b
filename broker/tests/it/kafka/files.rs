//! Fetches of batches that are only in segment files: `sendfile`, copies, and read-ahead.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::time::{Duration, SystemTime};

use broker_net::Stream;
use broker_net::testing::Authority;
use kafka_wire::frame::parse_response_header;
use kafka_wire::messages::fetch::{Request, Response};
use kafka_wire::{ApiKey, ErrorCode, Message, Str};
use machine::metadata::image::Listener;
use model::batch;
use tokio::io::AsyncReadExt;
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::timeout;

use super::client::Client;
use super::{batch, create, fetch, only, topic_of};
use crate::cluster::{Cluster, LONG};

const SENDFILE: &str = "millrace_kafka_sendfile_bytes_total ";
const READ_AHEAD: &str = "millrace_kafka_read_ahead_bytes_total ";
const NO_TAIL: &str = "millrace.log.tail.bytes=0";

/// More than the buffers of two sockets hold.
const LARGE: usize = 240;

/// Fills a new topic with so many batches of 100 KB, and gives its segment file.
async fn fill(cluster: &Cluster, client: &mut Client, topic: &str, batches: usize) -> File {
    create(cluster, topic, 1, 1, &[]).await;
    produce(client, topic, batches).await;
    segment(cluster, topic)
}

fn segment(cluster: &Cluster, topic: &str) -> File {
    let id = topic_of(&cluster.metadata(0).image(), topic).unwrap().id;
    let name = format!("partitions/{id}-0/{:020}.log", 0);
    let path = cluster.data_dir(0).join(name);
    File::options().read(true).write(true).open(path).unwrap()
}

async fn produce(client: &mut Client, topic: &str, batches: usize) {
    for n in 0..batches {
        let value = format!("{topic:.1}{n:09}").repeat(10_000);
        assert_eq!(client.produce(topic, batch(&[&value])).await.error_code, 0);
    }
}

async fn filled(settings: &[&str], batches: usize) -> (Cluster, Client, File) {
    let cluster = Cluster::start_with(1, &[], &[settings, &[NO_TAIL]].concat()).await;
    let mut client = Client::connect(&cluster, 0).await;
    let file = fill(&cluster, &mut client, "t", batches).await;
    (cluster, client, file)
}

fn content(file: &File) -> Vec<u8> {
    let mut bytes = vec![0; usize::try_from(file.metadata().unwrap().len()).unwrap()];
    file.read_exact_at(&mut bytes, 0).unwrap();
    bytes
}

fn counter(cluster: &Cluster, name: &str) -> usize {
    let text = cluster.node(0).telemetry().encode();
    let value = text.lines().find_map(|line| line.strip_prefix(name));
    value.unwrap().parse().unwrap()
}

/// The batches of the topic `t` up to its end or to the first error, and that error's code.
async fn consume(client: &mut Client, version: i16) -> (Vec<u8>, i16) {
    let (mut all, mut offset) = (Vec::new(), 0);
    loop {
        let fetched = only(client.call(version, &fetch(offset, 0)).await);
        let records = fetched.records.unwrap().into_bytes();
        let Some(last) = batch::split(records.clone()).unwrap().pop() else {
            return (all, fetched.error_code);
        };
        offset = last.header.next_offset().0;
        all.extend_from_slice(&records);
    }
}

/// A client that has asked for the whole topic `t` and has read only the length of the response.
async fn stalled(cluster: &Cluster) -> (Client, usize) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(100_000).unwrap();
    let address = cluster.address(0, Listener::Kafka).parse().unwrap();
    let mut client = Client(Stream::plain(socket.connect(address).await.unwrap()).unwrap());
    let mut request = fetch(0, 0);
    request.topics[0].partitions[0].partition_max_bytes = 50 << 20;
    client.send(12, &request).await;
    let length = timeout(LONG, client.0.reader.read_i32()).await;
    (client, usize::try_from(length.unwrap().unwrap()).unwrap())
}

#[tokio::test]
async fn plain_socket_gets_the_bytes_of_the_file_by_sendfile() {
    let (cluster, _, file) = filled(&[], 35).await;
    let stored = content(&file);
    for version in [4, 12] {
        let mut client = Client::connect(&cluster, 0).await;
        let before = counter(&cluster, SENDFILE);
        assert!(consume(&mut client, version).await == (stored.clone(), 0));
        // After a pause of the machine a range is stale, and the rest is copied.
        assert!(counter(&cluster, SENDFILE) > before);
    }
}

#[tokio::test]
async fn one_response_has_ranges_and_copies_of_several_partitions_in_order() {
    let (cluster, mut client, first) = filled(&[], 5).await;
    create(&cluster, "small", 1, 1, &[]).await;
    client.produce("small", batch(&["a"])).await;
    let small = segment(&cluster, "small");
    let last = fill(&cluster, &mut client, "last", 7).await;
    let topics = ["t", "small", "last"].map(|name| {
        let mut topic = fetch(0, 0).topics.remove(0);
        topic.topic = Str::from(name);
        topic
    });
    let request = Request {
        topics: topics.into(),
        ..fetch(0, 0)
    };
    let fetched = client.call(12, &request).await.responses;
    assert_eq!(fetched.len(), 3);
    for (mut topic, file) in fetched.into_iter().zip([first, small, last]) {
        let records = topic.partitions.remove(0).records.unwrap();
        assert!(records.into_bytes() == content(&file), "{}", topic.topic);
    }
    assert!(counter(&cluster, SENDFILE) > 0);
}

#[tokio::test]
async fn batches_are_copied_when_sendfile_is_switched_off() {
    let (cluster, mut client, file) = filled(&["millrace.kafka.sendfile=false"], 25).await;
    assert!(consume(&mut client, 12).await == (content(&file), 0));
    assert_eq!(counter(&cluster, SENDFILE), 0);
}

#[tokio::test]
async fn batches_are_copied_for_a_connection_with_tls() {
    let (ca, dir) = (Authority::new("ca"), tempfile::tempdir().unwrap());
    let keystore = dir.path().join("keystore.pem");
    std::fs::write(&keystore, ca.issue("broker", None)).unwrap();
    let keystore = format!("ssl.keystore.location={}", keystore.display());
    let protocols = "listener.security.protocol.map=KAFKA:SSL";
    let cluster = Cluster::start_with(1, &[], &[NO_TAIL, protocols, &keystore]).await;
    let create = machine::metadata::command::Command::CreateTopic {
        name: "t".into(),
        id: model::TopicId(uuid::Uuid::new_v4()),
        assignment: machine::metadata::command::Assignment::Manual(vec![vec![model::BrokerId(0)]]),
        configs: Vec::new(),
    };
    cluster.metadata(0).submit(create).await.unwrap();
    let image = cluster
        .sees(0, |image| topic_of(image, "t").is_some())
        .await;
    let endpoints = &image.brokers[&model::BrokerId(0)].endpoints;
    let kafka = endpoints
        .iter()
        .find(|e| e.listener == Listener::Kafka)
        .unwrap();
    let socket = TcpStream::connect((&*kafka.host, kafka.port))
        .await
        .unwrap();
    let mut client = Client(ca.connect(socket, "localhost", None).await.unwrap());
    produce(&mut client, "t", 25).await;
    let (all, code) = consume(&mut client, 12).await;
    let batches = batch::split(all.into()).unwrap();
    assert_eq!((batches.len(), code), (25, 0));
    assert!(batches.iter().all(|batch| batch.verify_crc().is_ok()));
    assert_eq!(counter(&cluster, SENDFILE), 0);
}

#[tokio::test]
async fn byte_that_changed_in_the_page_cache_is_not_sent() {
    let (_cluster, mut client, file) = filled(&[], 20).await;
    let stored = content(&file);
    let intact = stored.len() / 20 * 13;
    file.write_all_at(b"!", intact as u64 + 5000).unwrap();
    let (got, code) = consume(&mut client, 12).await;
    assert!(got == stored[..intact], "{} bytes", got.len());
    assert_ne!(code, ErrorCode::None.code());
}

#[tokio::test]
async fn slow_client_gets_the_rest_of_its_response_from_memory() {
    let (cluster, _, file) = filled(&[], LARGE).await;
    let (mut client, length) = stalled(&cluster).await;
    // Longer than the check of a range holds.
    tokio::time::sleep(Duration::from_millis(1100)).await;
    let mut frame = vec![0; length];
    let read = timeout(LONG, client.0.reader.read_exact(&mut frame)).await;
    read.unwrap().unwrap();
    let (_, mut body) = parse_response_header(frame.into(), ApiKey::Fetch, 12).unwrap();
    let records = only(Response::decode(&mut body, 12).unwrap()).records;
    assert!(records.unwrap().into_bytes() == content(&file));
    let sent = counter(&cluster, SENDFILE);
    assert!(sent < length / 2);
    // Its next responses are copied from the start.
    assert!(consume(&mut client, 12).await == (content(&file), 0));
    assert_eq!(counter(&cluster, SENDFILE), sent);
}

#[tokio::test]
async fn file_that_is_emptied_during_a_response_closes_the_connection() {
    let (cluster, mut other, file) = filled(&[], LARGE).await;
    let stored = content(&file);
    let (mut client, length) = stalled(&cluster).await;
    file.set_len(0).unwrap();
    let mut got = Vec::new();
    let read = timeout(LONG, client.0.reader.read_to_end(&mut got)).await;
    read.unwrap().unwrap();
    assert!(got.len() < length);
    if let Some(start) = got.windows(100).position(|bytes| bytes == &stored[..100]) {
        assert!(stored.starts_with(&got[start..]));
    }
    create(&cluster, "after", 1, 1, &[]).await;
    assert_eq!(other.produce("after", batch(&["a"])).await.error_code, 0);
}

#[tokio::test]
async fn other_clients_are_served_after_one_disconnects_during_a_response() {
    let (cluster, mut other, file) = filled(&[], LARGE).await;
    drop(stalled(&cluster).await);
    assert!(consume(&mut other, 12).await == (content(&file), 0));
}

#[tokio::test]
async fn consumer_that_catches_up_gets_batches_that_were_read_ahead() {
    let (cluster, mut client, file) = filled(&[], 100).await;
    let stored = content(&file);
    durable::sync_all(&file).unwrap();
    if rustix::fs::fstatfs(&file).unwrap().f_type == 0x0102_1994 {
        return eprintln!("skipped: the temporary folder is a tmpfs");
    }
    file.set_modified(SystemTime::UNIX_EPOCH).unwrap();
    rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed).unwrap();
    assert!(consume(&mut client, 12).await == (stored.clone(), 0));
    assert!(counter(&cluster, READ_AHEAD) > stored.len() / 2);
}
