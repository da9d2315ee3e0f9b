"""Three brokers of `millrace local` on a given data directory, and their HTTP APIs."""

import base64
import contextlib
import json
import lzma
import pathlib
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

import pika
import yaml

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
from lib import cluster as local_mode
from lib import wait
from lib.ports import RELEASED_OFFSETS

HERE = pathlib.Path(__file__).parent
# The stored metadata names the brokers' ports, so the offset is the one that the data was recorded with.
PORT_OFFSET = RELEASED_OFFSETS[0]
BROKERS = 3
KAFKA_PORT, AMQP_PORT, ADMIN_PORT, MANAGEMENT_PORT, REGISTRY_PORT = (port + PORT_OFFSET for port in (9092, 5672, 9644, 15672, 8081))
MQTT_PORT, STOMP_PORT = 1883 + PORT_OFFSET, 1888 + PORT_OFFSET
KAFKA = ",".join(f"127.0.0.1:{KAFKA_PORT + broker}" for broker in range(BROKERS))
DEADLINE_S = 60

T = TypeVar("T")


def eventually(attempt: Callable[[], T]) -> T:
    """Repeats `attempt` until it passes its assertions. At the deadline its failure is the caller's."""
    passed: list[T] = wait.eventually(lambda: [attempt()], DEADLINE_S)
    return passed[0]


def http(url: str, method: str = "GET", body: Any = None, login: str = "guest:guest") -> bytes:
    headers = {"Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(login.encode()).decode()}
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), headers, method=method)
    try:
        with urllib.request.urlopen(request, timeout=DEADLINE_S) as answer:
            return bytes(answer.read())
    except urllib.error.HTTPError as error:
        error.msg = f"{method} {url}: {error.read().decode(errors='replace')}"
        raise


def refusal(call: Callable[[], Any]) -> str:
    """The status and the text of the error that `call` must get from an HTTP API."""
    try:
        call()
    except urllib.error.HTTPError as error:
        return f"{error.code} {error.msg}"
    raise AssertionError("the request was not refused")


def admin(path: str, method: str = "GET", body: Any = None, broker: int = 0) -> Any:
    return json.loads(http(f"http://127.0.0.1:{ADMIN_PORT + broker}/v1/{path}", method, body) or "null")


def management(path: str, method: str = "GET", body: Any = None, login: str = "guest:guest") -> Any:
    return json.loads(http(f"http://127.0.0.1:{MANAGEMENT_PORT}/api/{path}", method, body, login) or "null")


def registry(path: str, method: str = "GET", body: Any = None) -> Any:
    return json.loads(http(f"http://127.0.0.1:{REGISTRY_PORT}/{path}", method, body) or "null")


def amqp(broker: int = 0, vhost: str = "%2F", login: str = "guest:guest") -> pika.BlockingConnection:
    return pika.BlockingConnection(pika.URLParameters(f"amqp://{login}@127.0.0.1:{AMQP_PORT + broker}/{vhost}"))


def assert_whole() -> None:
    cluster = admin("cluster")
    assert cluster["controller"] is not None and not any(broker["fenced"] for broker in cluster["brokers"]), cluster
    assert not cluster["partitions"]["offline"] and not cluster["partitions"]["under_replicated"], cluster
    shards = admin("shards")
    assert all(s["leader"] is not None and s["joining"] is None and s["leaving"] is None for s in shards), shards


def assert_preferred_members_lead() -> None:
    shards = admin("shards")
    assert all(shard["leader"] == shard["preferred"] for shard in shards), shards


@contextlib.contextmanager
def running(binary: str, data: pathlib.Path, config: dict[str, Any]) -> Iterator[None]:
    """Serves `data` for the length of the block, then stops in order. `config` adds to the keys of cluster.yaml.

    With a key of MQTT, the brokers also serve MQTT and STOMP."""
    resource, manifest = yaml.safe_load((HERE / "cluster.yaml").read_text()), data.with_name("cluster.yaml")
    resource["spec"]["config"] |= config
    manifest.write_text(yaml.safe_dump(resource))
    ports = local_mode.plugin_ports(PORT_OFFSET) if any(key.startswith("millrace.mqtt.") for key in config) else []
    data.mkdir(exist_ok=True)
    with local_mode.running(binary, data, "-f", manifest, "--port-offset", PORT_OFFSET, *ports, cwd=data):
        eventually(assert_whole)
        yield


@contextlib.contextmanager
def running_with_tls(binary: str) -> Iterator[None]:
    """One new broker with TLS."""
    with tempfile.TemporaryDirectory() as work:
        with local_mode.running(binary, pathlib.Path(work, "data"), "--tls", "--brokers", 1, "--port-offset", PORT_OFFSET):
            yield


@contextlib.contextmanager
def running_beside(binary: str, folder: pathlib.Path, manifest: str, shift: int) -> Iterator[None]:
    """Another cluster in `folder`, whose ports are `shift` higher."""
    (folder / "cluster.yaml").write_text(manifest)
    with local_mode.running(binary, folder / "data", "-f", folder / "cluster.yaml", "--port-offset", PORT_OFFSET + shift):
        yield


def pack(data: pathlib.Path, archive: pathlib.Path) -> None:
    """Leaves out the logs and properties files, which each start writes anew. Keeps the hard links of shared bodies."""
    subprocess.run(["tar", "--create", "--use-compress-program=xz -9", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--anchored",
                    "--no-wildcards-match-slash", "--exclude=./*.log", "--exclude=./*.properties",
                    "--file", archive, "--directory", data, "."], check=True)


def unpack(archive: pathlib.Path, directory: pathlib.Path) -> pathlib.Path:
    data = directory / "data"
    data.mkdir(parents=True)
    # Python decompresses, so that the tests need no xz.
    subprocess.run(["tar", "--extract", "--no-same-owner", "--file", "-", "--directory", data], input=lzma.decompress(archive.read_bytes()), check=True)
    return data
