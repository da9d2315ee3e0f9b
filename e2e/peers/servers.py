"""The servers of a comparison, each started on loopback in a folder of its own and stopped whole."""

import contextlib
import functools
import glob
import json
import os
import pathlib
import resource
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.parse
import uuid

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.append(os.path.join(ROOT, "e2e"))
from lib import program
from lib.cluster import Local, Standalone
from lib.cluster.isolated import Brokers
from lib.ports import HOST, free_offset, free_port, is_listening
from lib.servers import object_stores
from lib.wait import until

# Retention deletes segments and their files within seconds. The defaults take up to six minutes.
RETENTION_KEYS = ("log.retention.check.interval.ms=1000", "log.segment.delete.delay.ms=1000")
# A sample is shorter than the default interval.
BACKUP_INTERVAL_MS = 1000


@functools.cache
def binary() -> str:
    """MILLRACE, or else a build of this checkout. Benchmarks default to PROFILE=release."""
    return program.binary("release")


def setup(*needs: str) -> None:
    subprocess.run([os.path.join(ROOT, "e2e/setup"), *needs], check=True)


def script(name: str, *args: str, timeout: float | None = 180, env: dict | None = None) -> str:
    """Runs one of bin/; its output. Servers it leaves running must not hold our pipe, so files it is."""
    with tempfile.TemporaryFile("w+") as f:
        subprocess.run(
            [os.path.join(HERE, "bin", name), *args],
            stdout=f, stdin=subprocess.DEVNULL, check=True, timeout=timeout, env={**os.environ, **(env or {})},
        )
        f.seek(0)
        return f.read()


def credentials(work: str) -> str:
    """The folder with the certificates of this run."""
    folder = os.path.join(work, "credentials")
    if not os.path.exists(folder):
        subprocess.run([os.path.join(ROOT, "e2e/suites/credentials"), folder], check=True)
    return folder


def tls_keys(folder: str) -> list[str]:
    """The same for Kafka and Millrace."""
    return ["ssl.keystore.type=PEM", f"ssl.keystore.location={folder}/server.pem",
            "ssl.truststore.type=PEM", f"ssl.truststore.location={folder}/ca.crt"]


def last_json(text: str) -> dict:
    return json.loads(text.strip().splitlines()[-1])


class Server:
    """What both that speak Kafka's protocol have in common."""

    bootstrap: str
    nodes: int
    turn = 0
    # The CA of a server with TLS.
    ca = ""
    # Seconds that it may take to do without a broker that hangs.
    patience_s: int
    # What may befall which of its brokers.
    outages = (("killed", "leader"), ("killed", "follower"), ("killed", "controller"),
               ("paused", "leader"), ("paused", "follower"), ("paused", "controller"))

    @property
    def replicas(self) -> int:
        """Of each partition, where a row does not say otherwise."""
        return min(3, self.nodes)

    @property
    def client_env(self) -> dict:
        return {"KBENCH_CA": self.ca}

    def topic(self, name: str) -> str:
        """One of its own for each turn."""
        return f"{name}-{self.turn}"

    def signal(self, number: signal.Signals) -> None:
        for pid in self.pids():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def pause(self) -> None:
        """Until its next turn it takes nothing of the machine but memory and disk."""
        self.signal(signal.SIGSTOP)
        # Else the other one would wait for it.
        os.sync()

    def resume(self) -> None:
        self.turn += 1
        self.signal(signal.SIGCONT)
        self.await_produce()
        self.whole("kbench-ready")

    def await_produce(self) -> None:
        # It has a timeout of its own; with one here the end would be seen up to 50 ms late.
        script("kbench", "wait", "-brokers", self.bootstrap, "-n", str(self.nodes), "-rf", str(self.replicas), timeout=None,
               env=self.client_env)

    def whole(self, topic: str) -> None:
        """Waits until every replica of the topic is in sync and led by its first one."""
        script("kbench", "whole", "-brokers", self.bootstrap, "-topic", topic, "-timeout", "120s", env=self.client_env)


class Kafka(Server):
    name = "Kafka 4.4"
    is_jvm = True
    # It waits 9 s.
    patience_s = 14

    def __init__(self, work: str, nodes: int):
        self.dir, self.nodes = os.path.join(work, "kafka"), nodes
        self.keys: list[str] = []

    def start(self) -> float:
        """Seconds from the first process to the first acknowledged produce."""
        shutil.rmtree(self.dir, ignore_errors=True)
        script("kafka-up", str(self.nodes), self.dir, *self.keys, env={"FORMAT_ONLY": "1"})
        began = time.monotonic()
        self.bootstrap = script("kafka-up", str(self.nodes), self.dir, env=self.client_env).split()[-1]
        return time.monotonic() - began

    def pids(self) -> list[int]:
        return [int(open(f).read()) for f in sorted(glob.glob(f"{self.dir}/n*/pid"))]

    def pid(self, broker: int) -> int:
        with open(f"{self.dir}/n{broker}/pid") as f:
            return int(f.read())

    def revive(self, broker: int) -> None:
        if not os.path.exists(f"/proc/{self.pid(broker)}"):
            script("kafka-node", self.dir, str(broker), "start")

    def kill_and_start(self) -> float:
        """Seconds from the start over what a kill left to an acknowledged produce."""
        script("kafka-node", self.dir, "1", "kill9")
        began = time.monotonic()
        script("kafka-node", self.dir, "1", "start")
        self.await_produce()
        return time.monotonic() - began

    def stop(self) -> None:
        self.signal(signal.SIGCONT)
        script("kafka-down", self.dir, "--wipe")


class KafkaWithTls(Kafka):
    """TLS for clients, between the brokers and to the controllers. The listeners keep their names."""

    def __init__(self, work: str, nodes: int):
        super().__init__(work, nodes)
        folder = credentials(work)
        self.ca = f"{folder}/ca.crt"
        self.keys = [*tls_keys(folder), "listener.security.protocol.map=CONTROLLER:SSL,PLAINTEXT:SSL"]


class KafkaWithRetention(Kafka):
    def __init__(self, work: str, nodes: int):
        super().__init__(work, nodes)
        # Kafka's first check comes after 30 s by default.
        self.keys = [*RETENTION_KEYS, "log.initial.task.delay.ms=1000"]


class Rabbit:
    """Version 4, unless RABBIT_VERSION=3 asks for that of the system."""

    name = "RabbitMQ"

    def __init__(self, work: str, nodes: int):
        self.dir, self.nodes = os.path.join(work, "rabbit"), nodes
        self.env = {"RABBIT_VERSION": os.environ.get("RABBIT_VERSION", "4")}

    def start(self) -> float:
        shutil.rmtree(self.dir, ignore_errors=True)
        began = time.monotonic()
        # The first start installs it.
        self.urls = script("rabbit-up", str(self.nodes), self.dir, timeout=900, env=self.env).split()[-1]
        return time.monotonic() - began

    def pids(self) -> list[int]:
        found = subprocess.run(["pgrep", "-f", f"beam.*{self.dir}"], capture_output=True, text=True)
        return [int(p) for p in found.stdout.split()]

    def kill_for_good(self, broker: int) -> str:
        """The shell command that does it."""
        return f"kill -KILL {script('rabbit-node', self.dir, str(broker + 1), 'pid').strip()}"

    def stop(self) -> None:
        script("rabbit-down", self.dir, "--wipe")


class RabbitWithTls(Rabbit):
    """TLS for clients and between the nodes."""

    def __init__(self, work: str, nodes: int):
        super().__init__(work, nodes)
        self.env["RABBIT_TLS"] = credentials(work)


class RabbitWithMqtt(Rabbit):
    def __init__(self, work: str, nodes: int):
        super().__init__(work, nodes)
        # With the usual limit of 2 GB, 10,000 connections could raise its memory alarm.
        self.env |= {"PROTOCOLS": "1", "RABBIT_MEM": "6GB"}

    def start(self) -> float:
        # It inherits the limit, and does not raise it.
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(20_000, hard), hard))
        seconds = super().start()
        self.mqtt = ",".join(f"127.0.0.1:{urllib.parse.urlsplit(url).port + 30}" for url in self.urls.split(","))
        return seconds


class Mosquitto:
    """The Mosquitto of the MQTT suite. It has no clusters, and accepts every login."""

    name = "Mosquitto"

    def __init__(self, work: str, nodes: int):
        self.dir, self.nodes = pathlib.Path(work, "mosquitto"), nodes
        self.process: subprocess.Popen | None = None

    def start(self) -> float:
        clients = subprocess.run([os.path.join(ROOT, "e2e/lib/servers/mosquitto")], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
        self.dir.mkdir(exist_ok=True)
        port, config = free_port(), self.dir / "mosquitto.conf"
        # The other servers set TCP_NODELAY by default.
        config.write_text(f"listener {port} {HOST}\nallow_anonymous true\nset_tcp_nodelay true\nconnection_messages false\nlog_type error\n")
        began = time.monotonic()
        self.process = subprocess.Popen([pathlib.Path(clients).with_name("sbin") / "mosquitto", "-c", config], preexec_fn=program.limit_open_files)
        until("Mosquitto", lambda: self.process.poll() is not None or is_listening(port))
        if self.process.returncode is not None:
            raise RuntimeError(f"mosquitto exited with status {self.process.returncode}")
        self.mqtt = f"{HOST}:{port}"
        return time.monotonic() - began

    def pids(self) -> list[int]:
        return [self.process.pid]

    def stop(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()


class Ours(Server):
    """Millrace as a cluster of e2e/lib. Each start has a new folder and free ports."""

    name = "Millrace"
    patience_s = 5

    def __init__(self, work: str, nodes: int):
        self.work, self.nodes, self.binary = work, nodes, binary()
        self.cluster = None
        # It is closed at a stop.
        self.running = contextlib.ExitStack()

    def launch(self) -> float:
        """Seconds from the first process to the first acknowledged produce."""
        self.bootstrap = self.cluster.kafka["bootstrap.servers"]
        scheme, query = ("amqps", f"?cacertfile={self.ca}") if self.ca else ("amqp", "")
        self.urls = ",".join(f"{scheme}://guest:guest@{broker.address('AMQP')}/{query}" for broker in self.cluster.brokers)
        began = time.monotonic()
        self.cluster.launch()
        # The client tries from the beginning on: what it takes to start is not the broker's time.
        try:
            self.await_produce()
        except subprocess.CalledProcessError as error:
            raise RuntimeError(f"millrace did not start:\n{self.cluster.tails()}") from error
        return time.monotonic() - began

    def admin(self, method: str, path: str, body: dict | None = None) -> dict:
        """One request to the admin API of the first broker."""
        return self.cluster.brokers[0].admin(method, path, body)

    def pids(self) -> list[int]:
        return [pid for broker in self.cluster.brokers if (pid := broker.pid())] if self.cluster else []

    def stop(self) -> None:
        self.running.close()


class Millrace(Ours):
    """Under `millrace local`."""

    # A stop leaves the data, to be removed with the work folder.
    leaves_data = False

    def __init__(self, work: str, nodes: int, offset: int | None = None):
        super().__init__(work, nodes)
        self.offset = offset

    def start(self) -> float:
        self.dir = tempfile.mkdtemp(prefix="millrace-local-", dir=self.work)
        self.running.callback(lambda: self.leaves_data or shutil.rmtree(self.dir, ignore_errors=True))
        offset = self.running.enter_context(free_offset(has_plugins=True)) if self.offset is None else self.offset
        # Older builds have no flag `--port`, so MQTT and STOMP get their default ports.
        env = program.environment() | {"MILLRACE_NO_MQTT": "0", "MILLRACE_NO_STOMP": "0"}
        self.cluster = Local(self.binary, pathlib.Path(self.dir, "data"), "--brokers", self.nodes, "--port-offset", offset, env=env)
        self.cluster.before_exec = program.limit_open_files
        self.cluster.expect(self.nodes)
        self.running.callback(self.cluster.stop)
        self.running.callback(self.signal, signal.SIGCONT)
        return self.launch()

    def pid(self, broker: int) -> int:
        return self.cluster.pid(broker)

    def revive(self, broker: int) -> None:
        """Local mode starts it again by itself."""

    def kill_for_good(self, broker: int) -> str:
        """The shell command that does it. Local mode stands still from then on."""
        return f"kill -STOP {self.cluster.process.pid}; kill -KILL {self.pid(broker)}"

    def kill_and_start(self) -> float:
        """Seconds from the kill, after which local mode starts the broker again, to an acknowledged produce."""
        pid = self.pid(0)
        began = time.monotonic()
        os.kill(pid, signal.SIGKILL)
        # `until` would see the end at least 10 ms late.
        while os.path.exists(f"/proc/{pid}"):
            time.sleep(0.001)
        self.await_produce()
        return time.monotonic() - began


class MillraceWithoutChecks(Millrace):
    """The side of the row `perf-schemas` whose topics check no schema."""

    name = "Millrace without the check"


class MillraceWithoutLedger(Millrace):
    """The side of the row `ledger` whose queue has no contract."""

    name = "Millrace without a ledger"


class FromProperties(Ours):
    """Millrace brokers that start from properties files, with the defaults of local mode."""

    listeners = ("KAFKA", "AMQP", "PEER", "ADMIN")

    def __init__(self, work: str, nodes: int, keys: tuple = ()):
        super().__init__(work, nodes)
        self.keys = keys

    def start(self) -> float:
        # The certificate of `credentials` names this cluster.
        settings = dict(key.split("=", 1) for key in ("cluster.id=suite", *self.keys))
        self.cluster = Standalone(self.nodes, settings, self.listeners, self.work).measured(self.binary)
        self.running.callback(self.cluster.close)
        self.dir = str(self.cluster.folder)
        return self.launch()


class MillraceWithTls(FromProperties):
    """TLS for clients, and mutual TLS between the brokers."""

    def __init__(self, work: str, nodes: int):
        folder = credentials(work)
        super().__init__(work, nodes, (*tls_keys(folder), "listener.security.protocol.map=KAFKA:SSL,AMQP:SSL,PEER:SSL"))
        self.ca = f"{folder}/ca.crt"


class MillraceWithRetention(FromProperties):
    def __init__(self, work: str, nodes: int):
        super().__init__(work, nodes, RETENTION_KEYS)


class MillraceWithMqtt(FromProperties):
    listeners = (*FromProperties.listeners, "MQTT")

    @property
    def mqtt(self) -> str:
        return ",".join(broker.address("MQTT") for broker in self.cluster.brokers)


class MillraceInMemory(FromProperties):
    """Its data is on tmpfs, whatever the work folder is. No other side runs at the same time, so it is never paused."""

    def __init__(self, work: str, nodes: int):
        super().__init__("/dev/shm", nodes)

    def pause(self) -> None:
        pass

    def resume(self) -> None:
        pass


class MillraceWithAcls(FromProperties):
    """Without TLS, whose cost would hide that of the ACLs. The cluster resource has no ACL, so the client may create them."""

    def __init__(self, work: str, nodes: int):
        super().__init__(work, nodes, ("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                                       "allow.everyone.if.no.acl.found=true"))

    def start(self) -> None:
        super().start()
        script("kbench", "acls", "-brokers", self.bootstrap, "-count", "10000", "-prefix", "acl")


class MillraceWithoutAcls(FromProperties):
    name = "Millrace without an authorizer"


class MillraceWithoutTls(FromProperties):
    name = "Millrace without TLS"


class MillraceWithoutBackup(FromProperties):
    name = "Millrace without a backup"


class MillraceWithBackup(FromProperties):
    """The store is a SeaweedFS on the same machine."""

    def start(self) -> float:
        credentials = object_stores.scratch()
        for name, value in object_stores.S3_KEYS.items():
            (credentials / name).write_text(value)
        store = {"url": f"s3://{object_stores.BUCKET}/{uuid.uuid4().hex}", "endpoint": f"http://127.0.0.1:{object_stores.seaweedfs()}",
                 "credentials.dir": credentials}
        self.keys = (*(f"millrace.object.store.{key}={value}" for key, value in store.items()),
                     "millrace.backup.enable=true", f"millrace.backup.interval.ms={BACKUP_INTERVAL_MS}")
        return super().start()

    def await_upload(self) -> None:
        now_ms = self.admin("GET", "backup")["now_ms"]
        until("the upload", lambda: (point := self.admin("GET", "backup")["newest_whole"]) and point["time_ms"] > now_ms)


class Apart(Server):
    """Millrace with a network of its own for each broker, so that one can be cut off from everybody. Needs root."""

    name = "Millrace"
    patience_s = 5
    outages = (("cut off", "leader"), ("cut off", "follower"), ("cut off", "controller"))

    def __init__(self, work: str, nodes: int):
        self.dir, self.nodes = os.path.join(work, "apart"), nodes
        setup("gcc", "iproute2", "libc6-dev", "nftables")
        self.binary = binary()

    def start(self) -> None:
        os.makedirs(self.dir)
        self.brokers = Brokers(self.binary, pathlib.Path(self.dir), self.nodes)
        self.bootstrap = self.brokers.bootstrap()
        self.urls = ",".join(self.brokers.amqp(broker).split("?")[0] for broker in range(self.nodes))
        self.brokers.network.up()
        self.brokers.configure()
        self.brokers.start()
        self.await_produce()

    def pids(self) -> list[int]:
        return [process.pid for process in self.brokers.processes.values()]

    def cut_off(self, broker: int) -> str:
        """The shell command that does it, and ends it after `patience_s`."""
        nft = f"ip netns exec {self.brokers.network.namespace(broker)} nft"
        chains = "".join(f"add chain ip faults {way} {{ type filter hook {way} priority 0; policy drop; }}\n" for way in ("input", "output"))
        later = shlex.quote(f"sleep {self.patience_s}; {nft} delete table ip faults")
        return f"printf %s {shlex.quote('add table ip faults' + chr(10) + chains)} | {nft} -f -; setsid sh -c {later} >/dev/null 2>&1 &"

    def revive(self, broker: int) -> None:
        """Nobody died."""

    def stop(self) -> None:
        self.signal(signal.SIGCONT)
        self.brokers.stop()
        self.brokers.network.down()
        shutil.rmtree(self.dir, ignore_errors=True)
