"""A leader that has never seen a tiered batch gets its retry while the store is away."""

import shutil
import time

import wire
from tiers import TIERED, Tiering, Topic, value
from waiting import until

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

    def test_disabling_the_copies_to_an_empty_store_ends_the_wait(self):
        self.store.path.mkdir(exist_ok=True)
        self.assertEqual(self.send(self.batch)[0], NOT_LEADER)
        self.topic.configure({"remote.log.copy.disable": "true", "local.retention.ms": -2})
        self.assertEqual(self.write(self.batch), 1)

    def put_back(self):
        """A broker may have created the folder again."""
        shutil.copytree(self.away, self.store.path, dirs_exist_ok=True)
