"""The broker under a test of the queue protocols, which TARGET names: millrace, mosquitto or rabbitmq.

RABBITMQ_IS_UP=1 uses the node that `MANAGEMENT=1 PROTOCOLS=1 e2e/peers/bin/rabbit-up` has started.
`python3 -m lib.targets COMMAND...` runs the command beside the broker, which then has the usual ports.
"""

import contextlib
import functools
import json
import os
import subprocess
import sys
import tempfile
import uuid
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from lib import api, cluster
from lib.cluster import LISTENERS, PASSWORD, Cluster, Standalone
from lib.manifests import resource
from lib.ports import HOST, PLUGINS, free_port, is_listening
from lib.program import binary
from lib.wait import START_DEADLINE_S, eventually, until

HERE = Path(__file__).resolve().parent
NAME = os.environ.get("TARGET", "millrace")
VHOST = "%2F"
# The commands of `amqpctl` that raise and end an alarm.
ALARMS = {"disk": ("set_disk_free_limit", "1000000GB", "1MB"), "memory": ("set_vm_memory_high_watermark", "0", "0.4")}


def fresh(prefix: str) -> str:
    return prefix + uuid.uuid4().hex[:10]


@dataclass
class Target:
    """Brokers as their clients and their management API see them."""

    # Of each broker, by listener.
    ports: Sequence[Mapping[str, int]]
    vhost: str | None = field(default=None, init=False)

    @property
    def brokers(self) -> int:
        return len(self.ports)

    def port(self, protocol: str, broker: int = 0) -> int:
        return self.ports[broker % self.brokers][protocol.upper().replace("-", "_")]

    @property
    def mqtt_user(self) -> str:
        return f"{self.vhost}:guest" if self.vhost else "guest"

    def api(self, method: str, path: str, body: object = None, broker: int = 0) -> Any:
        """Calls the management API."""
        return api.management(self.port("management", broker), method, path, body)

    def await_everywhere(self, path: str) -> None:
        for broker in range(self.brokers):
            eventually(lambda: self.api("GET", path, broker=broker), START_DEADLINE_S)  # noqa: B023

    def permit(self, vhost: str, user: str, configure: str = ".*", write: str = ".*", read: str = ".*") -> None:
        self.api("PUT", f"permissions/{vhost}/{user}", {"configure": configure, "write": write, "read": read})
        self.await_everywhere(f"permissions/{vhost}/{user}")

    @contextlib.contextmanager
    def new_vhost(self) -> Iterator[str]:
        name = fresh("v")
        self.api("PUT", f"vhosts/{name}", {})
        self.permit(name, "guest")
        try:
            yield name
        finally:
            self.api("DELETE", f"vhosts/{name}")

    def declare(self, queue: str, key: str | None, arguments: Mapping[str, object]) -> None:
        """Declares a durable queue, and binds it to amq.topic."""
        self.api("PUT", f"queues/{self.vhost}/{queue}", {"durable": True, "arguments": arguments})
        if key is not None:
            self.api("POST", f"bindings/{self.vhost}/e/amq.topic/q/{queue}", {"routing_key": key})


class Millrace(Target):
    """A running cluster. A case steers it through its admin and management listeners."""

    def __init__(self, brokers: Cluster) -> None:
        super().__init__([broker.ports for broker in brokers.brokers])
        self.cluster = brokers

    @contextlib.contextmanager
    def killed(self, *brokers: int) -> Iterator[None]:
        """These brokers are dead for the length of the block, and all are ready after it."""
        with self.cluster.killed(*brokers):
            yield
        for broker in self.cluster.brokers:
            broker.await_ready()

    def millrace(self, *words: str, broker: int = 0) -> str:
        return self.cluster.brokers[broker % self.brokers].millrace(*words, env={"MILLRACE_MANAGEMENT": f"http://guest:guest@{HOST}:{self.port('management', broker)}"})

    def put(self, path: str, body: object) -> Any:
        """Calls the admin API."""
        return self.cluster.admin("PUT", path, body)

    def new_user(self) -> str:
        user = fresh("u")
        eventually(lambda: self.api("PUT", f"users/{user}", {"password": PASSWORD, "tags": ""}) is None, START_DEADLINE_S)
        self.permit(VHOST, user)
        return user

    def revoke(self, user: str, right: str, broker: int) -> None:
        rights = {"configure": ".*", "write": ".*", "read": ".*", right: ""}
        eventually(lambda: self.api("PUT", f"permissions/{VHOST}/{user}", rights, broker) is None, START_DEADLINE_S)

    def new_queue(self, kind: str = "quorum", **arguments: object) -> str:
        """A classic queue has its home on broker 0."""
        queue, named = fresh("q"), {"x-" + name.replace("_", "-"): value for name, value in arguments.items()}
        if kind == "classic":
            named["x-queue-leader-locator"] = "client-local"
        self.api("PUT", f"queues/{VHOST}/{queue}", {"durable": True, "arguments": {"x-queue-type": kind, **named}})
        self.await_everywhere(f"queues/{VHOST}/{queue}")
        return queue

    def leader(self, queue: str, broker: int = 0) -> int:
        """Or the home of a classic queue."""

        def node() -> Any:
            shown = self.api("GET", f"queues/{VHOST}/{queue}", broker=broker)
            return shown.get("node" if shown["type"] == "classic" else "leader")

        return int(eventually(node).removeprefix("millrace-").split("@")[0])

    @contextlib.contextmanager
    def alarm(self, kind: str, broker: int) -> Iterator[None]:
        command, raising, ending = ALARMS[kind]
        self.millrace("amqpctl", command, raising, broker=broker)
        try:
            yield
        finally:
            self.millrace("amqpctl", command, ending, broker=broker)


@contextlib.contextmanager
def millrace(folder: Path, brokers: int, config: Mapping[str, object] | None = None, *flags: object) -> Iterator[Millrace]:
    """Local mode with MQTT and STOMP."""
    arguments = ["--brokers", brokers, "--no-registry", *flags]
    if config:
        (folder / "cluster.yaml").write_text(json.dumps(resource("BrokerCluster", "main", replicas=brokers, storage={"size": "1Gi"}, config=config)))
        arguments += ["-f", folder / "cluster.yaml"]
    with cluster.running(binary(), folder / "data", *arguments, has_plugins=True) as local:
        yield Millrace(local)
        local.assert_no_panic()


@contextlib.contextmanager
def with_tls(brokers: int = 3, settings: Mapping[str, object] | None = None) -> Iterator[Millrace]:
    """Standalone brokers with TLS between them, and with AMQPS and STOMPS beside the plain listeners."""
    peers = {"listener.security.protocol.map": "PEER:SSL"}
    with Standalone(brokers, peers | dict(settings or {}), (*LISTENERS, "AMQPS", "STOMP", "STOMPS")).certified() as started:
        yield Millrace(started)


@contextlib.contextmanager
def with_standby(folder: Path) -> Iterator[tuple[Millrace, Millrace]]:
    """A primary and its standby, with one broker each."""
    (store := folder / "store").mkdir()
    backup = {"millrace.object.store.url": store.as_uri(), "millrace.backup.enable": "true", "millrace.backup.interval.ms": 1000}
    with with_tls(1, backup) as primary:
        primary.millrace("backup", "create", "first", "--wait")
        with with_tls(1, {"millrace.restore.url": store.as_uri(), "millrace.restore.follow": "true"}) as standby:
            yield primary, standby


def mosquitto_programs() -> Path:
    return Path(subprocess.run([HERE / "servers/mosquitto"], stdout=subprocess.PIPE, text=True, check=True).stdout.strip())


@contextlib.contextmanager
def mosquitto(folder: Path, port: int, more_lines: Sequence[str] = ()) -> Iterator[Target]:
    programs = mosquitto_programs()
    subprocess.run([programs / "mosquitto_passwd", "-c", "-b", folder / "passwords", "guest", "guest"], check=True)
    # As root, Mosquitto would change to a user who cannot read the folder.
    lines = [f"listener {port} {HOST}", f"password_file {folder}/passwords", "user root", "max_packet_size 16777216", "set_tcp_nodelay true"]
    (folder / "mosquitto.conf").write_text("\n".join([*lines, *more_lines]) + "\n")
    with (folder / "log").open("w") as log, subprocess.Popen([programs.with_name("sbin") / "mosquitto", "-c", folder / "mosquitto.conf"], stderr=log) as process:
        try:
            until("Mosquitto", lambda: is_listening(port), START_DEADLINE_S)
            yield Target([{"MQTT": port}])
        finally:
            process.terminate()


@contextlib.contextmanager
def rabbitmq(folder: Path) -> Iterator[Target]:
    scripts, amqp = HERE.parent / "peers/bin", int(os.environ.get("RABBIT_PORT_BASE", 26670)) + 1
    ports = {"AMQP": amqp, "MQTT": amqp + 30, "STOMP": amqp + 40, "MQTT_WS": amqp + 60, "STOMP_WS": amqp + 70, "MANAGEMENT": 26871}
    with contextlib.ExitStack() as stack:
        if not os.environ.get("RABBITMQ_IS_UP"):
            stack.callback(subprocess.run, [scripts / "rabbit-down", folder / "rabbit"])
            env = {"RABBIT_VERSION": "4.2", "RABBIT_ERL_ARGS": "+sbwt none +sbwtdcpu none +sbwtdio none", **os.environ, "MANAGEMENT": "1", "PROTOCOLS": "1"}
            subprocess.run([scripts / "rabbit-up", "1", folder / "rabbit"], env=env, stdout=subprocess.DEVNULL, check=True)
        for port in ports.values():
            until(f"port {port}", functools.partial(is_listening, port), START_DEADLINE_S)
        yield Target([ports])


@contextlib.contextmanager
def started(folder: Path, brokers: int = 3, has_usual_ports: bool = False) -> Iterator[Target]:
    """The target, with a virtual host of its own where it has such. A peer has one node."""
    if NAME == "mosquitto":
        with mosquitto(folder, PLUGINS["MQTT"] if has_usual_ports else free_port()) as target:
            yield target
        return
    flags = ("--port-offset", 0) if has_usual_ports else ()
    with rabbitmq(folder) if NAME == "rabbitmq" else millrace(folder, brokers, None, *flags) as target, target.new_vhost() as target.vhost:
        yield target


def main() -> int:
    with tempfile.TemporaryDirectory() as folder, started(Path(folder), has_usual_ports=True) as target:
        status = subprocess.run(sys.argv[1:]).returncode
        if status and isinstance(target, Millrace):
            print(target.cluster.tails(), file=sys.stderr)
        return status


if __name__ == "__main__":
    sys.exit(main())
