"""Three brokers of `millrace local` on a given data directory, and their HTTP APIs."""

import base64
import contextlib
import json
import pathlib
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

import pika

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
import cluster as local_mode

HERE = pathlib.Path(__file__).parent
# The stored metadata names the brokers' ports, so the offset is the one that the data was recorded with.
PORT_OFFSET = 13800
BROKERS = 3
KAFKA_PORT, AMQP_PORT, ADMIN_PORT, MANAGEMENT_PORT = (port + PORT_OFFSET for port in (9092, 5672, 9644, 15672))
KAFKA = ",".join(f"127.0.0.1:{KAFKA_PORT + broker}" for broker in range(BROKERS))
DEADLINE_S = 60

T = TypeVar("T")


def eventually(attempt: Callable[[], T]) -> T:
    """Repeats `attempt` until it passes its assertions. At the deadline its failure is the caller's."""
    deadline = time.monotonic() + DEADLINE_S
    while True:
        try:
            return attempt()
        except (AssertionError, OSError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)


def http(url: str, method: str = "GET", body: Any = None, login: str = "guest:guest") -> bytes:
    headers = {"Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(login.encode()).decode()}
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), headers, method=method)
    with urllib.request.urlopen(request, timeout=DEADLINE_S) as answer:
        return bytes(answer.read())


def admin(path: str, method: str = "GET", body: Any = None) -> Any:
    return json.loads(http(f"http://127.0.0.1:{ADMIN_PORT}/v1/{path}", method, body) or "null")


def management(path: str, method: str = "GET", body: Any = None, login: str = "guest:guest") -> Any:
    return json.loads(http(f"http://127.0.0.1:{MANAGEMENT_PORT}/api/{path}", method, body, login) or "null")


def amqp(broker: int = 0, vhost: str = "%2F", login: str = "guest:guest") -> pika.BlockingConnection:
    return pika.BlockingConnection(pika.URLParameters(f"amqp://{login}@127.0.0.1:{AMQP_PORT + broker}/{vhost}"))


def assert_whole() -> None:
    cluster = admin("cluster")
    assert cluster["controller"] is not None and not any(broker["fenced"] for broker in cluster["brokers"]), cluster
    assert not cluster["partitions"]["offline"] and not cluster["partitions"]["under_replicated"], cluster
    shards = admin("shards")
    assert all(s["leader"] is not None and s["joining"] is None and s["leaving"] is None for s in shards), shards


@contextlib.contextmanager
def running(binary: str, data: pathlib.Path) -> Iterator[None]:
    """Serves `data` for the length of the block, then stops in order."""
    with local_mode.running(binary, data, "-f", HERE / "cluster.yaml", "--port-offset", PORT_OFFSET):
        eventually(assert_whole)
        yield


def pack(data: pathlib.Path, archive: pathlib.Path) -> None:
    """Leaves out the logs and properties files, which each start writes anew. Keeps the hard links of shared bodies."""
    subprocess.run(["tar", "--create", "--xz", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--anchored",
                    "--no-wildcards-match-slash", "--exclude=./*.log", "--exclude=./*.properties",
                    "--file", archive, "--directory", data, "."], check=True)


def unpack(archive: pathlib.Path, directory: pathlib.Path) -> pathlib.Path:
    data = directory / "data"
    data.mkdir(parents=True)
    subprocess.run(["tar", "--extract", "--no-same-owner", "--file", archive, "--directory", data], check=True)
    return data
