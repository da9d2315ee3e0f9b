"""Tiering is turned on and off, deletes by the total retention, and keeps its records through changes of brokers."""

import shutil
import uuid

from confluent_kafka import KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient
from lib.api import Refused
from lib.case import BACKUP
from lib.tiers import TIERED, VALUE_BYTES, Tiering, Topic, holders, take, value
from lib.wait import DEADLINE_S, until
from lib.wire import kafka as wire

# A consumer with these settings holds one answer at a time.
NO_PREFETCH = {"queued.min.messages": 1, "max.partition.fetch.bytes": VALUE_BYTES, "fetch.queue.backoff.ms": 1}

QUICK_SWEEPS = {"millrace.backup.interval.ms": 100, "millrace.backup.deletion.grace.ms": 1000}


def await_sweep(store):
    """The sweep that deletes an orphan has also seen the slabs in the metadata."""
    # The oldest object may be a probe of the store, which lies in no timeline.
    orphan = store.files("objects")[-1].with_name(f"{1:013}-{uuid.uuid4().hex}")
    orphan.write_text("an upload that no manifest has named")
    until("the deletion of the orphan", lambda: not orphan.exists())


class Settings(Tiering):
    def test_tiering_needs_no_backup_and_outlives_a_restart(self):
        topic = self.tiered(self.folder())
        status = topic.cluster.status()
        self.assertEqual((status["state"], status["tiering"]["partitions"], status["tiering"]["problem"]), ("off", 1, None))
        self.assertGreater(status["tiering"]["bytes"], 100 * VALUE_BYTES)
        topic.configure({"local.retention.ms": -2})
        self.restart(topic.cluster)
        topic.write(100, 110)
        places = (wire.EARLIEST, wire.LATEST_TIERED, wire.EARLIEST_LOCAL, wire.EARLIEST_PENDING_UPLOAD, wire.LATEST)
        self.assertEqual([topic.offset(place) for place in places], [0, 99, 100, 100, 110])
        self.assertEqual(topic.read(), list(range(110)))

    def test_a_topic_that_is_backed_up_becomes_tiered(self):
        store = self.folder()
        topic = Topic(self.tiering(store, settings=BACKUP)).create({"segment.ms": 100})
        topic.write(0, 100)
        before = topic.cluster.await_point()
        self.assertEqual([topic.offset(wire.EARLIEST_LOCAL), topic.offset(wire.LATEST_TIERED)], [0, -1])
        topic.configure(TIERED)
        topic.write(100, 150)
        topic.await_tiered()
        self.assertEqual(topic.read(), list(range(150)))
        topic.cluster.await_point()
        topic.cluster.kill()
        store.verify()
        self.assertEqual(Topic(self.restored(store, point=before)).read(), list(range(100)))
        self.assertEqual(Topic(self.restored(store)).read(), list(range(150)))

    def test_a_disabled_copy_keeps_the_records_readable(self):
        topic = self.tiered(self.folder())
        topic.configure({"remote.log.copy.disable": "true", "local.retention.ms": -2})
        topic.write(100, 110)
        self.assertEqual(topic.read(), list(range(110)))
        topic.configure({"remote.log.copy.disable": "false", "local.retention.ms": 1})
        self.assertEqual(topic.await_tiered(), 110)
        self.assertEqual(topic.read(), list(range(110)))

    def test_disabling_needs_consent_and_gives_up_only_the_tiered_records(self):
        topic = self.tiered(self.folder())
        topic.configure({"local.retention.ms": -2})
        self.restart(topic.cluster)
        topic.write(100, 110)
        with self.assertRaisesRegex(Refused, "remote.log.delete.on.disable"):
            topic.configure({"remote.storage.enable": "false"})
        self.assertEqual(topic.read(), list(range(110)))
        topic.configure({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        until("the new start", lambda: topic.offset(wire.EARLIEST) == 100)
        self.assertEqual(topic.read(), list(range(100, 110)))

        topic.configure(TIERED)
        topic.await_tiered()
        self.assertEqual(topic.read(), list(range(100, 110)))

    def test_a_compacted_topic_is_not_tiered(self):
        cluster = self.tiering(self.folder())
        with self.assertRaisesRegex(KafkaException, "INVALID_CONFIG.*Set cleanup.policy=delete"):
            Topic(cluster, "both").create(TIERED | {"cleanup.policy": "compact"})
        with self.assertRaisesRegex(Refused, "Set cleanup.policy=delete"):
            Topic(cluster, "table").create({"cleanup.policy": "compact"}).configure(TIERED)
        with self.assertRaisesRegex(Refused, "Set cleanup.policy=delete"):
            Topic(cluster).create(TIERED).configure({"cleanup.policy": "compact,delete"})

    def test_local_retention_may_not_exceed_the_total(self):
        topic = Topic(self.tiering(self.folder())).create(TIERED)
        for unit in ("ms", "bytes"):
            with self.assertRaisesRegex(Refused, f"local.retention.{unit}"):
                topic.configure({f"local.retention.{unit}": 2000, f"retention.{unit}": 1000})


class Deletion(Tiering):
    def test_deleted_records_stay_deleted_under_a_new_leader(self):
        topic = self.tiered(self.folder(), 3)
        admin, place = AdminClient(topic.cluster.kafka), TopicPartition(topic.name, 0, 37)
        (deleted,) = admin.delete_records([place], request_timeout=DEADLINE_S).values()
        self.assertEqual(deleted.result().low_watermark, 37)
        topic.leader().kill()
        self.assertEqual(topic.offset(wire.EARLIEST), 37)
        self.assertEqual(wire.fetch(topic.leader(), topic.name, 36), (KafkaError.OFFSET_OUT_OF_RANGE, 0))
        self.assertEqual(topic.read(), list(range(37, 100)))

    def test_slabs_are_deleted_without_a_backup(self):
        store = self.folder()
        topic = Topic(self.tiering(store, settings=QUICK_SWEEPS)).create(TIERED)
        for first in (0, 20):
            topic.write(first, first + 20)
            topic.await_tiered()
        await_sweep(store)
        topic.cluster.millrace("topic", "trim", topic.name, "--before", 25)
        until("the deletion of the slab", lambda: not holders(store.files("objects"), value(0)))
        self.restart(topic.cluster)
        self.assertEqual(topic.read(), list(range(25, 40)))

    def test_the_total_retention_deletes_in_the_store(self):
        store = self.folder()
        # With a backup every object would stay for an hour, its deadline.
        cluster = self.tiering(store, settings=QUICK_SWEEPS)
        by_size, by_time, trimmed, deleted, kept = topics = [Topic(cluster, name).create(TIERED) for name in ("size", "time", "trimmed", "deleted", "kept")]
        for part in range(2):
            for number, topic in enumerate(topics):
                topic.write(1000 * number + 20 * part, 1000 * number + 20 * part + 20)
            for topic in topics:
                topic.await_tiered()
        await_sweep(store)
        by_size.configure({"retention.bytes": 20 * VALUE_BYTES})
        by_time.configure({"retention.ms": 1})
        cluster.millrace("topic", "trim", trimmed.name, "--before", 25)
        cluster.millrace("topic", "delete", deleted.name)
        until("retention", lambda: [topic.offset(wire.EARLIEST) for topic in topics[:3]] == [20, 40, 25])
        until("the deletion of the slabs", lambda: not any(holders(store.files("objects"), value(number)) for number in (0, 1039, 2000, 3039)))
        self.restart(cluster)
        self.assertEqual([topic.read() for topic in (by_size, by_time, trimmed, kept)], [list(range(20, 40)), [], list(range(2025, 2040)), list(range(4000, 4040))])


class Replicas(Tiering):
    def test_a_consumer_in_the_tiered_range_goes_on_under_a_new_leader(self):
        topic = Topic(self.tiering(self.folder(), 3)).create(TIERED, [0, 1, 2])
        for first in range(0, 200, 20):
            topic.write(first, first + 20)
        # The replicas forget the epoch of the first records.
        topic.move([1, 2, 0])
        topic.write(200, 220)
        topic.await_tiered()
        with topic.consumer(0, NO_PREFETCH) as consumer:
            self.assertEqual(take(consumer, 5), list(range(5)))
            topic.leader().kill()
            self.assertEqual(take(consumer, 215), list(range(5, 220)))

    def test_a_new_replica_copies_only_the_local_part_and_knows_the_producers(self):
        topic = Topic(self.tiering(self.folder(), 3)).create(TIERED, [0])
        old, new = topic.cluster.brokers[:2]
        (producer,) = until("a producer id", lambda: (got := wire.new_producer(old)) is not None and [got])
        topic.write(0, 1)
        repeated = wire.batch([value(1)], producer, 0)
        self.assertEqual(wire.produce(old, topic.name, repeated), (0, 1))
        topic.write(2, 100)
        topic.await_tiered()
        topic.configure({"local.retention.ms": -2})
        topic.move([0, 2])
        topic.write(100, 110)

        topic.move([1])
        self.assertEqual([bool(holders(topic.segments(new), value(number))) for number in (0, 99, 100, 109)], [False, False, True, True])
        self.assertEqual(topic.offset(wire.EARLIEST_LOCAL), 100)
        self.assertEqual(wire.produce(new, topic.name, repeated), (0, 1))
        self.assertEqual(wire.produce(new, topic.name, wire.batch([value(110)], producer, 1)), (0, 110))
        self.assertEqual(topic.read(), list(range(111)))

    def test_tiered_records_outlive_the_disk_of_their_only_replica(self):
        topic = Topic(self.tiering(self.folder(), 3)).create(TIERED, [2])
        topic.write(0, 100)
        topic.await_tiered()
        broker = topic.leader()
        broker.kill()
        shutil.rmtree(broker.data)
        broker.start()
        # The lost disk may have had newer records, so an administrator must accept the loss.
        topic.cluster.millrace("partition", "elect", "--all", "--unclean")
        self.assertEqual([topic.offset(wire.EARLIEST), topic.offset(wire.LATEST)], [0, 100])
        topic.write(100, 110)
        self.assertEqual(topic.await_tiered(), 110)
        self.assertEqual(topic.read(), list(range(110)))

    def test_an_unclean_election_of_a_replica_that_is_behind_keeps_the_tiered_records(self):
        topic = Topic(self.tiering(self.folder(), 3)).create(TIERED | {"unclean.leader.election.enable": "true", "min.insync.replicas": 1}, [1, 2])
        _, ahead, behind = topic.cluster.brokers
        topic.write(0, 10)
        behind.stop()
        topic.write(10, 100)
        topic.await_tiered()
        ahead.kill()
        behind.start()
        topic.write(100, 110)
        self.assertEqual([record.offset() for record in topic.cluster.read(topic.name)], list(range(110)))
        ahead.start()
        topic.move([1, 2])
        self.assertEqual(topic.read(), list(range(110)))

    def test_a_new_timeline_loses_nothing(self):
        store = self.folder()
        topic = self.tiered(store, has_backup=True)
        cluster = topic.cluster
        old = cluster.status()["timeline"]
        cluster.millrace("backup", "new-timeline")
        cluster.await_status("a new timeline", lambda status: status["timeline"] not in (None, old))
        self.assertEqual(topic.read(), list(range(100)))
        topic.write(100, 110)
        cluster.await_status("the copy of the old slabs", lambda status: status["tiering"]["inherited_partitions"] == 0)
        topic.await_tiered()
        cluster.await_point()
        cluster.kill()
        shutil.rmtree(store.path / old)
        self.assertEqual(Topic(self.restored(store)).read(), list(range(110)))
        cluster.start()
        self.assertEqual(topic.read(), list(range(110)))
