"""Restores of topics and streams whose older records are only in the object store."""

import json
import os
import re
import shutil
import time

import pika
from lib.case import BACKUP, Case
from lib.program import millrace
from lib.wait import until

MIB = 1 << 20
VALUES = [b"%04d" % number + os.urandom(100_000) for number in range(60)]
SIZE = sum(map(len, VALUES))
QUICK = {"log.retention.check.interval.ms": 200}
TIERED = {"remote.storage.enable": "true", "local.retention.ms": 1, "segment.bytes": MIB}
OWN = "millrace.object.store."


def disk_bytes(cluster):
    """The size of the largest broker's segments."""

    def of(broker):
        return sum(file.stat().st_size for file in broker.data.glob("partitions/*/*.log"))

    return max(map(of, cluster.brokers))


def await_slabs(cluster, size=SIZE - MIB):
    cluster.await_status("slabs", lambda of: of["tiering"]["bytes"] >= size)


def restore(cluster, *words):
    return json.loads(cluster.millrace("restore", *words, "-o", "json"))


def declare_stream(cluster, name):
    arguments = {"x-queue-type": "stream", "x-tiering": True, "x-tiering-local-ms": 1, "x-stream-max-segment-size-bytes": MIB}
    channel = cluster.channel()
    with channel.connection:
        channel.queue_declare(name, durable=True, arguments=arguments)
        for value in VALUES:
            channel.basic_publish("", name, value, pika.BasicProperties(delivery_mode=2))


def read_stream(cluster, name):
    channel = cluster.channel()
    with channel.connection:
        channel.basic_qos(prefetch_count=len(VALUES))
        deliveries = channel.consume(name, arguments={"x-stream-offset": "first"}, inactivity_timeout=60)
        return [next(deliveries)[2] for _ in VALUES]


class Tiered(Case):
    def assert_same(self, found, expected):
        self.assertEqual([value and value[:12] for value in found], [value[:12] for value in expected])
        self.assertTrue(found == expected)

    def parent(self, store, size=1):
        cluster = self.backed_up(store, size, QUICK)
        cluster.topic("orders", 1, TIERED)
        cluster.produce("orders", VALUES)
        await_slabs(cluster)
        cluster.produce("orders", [b"tail"])
        return cluster

    def with_transactions(self, store):
        """An aborted and a committed transaction span the end of the slabs, which an open one holds back."""
        cluster = self.backed_up(store, 1, QUICK)
        cluster.topic("orders", 1, TIERED)
        self.producers = {name: cluster.producer({"transactional.id": name}) for name in ("aborted", "committed", "open")}

        def write(name, part):
            self.producers[name].produce("orders", f"{name} {part}".encode(), partition=0)
            self.producers[name].flush()

        for producer in self.producers.values():
            producer.init_transactions()
            producer.begin_transaction()
        for name in ("aborted", "committed"):
            write(name, 1)
        cluster.produce("orders", VALUES)
        for name in ("open", "aborted", "committed"):
            write(name, 2)
        self.producers["aborted"].abort_transaction()
        self.producers["committed"].commit_transaction()
        await_slabs(cluster, SIZE)
        cluster.await_point()
        return cluster, [b"committed 1", *VALUES, b"committed 2"]

    def test_a_cluster_with_a_store_serves_from_the_source_until_it_is_self_contained(self):
        source, own = self.folder(), self.folder()
        parent = self.parent(source)
        parent.admin("POST", "topics/orders/trim", {"before": {"offset": 3}})
        parent.await_point()
        parent.kill()
        plan = json.loads(millrace("restore", "cluster", source.location["url"], "--dry-run", "-o", "json").stdout)
        self.assertTrue(plan["bytes"] < 2 * MIB < plan["tiered_bytes"], plan)

        # No slab can be copied while the own store's folder is a file.
        own.path.rmdir()
        own.path.touch()
        cluster = self.restored(source, 3, own.settings(OWN) | BACKUP)
        self.assert_same(cluster.values("orders"), [*VALUES[3:], b"tail"])
        self.assertLess(disk_bytes(cluster), 2 * MIB)
        self.assertIn("the source is still needed", cluster.millrace("restore", "status"))
        self.assertFalse(restore(cluster, "status")["source"]["is_self_contained"])
        cluster.produce("orders", [b"new"])

        own.path.unlink()
        own.path.mkdir()
        until("own slabs", lambda: "is self-contained" in cluster.millrace("restore", "status"))
        cluster.await_point()
        cluster.kill()
        shutil.rmtree(source.path)
        self.assert_same(self.restored(own).values("orders"), [*VALUES[3:], b"tail", b"new"])

    def test_a_cluster_without_a_store_gets_all_records_and_no_setting_of_tiering(self):
        store = self.folder()
        parent = self.parent(store)
        declare_stream(parent, "events")
        await_slabs(parent, 2 * (SIZE - MIB))
        parent.await_point()
        parent.kill()

        cluster = self.restored(store, 1, QUICK)
        shutil.rmtree(store.path)
        self.assertTrue(restore(cluster, "status")["source"]["is_self_contained"])
        cluster.millrace("restore", "finish")
        self.assert_same(cluster.values("orders"), [*VALUES, b"tail"])
        self.assert_same(read_stream(cluster, "events"), VALUES)
        self.assertNotIn("tiering", json.dumps(cluster.admin("GET", "vhosts/%2F/queues/events")["arguments"]))
        self.assertNotIn("remote.", json.dumps(cluster.admin("GET", "topics/orders")["configs"]))
        cluster.topic("orders", 1, {"retention.bytes": MIB, "segment.bytes": MIB})
        until("the total retention", lambda: len(cluster.values("orders")) < len(VALUES))

    def test_transactions_across_the_end_of_the_slabs_are_whole_or_absent(self):
        store = self.folder()
        parent, expected = self.with_transactions(store)
        restore(parent, "topic", "orders", "--as", "old")
        self.assert_same(parent.values("old"), expected)
        parent.kill()

        cluster = self.restoring(store, 1, store.settings(OWN))
        cluster.start()
        cluster.producer({"transactional.id": "open"}).init_transactions()
        self.assert_same(until("the last record", lambda: (values := cluster.values("orders"))[-1] == expected[-1] and values), expected)
        self.assertLess(disk_bytes(cluster), MIB)

    def test_a_delayed_record_below_the_end_of_the_slabs_is_delivered_once(self):
        store = self.folder()
        parent = self.parent(store)
        producer = parent.producer()
        producer.produce("orders", b"delayed", partition=0, headers={"millrace-deliver-at": str(int(time.time() + 20) * 1000)})
        producer.flush()
        parent.produce("orders", VALUES)
        await_slabs(parent, 2 * SIZE - MIB)
        parent.await_point()
        parent.kill()

        cluster = self.restored(store, 1, store.settings(OWN))
        values = until("the delayed record", lambda: b"delayed" in (values := cluster.values("orders")) and values)
        self.assert_same(values, [*VALUES, b"tail", *VALUES, b"delayed"])

    def test_an_excluded_topic_comes_back_empty(self):
        store = self.folder()
        parent = self.backed_up(store, 1, QUICK | {"millrace.backup.exclude": "orders"})
        parent.topic("orders", 1, TIERED)
        parent.produce("orders", VALUES)
        await_slabs(parent)
        parent.await_point()
        parent.kill()

        cluster = self.restored(store, 1, store.settings(OWN))
        cluster.produce("orders", [b"new"])
        self.assertEqual([(record.offset(), record.value()) for record in cluster.read("orders")], [(len(VALUES), b"new")])

    def test_a_topic_under_a_new_name_gets_its_own_slabs_and_little_of_the_disks(self):
        store = self.folder()
        cluster = self.parent(store, 3)
        cluster.millrace("backup", "create", "friday", "--wait")
        cluster.admin("DELETE", "topics/orders")
        until("empty disks", lambda: disk_bytes(cluster) < 1000)
        old = [file for file in store.files("objects") if file.stat().st_size > MIB // 2]

        done = restore(cluster, "topic", "orders", "--as", "old", "--backup", "friday")
        self.assertGreater(done["bytes_done"], SIZE - MIB)
        self.assertLess(disk_bytes(cluster), 2 * MIB)
        for file in old:
            file.unlink()
        cluster.produce("old", [b"new"])
        cluster.brokers[cluster.admin("GET", "topics/old")["partitions"][0]["leader"]].kill()
        self.assert_same(cluster.values("old"), [*VALUES, b"tail", b"new"])

    def test_a_stream_under_a_new_name_stays_tiered(self):
        cluster = self.backed_up(self.folder(), 1, QUICK)
        declare_stream(cluster, "events")
        await_slabs(cluster)
        cluster.await_point()
        restore(cluster, "queue", "events", "--as", "old")
        tiering = cluster.status()["tiering"]
        self.assertEqual(tiering["partitions"], 2)
        self.assertGreater(tiering["bytes"], 2 * (SIZE - MIB))
        self.assert_same(read_stream(cluster, "old"), VALUES)

    def test_a_new_timeline_during_a_restore_copies_the_slabs_again_and_keeps_the_replicas(self):
        cluster = self.backed_up(self.folder(), 3, QUICK)
        cluster.topic("orders", 3, TIERED)
        for partition in range(3):
            cluster.produce("orders", VALUES, partition)
        await_slabs(cluster, 3 * (SIZE - MIB))
        cluster.await_point()
        # A broker without the store does no work for the job, so the topic is not created.
        *working, idle = cluster.brokers
        keys = idle.config.read_text()
        idle.stop()
        idle.config.write_text("".join(line for line in keys.splitlines(keepends=True) if not line.startswith((OWN, "millrace.backup."))))
        idle.start()
        earlier = {folder for broker in working for folder in broker.data.glob("partitions/*")}
        cluster.admin("PUT", "restores/job", {"kind": "topic", "name": "orders", "as": "old"})

        def has_slabs():
            job = cluster.answer("restores/job")
            return "has no object store" in (job["problem"] or "") and job["bytes_done"] > job["bytes_total"] // 4

        until("copied slabs", has_slabs)
        cluster.admin("POST", "backup/timeline")
        laid_out = {broker: [folder for folder in broker.data.glob("partitions/*") if folder not in earlier] for broker in working}
        opened = {folder: os.open(folder, os.O_RDONLY) for folders in laid_out.values() for folder in folders}
        for descriptor in opened.values():
            self.addCleanup(os.close, descriptor)
        # A broker that looks between the two timelines finds none.
        copier = until("another copy", lambda: next((of for of in working if re.search("copied again|has no timeline", of.log.read_text())), None))
        until("copied slabs", has_slabs)
        self.assertEqual([os.path.samestat(folder.stat(), os.fstat(opened[folder])) for folder in laid_out[copier]], [True] * 3)

        idle.stop()
        idle.config.write_text(keys)
        idle.start()
        until("the topic", lambda: cluster.answer("restores/job")["state"] == "done")
        for partition in range(3):
            self.assert_same(cluster.values("old", partition), VALUES)
