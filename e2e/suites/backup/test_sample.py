"""The sample that CI runs: a backup into a folder, a restore from it, and a tiered topic."""

from lib.tiers import Tiering, Topic


class Sample(Tiering):
    def test_a_cluster_comes_back_from_a_folder(self):
        store = self.folder()
        cluster = self.backed_up(store)
        values = [b"value %d" % number for number in range(100)]
        cluster.topic("orders")
        cluster.produce("orders", values)
        for kind in ("classic", "quorum"):
            cluster.publish(kind, values[:10], kind)
        cluster.await_point()
        cluster.kill()

        store.verify()
        restored = self.restored(store)
        self.assertEqual(restored.values("orders"), values)
        for kind in ("classic", "quorum"):
            self.assertEqual(restored.drain(kind), values[:10])

    def test_tiered_records_are_read_after_a_restart_and_after_a_restore(self):
        store = self.folder()
        topic = self.tiered(store, has_backup=True)
        self.restart(topic.cluster)
        topic.write(100, 110)
        self.assertEqual(topic.read(), list(range(110)))
        topic.cluster.await_point()
        topic.cluster.kill()

        store.verify()
        self.assertEqual(Topic(self.restored(store)).read(), list(range(110)))
