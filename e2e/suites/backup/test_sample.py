"""The sample that CI runs: a backup into a folder, and a restore from it."""

from case import Case


class Sample(Case):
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
