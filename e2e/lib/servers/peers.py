"""A real Kafka and a real RabbitMQ, each one node on free ports of the loopback address. Needs confluent-kafka."""

import contextlib
import functools
import os
import shutil
import signal
import subprocess
import tempfile
import uuid
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from confluent_kafka.admin import AdminClient, NewTopic
from lib import api
from lib.clients import AmqpClients, KafkaClients, bootstrap, confirming
from lib.cluster.broker import tail
from lib.ports import free_port, is_listening
from lib.wait import DEADLINE_S, until

PEERS = Path(__file__).resolve().parents[2] / "peers"
# These servers run for a short time, so an optimising compiler would not pay.
QUICK_JVM = ("-Xmx512M", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData")


def output(*command: object) -> str:
    return subprocess.run([*map(str, command)], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


@functools.cache
def kafka_java() -> tuple[str, str]:
    """The program `java`, and the class path with Kafka's server, clients and tools."""
    output(PEERS / "bin/kafka-install")
    java, libraries = output("bash", "-c", '. "$0"; echo "$JAVA"; echo "$KLIBS"', PEERS / "bin/common.sh").splitlines()
    return java, f"{libraries}/*"


@functools.cache
def rabbit_root() -> Path:
    return Path(output(PEERS / "bin/rabbit42-install"))


class Server:
    """A group of processes with a folder. It keeps its data from one start to the next."""

    def __init__(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="millrace-source-"))
        self.log = self.folder / "log"
        self.processes: list[subprocess.Popen[bytes]] = []

    def spawn(self, command: Sequence[object], ports: Iterable[int], env: dict[str, str] | None = None) -> None:
        """Returns when the process listens at all `ports`."""
        with self.log.open("a") as log:
            process = subprocess.Popen([*map(str, command)], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=env, start_new_session=True)
        self.processes.append(process)
        for port in ports:
            until(f"port {port}", functools.partial(self._serves, process, port))

    def _serves(self, process: subprocess.Popen[bytes], port: int) -> bool:
        assert process.poll() is None, self.tails()
        return is_listening(port)

    def kill(self) -> None:
        while self.processes:
            process = self.processes.pop()
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def close(self) -> None:
        self.kill()
        if not os.environ.get("KEEP"):
            shutil.rmtree(self.folder)

    def tails(self) -> str:
        return tail(self.log)


class Kafka(Server, KafkaClients):
    """`settings` may be changed between a kill and a start. The listener PLAINTEXT must stay, for the test's own clients."""

    def __init__(self, settings: dict[str, Any] | None = None) -> None:
        super().__init__()
        self.port, controller = free_port(), free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.data = self.folder / "data"
        self.cluster_id = "A" + uuid.uuid4().hex[:20] + "A"
        self.kafka = bootstrap([self.port])
        internal = ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")
        self.settings: dict[str, Any] = {
            "process.roles": "broker,controller",
            "node.id": 1,
            "controller.quorum.voters": f"1@127.0.0.1:{controller}",
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://127.0.0.1:{controller}",
            "controller.listener.names": "CONTROLLER",
            "inter.broker.listener.name": "PLAINTEXT",
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "log.dirs": self.data,
            "group.initial.rebalance.delay.ms": 0,
            "transaction.state.log.min.isr": 1,
            # A killed broker may register again when its session has expired.
            "broker.heartbeat.interval.ms": 500,
            "broker.session.timeout.ms": 4000,
            **{f"{topic}.replication.factor": 1 for topic in internal},
            **{f"{topic}.num.partitions": 2 for topic in internal},
        } | (settings or {})

    def start(self, format_arguments: Sequence[str] = (), jvm_arguments: Sequence[str] = ()) -> None:
        """Formats `data` if it is missing."""
        java, class_path = kafka_java()
        properties = self.folder / "server.properties"
        properties.write_text("".join(f"{key}={value}\n" for key, value in self.settings.items()))
        jvm = [java, *QUICK_JVM, *jvm_arguments, f"-Dlog4j2.configurationFile={PEERS}/conf/tools-log4j2.yaml", "-cp", class_path]
        if not self.data.exists():
            output(*jvm, "kafka.tools.StorageTool", "format", "-t", self.cluster_id, "-c", properties, *format_arguments)
        self.spawn([*jvm, "kafka.Kafka", properties], [self.port])
        admin = self.client()
        until("the broker of Kafka", lambda: admin.list_topics(timeout=DEADLINE_S).brokers)

    def client(self) -> Any:
        """An admin client. Its requests end when it is dropped."""
        return AdminClient(self.kafka)

    def tool(self, name: str, *words: object) -> str:
        """Runs one of Kafka's tools against this server."""
        return output(PEERS / "bin/kafka-tool", name, "--bootstrap-server", self.address, *words)

    def topic(self, name: str, partitions: int = 1, configs: dict[str, Any] | None = None) -> None:
        admin = self.client()
        topic = NewTopic(name, partitions, 1, config={key: str(value) for key, value in (configs or {}).items()})
        admin.create_topics([topic])[name].result(DEADLINE_S)
        until(f"the topic {name}", lambda: name in admin.list_topics(timeout=DEADLINE_S).topics)


class Rabbit(Server, AmqpClients):
    """RabbitMQ 4 with its management API, and the user `guest`. `settings` are lines of rabbitmq.conf."""

    def __init__(self, settings: dict[str, Any] | None = None, plugins: Sequence[str] = ()) -> None:
        super().__init__()
        self.port, self.management_port, self.distribution_port, self.epmd_port = (free_port() for _ in range(4))
        self.url, self.management = f"amqp://127.0.0.1:{self.port}", f"http://127.0.0.1:{self.management_port}"
        self.plugins = ["rabbitmq_management", *plugins]
        self.settings: dict[str, Any] = {
            "listeners.tcp.default": f"127.0.0.1:{self.port}",
            "management.tcp.ip": "127.0.0.1",
            "management.tcp.port": self.management_port,
            "log.console.level": "warning",
            "disk_free_limit.absolute": "50MB",
            "collect_statistics_interval": 500,
        } | (settings or {})

    def start(self) -> None:
        root, folder = rabbit_root(), self.folder
        (folder / "rabbitmq.conf").write_text("".join(f"{key} = {value}\n" for key, value in self.settings.items()))
        (folder / "enabled_plugins").write_text(f"[{','.join(self.plugins)}].\n")
        env = {
            "PATH": f"{root}/bin:/usr/bin:/bin",
            "HOME": str(folder),
            "LANG": "C.UTF-8",
            "ERL_EPMD_PORT": str(self.epmd_port),
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "RABBITMQ_NODENAME": "rabbit@localhost",
            "RABBITMQ_CONF_ENV_FILE": "/dev/null",
            "RABBITMQ_DIST_PORT": str(self.distribution_port),
            "RABBITMQ_LOGS": "-",
            "RABBITMQ_LOG_BASE": str(folder),
            "RABBITMQ_MNESIA_BASE": str(folder / "data"),
            "RABBITMQ_CONFIG_FILE": str(folder / "rabbitmq.conf"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(folder / "enabled_plugins"),
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-kernel inet_dist_use_interface {127,0,0,1} +sbwt none +sbwtdcpu none +sbwtdio none",
        }
        # An epmd that Erlang starts by itself would outlive the test.
        self.spawn([root / "bin/epmd"], [self.epmd_port], env)
        self.spawn([root / "lib/rabbitmq/sbin/rabbitmq-server"], [self.port, self.management_port], env)

    def kill(self) -> None:
        """Erlang's process outlives its script for a moment, and the next start would take its ports for its own."""
        was_running = bool(self.processes)
        super().kill()
        ports = (self.port, self.management_port, self.distribution_port)
        until("the end of RabbitMQ", lambda: not was_running or not any(map(is_listening, ports)))

    def http(self, method: str, path: str, body: Any = None) -> Any:
        """`path` is below /api/."""
        return api.management(self.management_port, method, path, body)

    def channel(self, **parameters: Any) -> Any:
        """A channel with confirms."""
        return confirming(self.port, **parameters)
