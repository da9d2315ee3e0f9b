"""Topics come back with their offsets and bytes, and with all that their coordinators knew."""

import contextlib
import itertools
import os
import time

from confluent_kafka import AcknowledgeType, Consumer, ShareConsumer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from lib.case import BACKUP, Case
from lib.cluster import Standalone
from lib.wait import DEADLINE_S, until

FEW_COORDINATORS = {f"{topic}.num.partitions": 2 for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")}
EAGER = {"log.retention.check.interval.ms": 100, "log.cleaner.backoff.ms": 100}
COMPACTED = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "delete.retention.ms": 0, "segment.bytes": 1 << 20}
# Two of these do not fit into the smallest segment.
LARGE = 600_000
# No transaction of these tests times out.
LONG_TRANSACTIONS = {"transaction.timeout.ms": 900_000}


def numbered(first, end):
    return [b"%d" % number for number in range(first, end)]


def records(cluster, topic, partition=0, isolation="read_committed"):
    read = cluster.read(topic, partition, isolation)
    return [(one.offset(), one.timestamp(), one.key(), one.value(), one.headers()) for one in read]


def send(producer, topic, value, **more):
    errors = []
    producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error), **{"partition": 0} | more)
    assert producer.flush(DEADLINE_S) == 0 and errors == [None], errors


def consumer(cluster, group):
    return contextlib.closing(Consumer(cluster.kafka | {"group.id": group, "enable.auto.commit": False}))


def ends(cluster, topic):
    with consumer(cluster, "unused") as asking:
        return asking.get_watermark_offsets(TopicPartition(topic, 0), DEADLINE_S)


def committed(cluster, group, topic):
    with consumer(cluster, group) as asking:
        return asking.committed([TopicPartition(topic, 0)], DEADLINE_S)[0].offset


def placed(cluster, topic):
    """The leader and the ISR of the first partition."""
    known = AdminClient(cluster.kafka).list_topics(topic, DEADLINE_S).topics[topic].partitions
    return (known[0].leader, set(known[0].isrs)) if known else None


def transactional(cluster, name):
    producer = cluster.producer({"transactional.id": name} | LONG_TRANSACTIONS)
    producer.init_transactions(DEADLINE_S)
    return producer


class Topics(Case):
    def begin(self, size=1, settings=None) -> Standalone:
        self.store = self.folder()
        return self.backed_up(self.store, size, FEW_COORDINATORS | (settings or {}))

    def again(self, cluster, size=1, settings=None) -> Standalone:
        """The restored copy of `cluster` as it is now."""
        point = cluster.await_point()
        cluster.kill()
        self.store.verify()
        return self.restored(self.store, size, settings, point)

    def test_records_keep_their_offsets_and_bytes_on_every_replica(self):
        cluster = self.begin()
        cluster.topic("orders", 3)
        for codec in ("none", "gzip", "lz4", "zstd"):
            producer = cluster.producer({"compression.type": codec, "linger.ms": 50})
            for number in range(30):
                producer.produce("orders", os.urandom(20) * 9, b"%d" % number, number % 2, headers={"codec": codec})
            self.assertEqual(producer.flush(DEADLINE_S), 0)
            cluster.await_point()
        cluster.millrace("topic", "trim", "orders", "--before", 7, "--partition", 0)
        cluster.topic("emptied")
        cluster.produce("emptied", numbered(0, 5))
        cluster.millrace("topic", "trim", "emptied", "--before", "end")
        before = [records(cluster, "orders", partition) for partition in range(3)]
        self.assertEqual([len(read) for read in before], [53, 60, 0])

        restored = self.again(cluster, 3)
        self.assertEqual([records(restored, "orders", partition) for partition in range(3)], before)
        self.assertEqual([ends(restored, "orders"), ends(restored, "emptied")], [(7, 60), (5, 5)])
        restored.produce("emptied", [b"next"])
        self.assertEqual([one.offset() for one in restored.read("emptied")], [5])

    def test_a_transaction_is_whole_or_absent_with_its_offsets(self):
        cluster = self.begin()
        for topic in ("in", "a", "b"):
            cluster.topic(topic)
        producer = transactional(cluster, "transfers")
        with consumer(cluster, "workers") as group:
            for offset, (value, end) in enumerate([(b"committed", producer.commit_transaction), (b"aborted", producer.abort_transaction), (b"open", None)], 1):
                producer.begin_transaction()
                send(producer, "a", value)
                send(producer, "b", value)
                producer.send_offsets_to_transaction([TopicPartition("in", 0, offset)], group.consumer_group_metadata(), DEADLINE_S)
                if end:
                    end(DEADLINE_S)
        cluster.produce("a", [b"behind"])
        cluster.await_point()
        cluster.millrace("restore", "topic", "a", "--as", "copy")
        self.assertEqual(cluster.values("copy"), [b"committed", b"behind"])
        self.assertEqual(cluster.values("a"), [b"committed"])

        restored = self.again(cluster)
        until("the abort of the open transaction", lambda: restored.values("a") == [b"committed", b"behind"])
        self.assertEqual([one.value() for one in restored.read("b", isolation="read_uncommitted")], [b"committed", b"aborted", b"open"])
        self.assertEqual(committed(restored, "workers", "in"), 1)
        successor = transactional(restored, "transfers")
        successor.begin_transaction()
        send(successor, "b", b"next")
        successor.commit_transaction(DEADLINE_S)
        until("the next transaction", lambda: restored.values("b") == [b"committed", b"next"])

    def test_a_commit_whose_marker_is_missing_is_completed(self):
        cluster = self.begin(3)
        admin = AdminClient(cluster.kafka)
        producer = transactional(cluster, "transfers")
        # The marker cannot be appended while the ISR is too small.
        coordinators = {partition.leader for partition in admin.list_topics("__transaction_state", DEADLINE_S).topics["__transaction_state"].partitions.values()}
        absent = min({0, 1, 2} - coordinators)
        topic = NewTopic("a", 1, replica_assignment=[[min(coordinators), absent]], config={"min.insync.replicas": "2"})
        admin.create_topics([topic])["a"].result()
        producer.begin_transaction()
        send(producer, "a", b"decided")
        cluster.brokers[absent].stop()
        until("the follower's departure", lambda: absent not in placed(cluster, "a")[1])
        producer.commit_transaction(DEADLINE_S)
        self.assertEqual(cluster.values("a"), [])
        cluster.await_point()
        cluster.millrace("restore", "topic", "a", "--as", "copy")
        until("the record in the copy", lambda: cluster.values("copy") == [b"decided"])

        restored = self.again(cluster)
        until("the commit marker", lambda: restored.values("a") == [b"decided"])

    def test_a_producer_that_wrote_the_original_can_write_to_its_copy(self):
        cluster = self.begin()
        cluster.topic("orders")
        producer = cluster.producer()
        send(producer, "orders", b"old")
        cluster.await_point()
        cluster.millrace("restore", "topic", "orders", "--as", "copy")
        send(producer, "copy", b"new")
        self.assertEqual(cluster.values("copy"), [b"old", b"new"])

    def test_a_deleted_key_stays_deleted_after_its_tombstone_has_gone(self):
        cluster = self.begin(settings=EAGER)
        cluster.topic("table", configs=COMPACTED)
        producer = cluster.producer()
        send(producer, "table", b"1", key=b"gone")
        send(producer, "table", b"1", key=b"kept")
        cluster.await_point()
        send(producer, "table", None, key=b"gone")

        def is_compacted():
            send(producer, "table", os.urandom(LARGE), key=b"filler")
            cluster.await_point()
            return b"gone" not in [one.key() for one in cluster.read("table")]

        def table(of):
            return {key: value for key, value in {one.key(): one.value() for one in of.read("table")}.items() if value}

        until("the removal of the tombstone", is_compacted)
        before = table(cluster)
        self.assertEqual(sorted(before), [b"filler", b"kept"])
        restored = self.again(cluster)
        self.assertTrue(table(restored) == before)

    def test_a_delayed_record_is_delivered_once(self):
        cluster = self.begin()
        cluster.topic("jobs")
        producer = cluster.producer()
        for value, delay_s in ((b"far", 3600), (b"released", 1)):
            send(producer, "jobs", value, headers={"millrace-deliver-at": str(int((time.time() + delay_s) * 1000))})
        until("the release", lambda: cluster.values("jobs") == [b"released"])
        # On a slow machine this one is released before the point. Either way it comes once.
        send(producer, "jobs", b"near", headers={"millrace-deliver-at": str(int((time.time() + 3) * 1000))})

        restored = self.again(cluster)
        until("the record that was due", lambda: b"near" in restored.values("jobs"))
        self.assertEqual(restored.values("jobs"), [b"released", b"near"])
        restored.millrace("topic", "trim", "jobs", "--before", "end")
        self.assertEqual(ends(restored, "jobs")[0], 0, "the record that still waits holds the start")

    def test_a_held_cluster_keeps_old_records_until_it_is_finished(self):
        cluster = self.begin()
        for topic in ("old", "witness"):
            cluster.topic(topic, configs={"retention.ms": 1} if topic == "old" else COMPACTED)
        cluster.produce("old", numbered(0, 3))

        restored = self.again(cluster, settings=EAGER)
        # A compaction shows that the broker's upkeep has run.
        producer = restored.producer()
        for _ in range(3):
            send(producer, "witness", os.urandom(LARGE), key=b"k")
        until("a compaction", lambda: len(restored.read("witness")) < 3)
        self.assertEqual(restored.values("old"), numbered(0, 3))
        restored.millrace("restore", "finish")
        until("retention", lambda: ends(restored, "old") == (3, 3))

    def test_groups_and_share_groups_go_on_where_they_were(self):
        cluster = self.begin()
        cluster.topic("jobs")
        cluster.produce("jobs", numbered(0, 10))
        with consumer(cluster, "readers") as group:
            group.commit(offsets=[TopicPartition("jobs", 0, 4)], asynchronous=False)
        reset = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
        resource, admin = ConfigResource(ConfigResource.Type.GROUP, "shared", incremental_configs=[reset]), AdminClient(cluster.kafka)
        admin.incremental_alter_configs([resource])[resource].result()

        def share(of, last, verdict):
            seen = []
            with ShareConsumer(of.kafka | {"group.id": "shared", "share.acknowledgement.mode": "explicit"}) as member:
                member.subscribe(["jobs"])

                def has_last():
                    for record in member.poll(0.1):
                        seen.append(int(record.value()))
                        member.acknowledge(record, verdict(seen[-1]))
                    return last in seen

                until(f"record {last} in the share group", has_last)
                member.commit_sync()
            return seen

        share(cluster, 9, lambda number: AcknowledgeType.RELEASE if number in (2, 7) else AcknowledgeType.ACCEPT)
        restored = self.again(cluster)
        self.assertEqual(committed(restored, "readers", "jobs"), 4)
        restored.produce("jobs", [b"10"])
        self.assertEqual(sorted(share(restored, 10, lambda _: AcknowledgeType.ACCEPT)), [2, 7, 10])

    def test_a_stream_keeps_its_offsets(self):
        cluster = self.begin()
        cluster.publish("events", numbered(0, 5), "stream")
        restored = self.again(cluster)
        restored.publish("events", numbered(5, 6), "stream")
        channel = restored.channel()
        with channel.connection:
            channel.basic_qos(prefetch_count=10)
            deliveries = channel.consume("events", arguments={"x-stream-offset": 2}, inactivity_timeout=DEADLINE_S)
            seen = [(properties.headers["x-stream-offset"], body) for _, properties, body in itertools.islice(deliveries, 4)]
        self.assertEqual(seen, list(enumerate(numbered(2, 6), 2)))

    def test_a_new_leader_continues_the_upload(self):
        cluster = self.begin(3)
        cluster.topic("orders")
        for turn in range(2):
            cluster.produce("orders", numbered(turn * 50, turn * 50 + 50))
            leader = cluster.brokers[placed(cluster, "orders")[0]]
            leader.kill()
            cluster.await_point()
            leader.start()
            until("the full ISR", lambda: len(placed(cluster, "orders")[1]) == 3)
        cluster.produce("orders", numbered(100, 110))
        self.assertEqual(self.again(cluster).values("orders"), numbered(0, 110))

    def test_an_unclean_election_does_not_mix_histories(self):
        cluster = self.begin(3)
        admin = AdminClient(cluster.kafka)
        topic = NewTopic("orders", 1, replica_assignment=[[1, 2]], config={"unclean.leader.election.enable": "true", "min.insync.replicas": "1"})
        admin.create_topics([topic])["orders"].result()
        cluster.produce("orders", [b"common"])
        cluster.brokers[2].stop()
        until("the follower's departure", lambda: placed(cluster, "orders") == (1, {1}))
        cluster.produce("orders", [b"lost"] * 2)
        earlier = cluster.await_point()
        cluster.brokers[1].kill()
        cluster.brokers[2].start()
        cluster.produce("orders", [b"new"] * 3)

        self.assertEqual(self.again(cluster).values("orders"), [b"common"] + [b"new"] * 3)
        self.assertEqual(self.restored(self.store, point=earlier).values("orders"), [b"common"] + [b"lost"] * 2)

    def test_logs_that_are_older_than_the_backup_are_restored_from_slabs(self):
        self.store = self.folder()
        cluster = self.cluster(1, {})
        cluster.start()
        cluster.topic("events")
        cluster.topic("table", configs=COMPACTED)
        producer = cluster.producer()
        for number in range(16):
            for topic in ("events", "table"):
                send(producer, topic, os.urandom(LARGE), key=b"%d" % number)
        cluster.brokers[0].stop()
        cluster.settings |= self.store.settings("millrace.object.store.") | BACKUP
        cluster.start()
        cluster.await_point()
        for topic in ("events", "table"):
            send(producer, topic, b"after the slabs", key=b"last")
        before = [records(cluster, topic) for topic in ("events", "table")]

        restored = self.again(cluster)
        self.assertTrue([records(restored, topic) for topic in ("events", "table")] == before)
