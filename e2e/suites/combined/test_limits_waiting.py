"""The bounds on what waits for the write-ahead log, for a Raft group and for the connection to another broker, under the memory cap.

No metric shows these bounds. A request that has found room takes effect later, also after its client has got an error. So the tests count effects.
"""

import contextlib
import os
import struct
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from capped import KIB, MIB, slow
from cases import metric
from lib.api import GUEST
from lib.wait import until
from lib.wire.pipelined import Amqp, method, open_channel, publish, qos, short
from test_limits_cluster import ACK, QUORUM, CappedMembers, await_copies, paused, ready

FREEZER = Path("/sys/fs/cgroup/freezer")


def declare_exchange(channel, name, padding):
    arguments = short("p") + b"S" + struct.pack(">I", padding) + b"x" * padding
    return method(channel, 40, 10, b"\0\0" + short(name) + short("direct") + b"\2" + struct.pack(">I", len(arguments)) + arguments)


class Bounds(CappedMembers):
    @contextlib.contextmanager
    def stalled_log(self, broker):
        """Freezes the thread that writes the write-ahead log, as a disk that hangs does."""
        if not FREEZER.is_dir():
            self.skipTest("needs the freezer of cgroup v1")
        (writer,) = (task.name for task in Path(f"/proc/{broker.process.pid}/task").glob("*") if is_named(task, "wal"))
        (cgroup := FREEZER / f"millrace-limits-{os.getpid()}").mkdir()
        try:
            (cgroup / "tasks").write_text(writer)
            (cgroup / "freezer.state").write_text("FROZEN")
            until("the frozen thread", lambda: (cgroup / "freezer.state").read_text() == "FROZEN\n")
            yield
        finally:
            (cgroup / "freezer.state").write_text("THAWED")
            for task in (cgroup / "tasks").read_text().split():
                (FREEZER / "tasks").write_text(task)
            cgroup.rmdir()

    def declared_after_a_stall(self, count, padding):
        """Declares exchanges while the log hangs, and gives each declare up. Returns the number of those that exist afterwards."""

        def declare(numbers):
            with Amqp(broker) as amqp:
                amqp.log_in().calls(map(open_channel, range(1, len(numbers) + 2)))
                amqp.call(b"".join(declare_exchange(at + 2, f"e{number}", padding) for at, number in enumerate(numbers)) + qos())
                amqp.call(qos())
            until("the end of the connection", lambda: not metric(broker, "millrace_amqp_connections\\b"))

        def exchanges():
            return broker.http("MANAGEMENT", "GET", "/api/overview", None, GUEST)["object_totals"]["exchanges"]

        broker = self.start()
        before = exchanges()
        with self.stalled_log(broker):
            # The first command is in the log's entry, and does not wait for the group.
            declare(["first"])
            for first in range(0, count, 100):
                declare(range(first, first + 100))
        # This change is applied behind all that wait.
        broker.topic("last")
        return exchanges() - before - 1

    @slow
    def test_65536_commands_wait_for_a_raft_group(self):
        self.assertEqual(self.declared_after_a_stall(70_000, 0), 65_536)

    def test_64_mib_of_commands_wait_for_a_raft_group(self):
        # A command counts in whole KiB.
        self.assertEqual(self.declared_after_a_stall(1200, 63 * KIB), 1024)

    def test_64_mib_wait_for_the_write_ahead_log_of_a_leader(self):
        members = self.cluster({"millrace.amqp.publish.wait.ms": 8000})
        channel = members[0].channel()
        channel.queue_declare("q", durable=True, arguments=QUORUM)
        channel.basic_publish("", "q", b"")
        await_copies(members[0])
        (leader,) = (members[shard["leader"]] for shard in members[0].admin("GET", "shards") if shard["queues"])
        amqp = self.enterContext(Amqp(leader)).log_in()
        amqp.calls([open_channel(1), method(1, 85, 10, b"\0")])
        # The followers commit without the leader's disk. The entry that passes the bound is the last one.
        with self.stalled_log(leader):
            acked = next((n for n in range(80) if amqp.call(publish("q", MIB))[:4] != ACK), None)
        self.assertEqual(acked, 64)
        until("the message that has waited", lambda: ready(channel, "q") == 66)

    @slow
    def test_64_mib_wait_for_the_connection_to_a_paused_broker(self):
        def produce(text):
            return entry.admin("POST", "topics/orders/records", {"records": [{"partition": partition, "body": {"text": text}}]})

        def fail(_):
            with self.refused("503"):
                produce("x" * 1_000_000)

        members = self.cluster({"millrace.peer.suspect.ms": 600_000})
        controller = members[0].admin("GET", "cluster")["controller"]
        entry, number = members[controller], (controller + 1) % 3
        entry.admin("PUT", "topics/orders", {"partitions": 3, "replication_factor": 1, "configs": {"min.insync.replicas": "1"}})
        (partition,) = (one.id for one in entry.producer().list_topics("orders").topics["orders"].partitions.values() if one.leader == number)
        produce("first")
        with paused(members[number]), ThreadPoolExecutor(100) as pool:
            list(pool.map(fail, range(100)))
        waited = produce("last")["records"][0]["offset"] - 1
        # 67 records fit into the bound. The sockets hold a few more.
        self.assertIn(waited, range(67, 90))


def is_named(task, name):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return (task / "comm").read_text() == f"{name}\n"
