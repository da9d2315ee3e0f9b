"""A local cluster with many queues, topics and groups, for `scale` and `idle-cost`."""

import argparse
import contextlib
import json
import socket
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1]))
from lib import api
from lib import cluster as local_mode
from lib.cluster import Local
from lib.ports import HOST
from lib.program import binary
from lib.wait import DEADLINE_S, until

ROOT = Path(__file__).resolve().parents[2]
QUEUES_PER_EXCHANGE = 100
# A broker carries out the commits of one connection in turn.
COMMITTERS = 64
OFFSET_COMMIT, FIND_COORDINATOR = 8, 10


def parser(description: str | None) -> argparse.ArgumentParser:
    flags = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    flags.add_argument("objects", nargs="?", type=positive, default=10_000, help="of each kind (default: %(default)s)")
    flags.add_argument("--brokers", type=positive, default=3)
    return flags


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def generator(name: str, *words: object) -> Any:
    """Runs kbench or abench. A run with an error or a lost message ends the program."""
    output = subprocess.check_output([str(ROOT / "e2e/peers/bin" / name), *map(str, words)], text=True)
    result = json.loads(output.splitlines()[-1])
    if any(result.get(fault) for fault in ("errors", "missing", "nacks")):
        sys.exit(f"{name} {words}: {result}")
    return result


def fill(cluster: Local, count: int) -> None:
    """Creates empty classic queues with a binding each, topics with one replica, and groups with one commit."""
    began = time.monotonic()
    with ThreadPoolExecutor(16) as pool:
        starts = range(0, count, QUEUES_PER_EXCHANGE)
        list(pool.map(partial(declare, cluster), (range(start, min(count, start + QUEUES_PER_EXCHANGE)) for start in starts)))
    generator("kbench", "topics", "-brokers", cluster.brokers[0].address("KAFKA"), "-prefix", "topic", "-count", count, "-partitions", 1, "-rf", 1,
              "-per-request", 2000)
    topics = [topic["name"] for topic in cluster.admin("GET", "topics") if topic["name"].startswith("topic")]
    pending = {f"group-{number}": topic for number, topic in enumerate(topics)}
    until("the commits", lambda: commit(cluster, pending))
    print(f"created {count} each of queues, topics and groups in {time.monotonic() - began:.1f} s", file=sys.stderr)


def declare(cluster: Local, numbers: range) -> None:
    exchange, queues = f"exchange-{numbers.start}", [f"queue-{number}" for number in numbers]
    durable = {"vhost": "/", "durable": True, "auto_delete": False, "arguments": {}}
    binding = {"vhost": "/", "source": exchange, "destination_type": "queue", "arguments": {}}
    definitions = {
        "exchanges": [{**durable, "name": exchange, "type": "direct"}],
        "queues": [{**durable, "name": queue} for queue in queues],
        "bindings": [{**binding, "destination": queue, "routing_key": queue} for queue in queues],
    }
    home = cluster.brokers[numbers.start // QUEUES_PER_EXCHANGE % len(cluster.brokers)]
    api.management(home.ports["MANAGEMENT"], "POST", "definitions", definitions)


def commit(cluster: Local, pending: dict[str, str]) -> bool:
    """Offers each group's commit to every broker, and removes the accepted ones. A client library needs a client for each group."""
    commits = list(pending.items())
    shares = [dict(commits[start::COMMITTERS]) for start in range(min(COMMITTERS, len(commits)))]
    pending.clear()
    with ThreadPoolExecutor(COMMITTERS) as pool:
        for refused in pool.map(partial(offer, cluster), shares):
            pending.update(refused)
    return not pending


def offer(cluster: Local, commits: dict[str, str]) -> dict[str, str]:
    """Returns the commits that no broker has accepted."""
    for broker in cluster.brokers:
        with socket.create_connection((HOST, broker.ports["KAFKA"]), DEADLINE_S) as connection:
            # The first such request creates the offsets topic.
            pipelined(connection, FIND_COORDINATOR, 0, [string("group-0")])
            answers = pipelined(connection, OFFSET_COMMIT, 2, [commit_of_zero(*commit) for commit in commits.items()])
        # An answer ends with its error code.
        commits = dict(commit for commit, answer in zip(commits.items(), answers, strict=True) if not answer.endswith(b"\0\0"))
    return commits


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def commit_of_zero(group: str, topic: str) -> bytes:
    no_member, default_retention, one = struct.pack(">i", -1) + string(""), struct.pack(">q", -1), struct.pack(">i", 1)
    return string(group) + no_member + default_retention + one + string(topic) + one + struct.pack(">iq", 0, 0) + string("")


def pipelined(connection: socket.socket, api: int, version: int, bodies: list[bytes]) -> list[bytes]:
    header = struct.pack(">hhi", api, version, 0) + string("scale")
    connection.sendall(b"".join(struct.pack(">i", len(header) + len(body)) + header + body for body in bodies))
    with connection.makefile("rb") as answers:
        return [answers.read(struct.unpack(">i", answers.read(4))[0]) for _ in bodies]


@contextlib.contextmanager
def running(flags: argparse.Namespace, console: str) -> Iterator[Local]:
    """A filled cluster with `millrace.console` set so. The binary is MILLRACE, or else a release build of this checkout."""
    spec = {"replicas": flags.brokers, "storage": {"size": "10Gi"}, "config": {"millrace.console": console}}
    with tempfile.TemporaryDirectory() as folder:
        manifest = Path(folder, "cluster.yaml")
        manifest.write_text(json.dumps({"apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": {"name": "main"}, "spec": spec}))
        with local_mode.running(binary("release"), Path(folder, "data"), "-f", manifest) as cluster:
            fill(cluster, flags.objects)
            yield cluster
