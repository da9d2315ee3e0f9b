"""What does not depend on the kind of store: damage, named backups, deletion, and a copy of a cluster."""

import json
import shutil
import uuid

from lib.api import Refused
from lib.case import Case
from lib.wait import until

# The metadata get a new base after 720 points. Until then every point needs the first one.
POINTS_UNTIL_DELETION_MAX = 2000


def states(report):
    """The state of each point in the output of `verify`."""
    return {number: run["state"] for run in report["points"] for number in range(run["first"], run["last"] + 1)}


class Damage(Case):
    def setUp(self):
        self.store = self.folder()
        cluster = self.backed_up(self.store)
        cluster.topic("orders")
        cluster.produce("orders", [b"early"])
        self.early = cluster.await_point()
        cluster.produce("orders", [b"the late record"])
        self.late = cluster.await_point()
        cluster.kill()
        (self.parcel,) = (file for file in self.store.files("objects") if b"the late record" in file.read_bytes())

    def check(self, file, finding):
        """`verify` and a restore both name the file, and the point before it can be restored."""
        name = str(file.relative_to(self.store.path))
        table, data = self.store.command("verify"), self.store.command("verify", "-o", "json")
        self.assertEqual((table.returncode, data.returncode), (1, 1))
        self.assertRegex(table.stdout, f"{name} +{finding}")
        self.assertIn("1 missing or damaged object;", table.stderr)
        (report,) = json.loads(data.stdout)["timelines"]
        self.assertEqual([damage["object"] for damage in report["damage"]], [name])
        self.assertEqual([states(report)[point["number"]] for point in (self.early, self.late)], ["restorable", "damaged"])
        self.assertEqual(self.restored(self.store, point=self.early).values("orders"), [b"early"])

        stuck = self.restoring(self.store, point=self.late)
        stuck.launch()
        until("the restore's problem", lambda: name in (stuck.restore_status()["problem"] or ""))
        self.assertFalse(stuck.brokers[0].is_ready())
        return stuck

    def test_a_missing_object_is_named_and_the_restore_goes_on_when_it_is_back(self):
        aside = self.parcel.rename(self.scratch() / "parcel")
        stuck = self.check(self.parcel, "missing")
        shutil.move(aside, self.parcel)
        until("the restore", stuck.brokers[0].is_ready)
        self.assertEqual(stuck.values("orders"), [b"early", b"the late record"])
        self.store.verify()

    def test_a_changed_byte_is_named(self):
        self.parcel.write_bytes(self.parcel.read_bytes().replace(b"the late record", b"the fake record"))
        self.check(self.parcel, "damaged")

    def test_a_point_that_is_cut_short_is_named(self):
        (point,) = (file for file in self.store.files("points") if int(file.name) == self.late["number"] - 1)
        point.write_bytes(point.read_bytes()[:-1])
        self.check(point, "damaged")


class Live(Case):
    def test_an_emptied_store_is_reported_until_a_new_timeline_begins(self):
        store = self.folder()
        cluster = self.backed_up(store)
        cluster.topic("orders")
        cluster.produce("orders", [b"kept"])
        cluster.await_point()
        (timeline,) = store.path.iterdir()
        timeline.rename(self.scratch() / "gone")
        status = cluster.await_status("the loss", lambda status: status["state"] == "failing")
        self.assertRegex(status["problem"], f"{timeline.name}/points/.* is missing.*new-timeline")

        cluster.millrace("backup", "new-timeline")
        cluster.await_status("a new timeline", lambda status: status["timeline"] not in (None, timeline.name))
        cluster.await_point()
        cluster.kill()
        shutil.rmtree(timeline, ignore_errors=True)
        self.assertEqual(self.restored(store).values("orders"), [b"kept"])

    def test_a_named_backup_has_what_was_written_before_it(self):
        store = self.folder()
        cluster = self.backed_up(store, settings={"millrace.backup.interval.ms": 3_600_000})
        cluster.topic("orders")
        cluster.produce("orders", [b"before"])
        first = json.loads(cluster.millrace("backup", "create", "release-1", "--keep", "90d", "--wait", "-o", "json"))
        self.assertEqual((first["state"], first["keep_until_ms"] - first["point"]["time_ms"]), ("ready", 90 * 86_400_000))
        cluster.produce("orders", [b"after"])
        cluster.millrace("backup", "create", "release-2", "--wait")
        with self.assertRaisesRegex(Refused, f"exists with point {first['point']['number']} of .*; delete it"):
            cluster.millrace("backup", "create", "release-1", "--wait")
        self.assertEqual(cluster.admin("GET", "backups/release-1"), first)
        cluster.kill()

        (report,) = store.verify()["timelines"]
        self.assertEqual([(backup["name"], backup["state"]) for backup in report["backups"]], [("release-1", "restorable"), ("release-2", "restorable")])
        self.assertEqual(self.restored(store, backup="release-1").values("orders"), [b"before"])
        self.assertEqual(self.restored(store, backup="release-2").values("orders"), [b"before", b"after"])
        unknown = self.restoring(store, backup="release-3")
        unknown.launch()
        until("the refusal", lambda: "release-1, release-2" in (unknown.restore_status()["problem"] or ""))

    def test_what_has_left_a_short_window_is_deleted_unless_it_is_named(self):
        store = self.folder()
        short = {"millrace.backup.interval.ms": 100, "millrace.backup.window.ms": 2000, "millrace.backup.deletion.grace.ms": 1000}
        cluster = self.backed_up(store, settings=short)
        cluster.topic("orders")
        cluster.produce("orders", [b"named"])
        named = json.loads(cluster.millrace("backup", "create", "kept", "--wait", "-o", "json"))
        cluster.produce("orders", [b"later"])
        later = cluster.await_point()
        folder = store.path / named["timeline"]
        orphan, foreign = folder / "objects" / f"{1:013}-{uuid.uuid4().hex}", folder / "objects" / "notes.txt"
        orphan.write_text("an upload that no point has named")
        foreign.write_text("somebody else's")
        until("the deletion of the orphan", lambda: not orphan.exists())

        while (folder / "points" / f"{later['number']:020}").exists():
            self.assertLess(cluster.await_point()["number"], POINTS_UNTIL_DELETION_MAX)
        cluster.kill()
        self.assertTrue(foreign.exists())
        store.verify()
        self.assertEqual(self.restored(store, backup="kept").values("orders"), [b"named"])
        self.assertEqual(self.restored(store).values("orders"), [b"named", b"later"])
        outside = self.restoring(store, point=later)
        outside.launch()
        until("the refusal", lambda: "outside the backup's window" in (outside.restore_status()["problem"] or ""))

        cluster.start()
        cluster.millrace("backup", "delete", "kept")
        until("the deletion of the named point", lambda: not (folder / "points" / f"{named['point']['number']:020}").exists())
        with self.assertRaises(Refused):
            cluster.admin("GET", "backups/kept")


class Clone(Case):
    def setUp(self):
        self.store = self.folder()
        self.original = self.backed_up(self.store)
        self.original.topic("orders")
        self.original.produce("orders", [b"common"])
        self.original.await_point()
        self.original.kill()
        self.clone = self.cluster(1, self.original.settings)
        shutil.copytree(self.original.brokers[0].data, self.clone.brokers[0].data)

    def test_a_copy_of_the_disks_collides_and_writes_nothing_until_it_has_its_own_timeline(self):
        self.original.start()
        self.original.produce("orders", [b"original"])
        self.original.await_point()
        self.clone.start()
        collided = self.clone.await_status("the collision", lambda status: status["state"] == "collided")
        self.assertIn("new-timeline", collided["problem"])
        self.clone.produce("orders", [b"clone"])
        self.original.await_point()
        self.assertFalse([file for file in self.store.files("objects") if b"clone" in file.read_bytes()])

        self.clone.millrace("backup", "new-timeline")
        self.clone.await_status("a new timeline", lambda status: status["timeline"] not in (None, collided["timeline"]))
        self.clone.await_point()
        timelines = {last: cluster.status()["timeline"] for last, cluster in ((b"original", self.original), (b"clone", self.clone))}
        self.original.kill()
        self.clone.kill()
        self.assertEqual(len(self.store.verify()["timelines"]), 2)
        for last, timeline in timelines.items():
            restored = self.restored(self.store, settings={"millrace.restore.timeline": timeline})
            self.assertEqual(restored.values("orders"), [b"common", last])

    def test_of_two_copies_that_start_together_one_goes_on(self):
        both = {b"original": self.original, b"clone": self.clone}
        for cluster in both.values():
            cluster.launch()
        for name, cluster in both.items():
            until("the broker", cluster.brokers[0].is_ready)
            cluster.produce("orders", [name])
        (loser,) = until("a collision", lambda: [name for name, cluster in both.items() if cluster.status()["state"] == "collided"])
        both.pop(loser).kill()
        ((name, winner),) = both.items()
        winner.await_point()
        winner.kill()
        self.store.verify()
        self.assertEqual(self.restored(self.store).values("orders"), [b"common", name])
