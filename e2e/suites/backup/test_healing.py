"""The cluster finds what its store has lost, and uploads it again from the brokers."""

import functools
import json
import os

from lib.api import Refused
from lib.case import BACKUP
from lib.servers.stores import Store
from lib.tiers import PROMPT, TIERED, Tiering, Topic, holders, take, value
from lib.wait import until
from lib.wire import kafka as wire

# A store is verified once in 48 intervals, so only a request starts a verification.
RARELY = {"millrace.backup.interval.ms": 3_600_000}
MANIFEST = b"MRMF"


class Unshared(Tiering):
    def test_brokers_with_another_folder_are_named_and_keep_their_records(self):
        cluster = self.cluster(3, Store("file:///proc/self/cwd/store").settings("millrace.object.store.") | PROMPT | BACKUP)
        hosts = [self.scratch() for _ in cluster.brokers]
        for broker, host in zip(cluster.brokers, hosts, strict=True):
            (host / "store").mkdir()
            broker.before_exec = functools.partial(os.chdir, host)
        cluster.start()
        topics = [Topic(cluster, f"events-{first}").create(TIERED, [first, (first + 1) % 3, (first + 2) % 3]) for first in range(3)]
        for topic in topics:
            topic.write(0, 10)
        cluster.millrace("backup", "create", "unsafe")

        def is_reported(status):
            return status["state"] == "partial" and all("see different objects" in (of["problem"] or "") for of in (status, status["tiering"]))

        status = cluster.await_status("the brokers with another store", is_reported)
        self.assertEqual([backup["state"] for backup in status["backups"]], ["pending"])
        # Only the controller's uploads count.
        (tiered,) = until("a tiered topic", lambda: [topic for topic in topics if topic.offset(wire.EARLIEST_LOCAL) == 10])
        controller = tiered.leader()
        until("the deletion", lambda: not holders(tiered.segments(controller), value(0)))
        deleted = [(broker.node, topic.name) for broker in cluster.brokers for topic in topics if not holders(topic.segments(broker), value(0))]
        self.assertEqual(deleted, [(controller.node, tiered.name)])

        shared = hosts[controller.node] / "store"
        for host in set(hosts) - {shared.parent}:
            (host / "store").rename(host / "unmounted")
            (host / "store").symlink_to(shared)
        cluster.await_status("the named backup", lambda status: status["backups"][0]["state"] == "ready" and not status["tiering"]["problem"])
        for topic in topics:
            topic.await_tiered()
            self.assertEqual(topic.read(), list(range(10)))


class Tiers(Tiering):
    def partly_local(self):
        """A topic whose 330 records are in one slab. The broker still has those from `self.start` on."""
        self.store = self.folder()
        kept = TIERED | {"local.retention.ms": -2, "segment.ms": 3_600_000, "segment.bytes": 1 << 20}
        self.topic = topic = Topic(self.tiering(self.store, settings=BACKUP | RARELY)).create(kept)
        for first in range(0, 330, 10):
            topic.write(first, first + 10)
        # The slab that an expired segment asks for also has the later records.
        topic.configure(kept | {"local.retention.bytes": 2_000_000})
        self.start = until("the first deletion", lambda: topic.offset(wire.EARLIEST_LOCAL))
        self.assertTrue(self.start < 329 == topic.offset(wire.LATEST_TIERED))
        return topic

    def check_upload(self):
        topic = self.topic
        topic.await_tiered()
        with topic.consumer(self.start) as consumer:
            self.assertEqual(take(consumer, 330 - self.start), list(range(self.start, 330)))

    def check_lost_store(self):
        """The broker keeps its records, and the advice gives up only the others."""
        topic, cluster = self.topic, self.topic.cluster
        topic.configure(TIERED)
        status = cluster.await_status("the loss", lambda status: "delete the" in (status["tiering"]["problem"] or ""))
        self.assertRegex(status["tiering"]["problem"], f"offset {self.start}$")
        self.assertEqual(topic.offset(wire.EARLIEST_LOCAL), self.start)
        cluster.millrace("topic", "trim", topic.name, "--before", self.start)
        self.check_upload()
        cluster.await_status("the end of the problem", lambda status: not status["tiering"]["problem"] and not status["tiering"]["inherited_partitions"])

    def empty_store(self):
        (self.store.path / self.topic.cluster.status()["timeline"]).rename(self.scratch() / "gone")

    def test_changed_content_is_uploaded_again_before_the_deletion(self):
        topic = self.partly_local()
        for file in holders(self.store.files("objects"), value(329)):
            file.write_bytes(file.read_bytes().replace(value(329), b"9" + value(329)[1:]))
        topic.configure(TIERED)
        self.check_upload()

    def test_an_emptied_store_gets_the_local_records_again(self):
        self.partly_local()
        self.empty_store()
        self.check_lost_store()

    def test_a_new_timeline_gets_the_local_records_that_the_old_one_has_lost(self):
        cluster = self.partly_local().cluster
        self.empty_store()
        cluster.millrace("backup", "new-timeline")
        self.check_lost_store()
        cluster.millrace("backup", "create", "healed", "--wait")
        cluster.kill()
        self.assertEqual(Topic(self.restored(self.store, backup="healed")).read(), list(range(self.start, 330)))

    def test_a_manifest_and_a_footer_are_rebuilt_from_the_slabs(self):
        store = self.folder()
        topic = self.tiered(store, count=30)
        for first in (30, 60):
            topic.write(first, first + 30)
            topic.await_tiered()
        (slab,) = holders(store.files("objects"), value(30))
        for files in (holders(store.files("objects"), MANIFEST), [slab]):
            topic.cluster.kill()
            for file in files:
                file.write_bytes(file.read_bytes()[:-1])
            topic.cluster.start()
            with topic.consumer(0) as consumer:
                self.assertEqual(take(consumer, 90), list(range(90)))
            topic.cluster.await_status("the end of the problem", lambda status: not status["tiering"]["problem"])
        topic.write(90, 100)
        self.assertEqual(topic.await_tiered(), 100)

    def test_a_missing_slab_is_reported_without_a_reader(self):
        store = self.folder()
        topic = self.tiered(store, 3, has_backup=True, count=10)
        for file in holders(store.files("objects"), value(0)):
            file.unlink()
        topic.cluster.millrace("backup", "create", "unsafe")
        status = topic.cluster.await_status("the loss", lambda status: status["state"] == "failing" and "is missing" in (status["tiering"]["problem"] or ""))
        self.assertEqual([backup["state"] for backup in status["backups"]], ["pending"])
        topic.cluster.millrace("topic", "trim", topic.name, "--before", 10)
        topic.cluster.await_status("the named backup", lambda status: (status["state"], status["backups"][0]["state"]) == ("current", "ready"))


class AbsentLeader(Tiering):
    def test_a_damaged_log_without_a_leader_is_not_made_empty(self):
        store = self.folder()
        cluster = self.backed_up(store, 3, RARELY)
        home = (cluster.answer("cluster")["controller"] + 1) % 3
        topic = Topic(cluster).create({}, [home])
        for first in (0, 5):
            topic.write(first, first + 5)
            cluster.millrace("backup", "create", f"up-to-{first}", "--wait")
        standby = self.restored(store, settings={"millrace.restore.follow": "true"})
        cluster.kill(home)
        for file in holders(store.files("objects"), value(7)):
            file.unlink()
        cluster.millrace("backup", "create", "later")
        status = cluster.await_status("a point without the leader", lambda status: status["newest"] != status["newest_whole"])
        self.assertEqual((status["state"], status["behind"]), ("failing", ["partition events-0"]))
        until("the standby's step", lambda: standby.restore_status()["point"]["number"] >= status["newest"]["number"])
        standby.millrace("restore", "fail-over")
        self.assertEqual(Topic(standby).read(), list(range(10)))

        cluster.start(home)
        cluster.await_status("the named backup", lambda status: any((one["name"], one["state"]) == ("later", "ready") for one in status["backups"]))
        self.assertEqual(Topic(self.restored(store, backup="later")).read(), list(range(10)))


class Points(Tiering):
    def start(self, settings):
        self.store = self.folder()
        self.running = self.backed_up(self.store, settings=settings)
        self.running.topic("orders")
        self.running.produce("orders", [value(0)])
        self.running.publish("classic", [value(0)])
        self.running.publish("quorum", [value(0)], "quorum")
        self.name("first")
        self.parcels = holders(self.store.files("objects"), value(0))

    def name(self, name):
        return json.loads(self.running.millrace("backup", "create", name, "--wait", "-o", "json"))["point"]

    def check_restore(self, **at):
        self.assertRegex(self.running.millrace("backup", "status"), "verified .*\nlast damage .*the object")
        self.running.kill()
        restored = self.restored(self.store, **at)
        self.assertEqual([restored.values("orders"), restored.drain("classic"), restored.drain("quorum")], [[value(0)]] * 3)

    def await_repair(self):
        def is_repaired(status):
            return status["state"] == "current" and status.get("verified_ms", 0) > status.get("last_damage_ms", float("inf"))

        return self.running.await_status("the new upload", is_repaired)

    def test_a_missing_parcel_is_found_in_the_background(self):
        self.start({})
        for file in self.parcels:
            file.unlink()
        self.assertIn("is missing", self.await_repair()["last_damage"])
        self.check_restore()

    def test_lost_points_are_replaced_while_the_controller_runs_and_after_its_start(self):
        self.start({})
        for is_killed in (False, True):
            self.running.await_point()
            self.running.await_point()
            if is_killed:
                self.running.kill()
            for file in self.store.files("points")[:-2]:
                file.unlink()
            if is_killed:
                self.running.start()
            self.await_repair()
        self.check_restore()

    def test_an_overwritten_parcel_is_found_before_a_backup_is_named(self):
        self.start(RARELY)
        for file in self.parcels:
            file.write_bytes(file.read_bytes().replace(value(0), value(1)))
        self.name("second")
        self.check_restore(backup="second")

    def test_a_named_backup_is_ready_only_with_its_objects(self):
        self.start(RARELY)
        for file in self.parcels:
            file.unlink()
        self.name("second")
        self.check_restore(backup="second")

    def test_damage_that_a_restore_meets_is_uploaded_again(self):
        self.start(RARELY)
        for file in self.parcels:
            file.write_bytes(file.read_bytes().replace(value(0), value(1)))
        self.assertRaisesRegex(Refused, "is damaged", self.running.millrace, "restore", "topic", "orders", "--as", "old", "--backup", "first")
        self.await_repair()
        self.check_restore()
