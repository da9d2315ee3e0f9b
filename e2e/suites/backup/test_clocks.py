"""A system clock that is wrong for a while."""

import time

from lib import program
from lib.case import BACKUP, Case, rfc3339
from lib.cluster.isolated.environment import Environment
from lib.ports import HOST
from lib.tiers import Topic
from lib.wait import until
from lib.wire import kafka as wire

DAY_MS = 86_400_000
MONTH_S = 30 * 86_400
SWEEPING = {"millrace.backup.deletion.grace.ms": 1000}
FOLLOW = {"millrace.restore.follow": "true"}


def now_ms():
    return int(time.time() * 1000)


def await_later_point(cluster):
    """As `await_point`, but by the numbers of points."""
    number = cluster.await_status("a point", lambda status: status["newest_whole"])["newest_whole"]["number"]
    return cluster.await_status("a later point", lambda status: status["newest_whole"]["number"] > number + 2)["newest_whole"]


class WrongClock(Case):
    def setUp(self):
        self.store, self.environment = self.folder(), Environment(self.scratch(), "127.0.0", 1)

    def launch_ahead(self, cluster):
        """The caller ends the shift. A broker believes the clock that it starts with."""
        (broker,) = cluster.brokers
        cluster.kill()
        cluster.configure(broker)
        broker.launch(self.environment.variables(0))

    def after_a_month_ahead(self, settings):
        """A cluster with the right system clock, whose metadata have a time of next month."""
        cluster = self.cluster(1, self.store.settings("millrace.object.store.") | BACKUP | SWEEPING | settings)
        with self.environment.changed([0], clock_s=MONTH_S):
            self.launch_ahead(cluster)
            cluster.brokers[0].await_ready()
            await_later_point(cluster)
            cluster.kill()
        cluster.start()
        return cluster

    def await_sweep(self, cluster, deadline_ms=1):
        """Returns when an object of that deadline is deleted. Its id says that it is later than all points."""
        orphan = self.store.path / cluster.status()["timeline"] / "objects" / f"{deadline_ms:013}-0fffffffffff70008{0:015}"
        orphan.touch()
        until("a sweep", lambda: not orphan.exists())

    def test_a_month_ahead_spoils_neither_later_points_nor_the_window(self):
        cluster = self.backed_up(self.store, settings=SWEEPING)
        cluster.topic("orders")
        cluster.produce("orders", [b"before"])
        cluster.millrace("backup", "create", "kept", "--keep", "1d", "--wait")
        before = await_later_point(cluster)
        standby = self.restoring(self.store, settings=FOLLOW)
        standby.launch()

        with self.environment.changed([0], clock_s=MONTH_S):
            self.launch_ahead(cluster)
            cluster.brokers[0].await_ready()
            self.await_sweep(cluster)
            self.assertGreater(await_later_point(cluster)["time_ms"], now_ms() + DAY_MS)
            self.assertEqual(cluster.status()["oldest"]["number"], 1)
            until("the standby's problem", lambda: "ahead of this broker's clock" in (standby.restore_status()["problem"] or ""))
            cluster.kill()
        cluster.start()
        cluster.produce("orders", [b"after"])
        self.await_sweep(cluster)
        after = await_later_point(cluster)
        status = cluster.status()
        self.assertLess(max(after["time_ms"], status["now_ms"]), now_ms() + DAY_MS)
        self.assertEqual((status["state"], status["problem"], status["oldest"]["number"]), ("current", None, 1))
        self.assertEqual([backup["state"] for backup in status["backups"]], ["ready"])
        until("the standby's point", lambda: standby.restore_status()["point"]["number"] >= after["number"])
        self.assertIsNone(standby.restore_status()["problem"])

        cluster.millrace("topic", "delete", "orders", "--yes")
        for name, point, values in (("early", before, [b"before"]), ("late", after, [b"before", b"after"])):
            cluster.millrace("restore", "topic", "orders", "--as", name, "--time", rfc3339(point["time_ms"]))
            self.assertEqual(cluster.values(name), values)
        cluster.kill()
        self.store.verify()

    def test_objects_with_deadlines_of_next_month_leave_with_the_window(self):
        cluster = self.after_a_month_ahead({"millrace.backup.window.ms": 2000})
        cluster.topic("orders")
        cluster.produce("orders", [b"kept"])
        self.await_sweep(cluster, now_ms() + 29 * DAY_MS)
        await_later_point(cluster)
        cluster.kill()
        self.store.verify()
        self.assertEqual(self.restored(self.store).values("orders"), [b"kept"])

    def test_the_points_of_a_backup_that_is_turned_off_keep_their_tiered_records(self):
        cluster = self.after_a_month_ahead({"log.retention.check.interval.ms": 200})
        cluster.topic("history", configs={"remote.storage.enable": "true", "local.retention.ms": 1, "segment.ms": 200})

        def is_tiered():
            cluster.produce("history", [b"old"])
            return Topic(cluster, "history").offset(wire.EARLIEST_LOCAL) > 0

        until("tiered records", is_tiered)
        await_later_point(cluster)
        cluster.brokers[0].stop()
        cluster.settings["millrace.backup.enable"] = "false"
        cluster.start()
        self.await_sweep(cluster)
        cluster.millrace("topic", "delete", "history", "--yes")
        # The manifest is withdrawn by one sweep, and is garbage to the next.
        for _ in range(2):
            self.await_sweep(cluster)
        cluster.kill()
        self.store.verify()

    def test_a_restore_warns_of_a_point_far_from_its_time(self):
        cluster = self.backed_up(self.store)
        cluster.topic("orders")
        await_later_point(cluster)
        with self.environment.changed([0], clock_s=MONTH_S):
            self.launch_ahead(cluster)
            cluster.brokers[0].await_ready()
            await_later_point(cluster)
            admin = {"MILLRACE_ADMIN": f"{HOST}:{cluster.brokers[0].ports['ADMIN']}"}
            for words in (("topic", "orders", "--as", "copy"), ("cluster", self.store.location["url"])):
                ended = program.millrace("restore", *words, "--time", rfc3339(now_ms() + DAY_MS), "--dry-run", env=admin)
                self.assertIn("before the time that was asked for", ended.stderr)

    def test_a_standby_that_was_ahead_reports_its_real_lag(self):
        await_later_point(self.backed_up(self.store))
        standby = self.restoring(self.store, settings=FOLLOW)
        with self.environment.changed([0], clock_s=MONTH_S):
            self.launch_ahead(standby)
            until("the lag by the wrong clock", lambda: (standby.restore_status().get("lag_seconds") or 0) > MONTH_S / 2)
            standby.kill()
        standby.launch()
        status = until("a point", lambda: (status := standby.restore_status())["phase"] == "following" and status)
        self.assertLess(status["lag_seconds"], MONTH_S / 2)
