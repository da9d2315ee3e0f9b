"""One broker: its process, its files and its APIs."""

import os
import subprocess
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from lib import api, program
from lib.api import Refused
from lib.clients import AmqpClients, KafkaClients, bootstrap, confirming
from lib.cluster.security import Access
from lib.ports import HOST
from lib.wait import START_DEADLINE_S, UNAVAILABLE, until

TAIL_LINES = 20


def tail(log: Path) -> str:
    lines = log.read_text(errors="replace").splitlines() if log.exists() else []
    return "\n".join([f"--- {log}", *lines[-TAIL_LINES:]])


class Served(KafkaClients, AmqpClients):
    """What a broker and a cluster both offer."""

    def admin(self, method: str, path: str, body: Any = None) -> Any:
        raise NotImplementedError

    def topic(self, name: str, partitions: int = 1, configs: dict[str, Any] | None = None) -> None:
        self.admin("PUT", f"topics/{name}", {"partitions": partitions, "configs": {key: str(value) for key, value in (configs or {}).items()}})

    def schema(self, subject: str, text: str, kind: str = "JSON") -> bytes:
        """Returns the frame that a payload of this schema begins with."""
        spec = {"format": kind, "compatibility": "NONE", "versions": [{"text": text}]}
        schema_id: int = self.admin("PUT", f"schemas/{subject}", spec)["object"]["versions"][0]["id"]
        return b"\0" + schema_id.to_bytes(4, "big")


class Broker(Served):
    def __init__(self, node: int, folder: Path, ports: dict[str, int]) -> None:
        self.node, self.folder, self.ports = node, folder, ports
        self.data, self.config, self.log = (folder / f"broker-{node}{suffix}" for suffix in ("", ".properties", ".log"))
        self.kafka = bootstrap([ports["KAFKA"]] if "KAFKA" in ports else [])
        # These replace the settings of the cluster.
        self.settings: dict[str, Any] = {}
        # By default the millrace under test.
        self.binary: str | None = None
        self.before_exec: Callable[[], None] | None = None
        self.cgroup: Path | None = None
        self.access: Access | None = None
        self.process: subprocess.Popen[bytes] | None = None

    def launch(self, env: Mapping[str, str] | None = None) -> None:
        """Starts the process with the file as it is, and does not wait."""
        joining = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(self.cgroup)] if self.cgroup else []
        self.spawn([*joining, self.binary or program.binary(), "broker", "--config", str(self.config)], env or program.environment())

    def spawn(self, command: list[str], env: Mapping[str, str]) -> None:
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=env, preexec_fn=self.before_exec)

    def pid(self) -> int:
        """0 while it does not run."""
        return self.process.pid if self.process and self.process.poll() is None else 0

    def is_running(self) -> bool:
        return self.pid() != 0

    def resident_mib(self) -> float:
        pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1]) if (pid := self.pid()) else 0
        return pages * os.sysconf("SC_PAGE_SIZE") / 2**20

    def address(self, listener: str) -> str:
        return f"{HOST}:{self.ports[listener]}"

    def is_ready(self) -> bool:
        assert self.is_running(), f"broker {self.node} has ended with {self.process and self.process.returncode}\n{self.tail()}"
        return self.answers_ready()

    def answers_ready(self) -> bool:
        try:
            self.http("ADMIN", "GET", "/readyz")
        except UNAVAILABLE:
            return False
        return True

    def await_ready(self) -> None:
        until(f"broker {self.node}", self.is_ready, START_DEADLINE_S)

    def start(self) -> None:
        self.launch()
        self.await_ready()

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def stop(self) -> None:
        if self.process:
            self.process.terminate()
            self.process.wait(START_DEADLINE_S)

    def restart(self, is_killed: bool) -> None:
        (self.kill if is_killed else self.stop)()
        self.start()

    def tail(self) -> str:
        return tail(self.log)

    def http(self, listener: str, method: str, path: str, body: Any = None, headers: Mapping[str, str] | None = None) -> Any:
        """In a secured cluster the sender is the administrator, unless `headers` is given."""
        address = self.address(listener) + path
        if not self.access:
            return api.request(method, f"http://{address}", body, headers)
        return api.request(method, f"https://{address}", body, *self.access.of_request(listener, headers))

    def admin(self, method: str, path: str, body: Any = None) -> Any:
        return self.http("ADMIN", method, f"/v1/{path}", body)

    def millrace(self, *words: object, env: dict[str, str] | None = None) -> str:
        """Runs the command line against this broker."""
        ended = program.millrace(*words, env={"MILLRACE_ADMIN": f"{HOST}:{self.ports['ADMIN']}"} | (env or {}))
        if ended.returncode:
            raise Refused(ended.stderr)
        return ended.stdout

    def channel(self, **parameters: Any) -> Any:
        """A channel with confirms."""
        return confirming(self.ports["AMQP"], **(self.access.of_pika() if self.access else {}) | parameters)
