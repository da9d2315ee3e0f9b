"""Compaction and retention with replicas that were away, timestamps in the future, and a backup that is behind."""

import contextlib
import shutil
import signal
import socket
import time

from confluent_kafka import ConsumerGroupTopicPartitions, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient
from lib.ports import free_port
from lib.tiers import FEW_COORDINATORS, Tiering, Topic, holders
from lib.wait import DEADLINE_S, until
from lib.wire import kafka as wire

EAGER = FEW_COORDINATORS | {
    "log.cleaner.backoff.ms": 100,
    "log.cleaner.min.cleanable.ratio": 0,
    "log.cleaner.delete.retention.ms": 100,
    "log.roll.ms": 100,
    "log.segment.delete.delay.ms": 0,
    "replica.lag.time.max.ms": 3000,
    "min.insync.replicas": 1,
}
COMPACTED = {"cleanup.policy": "compact"}
YEAR_MS = 365 * 86_400_000


class Compaction(Tiering):
    def start(self, size):
        self.brokers = self.cluster(size, EAGER)
        self.brokers.start()

    def write(self, records, topic="events", timestamp=0):
        producer = self.brokers.producer({"enable.idempotence": False})
        errors = []
        for key, value in records:
            producer.produce(topic, value, key, partition=0, timestamp=timestamp, on_delivery=lambda error, _: errors.append(error))
        self.assertEqual((producer.flush(DEADLINE_S), set(errors)), (0, {None}))

    def state(self):
        newest = {record.key(): record.value() for record in self.brokers.read("events")}
        return {key: value for key, value in newest.items() if value is not None and key != b"filler"}

    def await_purge(self, files, wanted, write):
        """Only a log with new records is compacted."""
        until(f"the purge of {wanted}", lambda: write() or not holders(files(), wanted))

    def test_deleted_keys_stay_deleted_on_a_replica_that_was_away(self):
        self.start(3)
        topic = Topic(self.brokers).create(COMPACTED, [0, 1, 2])
        kept = {b"kept-%d" % number: b"value" for number in range(50)}
        self.write([*kept.items(), *((b"deleted-%d" % number, b"value") for number in range(50))])
        away = self.brokers.brokers[2]
        away.stop()
        self.write((b"deleted-%d" % number, None) for number in range(50))
        self.await_purge(lambda: topic.segments(topic.leader()), b"deleted-", lambda: self.write([(b"filler", b"1")]))
        away.start()
        topic.move([2, 0, 1])
        self.assertEqual(self.state(), kept)

    def test_a_deleted_group_stays_deleted_on_a_coordinator_that_was_away(self):
        self.brokers = self.cluster(3, EAGER | {"offsets.topic.num.partitions": 1})
        self.brokers.start()
        Topic(self.brokers).create({})

        def commit(group):
            # A client keeps a former coordinator in its cache.
            admin = AdminClient(self.brokers.kafka)
            request = ConsumerGroupTopicPartitions(group, [TopicPartition("events", 0, 0)])
            with contextlib.suppress(KafkaException):
                return not admin.alter_consumer_group_offsets([request])[group].result().topic_partitions[0].error

        until("a commit", lambda: commit("deleted-group"))
        offsets = Topic(self.brokers, "__consumer_offsets")
        offsets.move([0, 1, 2])
        away = self.brokers.brokers[2]
        away.stop()
        until("a commit", lambda: commit("kept-group"))
        self.brokers.admin("DELETE", "groups/deleted-group")
        self.await_purge(lambda: offsets.segments(offsets.leader()), b"deleted-group", lambda: commit("kept-group") and None)
        away.start()
        offsets.move([2, 0, 1])
        until("a commit", lambda: commit("kept-group"))
        admin = AdminClient(self.brokers.kafka)
        listed = until("the groups", lambda: admin.list_consumer_groups().result().valid)
        self.assertEqual([group.group_id for group in listed], ["kept-group"])

    def test_cleared_retained_messages_stay_cleared_on_a_broker_that_was_paused(self):
        self.brokers = self.cluster(3, EAGER)
        for broker in self.brokers.brokers:
            broker.ports["MQTT"] = free_port()
        self.brokers.start()
        kept, cleared = b"z", [b"cleared/%d" % number for number in range(5)]
        first = self.enterContext(Mqtt(self.brokers.brokers[0]))
        for name in [*cleared, kept]:
            first.retain(name, b"value")
        topic = Topic(self.brokers, "__millrace_mqtt_retained")
        topic.move([0, 1, 2])
        away = self.brokers.brokers[2]
        self.assertEqual(self.enterContext(Mqtt(away)).retained_up_to(kept), [*cleared, kept])
        away.process.send_signal(signal.SIGSTOP)
        until("the shrink of the ISR", lambda: away.node not in topic.state()["isr"])
        for name in cleared:
            first.retain(name, b"")
        self.await_purge(lambda: topic.segments(topic.leader()), b"cleared/", lambda: first.retain(kept, b"value"))
        away.process.send_signal(signal.SIGCONT)
        until("the return to the ISR", lambda: away.node in topic.state()["isr"])
        # The broker learns of its own unfencing later than the leader does.
        client = until("a login at that broker", lambda: Mqtt(away), despite=(ConnectionRefusedError,))
        self.assertEqual(self.enterContext(client).retained_up_to(kept), [kept])

    def test_a_new_replica_hides_aborted_records_whose_marker_the_next_leader_has_purged(self):
        self.start(3)
        lazy, eager, new = self.brokers.brokers
        lazy.stop()
        lazy.config.write_text(lazy.config.read_text().replace("log.cleaner.backoff.ms=100", "log.cleaner.backoff.ms=3600000"))
        lazy.start()
        topic = Topic(self.brokers).create(COMPACTED, [lazy.node, eager.node])
        producer = self.brokers.producer({"transactional.id": "writer", "batch.num.messages": 4})
        producer.init_transactions(DEADLINE_S)
        producer.begin_transaction()
        for number in range(400):
            producer.produce("events", b"aborted".ljust(10_000), b"%d" % number, partition=0)
        producer.flush(DEADLINE_S)
        producer.abort_transaction(DEADLINE_S)
        producer.begin_transaction()
        producer.produce("events", b"committed", b"next", partition=0)
        producer.commit_transaction(DEADLINE_S)
        until("the purge of the marker", lambda: self.write([(b"filler", b"1")]) or 400 not in base_offsets(topic.segments(eager)))

        throttle = {"follower.replication.throttled.rate": "100000"}
        self.brokers.admin("PATCH", "configs", {"configs": throttle})
        topic.configure({"follower.replication.throttled.replicas": "*"})
        move = {"topic": "events", "partition": 0, "replicas": [lazy.node, eager.node, new.node]}
        self.brokers.admin("POST", "partitions/moves", {"moves": [move], "allow_factor_change": True})
        until("the first aborted records on the new replica", lambda: holders(topic.segments(new), b"aborted"))
        lazy.kill()
        until("the new replica in the ISR", lambda: new.node in topic.state()["isr"])
        lazy.start()
        topic.move([new.node, eager.node, lazy.node])
        self.assertEqual({key: value[:9] for key, value in self.state().items()}, {b"next": b"committed"})

    def test_a_timestamp_in_the_future_does_not_stop_compaction(self):
        self.start(1)
        Topic(self.brokers).create(COMPACTED)
        self.write([(b"ahead", b"1")], timestamp=time.time_ns() // 1_000_000 + 1_800_000)
        self.write((b"key", b"%d" % number) for number in range(100))
        until("the compaction", lambda: self.brokers.values("events") == [b"1", b"99"])

    def test_a_timestamp_in_the_future_does_not_keep_tiered_records_on_the_disk(self):
        self.brokers = self.tiering(self.folder())
        configs = {"remote.storage.enable": "true", "local.retention.ms": 1000, "message.timestamp.after.max.ms": 2 * YEAR_MS}
        topic = Topic(self.brokers).create(configs)
        self.write([(None, b"ahead")], timestamp=time.time_ns() // 1_000_000 + YEAR_MS)
        self.write([(None, b"later")])
        self.assertEqual(topic.await_tiered(), 2)
        self.assertEqual(self.brokers.values("events"), [b"ahead", b"later"])

    def behind_its_backup(self, settings):
        """The backup has the first 3 of the topic's 10 records, and its store has failed."""
        store = self.folder()
        self.brokers = self.backed_up(store, settings=FEW_COORDINATORS | {"log.retention.check.interval.ms": 100} | settings)
        topic = Topic(self.brokers).create({})
        self.write([(None, b"backed up")] * 3)
        self.brokers.await_point()
        store.path.rename(self.scratch() / "away")
        store.path.touch()
        self.addCleanup(lambda: store.path.unlink() or store.path.mkdir())
        self.write([(None, b"only here")] * 7)
        return topic

    def await_count(self, topic, cause):
        until("the deletion", lambda: topic.offset(wire.EARLIEST) == 10)
        counted = f'millrace_topic_records_removed_before_backup_total{{topic="events",cause="{cause}"}} 7\n'
        until("the count", lambda: counted.encode() in self.brokers.running().http("ADMIN", "GET", "/metrics"))

    def test_records_that_a_tight_disk_removes_before_their_backup_are_counted(self):
        disk = shutil.disk_usage(self.scratch())
        topic = self.behind_its_backup({"millrace.disk.free.limit.bytes": max(disk.free - disk.total // 20, disk.free // 2)})
        topic.configure({"retention.ms": 1})
        self.await_count(topic, "full_disk")

    def test_records_that_are_deleted_before_their_backup_are_counted(self):
        topic = self.behind_its_backup({})
        self.brokers.millrace("topic", "trim", topic.name, "--before", 10)
        self.await_count(topic, "delete_records")


class Mqtt(contextlib.AbstractContextManager):
    """A client of version 3.1.1 whose packets are shorter than 128 bytes."""

    def __init__(self, broker):
        self.socket = socket.create_connection(("127.0.0.1", broker.ports["MQTT"]), DEADLINE_S)
        self.input = self.socket.makefile("rb")
        self.send(0x10, self.text(b"MQTT") + b"\x04\xc2\0\0" + self.text(b"") + self.text(b"guest") * 2)
        answer = self.receive()
        if answer == (0x20, b"\0\3"):
            self.socket.close()
            raise ConnectionRefusedError("the broker is unavailable")
        assert answer == (0x20, b"\0\0"), answer

    def __exit__(self, *_):
        self.socket.close()

    @staticmethod
    def text(text):
        return len(text).to_bytes(2) + text

    def send(self, kind, body):
        self.socket.sendall(bytes([kind, len(body)]) + body)

    def receive(self):
        kind, length = self.input.read(2)
        return kind, self.input.read(length)

    def retain(self, name, value):
        self.send(0x33, self.text(name) + b"\0\1" + value)
        assert self.receive() == (0x40, b"\0\1")

    def retained_up_to(self, last):
        """Retained messages come in the order of their topics."""
        self.send(0x82, b"\0\1" + self.text(b"#") + b"\0")
        names = []
        while last not in names:
            kind, body = self.receive()
            names += [body[2 : 2 + body[1]]] if kind == 0x31 else []
        return names


def base_offsets(segments):
    """Those of all batches. Compaction may replace a file meanwhile, and then the caller has to look again."""
    found = []
    for segment in segments:
        try:
            rest = segment.read_bytes()
        except FileNotFoundError:
            return range(1 << 62)
        while len(rest) >= 12:
            found.append(int.from_bytes(rest[:8]))
            rest = rest[12 + int.from_bytes(rest[8:12]) :]
    return found
