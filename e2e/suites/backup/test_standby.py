"""A standby that follows a folder: promotion, fail-over and failback, and its own faults."""

import contextlib
import itertools
import json
import os
import re
import shutil
import threading
import time

import pika
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from lib.api import Refused
from lib.case import BACKUP, Case
from lib.wait import DEADLINE_S, IS_SLOW, UNAVAILABLE, until

MIB = 1 << 20
KINDS = ("classic", "quorum")
PERSISTENT = pika.BasicProperties(delivery_mode=2)
OWN, FROM = "millrace.object.store.", "millrace.restore."
FOLLOW = {"millrace.restore.follow": "true"}


def numbered(count, first=0, size=0):
    return [b"%d:" % number + os.urandom(size) for number in range(first, first + count)]


def verb(cluster, *words):
    return json.loads(cluster.millrace("restore", *words, "-o", "json"))


def await_restore(cluster, what, holds):
    try:
        return until(what, lambda: holds(status := cluster.restore_status()) and status)
    except AssertionError as error:
        error.add_note(json.dumps(cluster.restore_status()))
        raise


def catch_up(standby, primary):
    """Returns when the standby has applied everything that the primary has acknowledged."""
    time_ms = primary.await_point()["time_ms"]
    return await_restore(standby, "the point", lambda of: of["phase"] == "following" and of["point"]["time_ms"] >= time_ms and not of["problem"])


def await_ready(cluster):
    for broker in cluster.brokers:
        until(f"broker {broker.node}", lambda broker=broker: not broker.is_running() or broker.is_ready())


def serves(broker):
    """A standby is ready too, so the probe does not tell."""
    with contextlib.suppress(OSError, Refused):
        return broker.http("ADMIN", "GET", "/v1/topics") and broker.is_ready()


def restart(cluster, settings):
    cluster.kill()
    cluster.settings |= settings
    cluster.launch()


def metric(broker, name):
    found = re.search(rf"^{name} (\S+)$", broker.http("ADMIN", "GET", "/metrics").decode(), re.MULTILINE)
    return found and float(found[1])


def segments(cluster):
    """The identity of each segment file. A log that is copied again has other files."""
    return {(file, file.stat().st_ino) for broker in cluster.brokers for file in broker.data.glob("partitions/*/*.log")}


def event(number):
    envelope = {"contractVersion": 1, "id": f"e{number}", "source": "shop", "type": "paid", "data": {"schemaVersion": 1}}
    return json.dumps(envelope).encode()


def consume(cluster, queue):
    """Gets and acknowledges all ready messages."""
    channel, bodies = cluster.channel(), []
    with channel.connection:
        while (got := channel.basic_get(queue))[0]:
            channel.basic_ack(got[0].delivery_tag)
            bodies.append(got[2])
        # The answer comes behind the acknowledgements.
        channel.queue_declare(queue, passive=True)
    return bodies


class Load:
    """Writes to the topic `orders` and to both kinds of queue until it is stopped, and notes each acknowledgement with its time."""

    def __init__(self, cluster):
        cluster.topic("orders")
        for kind in KINDS:
            cluster.publish(kind, [], kind)
        self.cluster, self.stopping = cluster, threading.Event()
        self.acknowledged = {name: {} for name in ("orders", *KINDS)}
        self.threads = [threading.Thread(target=self.produce), *(threading.Thread(target=self.publish, args=[kind]) for kind in KINDS)]
        for thread in self.threads:
            thread.start()

    def produce(self):
        producer = self.cluster.producer({"enable.idempotence": False, "acks": 1})

        def note(error, record):
            if not error:
                self.acknowledged["orders"][record.value()] = time.time()

        for number in itertools.takewhile(lambda _: not self.stopping.is_set(), itertools.count()):
            producer.produce("orders", b"%d" % number, on_delivery=note)
            producer.flush(0.05)
        producer.purge()

    def publish(self, queue):
        with contextlib.suppress(pika.exceptions.AMQPError):
            channel = self.cluster.channel()
            for number in itertools.takewhile(lambda _: not self.stopping.is_set(), itertools.count()):
                channel.basic_publish("", queue, b"%d" % number, PERSISTENT)
                self.acknowledged[queue][b"%d" % number] = time.time()
                self.stopping.wait(0.02)

    def await_more(self, count=10):
        before = {name: len(bodies) for name, bodies in self.acknowledged.items()}
        until("more writes", lambda: all(len(bodies) >= before[name] + count for name, bodies in self.acknowledged.items()))

    def stop(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def lost_in(self, cluster):
        """The time of each acknowledgement whose write the cluster lacks."""
        found = {"orders": set(cluster.values("orders"))} | {kind: set(cluster.drain(kind)) for kind in KINDS}
        return [at for name, bodies in self.acknowledged.items() for body, at in bodies.items() if body not in found[name]]


class StandbyCase(Case):
    def standby(self, store, size=1, settings=None):
        return self.restored(store, size, FOLLOW | (settings or {}))

    def load(self, cluster):
        load = Load(cluster)
        self.addCleanup(load.stop)
        return load

    def assert_same(self, found, expected):
        self.assertEqual([value[:8] for value in found], [value[:8] for value in expected])
        self.assertTrue(found == expected)


class Switching(StandbyCase):
    def test_a_promotion_under_load_loses_nothing_and_the_roles_change_back(self):
        east_store, west_store = self.folder(), self.folder()
        # A leader that is fenced on a busy machine would lose writes with acks=1 before the handover.
        east = self.backed_up(east_store, 3 if IS_SLOW else 1, {"millrace.peer.suspect.ms": 3000})
        load = self.load(east)
        west = self.standby(east_store, 1, west_store.settings(OWN) | BACKUP)
        catch_up(west, east)
        self.assertIsNotNone(metric(west.running(), "millrace_standby_lag_seconds"))
        with self.assertRaisesRegex(Refused, "restore hand-over"):
            verb(west, "promote")
        with contextlib.closing(Consumer(east.kafka | {"group.id": "billing"})) as consumer:
            consumer.commit(offsets=[TopicPartition("orders", 0, 7)], asynchronous=False)
        east.publish("settled", numbered(5), "quorum")
        consume(east, "settled")
        load.await_more()

        self.assertEqual(verb(east, "hand-over")["phase"], "final")
        promoted = verb(west, "promote")
        load.stop()
        self.assertEqual((promoted["phase"], promoted["lag_seconds"]), ("finished", 0))
        self.assertEqual(load.lost_in(west), [])
        self.assertEqual(west.drain("settled"), [])
        with contextlib.closing(Consumer(west.kafka | {"group.id": "billing"})) as consumer:
            self.assertEqual(consumer.committed([TopicPartition("orders", 0)], timeout=DEADLINE_S)[0].offset, 7)
        self.assertIsNone(metric(west.running(), "millrace_standby_lag_seconds"))

        west.publish("quorum", [b"west"], "quorum")
        restart(east, west_store.settings(FROM) | FOLLOW)
        catch_up(east, west)
        orders = west.values("orders")
        verb(west, "hand-over")
        verb(east, "promote")
        for broker in east.brokers:
            until(f"the topics on broker {broker.node}", lambda broker=broker: serves(broker))
        self.assertEqual((east.values("orders"), east.drain("quorum"), east.drain("classic")), (orders, [b"west"], []))
        # West still has the keys with which it followed.
        east.produce("orders", [b"east"])
        catch_up(west, east)
        east.kill()
        verb(west, "fail-over")
        self.assertEqual(west.values("orders"), [*orders, b"east"])

    def test_the_roles_change_back_with_an_idle_tiered_topic(self):
        east_store, west_store = self.folder(), self.folder()
        east = self.backed_up(east_store, 1, {"log.retention.check.interval.ms": 200})
        east.topic("tiered", 1, {"remote.storage.enable": "true", "local.retention.ms": 1, "segment.bytes": MIB})
        records = numbered(40, 0, 100_000)
        east.produce("tiered", records)
        east.await_status("slabs", lambda of: of["tiering"]["bytes"] >= 2 * MIB)
        west = self.standby(east_store, 1, west_store.settings(OWN) | BACKUP)
        catch_up(west, east)
        verb(east, "hand-over")
        verb(west, "promote")

        restart(east, west_store.settings(FROM) | FOLLOW)
        catch_up(east, west)
        verb(west, "hand-over")
        verb(east, "promote")
        until("the topics", lambda: serves(east.running()))
        self.assert_same(east.values("tiered"), records)

    def test_a_handover_survives_a_restart_and_is_undone(self):
        store = self.folder()
        primary = self.backed_up(store)
        primary.topic("orders")
        standby = self.standby(store)
        verb(primary, "hand-over")
        await_restore(standby, "the final point", lambda of: "loses nothing" in of["message"])
        restart(primary, {})
        await_ready(primary)
        self.assertEqual(primary.admin("GET", "handover")["phase"], "final")
        self.assertIn("handover: the cluster has handed over at", primary.millrace("restore", "status"))
        self.assertEqual(set(verb(primary, "status")), {"cluster", "jobs"})
        with self.assertRaises(pika.exceptions.AMQPError):
            primary.channel()
        with self.assertRaises(OSError):
            primary.running().http("REGISTRY", "GET", "/subjects")
        with self.assertRaisesRegex(Refused, "handed over"):
            primary.topic("later")

        self.assertEqual(verb(primary, "hand-over", "--cancel")["phase"], "none")
        self.assertNotIn("handover", primary.millrace("restore", "status"))
        primary.produce("orders", [b"later"])
        with self.assertRaisesRegex(Refused, "no final point"):
            verb(standby, "promote")
        self.assertEqual(catch_up(standby, primary)["phase"], "following")

    def test_a_fail_over_without_the_store_loses_no_more_than_its_lag(self):
        east_store, west_store = self.folder(), self.folder()
        east = self.backed_up(east_store)
        load = self.load(east)
        west = self.standby(east_store, 1, west_store.settings(OWN) | BACKUP)
        catch_up(west, east)
        load.await_more()
        applied = catch_up(west, east)["point"]
        east.kill()
        load.stop()
        hidden = east_store.path.rename(self.scratch() / "hidden")
        restart(west, {})
        await_ready(west)

        ordered_at = time.time()
        started = verb(west, "fail-over")
        self.assertEqual(started["phase"], "finished")
        self.assertGreaterEqual(started["point"]["number"], applied["number"])
        point_at = started["point"]["time_ms"] / 1000
        self.assertGreaterEqual(started["lag_seconds"], ordered_at - point_at - 0.001)
        self.assertEqual([at for at in load.lost_in(west) if at < point_at - 0.001], [])
        self.assertEqual(verb(west, "fail-over")["point"], started["point"])

        # The writes that only east has stay in its own timeline.
        hidden.rename(east_store.path)
        east.start()
        east.produce("orders", [b"only east"])
        restart(east, west_store.settings(FROM) | FOLLOW)
        catch_up(east, west)
        self.assertEqual(self.restored(east_store).values("orders")[-1], b"only east")

    def test_the_standby_of_a_held_primary_starts_held(self):
        first_store, east_store = self.folder(), self.folder()
        first = self.backed_up(first_store)
        first.topic("orders")
        first.await_point()
        first.kill()
        east = self.restored(first_store, 1, east_store.settings(OWN) | BACKUP)
        west = self.standby(east_store)
        catch_up(west, east)
        self.assertEqual(verb(west, "fail-over")["phase"], "held")
        self.assertEqual(verb(west, "finish")["phase"], "finished")

    def test_a_cluster_keeps_data_that_no_store_has_unless_it_is_told(self):
        east_store, west_store, other = self.folder(), self.folder(), self.folder()
        east = self.backed_up(east_store, 1, {"millrace.backup.exclude": "logs"})
        east.topic("logs")
        east.produce("logs", [b"excluded"])
        west = self.standby(east_store, 1, west_store.settings(OWN) | BACKUP)
        catch_up(west, east)
        verb(west, "fail-over")
        west.produce("logs", [b"west"])
        self.assertEqual([record.offset() for record in west.read("logs")], [1])
        west.await_point()

        told = {"millrace.restore.discard": "true"}
        for settings, cause in (
            (other.settings(FROM) | FOLLOW | told, "no cluster that has taken over"),
            (west_store.settings(FROM) | {"millrace.restore.discard": "false"}, "millrace.restore.discard"),
        ):
            restart(east, settings)
            await_restore(east, cause, lambda of, cause=cause: cause in (of["problem"] or ""))
            self.assertEqual(east.values("logs"), [b"excluded"])
        restart(east, told)
        catch_up(east, west)


class Following(StandbyCase):
    def test_each_kind_of_object_follows_point_by_point(self):
        store = self.folder()
        primary = self.backed_up(store)
        for topic in ("orders", "deleted", "trimmed"):
            primary.topic(topic)
            primary.produce(topic, numbered(3))
        orders, queued = primary.values("orders"), {kind: numbered(3) for kind in KINDS}
        for kind in KINDS:
            primary.publish(kind, queued[kind], kind)
            primary.publish(f"deleted-{kind}", numbered(3), kind)
        primary.publish("projection", [], "quorum")
        consumers = [{"name": "projection", "accepts": [1], "queue": "projection"}]
        primary.admin("PUT", "contracts/payments", {"optional": ["subject", "occurredAt"], "consumers": consumers})
        standby = self.standby(store)
        catch_up(standby, primary)
        files = segments(standby)

        for turn in range(1, 4):
            orders += numbered(3, 3 * turn)
            primary.produce("orders", orders[-3:])
            for kind in KINDS:
                queued[kind] += numbered(3, 3 * turn)
                primary.publish(kind, queued[kind][-3:], kind)
                channel = primary.channel()
                with channel.connection:
                    self.assertEqual(channel.basic_get(kind, auto_ack=True)[2], queued[kind].pop(0))
            primary.publish("projection", [event(turn)], "quorum")
            consume(primary, "projection")
            catch_up(standby, primary)
        self.assertLessEqual(files, segments(standby))

        producer = primary.producer({"transactional.id": "open"})
        producer.init_transactions(DEADLINE_S)
        producer.begin_transaction()
        producer.produce("orders", b"undecided")
        producer.flush(DEADLINE_S)
        primary.millrace("topic", "delete", "deleted")
        primary.millrace("topic", "trim", "trimmed", "--before", 2)
        for kind in KINDS:
            primary.millrace("queue", "delete", f"deleted-{kind}")
        primary.topic("new", 2)
        primary.produce("new", [b"new"], partition=1)
        primary.admin("PUT", "users/app", {"password": "a secret", "grants": {"permissions": {"/": dict.fromkeys(("configure", "write", "read"), ".*")}}})
        catch_up(standby, primary)
        primary.kill()

        verb(standby, "fail-over")
        standby.produce("orders", [b"later"])
        until("the abort", lambda: standby.values("orders") == [*orders, b"later"])
        self.assertEqual({kind: standby.drain(kind) for kind in KINDS}, queued)
        self.assertEqual([record.offset() for record in standby.read("trimmed")], [2])
        self.assertEqual(standby.values("new", 1), [b"new"])
        self.assertNotIn("deleted", standby.millrace("topic", "list") + standby.millrace("queue", "list"))
        standby.publish("projection", [event(3), event(4)], "quorum")
        self.assertEqual(consume(standby, "projection"), [event(4)])
        standby.channel(credentials=pika.PlainCredentials("app", "a secret")).connection.close()
        self.assertFalse((standby.running().data / "standby").exists())

    def test_new_bases_slabs_and_a_new_timeline_are_followed(self):
        store = self.folder()
        primary = self.backed_up(store, 1, {"log.retention.check.interval.ms": 200})
        primary.topic("orders")
        primary.topic("tiered", 1, {"remote.storage.enable": "true", "local.retention.ms": 1, "segment.bytes": MIB})
        orders, tiered, queued = numbered(3), numbered(3), numbered(3)
        primary.produce("orders", orders)
        primary.produce("tiered", tiered)
        primary.publish("quorum", queued, "quorum")
        standby = self.standby(store, 1, self.folder().settings(OWN))
        catch_up(standby, primary)
        spools = set(standby.running().data.glob("standby/spools/*"))

        tiered += numbered(40, 3, 100_000)
        primary.produce("tiered", tiered[3:])
        queued += numbered(18, 3, MIB)
        primary.publish("quorum", queued[3:], "quorum")
        primary.await_status("slabs", lambda of: of["tiering"]["bytes"] >= 2 * MIB)
        until("the shard's base", lambda: any(not spool.exists() for spool in spools))
        tiered.append(b"tail")
        primary.produce("tiered", tiered[-1:])
        before = catch_up(standby, primary)["point"]["timeline"]

        files = {file for file in segments(standby) if primary.admin("GET", "topics/orders")["id"] in str(file[0])}
        primary.millrace("backup", "new-timeline")
        orders += numbered(3, 3)
        primary.produce("orders", orders[3:])
        self.assertNotEqual(catch_up(standby, primary)["point"]["timeline"], before)
        self.assertLessEqual(files, segments(standby))
        primary.kill()

        verb(standby, "fail-over")
        self.assert_same(standby.values("orders"), orders)
        self.assert_same(standby.values("tiered"), tiered)
        self.assert_same(standby.drain("quorum"), queued)

    def test_an_unclean_election_does_not_mix_histories(self):
        store = self.folder()
        primary = self.backed_up(store, 3)
        admin = AdminClient(primary.kafka)
        topic = NewTopic("orders", 1, replica_assignment=[[1, 2]], config={"unclean.leader.election.enable": "true", "min.insync.replicas": "1"})
        admin.create_topics([topic])["orders"].result()
        primary.produce("orders", [b"common"])
        primary.brokers[2].stop()
        until("the follower's departure", lambda: admin.list_topics("orders", DEADLINE_S).topics["orders"].partitions[0].isrs == [1])
        primary.produce("orders", [b"lost"] * 2)
        standby = self.standby(store)
        catch_up(standby, primary)
        # The standby next sees a log that is longer than its own.
        standby.kill()
        primary.brokers[1].kill()
        primary.brokers[2].start()
        primary.produce("orders", [b"new"] * 3)
        primary.await_point()
        primary.kill()

        standby.start()
        verb(standby, "fail-over")
        self.assertEqual(standby.values("orders"), [b"common"] + [b"new"] * 3)

    def test_brokers_restart_lose_a_disk_and_stay_away(self):
        store = self.folder()
        primary = self.backed_up(store)
        load = self.load(primary)
        for number in range(3):
            primary.publish(f"queue-{number}", [b"%d" % number])
        standby = self.standby(store, 3)
        catch_up(standby, primary)
        files = segments(standby)
        standby.brokers[1].kill()
        load.await_more()
        standby.brokers[1].start()
        catch_up(standby, primary)
        self.assertLessEqual(files, segments(standby))

        standby.brokers[2].kill()
        shutil.rmtree(standby.brokers[2].data)
        standby.brokers[2].start()
        catch_up(standby, primary)
        standby.brokers[1].kill()
        for spool in standby.brokers[1].data.glob("standby/spools/*"):
            spool.write_bytes(bytes(spool.stat().st_size))
        standby.brokers[1].start()
        load.stop()
        catch_up(standby, primary)
        primary.kill()

        standby.brokers[0].kill()
        verb(standby, "fail-over")
        await_ready(standby)
        self.assertEqual(load.lost_in(standby), [])
        self.assertEqual([standby.drain(f"queue-{number}") for number in range(3)], [[b"0"], [b"1"], [b"2"]])
        standby.brokers[0].start()
        standby.produce("orders", [b"later"])

    def test_a_standby_whose_point_is_deleted_goes_on_and_never_writes_to_the_store(self):
        store = self.folder()
        primary = self.backed_up(store)
        primary.topic("orders")
        primary.produce("orders", [b"first"])
        standby = self.standby(store)
        old = catch_up(standby, primary)["point"]["timeline"]
        standby.kill()
        primary.millrace("backup", "new-timeline")
        primary.produce("orders", [b"second"])
        primary.await_point()
        primary.kill()
        shutil.rmtree(store.path / old)

        files = set(store.path.rglob("*"))
        standby.start()
        verb(standby, "fail-over")
        self.assertEqual(standby.values("orders"), [b"first", b"second"])
        self.assertEqual(set(store.path.rglob("*")), files)

    def test_a_repeated_order_does_not_delay_the_fail_over_before_a_damaged_point(self):
        store, lost = self.folder(), os.urandom(1000).hex().encode()
        primary = self.backed_up(store)
        primary.topic("orders")
        primary.produce("orders", [b"first"])
        standby = self.standby(store)
        catch_up(standby, primary)
        standby.kill()
        # Each fetch takes a while before it meets the damage.
        primary.produce("orders", [*numbered(40, size=MIB // 2), lost])
        primary.await_point()
        primary.kill()
        for file in store.files("objects"):
            file.write_bytes(file.read_bytes().replace(lost, lost[::-1]))

        standby.start()
        await_restore(standby, "the damage", lambda of: "is damaged" in (of["problem"] or ""))
        # The operator repeats its order in each reconcile.
        order = ("ADMIN", "POST", "/v1/standby/fail-over")
        until("the start", lambda: standby.brokers[0].http(*order)["phase"] == "finished", despite=UNAVAILABLE)
        self.assertEqual(standby.values("orders"), [b"first"])
