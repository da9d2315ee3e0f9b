use broker_kafka as kafka;
use broker_partition as partition;
use broker_vhost as vhost;

use super::*;
use crate::config::Invalid;

const MIB: u64 = 1 << 20;
const PLENTY: u64 = 1 << 40;

fn fitted(memory_bytes: u64, volume: Disk, has_data: bool, given: &str) -> Result<Config, Invalid> {
    // The default of the queues follows the limit of the test process.
    let text = format!(
        "node.id=1\ncluster.id=c\nlisteners=PEER://:7644\nlog.dirs=/data\ncontroller.quorum.voters=1@a:7644\n\
         millrace.queue.memory.bytes={}\n{given}",
        memory_bytes / 5 * 2
    );
    let resources = Resources {
        memory_bytes,
        volume: Some(volume),
        has_data,
    };
    Config::parse(&text, &[])?.fitted(&resources)
}

fn empty(bytes: u64) -> Disk {
    Disk {
        total_bytes: bytes,
        free_bytes: bytes,
    }
}

/// The bounds as the parts of the broker read them, in MiB.
fn memory_bounds(config: &Config) -> [usize; 7] {
    let (kafka, partition) = (
        kafka::Limits::from_config(config),
        partition::Config::of(config),
    );
    [
        kafka.frame_bytes_max,
        kafka.inflight_bytes_max,
        kafka.reply_bytes_max,
        kafka.group_bytes_max,
        partition.tails_bytes_max,
        partition.cleaner_keys_bytes_max,
        vhost::Config::from_broker(config, config.stream_defaults()).contents_bytes_max,
    ]
    .map(|bytes| bytes >> 20)
}

#[test]
fn memory_bounds_follow_the_limit_and_leave_a_ninth_of_it() {
    let with = |limit| fitted(limit, empty(PLENTY), false, "").expect("valid");
    assert_eq!(
        memory_bounds(&with(512 * MIB)),
        [100, 32, 32, 8, 16, 16, 16]
    );
    assert_eq!(
        memory_bounds(&with(PLENTY)),
        [100, 256, 256, 128, 64, 128, 256]
    );
    assert_eq!(partition::Config::of(&with(512 * MIB)).inflaters, 1);
    for limit in [128, 256, 512, 1000, 2048, 8192].map(|mib| mib * MIB) {
        let config = with(limit);
        let all = bounds_bytes(&config);
        let read_ahead = kafka::Limits::from_config(&config).read_bytes_max() as u64;
        assert!(all - read_ahead < limit / 8 * 7, "{limit}");
        assert!(all < limit / 9 * 8, "{limit}");
    }
    // Queues, the eight keys, and 6 MiB of read-ahead and read buffers.
    assert_eq!(bounds_bytes(&with(512 * MIB)) / MIB, 204 + 236 + 6);
}

#[test]
fn a_store_adds_a_sixteenth_of_the_limit_for_tiered_reads() {
    let with = |given| fitted(512 * MIB, empty(PLENTY), false, given).expect("valid");
    let config = with("millrace.object.store.url=file:///store\n");
    assert_eq!(
        partition::Config::of(&config).tier_cache_bytes_max,
        32 << 20
    );
    assert_eq!(bounds_bytes(&config) - bounds_bytes(&with("")), 32 * MIB);
}

#[test]
fn open_files_of_partitions_and_queues_add_up_and_fit_the_limit_by_default() {
    let with =
        |given| open_files_bounds(&fitted(PLENTY, empty(PLENTY), false, given).expect("valid"));
    assert!(with("") <= available::open_files() / 5 * 4);
    assert_eq!(
        with("millrace.log.open.files=30\nmillrace.queue.open.files=12\n"),
        42
    );
}

#[test]
fn a_key_that_is_given_is_not_scaled() {
    let given = "millrace.kafka.reply.bytes=209715200\nmillrace.disk.free.limit.bytes=1048576\n";
    let config = fitted(512 * MIB, empty(300 * MIB), false, given).expect("valid");
    assert_eq!(memory_bounds(&config), [100, 32, 200, 8, 16, 16, 16]);
    assert_eq!(config.queue.disk_free_bytes_min, MIB);
}

#[test]
fn disk_reserves_follow_the_volume() {
    for (volume_mib, given, free_limit_mib, files) in [
        (216, "", 72, 1),
        (512, "", 72, 3),
        (1024, "", 128, 7),
        (10_240, "", 128, 8),
        (64, "millrace.wal.file.bytes=4194304", 8, 7),
    ] {
        let config = fitted(PLENTY, empty(volume_mib * MIB), false, given).expect("large enough");
        let free_limits = [
            config.queue.disk_free_bytes_min,
            partition::Config::of(&config).disk_free_bytes_min,
        ];
        assert_eq!(free_limits, [free_limit_mib * MIB; 2], "{volume_mib} MiB");
        assert_eq!(config.raft.wal_files_max, files, "{volume_mib} MiB");
    }
}

#[test]
fn a_volume_that_could_store_no_record_is_refused() {
    let refused = fitted(PLENTY, empty(215 * MIB), false, "").expect_err("too small");
    let expected = "the volume of /data has 215 MiB for this broker, which needs at least 216 MiB";
    assert!(refused.to_string().starts_with(expected), "{refused}");
    fitted(PLENTY, empty(150 * MIB), true, "").expect_err("too small with data as well");
}

#[test]
fn a_broker_with_data_starts_on_a_full_volume() {
    let full = Disk {
        free_bytes: 0,
        ..empty(1024 * MIB)
    };
    fitted(PLENTY, full, true, "").expect("starts");
    fitted(PLENTY, full, false, "").expect_err("a new one does not");
}
