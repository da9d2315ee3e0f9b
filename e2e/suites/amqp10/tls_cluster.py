"""Standalone brokers whose AMQP and STOMP clients use TLS and users. The suite `stomp` shares this.

A case steers the brokers through their admin and management listeners, which have no TLS.
"""

import contextlib
import itertools
import json
import os
import socket
import ssl
import subprocess
import urllib.request
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import cluster
from targets import HERE, HOST, START_DEADLINE_S, Target, eventually, fresh

LISTENERS = "kafka", "peer", "admin", "management", "amqp", "amqps", "stomp", "stomps"
PASSWORD = "secret"
VHOST = "%2F"
# The certificate of `credentials` is valid between the brokers of this cluster only.
CERTIFIED = "suite"
# The commands of `amqpctl` that raise and end an alarm.
ALARMS = {"disk": ("set_disk_free_limit", "1000000GB", "1MB"), "memory": ("set_vm_memory_high_watermark", "0", "0.4")}
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
_ports = itertools.count(2100 + int(os.environ["PORT_OFFSET"]), 20)


def free_ports(count: int) -> int:
    """The first of `count` consecutive ports."""
    while True:
        first = next(_ports)
        with contextlib.suppress(OSError):
            for port in range(first, first + count):
                socket.create_server((HOST, port)).close()
            return first


def event(event_id: object, version: int = 1) -> bytes:
    fields = {"contractVersion": 1, "id": str(event_id), "source": "shop", "type": "paid", "subject": "order"}
    return json.dumps(fields | {"occurredAt": "2026-07-31T12:00:00Z", "data": {"schemaVersion": version}}).encode()


class Cluster(Target):  # type: ignore[misc]
    def __init__(self, folder: Path, name: str, brokers: int, keys: Mapping[str, object]) -> None:
        super().__init__({listener: free_ports(brokers) for listener in LISTENERS}, brokers)
        self.folder = folder / name
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        credentials = self.folder / "credentials"
        subprocess.run([HERE.parent / "credentials", credentials], check=True)
        self.tls = ssl.create_default_context(cafile=credentials / "ca.crt")
        for broker in range(brokers):
            fixed = {
                "node.id": broker,
                "cluster.id": name,
                "listeners": ",".join(f"{listener.upper()}://{HOST}:{self.port(listener, broker)}" for listener in LISTENERS),
                "listener.security.protocol.map": "PEER:SSL" if name == CERTIFIED else "PEER:PLAINTEXT",
                "controller.quorum.voters": ",".join(f"{voter}@{HOST}:{self.port('peer', voter)}" for voter in range(brokers)),
                "log.dirs": self.folder / f"data-{broker}",
                "default.replication.factor": brokers,
                "millrace.amqp.guest.loopback": "true",
                "ssl.keystore.type": "PEM",
                "ssl.keystore.location": credentials / "server.pem",
                "ssl.truststore.type": "PEM",
                "ssl.truststore.location": credentials / "ca.crt",
            }
            (self.folder / f"{broker}.properties").write_text("".join(f"{key}={value}\n" for key, value in {**fixed, **keys}.items()))

    def start(self, *brokers: int) -> None:
        for broker in brokers:
            with (self.folder / f"{broker}.log").open("a") as log:
                command = [cluster.binary(), "broker", "--config", str(self.folder / f"{broker}.properties")]
                self.processes[broker] = subprocess.Popen(command, stdout=log, stderr=log)
        for broker in self.processes:
            url = f"http://{HOST}:{self.port('admin', broker)}/readyz"
            eventually(lambda: OPENER.open(url, timeout=5).status == 200, START_DEADLINE_S)  # noqa: B023

    def kill(self, *brokers: int) -> None:
        for broker in brokers:
            process = self.processes.pop(broker)
            process.kill()
            process.wait()

    @contextlib.contextmanager
    def killed(self, broker: int, *others: int) -> Iterator[None]:
        self.kill(broker, *others)
        try:
            yield
        finally:
            self.start(broker, *others)

    def millrace(self, *words: str, broker: int = 0) -> str:
        addresses = {"MILLRACE_ADMIN": f"{HOST}:{self.port('admin', broker)}", "MILLRACE_MANAGEMENT": f"http://guest:guest@{HOST}:{self.port('management', broker)}"}
        ended = subprocess.run([cluster.binary(), *words], env=os.environ | addresses, capture_output=True, text=True, timeout=START_DEADLINE_S, check=False)
        assert ended.returncode == 0, ended.stderr
        return ended.stdout

    def put(self, path: str, body: object) -> Any:
        """Calls the admin API."""
        request = urllib.request.Request(f"http://{HOST}:{self.port('admin')}/v1/{path}", json.dumps(body).encode(), {"Content-Type": "application/json"}, method="PUT")
        with OPENER.open(request, timeout=START_DEADLINE_S) as response:
            return json.load(response)

    def new_user(self) -> str:
        user = fresh("u")
        eventually(lambda: self.api("PUT", f"users/{user}", {"password": PASSWORD, "tags": ""}) is None, START_DEADLINE_S)
        self.permit(VHOST, user)
        return str(user)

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
        return str(queue)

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
def running(folder: Path, name: str = CERTIFIED, brokers: int = 3, keys: Mapping[str, object] | None = None) -> Iterator[Cluster]:
    started = Cluster(folder, name, brokers, keys or {})
    try:
        started.start(*range(brokers))
        yield started
    finally:
        started.kill(*started.processes)
    for log in started.folder.glob("*.log"):
        assert "panicked" not in log.read_text(errors="replace"), f"{log} has a panic"


@contextlib.contextmanager
def with_standby(folder: Path) -> Iterator[tuple[Cluster, Cluster]]:
    """A primary and its standby, with one broker each."""
    (store := folder / "store").mkdir()
    backup = {"millrace.object.store.url": store.as_uri(), "millrace.backup.enable": "true", "millrace.backup.interval.ms": 1000}
    following = {"millrace.restore.url": store.as_uri(), "millrace.restore.follow": "true"}
    with running(folder, "east", 1, backup) as primary:
        primary.millrace("backup", "create", "first", "--wait")
        with running(folder, "west", 1, following) as standby:
            yield primary, standby
