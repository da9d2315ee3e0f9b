"""Brokers that each have a network of their own: a namespace and an address on one bridge, so that any of them can be cut
off from any other, in one direction or in both."""

import contextlib
import http.client
import json
import os
import pathlib
import signal
import subprocess
import threading
import time
import urllib.request
import uuid
from collections.abc import Callable, Iterable
from typing import Any

from lib.cluster.isolated.disk import Disk
from lib.cluster.isolated.environment import Environment, host
from lib.cluster.isolated.tls import Tls

KAFKA, AMQP, ADMIN, PEER = 9092, 5672, 9644, 7644
MQTT, STOMP = 1883, 61613
USER, PASSWORD = "campaign", "campaign"
START_S = 30
# Every closed segment is read again so often.
SCRUB_S = 10
STOP_S = 40


class Failure(Exception):
    """What the campaign asks for does not hold."""


def wait_for(what: str, seconds: float, condition: Callable[..., object]) -> float:
    """Seconds until the condition held."""
    began = time.monotonic()
    while not condition():
        if time.monotonic() - began > seconds:
            raise Failure(f"not within {seconds:.0f} s: {what}")
        time.sleep(0.02)
    return time.monotonic() - began


def run(*command: str, check: bool = True, **more: Any) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, check=check, capture_output=True, text=True, **more)


class Network:
    """A bridge, and for every broker a namespace with one address on it. Needs root."""

    def __init__(self, brokers: int):
        self.id = os.getpid() % 200 + 20
        self.bridge = f"mrc{self.id}"
        self.subnet = f"10.83.{self.id}"
        self.addresses = [f"{self.subnet}.{broker + 1}" for broker in range(brokers)]

    def namespace(self, broker: int) -> str:
        return f"{self.bridge}-{broker}"

    def up(self) -> None:
        run("ip", "link", "add", self.bridge, "type", "bridge")
        run("ip", "addr", "add", f"10.83.{self.id}.254/24", "dev", self.bridge)
        run("ip", "link", "set", self.bridge, "up")
        for broker, address in enumerate(self.addresses):
            ns, outer = self.namespace(broker), f"{self.bridge}v{broker}"
            run("ip", "netns", "add", ns)
            run("ip", "link", "add", outer, "type", "veth", "peer", "name", "eth0", "netns", ns)
            run("ip", "link", "set", outer, "master", self.bridge, "up")
            run("ip", "-n", ns, "addr", "add", f"{address}/24", "dev", "eth0")
            for device in ("lo", "eth0"):
                run("ip", "-n", ns, "link", "set", device, "up")

    def down(self) -> None:
        for broker in range(len(self.addresses)):
            run("ip", "netns", "del", self.namespace(broker), check=False)
        run("ip", "link", "del", self.bridge, check=False)

    def drop(self, hearer: int, speaker: int, of_hundred: int = 100) -> None:
        """What `speaker` sends no longer reaches `hearer`, or only what luck lets through."""
        luck = f"numgen random mod 100 < {of_hundred} " if of_hundred < 100 else ""
        self.rules(hearer, f"ip saddr {self.addresses[speaker]} {luck}drop")

    def deafen(self, broker: int) -> None:
        """Nothing that anybody sends reaches the broker any more; what it sends goes out."""
        self.rules(broker, 'iifname "eth0" drop')

    def rules(self, broker: int, rule: str) -> None:
        ns = self.namespace(broker)
        script = ("add table ip faults\nadd chain ip faults input { type filter hook input priority 0; }\n"
                  f"add rule ip faults input {rule}\n")
        run("ip", "netns", "exec", ns, "nft", "-f", "-", input=script)

    def heal(self) -> None:
        for broker in range(len(self.addresses)):
            run("ip", "netns", "exec", self.namespace(broker), "nft", "delete", "table", "ip", "faults", check=False)


class Brokers:
    """Broker processes and what they say of themselves. One that dies is started again."""

    def __init__(self, binary: str, directory: pathlib.Path, count: int):
        self.binary, self.directory, self.count = binary, directory, count
        self.network = Network(count)
        self.environment = Environment(directory, self.network.subnet, count)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.disks: dict[int, Disk] = {}
        self.tls: Tls | None = None
        self.deaths = 0
        # Each broker and status of an exit that no signal caused.
        self.exits: list[tuple[int, int]] = []
        # These brokers are not started again. A start and a change of the set exclude each other.
        self.held: set[int] = set()
        self.holding = threading.Lock()
        self.downtime_s: Callable[[], float] = lambda: 0.0
        # Who is dead stays so while somebody holds it.
        self.no_start = threading.Lock()
        self.guarding = threading.Event()
        # Who starts a broker must outlive it, and children are told of the end of a thread, too.
        self.guard = threading.Thread(target=self.keep_alive, daemon=True)

    def configure(self, own_disks: bool = False, more_listeners: tuple[tuple[str, int], ...] = ()) -> None:
        self.more_listeners = more_listeners
        users = self.directory / "users"
        line = run(self.binary, "amqp-user", USER, input=PASSWORD + "\n").stdout
        users.write_text(line)
        voters = ",".join(f"{b}@{host(b)}:{PEER}" for b in range(self.count))
        cluster_id = uuid.uuid4().hex
        for broker, address in enumerate(self.network.addresses):
            self.data(broker).mkdir(parents=True)
            if own_disks:
                self.disks[broker] = Disk(self.directory / f"broker-{broker}.ext4", self.data(broker))
            ports = (("KAFKA", KAFKA), ("AMQP", AMQP), ("ADMIN", ADMIN), ("PEER", PEER), *more_listeners)
            self.config(broker).write_text("\n".join([
                f"node.id={broker}", f"cluster.id={cluster_id}", f"broker.rack=zone-{broker}",
                "listeners=" + ",".join(f"{name}://{address}:{port}" for name, port in ports),
                f"log.dirs={self.data(broker)}", f"controller.quorum.voters={voters}",
                f"default.replication.factor={self.count}", f"offsets.topic.replication.factor={self.count}",
                "min.insync.replicas=2", f"millrace.amqp.users.file={users}",
                f"millrace.queue.memory.bytes={256 << 20}", f"millrace.log.scrub.interval.ms={SCRUB_S * 1000}",
                # So that members of a shard come back by snapshots too.
                f"millrace.raft.snapshot.log.bytes={256 << 10}",
                # And files of the write-ahead log are filled, freed and used again.
                f"millrace.wal.file.bytes={1 << 20}",
                # Whatever an hour of records takes is read again in that time.
                f"millrace.log.scrub.bytes.per.second={1 << 30}", f"log.retention.check.interval.ms={SCRUB_S * 1000}", ""]))

    def add_keys(self, keys: Iterable[str]) -> None:
        """The last of two equal keys wins."""
        for broker in range(self.count):
            with open(self.config(broker), "a") as config:
                print(*keys, sep="\n", file=config)

    def secure(self) -> None:
        self.tls = Tls(self.directory, self.network.addresses)
        self.add_keys(self.tls.broker_keys())

    def data(self, broker: int) -> pathlib.Path:
        return self.directory / "data" / f"broker-{broker}"

    def config(self, broker: int) -> pathlib.Path:
        return self.directory / f"broker-{broker}.properties"

    def log(self, broker: int) -> pathlib.Path:
        return self.directory / f"broker-{broker}.log"

    def start(self, within_s: float = START_S) -> None:
        self.guarding.clear()
        self.guard.start()
        wait_for("a controller and all brokers are up", within_s, self.whole)

    def launch(self, broker: int) -> None:
        if broker in self.disks:
            self.disks[broker].power_on()
        with open(self.log(broker), "ab") as log:
            self.processes[broker] = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.network.namespace(broker)}", self.binary, "broker",
                 "--config", str(self.config(broker)), "--exit-with-parent"],
                stdout=log, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, env=self.environment.variables(broker))

    def keep_alive(self) -> None:
        for broker in range(self.count):
            self.launch(broker)
        due: dict[int, float] = {}
        while not self.guarding.wait(0.02):
            for broker, process in list(self.processes.items()):
                if process.poll() is None:
                    continue
                if broker not in due:
                    if process.returncode >= 0:
                        self.exits.append((broker, process.returncode))
                    self.deaths += 1
                    due[broker] = time.monotonic() + self.downtime_s()
                elif time.monotonic() >= due[broker] and not self.no_start.locked():
                    with self.holding:
                        if broker not in self.held:
                            del due[broker]
                            self.launch(broker)
        # Here, since the brokers end with the thread that started them.
        for process in self.processes.values():
            with contextlib.suppress(ProcessLookupError):
                process.send_signal(signal.SIGCONT)
                process.terminate()
        until = time.monotonic() + STOP_S
        for broker, process in self.processes.items():
            try:
                process.wait(max(0.1, until - time.monotonic()))
            except subprocess.TimeoutExpired:
                process.kill()
                self.stuck = broker

    stuck: int | None = None

    def stop(self) -> None:
        self.guarding.set()
        if self.guard.is_alive():
            self.guard.join()
        if self.stuck is not None:
            raise Failure(f"broker {self.stuck} did not stop within {STOP_S} s of SIGTERM")

    def signal(self, broker: int, what: signal.Signals) -> None:
        with contextlib.suppress(ProcessLookupError):
            self.processes[broker].send_signal(what)

    def bootstrap(self) -> str:
        return ",".join(f"{a}:{KAFKA}" for a in self.network.addresses)

    def kafka(self) -> dict[str, Any]:
        """The settings with which librdkafka reaches the cluster."""
        return {"bootstrap.servers": self.bootstrap(), **(self.tls.kafka_settings() if self.tls else {})}

    def amqp(self, broker: int) -> str:
        scheme, more = ("amqps", "&" + self.tls.amqp_query()) if self.tls else ("amqp", "")
        return (f"{scheme}://{USER}:{PASSWORD}@{self.network.addresses[broker]}:{AMQP}/"
                f"?heartbeat=5&blocked_connection_timeout=5&socket_timeout=3&stack_timeout=5{more}")

    def admin(self, broker: int) -> str:
        return f"{'https' if self.tls else 'http'}://{self.network.addresses[broker]}:{ADMIN}"

    def open(self, request: str | urllib.request.Request, timeout_s: float) -> Any:
        return urllib.request.urlopen(request, timeout=timeout_s, context=self.tls.context if self.tls else None)

    def described(self) -> Any:
        """The cluster as the first broker that answers has it."""
        return self.asked("cluster")

    def topic_id(self, topic: str) -> str:
        found: dict[str, str] = {}

        def is_known() -> bool:
            found.update(self.asked(f"topics/{topic}") or {})
            return bool(found)

        wait_for(f"somebody knows the topic {topic}", START_S, is_known)
        return found["id"]

    def asked(self, path: str, method: str = "GET") -> Any:
        """What the first broker that answers says there."""
        for broker in range(self.count):
            try:
                request = urllib.request.Request(f"{self.admin(broker)}/v1/{path}", method=method)
                with self.open(request, 2) as answer:
                    return json.loads(answer.read() or "{}")
            except (OSError, ValueError, http.client.HTTPException):
                continue
        return None

    def ready(self, broker: int) -> bool:
        try:
            with self.open(f"{self.admin(broker)}/readyz", 2):
                return True
        except (OSError, http.client.HTTPException):
            return False

    def whole(self) -> bool:
        """Every broker takes part, every replica is in sync."""
        d = self.described()
        return bool(d and d["controller"] is not None and len(d["brokers"]) == self.count
                    and not d["partitions"]["under_replicated"] and not d["partitions"]["offline"]
                    and not any(b["fenced"] for b in d["brokers"]))
