"""A copy of the disks of a cluster that has tiered topics and no backup."""

import shutil

from lib.tiers import TIERED, Tiering, Topic, holders, value
from lib.wait import until


class Clone(Tiering):
    def test_a_copy_collides_and_deletes_no_slab_of_the_original(self):
        store = self.folder()
        original = self.tiering(store, settings={"millrace.backup.deletion.grace.ms": 1000})
        topic = Topic(original).create(TIERED)
        topic.write(0, 20)
        topic.await_tiered()
        original.kill()
        clone = self.cluster(1, original.settings)
        shutil.copytree(original.brokers[0].data, clone.brokers[0].data)
        original.start()
        claims = store.path / original.status()["timeline"] / "claims"
        shared = max((int(file.name) for file in claims.glob("*") if file.name.isdigit()), default=0)
        until("a claim of the original", lambda: any(file.name.isdigit() and int(file.name) > shared + 1 for file in claims.glob("*")))

        clone.start()
        collided = clone.await_status("the collision", lambda status: "new-timeline" in (status["tiering"]["problem"] or ""))
        clone.millrace("topic", "trim", topic.name, "--before", 10)
        clone.millrace("backup", "new-timeline")
        clone.await_status("a new timeline", lambda status: status["timeline"] not in (None, collided["timeline"]))
        clone.await_status("the copy", lambda status: status["tiering"]["inherited_partitions"] == 0)
        self.assertEqual(Topic(clone).read(), list(range(10, 20)))

        topic.write(20, 30)
        topic.await_tiered()
        self.assertIsNone(original.status()["tiering"]["problem"])
        self.assertTrue(holders((store.path / collided["timeline"] / "objects").iterdir(), value(0)))
        self.assertEqual(topic.read(), list(range(30)))
