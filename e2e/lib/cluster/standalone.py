"""A cluster of `millrace broker` processes, with settings of the test's choice."""

import contextlib
import json
import os
import shutil
import sys
import tempfile
import uuid
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, Self

from lib import program
from lib.clients import bootstrap
from lib.cluster import security
from lib.cluster.base import Cluster
from lib.cluster.broker import Broker
from lib.ports import HOST, LOCAL, free_port
from lib.wait import until

LISTENERS = tuple(LOCAL)
VOTERS_MAX = 3


class Standalone(Cluster):
    """Nothing runs before `start`, `launch` or a `with` block. `settings` may be changed between a stop and a start.

    The folder of the brokers is made in `parent`, or else among the temporary files. KEEP=1 leaves it."""

    def __init__(self, size: int, settings: Mapping[str, Any] | None = None, listeners: tuple[str, ...] = LISTENERS, parent: str | None = None) -> None:
        self.folder, self.listeners = Path(tempfile.mkdtemp(prefix="millrace-cluster-", dir=parent)), listeners
        self.brokers = [Broker(node, self.folder, {name: free_port() for name in listeners}) for node in range(size)]
        self.kafka = bootstrap(broker.ports["KAFKA"] for broker in self.brokers if "KAFKA" in listeners)
        self.settings: dict[str, Any] = {
            "cluster.id": uuid.uuid4().hex[:22],
            "default.replication.factor": min(size, VOTERS_MAX),
            "group.initial.rebalance.delay.ms": 0,
            "millrace.amqp.guest.loopback": "true",
            **(settings or {}),
        }
        # It is closed with the cluster.
        self.resources = contextlib.ExitStack()

    def measured(self, binary: str) -> Self:
        """For a benchmark: the brokers run that program, with the settings of local mode and a limit on open files."""
        del self.settings["group.initial.rebalance.delay.ms"]
        self.settings.setdefault("min.insync.replicas", max(1, self.settings["default.replication.factor"] - 1))
        self.settings["millrace.cluster.brokers"] = self.peers(len(self.brokers))
        for broker in self.brokers:
            broker.binary, broker.before_exec = binary, program.limit_open_files
        return self

    def certified(self) -> Self:
        """Gives the brokers a certificate, for listeners such as AMQPS. Clients trust it through `tls`."""
        self.settings |= security.certify(self.folder, self.settings["cluster.id"])
        self.tls = security.trusting(self.folder)
        return self

    def secured(self, is_admin_by_certificate: bool = False) -> Self:
        """Leaves no listener open: each has TLS, logins and ACLs. The Kafka and AMQP clients log in as `app`."""
        self.certified()
        self.settings |= security.close(self.folder, self.listeners)
        if is_admin_by_certificate:
            self.settings["listener.name.admin.ssl.client.auth"] = "requested"
        access = security.Access(self.folder, is_admin_by_certificate)
        self.kafka |= access.of_librdkafka()
        for broker in self.brokers:
            broker.access = access
            broker.kafka |= access.of_librdkafka()
        return self

    def add_user(self, name: str, prefixes: Iterable[str], tags: Iterable[str] = ()) -> None:
        """The user may do everything with the topics of these prefixes, and with all queues, groups and transactions."""
        acls: list[Any] = [{"resource": "topic", "name": prefix, "is_prefix": True, "operation": "all"} for prefix in prefixes]
        # A client that may not describe a topic would never send a fetch.
        acls += [{"resource": "topic", "name": "*", "operation": "describe"}]
        acls += [{"resource": kind, "name": "*", "operation": "all"} for kind in ("group", "transactional_id")]
        grants = {"acls": acls, "permissions": {"/": {"configure": ".*", "write": ".*", "read": ".*"}}, "tags": list(tags)}
        self.admin("PUT", f"users/{name}", {"password": security.PASSWORD, "grants": grants})
        until(f"{name} on each broker", lambda: all(name in json.dumps(broker.admin("GET", "users")) for broker in self.brokers))

    def peers(self, count: int) -> str:
        """The first brokers, as `controller.quorum.voters` lists them."""
        return ",".join(f"{broker.node}@{HOST}:{broker.ports['PEER']}" for broker in self.brokers[:count])

    def configure(self, broker: Broker) -> None:
        """Writes the broker's file."""
        own = {
            "node.id": broker.node,
            "listeners": ",".join(f"{name}://{HOST}:{port}" for name, port in broker.ports.items()),
            "controller.quorum.voters": self.peers(VOTERS_MAX),
            "log.dirs": broker.data,
        }
        broker.config.write_text("".join(f"{key}={value}\n" for key, value in (own | self.settings | broker.settings).items()))

    def chosen(self, nodes: tuple[int, ...]) -> list[Broker]:
        """A method that gets no node acts on all brokers."""
        return [self.brokers[node] for node in nodes] or self.brokers

    def launch(self, *nodes: int, without: int | None = None) -> None:
        """Starts the processes, and does not wait for them. The broker `without` only gets its file."""
        for broker in self.chosen(nodes):
            self.configure(broker)
            if broker.node != without:
                broker.launch()

    def start(self, *nodes: int) -> None:
        self.launch(*nodes)
        for broker in self.chosen(nodes):
            broker.await_ready()

    def kill(self, *nodes: int) -> None:
        """All get the signal before the first has ended."""
        processes = [broker.process for broker in self.chosen(nodes) if broker.process]
        for process in processes:
            process.kill()
        for process in processes:
            process.wait()

    @contextlib.contextmanager
    def killed(self, *nodes: int) -> Iterator[None]:
        self.kill(*nodes)
        try:
            yield
        finally:
            self.start(*nodes)

    def close(self) -> None:
        self.kill()
        self.resources.close()
        if not os.environ.get("KEEP"):
            shutil.rmtree(self.folder)

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.__exit__(BaseException)
            raise
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        """A failure shows the logs, and a panic in them is a failure."""
        with contextlib.closing(self):
            self.kill()
            if failure:
                print(self.tails(), file=sys.stderr)
            self.assert_no_panic()


class Single(Broker):
    """The only broker of a cluster. It runs at once, and the caller closes it."""

    def __init__(self, settings: Mapping[str, Any] | None = None, cgroup: Path | None = None, listeners: tuple[str, ...] = LISTENERS) -> None:
        self.cluster = Standalone(1, settings, listeners)
        super().__init__(0, self.cluster.folder, self.cluster.brokers[0].ports)
        self.cgroup, self.cluster.brokers = cgroup, [self]
        try:
            self.cluster.start()
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        self.cluster.close()
