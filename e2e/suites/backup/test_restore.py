"""Restores of a whole cluster, of one topic and of one queue."""

import contextlib
import json
import os
import shutil
import unittest
from pathlib import Path

import pika
from confluent_kafka import Consumer, TopicPartition
from lib.api import Refused
from lib.case import BACKUP, Case, rfc3339
from lib.program import millrace
from lib.wait import IS_SLOW, until

BODIES = [b"%d" % number for number in range(30)]


def status(cluster):
    """`None` while the first running broker has not registered."""
    with contextlib.suppress(OSError, Refused):
        return cluster.admin("GET", "restore")


def await_problem(cluster, text):
    return until(f"a problem with '{text}'", lambda: (now := status(cluster)) and text in (now["problem"] or "") and now)


def job(cluster, *words):
    return json.loads(cluster.millrace("restore", *words, "-o", "json"))


def restart(cluster, settings):
    cluster.kill()
    cluster.settings |= settings
    cluster.start()


def drop_keys(broker):
    lines = broker.config.read_text().splitlines(keepends=True)
    broker.config.write_text("".join(line for line in lines if not line.startswith("millrace.restore.")))


def fill(cluster):
    cluster.topic("orders", 2, {"min.insync.replicas": 2})
    cluster.produce("orders", BODIES, partition=1)
    for kind in ("classic", "quorum"):
        cluster.publish(kind, BODIES, kind)


class Whole(Case):
    def assert_filled(self, cluster):
        self.assertEqual(cluster.values("orders", 1), BODIES)
        self.assertEqual([cluster.drain(kind) for kind in ("classic", "quorum")], [BODIES, BODIES])

    def test_three_brokers_come_back_as_one_at_the_chosen_point(self):
        store = self.folder()
        parent = self.backed_up(store, 3)
        fill(parent)
        with contextlib.closing(Consumer(parent.kafka | {"group.id": "billing"})) as consumer:
            consumer.commit(offsets=[TopicPartition("orders", 1, 7)], asynchronous=False)
        parent.admin("PUT", "users/app", {"password": "a secret", "grants": {"permissions": {"/": dict.fromkeys(("configure", "write", "read"), ".*")}}})
        point = parent.await_point()
        parent.produce("orders", [b"later"], partition=1)
        parent.topic("later")
        parent.await_point()
        parent.kill()

        cluster = self.restored(store, 1, point=point)
        self.assert_filled(cluster)
        self.assertNotIn("later", [topic["name"] for topic in cluster.admin("GET", "topics")])
        channel = cluster.channel(credentials=pika.PlainCredentials("app", "a secret"))
        with channel.connection:
            channel.queue_declare("declared", durable=True)
            channel.basic_publish("", "declared", b"new")
        with contextlib.closing(Consumer(cluster.kafka | {"group.id": "billing"})) as consumer:
            self.assertEqual(consumer.committed([TopicPartition("orders", 1)], timeout=60)[0].offset, 7)
        cluster.produce("orders", [b"new"], partition=1)
        self.assertEqual(status(cluster)["point"]["number"], point["number"])

    def test_a_cluster_is_held_until_finish_and_is_restored_only_once(self):
        store = self.folder()
        parent = self.backed_up(store)
        fill(parent)
        parent.await_point()
        parent.kill()

        cluster = self.restored(store)
        cluster.produce("orders", [b"new"], partition=1)
        restart(cluster, {})
        self.assertTrue(cluster.admin("GET", "health")["restore_held"])
        self.assertIn("is held", cluster.millrace("restore", "status"))
        self.assertEqual(job(cluster, "finish")["phase"], "finished")
        self.assertIn("nothing is held", cluster.millrace("restore", "finish"))
        self.assertNotIn("restore_held", cluster.admin("GET", "health"))
        restart(cluster, {"millrace.restore.url": "file:///nowhere"})
        self.assertEqual(cluster.values("orders", 1), [*BODIES, b"new"])

    def test_a_cluster_with_data_ignores_the_keys(self):
        store = self.folder()
        cluster = self.backed_up(store)
        cluster.topic("orders")
        point = cluster.await_point()
        cluster.produce("orders", BODIES)
        restart(cluster, store.settings("millrace.restore.") | {"millrace.restore.time": rfc3339(point["time_ms"])})
        self.assertEqual(cluster.values("orders"), BODIES)
        ignored = job(cluster, "status")["cluster"]
        self.assertEqual(ignored["phase"], "ignored")
        self.assertIn("empty the data directories", ignored["problem"])
        self.assertRegex(cluster.running().log.read_text(), "ERROR.*nothing is restored from")

    def test_a_blank_cluster_that_has_served_and_taken_points_is_restored_when_it_gets_the_keys(self):
        store = self.folder()
        parent = self.backed_up(store)
        fill(parent)
        parent.await_point()
        parent.kill()

        cluster = self.backed_up(store, 3)
        cluster.await_point()
        keys = "".join(f"{key}={value}\n" for key, value in store.settings("millrace.restore.").items())
        for broker in reversed(cluster.brokers):
            broker.kill()
            broker.config.write_text(broker.config.read_text() + keys)
            broker.launch()
            if broker.node == 2:
                await_problem(cluster, "broker 2 is set to restore the cluster")
        until("the brokers", lambda: all(broker.is_ready() for broker in cluster.brokers))
        self.assert_filled(cluster)
        cluster.await_point()
        self.assertEqual(len(store.listed()), 3)

    def test_every_broker_reports_keys_that_one_of_them_ignores(self):
        store = self.folder()
        cluster = self.cluster(3, {})
        cluster.start()
        cluster.topic("first")
        keyed = cluster.brokers[2]
        keyed.kill()
        keyed.config.write_text(keyed.config.read_text() + f"millrace.restore.url={store.location['url']}\n")
        keyed.start()
        self.assertEqual(await_problem(cluster, "empty the data directories")["phase"], "ignored")

    def test_a_restored_cluster_that_keeps_its_keys_takes_a_further_broker(self):
        store = self.folder()
        parent = self.backed_up(store)
        fill(parent)
        parent.await_point()
        parent.kill()

        cluster = self.restoring(store, 4, {"millrace.restore.brokers": 3})
        cluster.launch(without=3)
        until("the voters", lambda: all(broker.is_ready() for broker in cluster.brokers[:3]))
        cluster.millrace("restore", "finish")
        added = cluster.brokers[3]
        added.config.write_text(added.config.read_text().replace("restore.brokers=3", "restore.brokers=4"))
        added.start()
        seen = added.http("ADMIN", "GET", "/v1/restore")
        self.assertEqual((seen["phase"], seen["problem"]), ("finished", None))
        self.assert_filled(cluster)

    def test_a_broker_without_the_keys_waits_for_those_with_them(self):
        store = self.folder()
        parent = self.backed_up(store)
        fill(parent)
        parent.await_point()
        parent.kill()

        cluster = self.restoring(store, 4)
        cluster.launch(without=3)
        await_problem(cluster, "3 of 4")
        keyless = cluster.brokers[3]
        drop_keys(keyless)
        keyless.launch()
        until("the reason in the log", lambda: "is set to restore the cluster" in keyless.log.read_text())
        self.assertFalse(keyless.is_ready())
        cluster.kill()
        cluster.start()
        self.assert_filled(cluster)

    def test_a_broker_that_waits_for_a_restore_ends_when_the_cluster_gets_other_data(self):
        cluster = self.restoring(self.folder(), 4)
        cluster.launch(without=3)
        cluster.kill()
        *voters, keyed = cluster.brokers
        for broker in voters:
            drop_keys(broker)
            broker.launch()
        until("the voters", lambda: all(broker.is_ready() for broker in voters))
        keyed.launch()
        until("the restore to wait", lambda: "the restore waits" in keyed.log.read_text())
        cluster.topic("first")
        until("the end of the broker", lambda: not keyed.is_running())
        self.assertIn("nothing is restored, because", keyed.log.read_text())

    def test_a_wrong_time_and_a_missing_object_serve_nothing_until_they_are_corrected(self):
        store = self.folder()
        parent = self.backed_up(store)
        parent.topic("orders")
        parent.produce("orders", BODIES)
        early = parent.await_point()
        parent.produce("orders", [b"x" * 500_000])
        parent.publish("quorum", BODIES, "quorum")
        parent.await_point()
        parent.kill()

        cluster = self.restoring(store, point={"time_ms": early["time_ms"] - 86_400_000})
        cluster.launch()
        self.assertEqual(await_problem(cluster, "window")["phase"], "preparing")

        def is_explained():
            with self.assertRaises(Refused) as refusal:
                cluster.running().http("ADMIN", "GET", "/readyz")
            return "window" in refusal.exception.args[1]

        until("the reason in /readyz", is_explained)
        self.assertEqual(cluster.running().http("ADMIN", "GET", "/healthz"), b"ok\n")
        self.assertRaises(Refused, cluster.topic, "early")

        largest = max(store.files("objects"), key=lambda file: file.stat().st_size)
        largest.unlink()
        cluster.kill()
        del cluster.settings["millrace.restore.time"]
        cluster.launch()
        await_problem(cluster, largest.name)
        self.assertFalse(cluster.running().is_ready())

        restart(cluster, {"millrace.restore.time": rfc3339(early["time_ms"])})
        self.assertEqual(cluster.values("orders"), BODIES)
        cluster.publish("quorum", [b"first"], "quorum")
        self.assertEqual(cluster.drain("quorum"), [b"first"])

    def halted(self, size, settings=None, parent_size=1):
        """A cluster that cannot finish its restore before the returned function is called."""
        store = self.folder()
        parent = self.backed_up(store, parent_size)
        fill(parent)
        parent.topic("large")
        parent.produce("large", [b"x" * 500_000])
        parent.await_point()
        parent.kill()
        # Only the brokers that get the large topic cannot finish.
        largest = max(store.files("objects"), key=lambda file: file.stat().st_size)
        aside = Path(shutil.copy(largest, self.scratch()))
        largest.write_bytes(largest.read_bytes().replace(b"x" * 1000, b"y" * 1000))

        cluster = self.restoring(store, size, settings)
        cluster.launch()
        self.assertEqual(await_problem(cluster, largest.name)["phase"], "copying")
        return cluster, lambda: aside.rename(largest)

    def test_a_broker_that_returns_with_an_empty_disk_writes_its_replicas_again(self):
        cluster, repair = self.halted(3, parent_size=3)
        lost = cluster.brokers[0]
        lost.kill()
        await_problem(cluster, "broker 0 does not answer")
        shutil.rmtree(lost.data)
        repair()
        lost.start()
        cluster.brokers[1].kill()
        self.assertEqual((cluster.values("orders", 1), cluster.drain("quorum")), (BODIES, BODIES))

    def test_a_restore_goes_on_without_a_lost_broker_which_catches_up_later(self):
        cluster, repair = self.halted(3, {"millrace.restore.absence.ms": 3000}, parent_size=3)
        lost, *others = cluster.brokers
        lost.kill()
        repair()
        until("the other brokers", lambda: all(broker.is_ready() for broker in others))
        self.assert_filled(cluster)
        cluster.produce("orders", [b"new"], partition=1)

        lost.start()
        self.assertIn("its unfinished replicas are removed", lost.log.read_text())
        until("three replicas in sync", lambda: all(len(of["isr"]) == 3 for of in cluster.admin("GET", "topics/orders")["partitions"]))
        until("three members of each shard", lambda: all(len(of["members"]) == 3 for of in cluster.admin("GET", "shards")))
        self.assertEqual(cluster.values("orders", 1), [*BODIES, b"new"])

    def test_a_restore_onto_more_brokers_survives_kills_and_a_replaced_disk(self):
        cluster, repair = self.halted(4)
        cluster.kill()
        shutil.rmtree(cluster.brokers[1].data)
        repair()
        cluster.start()
        self.assert_filled(cluster)
        self.assertEqual(cluster.values("large"), [b"x" * 500_000])
        self.assertEqual(cluster.admin("GET", "health")["offline"]["count"], 0)

    @unittest.skipUnless(IS_SLOW, "needs the S3 server")
    def test_a_restore_waits_for_a_store_that_is_away(self):
        store = self.remote()
        parent = self.backed_up(store)
        fill(parent)
        parent.await_point()
        parent.kill()
        store.proxy.is_away = True
        cluster = self.restoring(store)
        cluster.launch()
        await_problem(cluster, "store")
        store.proxy.is_away = False
        until("the restored broker", cluster.running().is_ready)
        self.assert_filled(cluster)

    def test_the_keys_of_a_dry_run_restore_the_point_that_it_shows(self):
        store = self.folder()
        parent = self.backed_up(store)
        fill(parent)
        parent.await_point()
        command = ("restore", "cluster", store.location["url"])
        self.assertIn("--dry-run", millrace(*command).stderr)
        self.assertRegex(millrace(*command, "--dry-run").stdout, r"(?s)\nquorum queues +1 .*millrace\.restore\.time=.*  restore:\n    from:\n")
        report = json.loads(millrace(*command, "--dry-run", "-o", "json").stdout)
        self.assertEqual({item["kind"]: item["count"] for item in report["items"]}["topics"], 1)
        parent.produce("orders", [b"later"], partition=1)
        parent.await_point()

        cluster = self.cluster(1, report["keys"] | store.settings("millrace.object.store.") | BACKUP)
        cluster.start()
        self.assert_filled(cluster)
        self.assertEqual(status(cluster)["point"], report["point"])
        cluster.await_point()
        self.assertEqual(len(store.listed()), 2)


class Single(Case):
    def test_a_deleted_topic_comes_back_on_every_replica_without_its_open_transaction(self):
        cluster = self.backed_up(self.folder(), 3)
        cluster.topic("orders", 2, {"retention.ms": 3_600_000})
        cluster.produce("orders", BODIES, partition=1)
        producer = cluster.producer({"transactional.id": "open"})
        producer.init_transactions()
        producer.begin_transaction()
        producer.produce("orders", b"uncommitted", partition=1)
        producer.flush()
        owner = {"installation": "east", "namespace": "shop", "name": "orders", "uid": "1", "created": True}
        cluster.admin("POST", "owners", {"object": {"kind": "topic", "name": "orders"}, "expected": None, "owner": owner})
        at = ("--time", rfc3339(cluster.await_point()["time_ms"]))
        cluster.admin("DELETE", "topics/orders")
        cluster.await_point()

        self.assertRaisesRegex(Refused, "has no topic 'orders'", cluster.millrace, "restore", "topic", "orders", "--as", "old")
        plan = job(cluster, "topic", "orders", "--as", "old", *at, "--dry-run")
        self.assertEqual((plan["state"], plan["owner"], plan["left_out"]), ("planned", owner, ["retention.ms"]))
        self.assertEqual(cluster.admin("GET", "restores"), [])
        for _ in range(2):
            self.assertIn("restored topic orders as old", cluster.millrace("restore", "topic", "orders", "--as", "old", *at, "--id", "j"))
        self.assertRaisesRegex(Refused, "overwrites nothing", cluster.millrace, "restore", "topic", "orders", "--as", "old", *at)
        self.assertRegex(cluster.millrace("restore", "status"), r"\nj +topic orders +old +\S+Z +done ")

        cluster.produce("old", [b"new"], partition=1)
        self.assertEqual(cluster.values("old", 1), [*BODIES, b"new"])
        cluster.brokers[cluster.admin("GET", "topics/old")["partitions"][1]["leader"]].kill()
        self.assertEqual(cluster.values("old", 1), [*BODIES, b"new"])

    def test_queues_come_back_in_order_and_no_limit_drops_their_messages(self):
        cluster = self.backed_up(self.folder())
        channel = cluster.channel()
        self.addCleanup(channel.connection.close)
        for kind in ("classic", "quorum", "stream"):
            limit = {"x-max-age": "1h"} if kind == "stream" else {"x-message-ttl": 3_600_000}
            channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind} | limit)
            for body in BODIES:
                channel.basic_publish("", kind, body, pika.BasicProperties(delivery_mode=2))
        for kind in ("classic", "quorum"):
            channel.basic_ack(channel.basic_get(kind)[0].delivery_tag)
            channel.basic_get(kind)
            channel.queue_declare(kind, passive=True)
        cluster.millrace("backup", "create", "friday")
        channel.queue_delete("classic")
        channel.queue_purge("quorum")

        for kind in ("classic", "quorum"):
            done = job(cluster, "queue", kind, "--as", f"{kind}-old", "--backup", "friday")
            self.assertEqual((done["messages"], done["left_out"]), (len(BODIES) - 1, ["x-message-ttl"]))
            self.assertEqual(cluster.admin("GET", f"vhosts/%2F/queues/{kind}-old")["kind"], kind)
            self.assertEqual(cluster.drain(f"{kind}-old"), BODIES[1:])
        cluster.millrace("restore", "queue", "stream", "--as", "stream-old", "--backup", "friday")
        channel.basic_qos(prefetch_count=100)
        deliveries = channel.consume("stream-old", arguments={"x-stream-offset": "first"})
        self.assertEqual([next(deliveries)[2] for _ in BODIES], BODIES)

    def test_a_damaged_object_or_a_full_disk_fails_the_job_and_leaves_nothing(self):
        store = self.folder()
        cluster = self.backed_up(store)
        cluster.topic("orders")
        cluster.publish("classic", [])
        cluster.await_point()
        cluster.produce("orders", [b"x" * 500_000])
        cluster.publish("classic", [b"x" * 500_000])
        at = ("--time", rfc3339(cluster.await_point()["time_ms"]))
        for file in store.files("objects"):
            content = file.read_bytes()
            file.write_bytes(content.replace(b"x" * 1000, b"y" * 1000))

        for kind, name in (("topic", "orders"), ("queue", "classic")):
            self.assertRaisesRegex(Refused, "has failed: .*is damaged", cluster.millrace, "restore", kind, name, "--as", "old", *at)
        restart(cluster, {"millrace.disk.free.limit.bytes": 1 << 50})
        self.assertRaisesRegex(Refused, "enlarge the disks", cluster.millrace, "restore", "topic", "orders", "--as", "old", *at)
        self.assertRaises(Refused, cluster.admin, "GET", "topics/old")
        self.assertRaises(Refused, cluster.admin, "GET", "vhosts/%2F/queues/old")

    def test_a_queue_is_locked_while_it_is_filled_and_is_filled_once_after_a_kill(self):
        store = self.folder()
        cluster = self.backed_up(store)
        cluster.publish("quorum", BODIES, "quorum")
        cluster.await_point()
        # The memory alarm holds the filling after its first messages.
        restart(cluster, {"millrace.queue.memory.bytes": 1})
        for name in ("kept", "cancelled"):
            cluster.millrace("restore", "queue", "quorum", "--as", name, "--id", name, "--no-wait")

        def is_locked(name):
            channel = cluster.channel()
            with channel.connection, self.assertRaises(pika.exceptions.ChannelClosedByBroker) as closed:
                channel.basic_get(name)
            return closed.exception.reply_code == 405

        until("the new queues", lambda: is_locked("kept") and is_locked("cancelled"))
        self.assertIn("is cancelled", cluster.millrace("restore", "cancel", "cancelled"))
        self.assertRaises(Refused, cluster.admin, "GET", "vhosts/%2F/queues/cancelled")
        del cluster.settings["millrace.queue.memory.bytes"]

        # The alarm holds clients' publishes too. So now the filling waits for objects that are empty pipes.
        cluster.kill()
        objects = {file: file.read_bytes() for file in store.files("objects")}
        for file in objects:
            file.unlink()
            os.mkfifo(file)
        cluster.start()
        channel = cluster.channel()
        with channel.connection:
            for _ in range(3):
                self.assertRaises(pika.exceptions.NackError, channel.basic_publish, "", "kept", b"a client's")
            unconfirmed = channel.connection.channel()
            with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "405.*is being restored"):
                unconfirmed.basic_publish("", "kept", b"a client's")
                unconfirmed.basic_qos(prefetch_count=1)
        self.assertRaisesRegex(Refused, "is being restored", cluster.admin, "POST", "vhosts/%2F/queues/kept/replay", {})
        cluster.kill()
        for file, content in objects.items():
            file.unlink()
            file.write_bytes(content)

        cluster.start()
        self.assertEqual(job(cluster, "queue", "quorum", "--as", "kept", "--id", "kept")["state"], "done")
        cluster.channel().basic_publish("", "kept", b"new")
        self.assertEqual(cluster.drain("kept"), [*BODIES, b"new"])
