"""A store that is away, or that has lost or changed a slab. The test of a full disk needs root."""

import itertools
import urllib.request

from lib.api import Refused
from lib.tiers import TIERED, VALUE_BYTES, Tiering, Topic, holders, take, value, values
from lib.wait import until
from lib.wire import kafka as wire

VOLUME_MIB = 32


def await_failed_fetch(topic, offset):
    """The error code. A fetch may end empty while its block is loaded, and never has records."""

    def failure():
        error, size = wire.fetch(topic.leader(), topic.name, offset)
        assert size == 0, f"a fetch at {offset} has returned records"
        return error

    return until("a failed fetch", failure)


class Damage(Tiering):
    def setUp(self):
        store = self.folder()
        self.topic = self.tiered(store, count=30)
        for first in (30, 60):
            self.topic.write(first, first + 30)
            self.topic.await_tiered()
        self.topic.cluster.kill()
        (self.slab,) = holders(store.files("objects"), value(30))
        self.whole = self.slab.read_bytes()

    def check_error(self):
        topic, cluster = self.topic, self.topic.cluster
        cluster.start()
        self.assertEqual(topic.offset(wire.EARLIEST), 0)
        self.assertEqual(await_failed_fetch(topic, 30), wire.STORAGE_ERROR)
        self.check_report()
        with self.assertRaisesRegex(Refused, self.slab.name):
            cluster.millrace("topic", "consume", topic.name, "--format", r"%o\n")
        self.assertIn(self.slab.name, cluster.brokers[0].log.read_text())
        with topic.consumer(60) as consumer:
            self.assertEqual(take(consumer, 30), list(range(60, 90)))

    def is_gauge_set(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.topic.leader().ports['ADMIN']}/metrics") as answer:
            (line,) = (line for line in answer.read().decode().splitlines() if line.startswith("millrace_tiering_unreadable"))
        return float(line.split()[-1]) == 1

    def check_report(self):
        cluster = self.topic.cluster
        status = cluster.await_status("the damage", lambda status: self.slab.name in (status["tiering"]["problem"] or ""))
        self.assertRegex(status["tiering"]["problem"], f"partition 0 of the topic '{self.topic.name}'.*put it back.*before offset 60")
        self.assertRegex(cluster.millrace("backup", "status"), f"tiering problem.*{self.slab.name}")
        self.assertTrue(self.is_gauge_set())

    def await_end_of_report(self):
        self.topic.cluster.await_status("the end of the damage", lambda status: not status["tiering"]["problem"])
        self.assertFalse(self.is_gauge_set())

    def check_repair(self):
        """A consumer waits before the slab, and goes on when the slab is back."""
        with self.topic.consumer(0) as consumer:
            self.assertEqual(take(consumer, 30), list(range(30)))
            await_failed_fetch(self.topic, 30)
            self.slab.write_bytes(self.whole)
            self.assertEqual(take(consumer, 60), list(range(30, 90)))
        self.await_end_of_report()

    def test_a_missing_slab_is_an_error(self):
        self.slab.unlink()
        self.check_error()
        self.check_repair()

    def test_a_changed_byte_is_an_error(self):
        self.slab.write_bytes(self.whole.replace(value(30), b"9" + value(30)[1:]))
        self.check_error()
        self.check_repair()

    def test_a_slab_that_is_cut_short_is_given_up_by_deleting_its_records(self):
        self.slab.write_bytes(self.whole[: len(self.whole) // 2])
        self.check_error()
        self.topic.cluster.millrace("topic", "trim", self.topic.name, "--before", 60)
        self.assertEqual(self.topic.read(), list(range(60, 90)))
        self.await_end_of_report()

    def test_the_report_ends_without_a_reader(self):
        self.slab.unlink()
        self.topic.cluster.start()
        self.assertEqual(self.topic.offset(wire.EARLIEST), 0)
        await_failed_fetch(self.topic, 30)
        self.check_report()
        self.slab.write_bytes(self.whole)
        self.await_end_of_report()

    def test_the_report_ends_with_the_topic(self):
        self.slab.unlink()
        self.check_error()
        cluster = self.topic.cluster
        # The status asks the brokers only while some partition is tiered.
        deleted, self.topic = self.topic, Topic(cluster, "other").create(TIERED)
        cluster.await_status("two tiered partitions", lambda status: status["tiering"]["partitions"] == 2)
        cluster.millrace("topic", "delete", deleted.name)
        self.await_end_of_report()


class Away(Tiering):
    def test_local_reads_and_writes_go_on_and_nothing_is_deleted(self):
        store = self.remote()
        topic = self.tiered(store)
        cluster = topic.cluster
        store.proxy.is_away = True
        self.restart(cluster)
        topic.write(100, 200)
        # The retention of another topic shows that the broker has deleted what it may.
        witness = Topic(cluster, "witness").create({"retention.ms": 1, "segment.ms": 100})
        witness.write(0, 1)
        until("retention", lambda: witness.offset(wire.EARLIEST) == 1)
        self.assertEqual([topic.offset(place) for place in (wire.EARLIEST, wire.EARLIEST_LOCAL, wire.LATEST)], [0, 100, 200])
        with topic.consumer(100) as local, topic.consumer(0) as waiting:
            self.assertEqual(take(local, 100), list(range(100, 200)))
            self.assertIn(wire.fetch(topic.leader(), topic.name, 0), [(0, 0), (wire.STORAGE_ERROR, 0)])
            cluster.await_status("the problem", lambda status: status["tiering"]["problem"])
            store.proxy.is_away = False
            self.assertEqual(take(waiting, 200), list(range(200)))
        topic.await_tiered()
        cluster.await_status("the end of the problem", lambda status: not status["tiering"]["problem"])

    def test_a_full_disk_refuses_writes_until_the_store_is_back(self):
        store = self.remote()
        # Only the lack of space makes the broker delete.
        topic = Topic(self.tiering(store, volume_mib=VOLUME_MIB)).create({"remote.storage.enable": "true", "segment.bytes": 1 << 20})
        topic.write(0, 1)
        broker, capacity = topic.leader(), (VOLUME_MIB << 20) // VALUE_BYTES
        store.proxy.is_away = True
        for count in itertools.count(1, 50):
            self.assertLess(count, capacity, "the broker has taken more than its disk holds")
            if error := wire.produce(broker, topic.name, wire.batch(values(count, count + 50)))[0]:
                break
        self.assertEqual(error, wire.STORAGE_ERROR)
        self.assertEqual(topic.read(), list(range(count)))

        store.proxy.is_away = False
        topic.write(count, 2 * capacity)
        self.assertEqual(topic.read(), list(range(2 * capacity)))
