"""Producers write to a tiered partition while the store is away."""

import shutil
import time

from lib.tiers import TIERED, Tiering, Topic, value
from lib.wait import DEADLINE_S, until
from lib.wire import kafka as wire

NOT_LEADER = 6
# Longer than the five seconds for which the release 0.3.0 waited for the store.
OUTAGE_S = 7


class Retries(Tiering):
    def setUp(self):
        self.store = self.folder()
        cluster = self.tiering(self.store, 3)
        self.topic = Topic(cluster).create(TIERED, [0])
        # The other brokers are left with blocks of lower ids.
        producer = max(self.new_producer(broker) for broker in cluster.brokers)
        self.batch = wire.batch([value(0)], producer, 0)
        self.assertEqual(self.write(self.batch), 0)
        self.topic.await_tiered()
        self.away = self.store.path.rename(self.scratch() / "away")
        self.addCleanup(self.store.path.mkdir, exist_ok=True)
        self.topic.move([1])

    def new_producer(self, broker):
        return until("a producer id", lambda: (found := wire.new_producer(broker)) is not None and [found])[0]

    def send(self, batch):
        return wire.produce(self.topic.leader(), self.topic.name, batch)

    def write(self, batch):
        return until("an acknowledgement", lambda: (answer := self.send(batch))[0] == 0 and answer)[1]

    def test_a_retry_waits_for_the_store_and_a_new_producer_does_not(self):
        for offset, broker in enumerate(self.topic.cluster.brokers, 1):
            self.assertEqual(self.write(wire.batch([value(offset)], self.new_producer(broker), 0)), offset)
        end = time.monotonic() + OUTAGE_S
        while time.monotonic() < end:
            self.assertEqual(self.send(self.batch)[0], NOT_LEADER)
            time.sleep(0.2)
        self.put_back()
        self.assertEqual(self.write(self.batch), 0)
        self.assertEqual(self.topic.read(), [0, 1, 2, 3])

    def test_deleting_the_records_of_a_lost_store_ends_the_wait(self):
        self.assertEqual(self.send(self.batch)[0], NOT_LEADER)
        self.topic.cluster.millrace("topic", "trim", self.topic.name, "--before", 1)
        self.assertEqual(self.write(self.batch), 1)

    def test_a_retry_also_waits_for_an_unmounted_store_that_takes_no_copies(self):
        self.store.path.mkdir(exist_ok=True)
        self.topic.configure({"remote.log.copy.disable": "true", "local.retention.ms": -2})
        log = self.topic.leader().log
        refusals = log.read_text().count("to recognise retries")
        until("two more requests to the store", lambda: log.read_text().count("to recognise retries") > refusals + 1)
        self.assertEqual(self.send(self.batch)[0], NOT_LEADER)
        self.put_back()
        self.assertEqual(self.write(self.batch), 0)

    def put_back(self):
        """A broker may have created the folder again."""
        shutil.copytree(self.away, self.store.path, dirs_exist_ok=True)


class Versions(Tiering):
    def test_a_leader_that_has_checked_every_record_writes_while_the_store_is_away(self):
        store = self.folder()
        topic = Topic(self.tiering(store)).create(TIERED | {"millrace.key.version.header": "version"})
        producer, errors = topic.cluster.producer(), []

        def write(version):
            producer.produce(topic.name, b"value", b"key", headers={"version": version}, on_delivery=lambda error, _: errors.append(error))
            self.assertEqual(producer.flush(DEADLINE_S), 0)

        write("2")
        topic.await_tiered()
        store.path.rename(self.scratch() / "away")
        self.addCleanup(store.path.mkdir, exist_ok=True)
        write("3")
        write("1")
        self.assertEqual([error and error.name() for error in errors], [None, None, "INVALID_RECORD"])
