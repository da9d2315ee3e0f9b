"""Starts the broker under test, which TARGET names: millrace, mosquitto or rabbitmq. The suites `pairs` and `websockets` share this.

PORT_OFFSET moves the ports of Millrace and Mosquitto.
RABBITMQ_IS_UP=1 uses the node that `MANAGEMENT=1 PROTOCOLS=1 e2e/peers/bin/rabbit-up` has started.
As a script, `targets.py COMMAND...` runs the command beside the broker.
"""

import base64
import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
import uuid
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar

import cluster

HERE = Path(__file__).resolve().parent
HOST = "127.0.0.1"
NAME = os.environ.get("TARGET", "millrace")
# A case that a peer is known to fail may wait this long, so the peers get less time.
DEADLINE_S = float(os.environ.get("DEADLINE_S", 30 if NAME == "millrace" else 5))
START_DEADLINE_S = 120
POLL_INTERVAL_S = 0.05
T = TypeVar("T")


def fresh(prefix: str) -> str:
    return prefix + uuid.uuid4().hex[:10]


def eventually(attempt: Callable[[], T], deadline_s: float = DEADLINE_S) -> T:
    """Repeats the attempt until it returns something true."""
    deadline = time.monotonic() + deadline_s
    while True:
        try:
            result = attempt()
            assert result, f"the last attempt returned {result!r}"
            return result
        except (AssertionError, OSError):
            if time.monotonic() > deadline:
                raise
        time.sleep(POLL_INTERVAL_S)


def is_listening(port: int) -> bool:
    with socket.create_connection((HOST, port)):
        return True


@dataclass
class Target:
    # The ports of the first broker, by protocol. Each further broker has the next ones.
    ports: Mapping[str, int]
    brokers: int = 1
    local: cluster.Local | None = None
    vhost: str | None = field(default=None, init=False)

    def port(self, protocol: str, broker: int = 0) -> int:
        return self.ports[protocol] + broker % self.brokers

    @property
    def mqtt_user(self) -> str:
        return f"{self.vhost}:guest" if self.vhost else "guest"

    def api(self, method: str, path: str, body: object = None, broker: int = 0) -> Any:
        """Calls the management API."""
        headers = {"Authorization": "Basic " + base64.b64encode(b"guest:guest").decode(), "Content-Type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://{HOST}:{self.port('management', broker)}/api/{path}", data, headers, method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=START_DEADLINE_S) as response:
            return json.loads(response.read() or "null")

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

    @contextlib.contextmanager
    def killed(self, broker: int) -> Iterator[None]:
        """The broker is dead for the length of the block, and ready again after it."""
        assert self.local
        config = f"broker-{broker}.properties".encode()
        (pid,) = (pid for pid in self.local.brokers() if config in Path(f"/proc/{pid}/cmdline").read_bytes())
        # While it is stopped, local mode cannot start the broker again.
        self.local.process.send_signal(signal.SIGSTOP)
        try:
            os.kill(pid, signal.SIGKILL)
            yield
        finally:
            self.local.process.send_signal(signal.SIGCONT)
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            eventually(lambda: opener.open(f"http://{HOST}:{self.port('admin', broker)}/readyz", timeout=5).status == 200, START_DEADLINE_S)


@contextlib.contextmanager
def millrace(folder: Path, offset: int, brokers: int, config: Mapping[str, object] | None = None, *flags: str) -> Iterator[Target]:
    arguments: list[object] = ["--brokers", brokers, "--port-offset", offset, "--no-registry", *cluster.plugin_ports(offset), *flags]
    if config:
        spec = {"replicas": brokers, "storage": {"size": "1Gi"}, "config": config}
        manifest = {"apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": {"name": "main"}, "spec": spec}
        (folder / "cluster.yaml").write_text(json.dumps(manifest))
        arguments += ["-f", folder / "cluster.yaml"]
    ports = {"kafka": 9092, "amqp": 5672, "mqtt": 1883, "stomp": 1888, "mqtt-ws": 15875, "stomp-ws": 15865, "management": 15672, "admin": 9644}
    with cluster.running(cluster.binary(), folder / "data", *arguments) as local:
        yield Target({protocol: port + offset for protocol, port in ports.items()}, brokers, local)
        for log in local.data.glob("*.log"):
            assert "panicked" not in log.read_text(errors="replace"), f"{log} has a panic"


def mosquitto_programs() -> Path:
    return Path(subprocess.run([HERE / "mosquitto"], stdout=subprocess.PIPE, text=True, check=True).stdout.strip())


@contextlib.contextmanager
def mosquitto(folder: Path, offset: int) -> Iterator[Target]:
    programs, port = mosquitto_programs(), 1883 + offset
    subprocess.run([programs / "mosquitto_passwd", "-c", "-b", folder / "passwords", "guest", "guest"], check=True)
    # As root, Mosquitto would change to a user who cannot read the folder.
    lines = [f"listener {port} {HOST}", f"password_file {folder}/passwords", "user root", "max_packet_size 16777216", "set_tcp_nodelay true"]
    (folder / "mosquitto.conf").write_text("\n".join(lines) + "\n")
    with (folder / "log").open("w") as log, subprocess.Popen([programs.with_name("sbin") / "mosquitto", "-c", folder / "mosquitto.conf"], stderr=log) as process:
        try:
            eventually(lambda: is_listening(port), START_DEADLINE_S)
            yield Target({"mqtt": port})
        finally:
            process.terminate()


@contextlib.contextmanager
def rabbitmq(folder: Path) -> Iterator[Target]:
    scripts, amqp = HERE.parents[1] / "peers/bin", int(os.environ.get("RABBIT_PORT_BASE", 26670)) + 1
    ports = {"amqp": amqp, "mqtt": amqp + 30, "stomp": amqp + 40, "mqtt-ws": amqp + 60, "stomp-ws": amqp + 70, "management": 26871}
    with contextlib.ExitStack() as stack:
        if not os.environ.get("RABBITMQ_IS_UP"):
            stack.callback(subprocess.run, [scripts / "rabbit-down", folder / "rabbit"])
            env = {"RABBIT_VERSION": "4.2", "RABBIT_ERL_ARGS": "+sbwt none +sbwtdcpu none +sbwtdio none", **os.environ, "MANAGEMENT": "1", "PROTOCOLS": "1"}
            subprocess.run([scripts / "rabbit-up", "1", folder / "rabbit"], env=env, stdout=subprocess.DEVNULL, check=True)
        for port in ports.values():
            eventually(lambda: is_listening(port), START_DEADLINE_S)  # noqa: B023
        yield Target(ports)


@contextlib.contextmanager
def started(folder: Path, brokers: int = 3) -> Iterator[Target]:
    """The target, with a virtual host of its own where it has such. A peer has one node."""
    offset = int(os.environ["PORT_OFFSET"])
    if NAME == "mosquitto":
        with mosquitto(folder, offset) as target:
            yield target
        return
    with rabbitmq(folder) if NAME == "rabbitmq" else millrace(folder, offset, brokers) as target, target.new_vhost() as target.vhost:
        yield target


def main() -> int:
    with tempfile.TemporaryDirectory() as folder, started(Path(folder)) as target:
        status = subprocess.run(sys.argv[1:]).returncode
        if status and target.local:
            print(target.local.tails(), file=sys.stderr)
        return status


if __name__ == "__main__":
    sys.exit(main())
