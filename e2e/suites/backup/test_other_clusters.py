"""A standby and a backup report another cluster in their store, and a primary that outlives a fail-over."""

from lib.case import Case
from lib.program import millrace
from lib.wait import until

FOLLOW = {"millrace.restore.follow": "true"}
SAME_ID = {"cluster.id": "shop"}


def await_problem(cluster, text):
    return until(f"a problem with '{text}'", lambda: text in (problem := cluster.restore_status()["problem"] or "") and problem)


class OtherClusters(Case):
    def primary(self, store, record):
        cluster = self.backed_up(store, settings=SAME_ID)
        cluster.topic("orders")
        cluster.produce("orders", [record])
        cluster.await_point()
        return cluster

    def test_a_standby_asks_which_of_two_clusters_with_one_id_to_follow(self):
        store = self.folder()
        right, wrong = self.primary(store, b"right"), self.primary(store, b"wrong")
        timeline = right.status()["timeline"]
        standby = self.restoring(store, settings=FOLLOW)
        right.await_point()
        standby.launch()
        self.assertIn(timeline, await_problem(standby, "name the timeline"))
        wrong.await_status("the warning", lambda status: f"writes timeline {timeline}" in (status["problem"] or ""))

        standby.kill()
        standby.settings["millrace.restore.timeline"] = timeline
        standby.start()
        self.assertIn(f"follows cluster 'shop' in timeline {timeline}", standby.millrace("restore", "status"))
        standby.millrace("restore", "fail-over")
        self.assertEqual(standby.values("orders"), [b"right"])

    def test_a_standby_names_the_cluster_that_has_replaced_its_primary(self):
        store = self.folder()
        primary = self.primary(store, b"first")
        standby = self.restored(store, settings=FOLLOW)
        primary.kill()
        timeline = self.primary(store, b"second").status()["timeline"]
        self.assertIn(timeline, await_problem(standby, "another cluster"))
        standby.millrace("restore", "fail-over")
        self.assertEqual(standby.values("orders"), [b"first"])

    def test_a_fail_over_beside_a_live_primary_warns_until_that_hands_over(self):
        store = self.folder()
        primary = self.primary(store, b"first")
        standby = self.restored(store, settings=FOLLOW)
        ended = millrace("restore", "fail-over", "--yes", "--admin", standby.running().address("ADMIN"))
        self.assertEqual(ended.returncode, 0, ended.stderr)
        self.assertRegex(ended.stderr, r"warning: the primary took a point \d+ s ago")
        until("the warning", lambda: "both clusters may accept writes" in standby.millrace("restore", "status"))
        # The operator would take a problem for a failback that waits.
        self.assertIsNone(standby.restore_status()["problem"])
        self.assertRegex(standby.running().log.read_text(), "ERROR.*the former primary 'shop'")
        primary.millrace("restore", "hand-over")
        until("the end of the warning", lambda: "warning" not in standby.restore_status())
