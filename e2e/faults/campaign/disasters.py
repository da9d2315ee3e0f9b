"""Faults that destroy a broker's data, fill its disk, or keep brokers away. Each method without an underscore is a fault."""

import collections
import contextlib
import pathlib
import signal
import subprocess
import time

import flips
from admin import QUEUES, await_zero
from backlog import Backlog
from lib.cluster.isolated import SCRUB_S, Failure
from load import SEGMENT_S, TOPIC
from revival import promised
from stage import Stage, empty

# `millrace.disk.free.limit.bytes`
RESERVE_BYTES = 16 << 20
# A copy that is about a second older than its original may pass unnoticed.
COPY_AGE_S = 4


class Disasters:
    def __init__(self, stage: Stage, backlog_bytes: int) -> None:
        self.stage, self.backlog_bytes = stage, backlog_bytes
        self.brokers, self.admin, self.dice = stage.brokers, stage.admin, stage.dice
        self.struck: collections.Counter[str] = collections.Counter()
        self.backlogs = 0

    def lost_disk(self) -> None:
        broker, queues = self._victim()
        with self.stage.away([broker]):
            empty(self.brokers.data(broker))
            self.stage.note("wipe", queues)
        self.stage.await_ready(broker)

    def old_disk(self) -> None:
        """The broker returns on a copy of its directory. It must exit once, and then rejoin under a new directory id."""
        stage = self.stage
        broker, queues = self._victim()
        data, copy = self.brokers.data(broker), self.brokers.directory / "copy"
        incarnation = stage.registration(broker)["incarnation"]
        stage.note("copy", queues)
        if stage.faults.spared is None and self.dice.random() < 0.5:
            self._snapshot(broker, copy)
        else:
            with stage.away([broker]):
                subprocess.run(["cp", "-a", data, copy], check=True)
            stage.await_ready(broker)
        stage.watch.await_service("the-copy-of-a-disk")
        time.sleep(COPY_AGE_S)
        stage.await_dispensable(broker)
        exits = len(self.brokers.exits)
        with stage.away([broker]):
            empty(data)
            subprocess.run(["cp", "-a", f"{copy}/.", data], check=True)
            subprocess.run(["rm", "-r", copy], check=True)
            stage.note("revert", queues)
        stage.until(f"broker {broker} notices its old disk, and registers with a new directory id",
                    lambda: stage.registration(broker)["incarnation"] != incarnation)
        stage.await_ready(broker)
        if (count := sum(one == broker for one, _ in self.brokers.exits[exits:])) != 1:
            raise Failure(f"broker {broker} exited {count} times on its old disk, and not once")

    def flip_any_file(self) -> None:
        """The broker starts on the damaged file. Only a classic queue may need an administrator."""
        stage = self.stage
        broker, queues = self._victim()
        data = self.brokers.data(broker)
        with stage.away([broker], self.dice.choice([signal.SIGKILL, signal.SIGTERM])):
            flip = flips.flip(data, self.struck, self.dice)
            path = flip.file.relative_to(data)
            print(f"  flipped a bit at {flip.place} of {flip.file.stat().st_size} bytes in {path} of broker {broker}", flush=True)
            if path.parts[0] == "queues":
                # An acknowledgement in a damaged batch is lost.
                stage.note("unsettle", queues)
        stage.await_ready(broker)
        if path.parts[0] == "queues":
            for queue in queues:
                stage.history.add("salvage", queue, self.admin.call("POST", f"{QUEUES}/{queue}/salvage")["lost_max"])
        elif path.parts[0] == "partitions" and path.suffix == ".log":
            stage.afterwards.append(lambda: await_zero(f"broker {broker} repairs {path}", self.admin.patience_s + SEGMENT_S + 2 * SCRUB_S, flip.remains))
        elif path.parts[0] == "shards":
            stage.afterwards.append(lambda: self._discard_unread_damage(broker, flip, path))

    def backlog_fills_disks(self) -> None:
        """Publishers must resume after the drain while the volumes are still small, and the disk use must return to its bound."""
        kind = self.dice.choice(["quorum", "classic"]) if self.backlogs else "quorum"
        self.backlogs += 1
        backlog = Backlog(self.admin, kind)
        with contextlib.ExitStack() as small:
            for disk in self.brokers.disks.values():
                small.enter_context(disk.full(RESERVE_BYTES + self.backlog_bytes))
            backlog.fill(2 * self.backlog_bytes)
            drain = self.dice.choice([backlog.consume, backlog.purge, backlog.delete])
            print(f"  {backlog.confirmed_bytes() >> 20} MiB in a {kind} queue block the publishers; {drain.__name__}", flush=True)
            drain()
            self.stage.watch.await_service("the-drain-of-a-backlog")
            self.stage.watch.await_space("backlog_fills_disks")
        backlog.delete()

    def kill_all_one_late(self) -> None:
        """All brokers die. The others must serve while one stays away."""
        late = self.stage.faults.anybody()
        replicas = {queue["name"]: queue["members"] for queue in self.admin.get(QUEUES)}
        replicas |= {f"{TOPIC}-{one['partition']}": one["replicas"] for one in self.admin.get(f"topics/{TOPIC}")["partitions"]}
        lost = replicas.keys() - promised(replicas, {late})
        with self.stage.away([late]):
            with self.stage.away(self.stage.faults.others(late)):
                pass
            self.stage.watch.await_service(f"an-outage-without-broker-{late}", [one for one in self.stage.watch.served_at() if one not in lost])
        self.stage.await_ready(late)

    def majority_away(self) -> None:
        """One broker is left. The others stay away until it admits the outage, or until the checker of health reports objects."""
        watch, survivor = self.stage.watch, self.stage.faults.anybody()
        with self.stage.away(self.stage.faults.others(survivor)):
            began = time.monotonic()
            while watch.alarmed_at[survivor] < began and time.monotonic() < began + 2 * watch.grace_s:
                time.sleep(0.1)

    def _victim(self) -> tuple[int, list[str]]:
        """A broker whose data the others have too, and its classic queues."""
        broker = self.stage.faults.anybody()
        self.stage.await_dispensable(broker)
        return broker, self.stage.classic_queues(broker)

    def _snapshot(self, broker: int, copy: pathlib.Path) -> None:
        """Copies the directory in the middle of a life, as a volume snapshot does."""
        threads = pathlib.Path(f"/proc/{self.brokers.processes[broker].pid}/task")
        self.stage.history.add("pause", broker)
        self.brokers.signal(broker, signal.SIGSTOP)
        try:
            self.stage.until(f"broker {broker} pauses", lambda: all(") T " in stat.read_text() for stat in threads.glob("*/stat")))
            subprocess.run(["cp", "-a", self.brokers.data(broker), copy], check=True)
        finally:
            self.brokers.signal(broker, signal.SIGCONT)

    def _discard_unread_damage(self, broker: int, flip: flips.Flip, path: pathlib.Path) -> None:
        """A member notices a damaged message only when it reads it. Together with a later fault, that could cost the majority."""
        shard = int("".join(filter(str.isdigit, path.parts[1])) or -1)
        members = self.stage.faults.shards.members()
        if flip.remains() and broker in members.get(shard, []):
            self.stage.faults.leave_and_join(lambda: None, (broker, {shard: members[shard]}))
