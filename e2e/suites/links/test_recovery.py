"""A link after a forced recovery of its cluster, which may have lost a promotion."""

import shutil
from typing import Any

from lib.links import Link, kafka_spec
from lib.wait import UNAVAILABLE, until
from link_case import LinkCase
from moving import await_values, numbered, reasons


def states(status: Any) -> dict[str, str]:
    return {member["name"]: member["state"] for member in status["members"]}


class Recovery(LinkCase):
    def test_a_mirror_follows_again_unless_it_has_records_of_its_own(self) -> None:
        source, cluster = self.target(), self.target(3)
        survivor, promoted = cluster.brokers[0], ("longer", "overwritten")
        source.topic("empty")
        for topic in ("copied", *promoted):
            source.topic(topic, 2)
            source.produce(topic, numbered(0, 10), partition=1)
        link = Link(cluster, "old", kafka_spec(source)).put()
        link.await_status("the copy", lambda status: status["copied"] == 30 and len(status["members"]) == 4)
        link.act("pause")

        def stop_survivor_when_in_sync() -> None:
            until("health", lambda: cluster.millrace("cluster", "health"), despite=UNAVAILABLE)
            survivor.stop()

        # The survivor keeps the records that follow a fail-over, and gets the metadata from before it.
        stop_survivor_when_in_sync()
        earlier = shutil.copytree(survivor.data / "raft", self.scratch() / "raft")
        survivor.start()
        until("the fail-over", lambda: link.act("fail-over", *promoted)["is_ok"], despite=UNAVAILABLE)
        until("health", lambda: cluster.millrace("cluster", "health"), despite=UNAVAILABLE)
        for topic in promoted:
            cluster.produce(topic, [b"own"], partition=1)
        stop_survivor_when_in_sync()
        cluster.kill()
        shutil.rmtree(survivor.data / "raft")
        shutil.copytree(earlier, survivor.data / "raft")
        for lost in cluster.brokers[1:]:
            shutil.rmtree(lost.data)
        for topic in ("copied", "overwritten"):
            source.produce(topic, numbered(10, 20), partition=1)

        cluster.launch(0)
        recover = ("cluster", "recover", "--cluster-id", cluster.settings["cluster.id"], "--keep", 0)
        until("the recovery", lambda: survivor.millrace(*recover), despite=UNAVAILABLE)
        cluster.start(1, 2)
        survivor.await_ready()

        link.await_status("the stops", lambda status: set(states(status).values()) == {"stopped"})
        equal = until("a comparison", lambda: (report := link.act("verify", "copied"))["is_ok"] and report)
        self.assertEqual(reasons(equal), {"Diverged"})
        until("a comparison", lambda: link.act("verify", "longer")["message"] == "The sides differ.")

        link.act("resume")
        expected = {"copied": "following", "empty": "following", "longer": "stopped", "overwritten": "stopped"}
        link.await_status("the mirrors that equal their source", lambda status: states(status) == expected and {"Extra", "Changed"} <= reasons(status))
        await_values(cluster, "copied", numbered(0, 20), partition=1)
        for topic in promoted:
            self.assertEqual(cluster.values(topic, 1), [*numbered(0, 10), b"own"])
