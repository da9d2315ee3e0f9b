"""The keys of a restore or of a standby stay in the configuration, and the cluster loses all its disks again."""

import shutil

from lib.case import BACKUP, Case
from lib.wait import IS_SLOW, until

OWN, FROM = "millrace.object.store.", "millrace.restore."
FOLLOW = {"millrace.restore.follow": "true"}
BEHIND = "would start behind its own backup"


def numbered(count):
    return [b"%d" % number for number in range(count)]


def lose_disks(cluster):
    cluster.kill()
    for broker in cluster.brokers:
        shutil.rmtree(broker.data)


def write_and_back_up(cluster, values):
    cluster.produce("orders", values)
    return cluster.await_point()


class SecondLoss(Case):
    def assert_refused(self, cluster, timeline):
        cluster.launch()
        status = until("the refusal", lambda: (now := cluster.restore_status()) and BEHIND in (now["problem"] or "") and now)
        self.assertIn(timeline, status["problem"])
        self.assertEqual(status["phase"], "preparing")
        self.assertFalse(cluster.running().is_ready())

    def test_one_configuration_starts_a_cluster_and_recovers_it_three_times(self):
        store = self.folder()
        cluster = self.backed_up(store, 3 if IS_SLOW else 1, store.settings(FROM))
        for _restart in range(2):
            status = cluster.restore_status()
            self.assertEqual((status["phase"], status["problem"], status["point"]), ("finished", None, None))
            self.assertIn("started empty", status["message"])
            cluster.kill()
            cluster.start()
        cluster.topic("orders")
        for count in (10, 20, 30):
            write_and_back_up(cluster, numbered(count)[-10:])
            lose_disks(cluster)
            cluster.start()
            self.assertEqual(cluster.values("orders"), numbered(count))
        cluster.await_point()
        lose_disks(cluster)
        cluster.settings["cluster.id"] = "another"
        cluster.start()
        cluster.await_point()
        self.assertIn(cluster.status()["timeline"], self.restored(store, settings=FOLLOW).millrace("restore", "status"))
        self.assertIn(cluster.status()["timeline"], cluster.millrace("restore", "cluster", store.location["url"], "--dry-run"))

    def test_a_broker_that_outlives_all_voters_does_not_serve_the_old_metadata(self):
        for is_restarted in (True, False):
            with self.subTest(is_restarted):
                store = self.folder()
                cluster = self.backed_up(store, 4, store.settings(FROM))
                cluster.topic("orders")
                write_and_back_up(cluster, numbered(10))
                survivor = cluster.brokers[3]
                until("the record of the origin", lambda survivor=survivor: '"origin":"' in (survivor.data / "history").read_text())
                nodes = range(4 if is_restarted else 3)
                cluster.kill(*nodes)
                for voter in cluster.brokers[:3]:
                    shutil.rmtree(voter.data)
                cluster.launch(*nodes)
                until("the stop", lambda survivor=survivor: not survivor.is_running())
                self.assertIn("is from an earlier cluster", survivor.log.read_text())
                shutil.rmtree(survivor.data)
                cluster.launch(3)
                until("the restore", lambda cluster=cluster: all(broker.is_ready() for broker in cluster.brokers))
                self.assertEqual(cluster.values("orders"), numbered(10))
                cluster.kill()

    def test_a_cluster_with_data_takes_the_keys_of_its_own_store(self):
        store = self.folder()
        cluster = self.backed_up(store)
        cluster.topic("orders")
        write_and_back_up(cluster, numbered(10))
        with cluster.killed():
            cluster.settings |= store.settings(FROM)
        status = cluster.restore_status()
        self.assertEqual((status["phase"], status["problem"]), ("finished", None))
        lose_disks(cluster)
        cluster.start()
        self.assertEqual(cluster.values("orders"), numbered(10))

    def test_a_cluster_without_the_keys_names_the_backup_that_it_has_not_restored(self):
        store = self.folder()
        cluster = self.backed_up(store)
        cluster.topic("orders")
        write_and_back_up(cluster, numbered(10))
        timeline = cluster.status()["timeline"]
        lose_disks(cluster)
        cluster.start()
        cluster.await_status("the warning", lambda status: timeline in status.get("unrestored", "") and status["problem"])
        shutil.rmtree(store.path / timeline)
        cluster.await_status("the end of the warning", lambda status: not status["problem"])

    def test_a_time_is_a_choice_only_until_a_timeline_has_begun_from_it(self):
        store = self.folder()
        parent = self.backed_up(store)
        parent.topic("orders")
        earlier = write_and_back_up(parent, numbered(10))
        point = write_and_back_up(parent, numbered(20)[10:])
        parent.kill()
        own = store.settings(OWN) | BACKUP
        cluster = self.restored(store, 1, own, point)
        write_and_back_up(cluster, numbered(50)[20:])
        timeline = cluster.status()["timeline"]
        lose_disks(cluster)
        self.assert_refused(cluster, timeline)

        self.assertEqual(self.restored(store).values("orders"), numbered(50))
        self.assertEqual(self.restored(store, 1, self.folder().settings(OWN), point).values("orders"), numbered(20))
        self.assertEqual(self.restored(store, 1, own, earlier).values("orders"), numbered(10))

    def test_the_newest_point_of_another_store_is_refused_until_its_cluster_has_served_again(self):
        source, store = self.folder(), self.folder()
        parent = self.backed_up(source)
        parent.topic("orders")
        write_and_back_up(parent, numbered(10))
        parent.kill()
        cluster = self.restored(source, 1, store.settings(OWN) | BACKUP)
        write_and_back_up(cluster, [b"only here"])
        timeline = cluster.status()["timeline"]
        lose_disks(cluster)
        self.assert_refused(cluster, timeline)

        parent.start()
        cluster.running().await_ready()
        self.assertEqual(cluster.values("orders"), numbered(10))

    def test_a_promoted_standby_does_not_follow_its_former_primary_again(self):
        east_store, west_store = self.folder(), self.folder()
        east = self.backed_up(east_store)
        east.topic("orders")
        write_and_back_up(east, numbered(100))
        west = self.restored(east_store, 1, FOLLOW | west_store.settings(OWN) | BACKUP)
        east.millrace("restore", "hand-over")
        west.millrace("restore", "promote")
        write_and_back_up(west, numbered(150)[100:])
        timeline = west.status()["timeline"]
        lose_disks(west)
        east.await_point()
        self.assert_refused(west, timeline)
        self.assertEqual(self.restored(west_store).values("orders"), numbered(150))

    def test_a_failback_works_after_both_clusters_have_recovered_themselves(self):
        east_store, west_store = self.folder(), self.folder()
        east = self.backed_up(east_store, 1, {"cluster.id": "east"})
        east.topic("orders")
        write_and_back_up(east, numbered(10))
        west = self.restored(east_store, 1, FOLLOW | west_store.settings(OWN) | BACKUP | {"cluster.id": "west"})
        east.millrace("restore", "hand-over")
        west.millrace("restore", "promote")
        write_and_back_up(west, numbered(20)[10:])
        for cluster, store in ((east, east_store), (west, west_store)):
            lose_disks(cluster)
            cluster.settings |= store.settings(FROM) | {"millrace.restore.follow": "false", "cluster.id": cluster.settings["cluster.id"] + "-again"}
            cluster.start()
            cluster.await_point()
        east.kill()
        east.settings |= west_store.settings(FROM) | FOLLOW
        east.launch()
        until("the failback", lambda: east.restore_status()["phase"] == "following")
        west.millrace("restore", "hand-over")
        east.millrace("restore", "promote")
        self.assertEqual(east.values("orders"), numbered(20))
