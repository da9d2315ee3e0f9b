"""Delayed records that the store has are delivered after the loss of every disk that had them."""

import shutil
import time

from confluent_kafka import Producer
from lib.tiers import TIERED, Tiering, Topic, value
from lib.wait import DEADLINE_S, until
from lib.wire import kafka as wire

LATEST_TIERED = -5
# Long enough for the loss to come first. The test also holds if it does not.
DELAY_S = 30


def delay(producer, topic, number, delay_s):
    due_ms = int((time.time() + delay_s) * 1000)
    producer.produce(topic.name, value(number), partition=0, headers={"millrace-deliver-at": str(due_ms)})
    assert producer.flush(DEADLINE_S) == 0


def lose_disk(topic):
    """Waits until the store has all records. The only replica is then elected with an empty disk."""
    end = topic.offset(wire.LATEST)
    until("the upload", lambda: topic.offset(LATEST_TIERED) >= end - 1)
    broker = topic.leader()
    broker.kill()
    shutil.rmtree(broker.data)
    broker.start()
    topic.cluster.millrace("partition", "elect", "--all", "--unclean")
    assert topic.offset(wire.LATEST) >= end


class LostDisk(Tiering):
    def test_a_waiting_record_is_delivered_once_and_then_leaves_the_disk(self):
        topic = Topic(self.tiering(self.folder(), 3)).create(TIERED, [2])
        producer = Producer(topic.cluster.kafka)
        topic.write(0, 10)
        topic.await_tiered()
        delay(producer, topic, 21, DELAY_S)
        delay(producer, topic, 10, 1)
        until("the early release", lambda: 10 in topic.read())
        topic.write(11, 21)
        lose_disk(topic)
        lose_disk(topic)
        self.restart(topic.cluster)
        until("the late release", lambda: 21 in topic.read())
        topic.await_tiered()
        lose_disk(topic)
        self.assertEqual(sorted(topic.read()), list(range(22)))

    def test_only_the_records_of_a_committed_transaction_are_delivered(self):
        topic = Topic(self.tiering(self.folder(), 3)).create(TIERED, [2])
        producer = Producer(topic.cluster.kafka | {"transactional.id": "delaying"})
        producer.init_transactions(DEADLINE_S)
        for number, end in ((0, producer.abort_transaction), (1, producer.commit_transaction)):
            producer.begin_transaction()
            delay(producer, topic, number, DELAY_S)
            end(DEADLINE_S)
        until("both markers", lambda: topic.offset(wire.LATEST) >= 4)
        lose_disk(topic)
        self.assertEqual(until("the release", topic.read), [1])
