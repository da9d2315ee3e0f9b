"""A cluster under `millrace local`, which starts a killed broker again."""

import contextlib
import os
import signal
import subprocess
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

from lib import ports, program
from lib.clients import bootstrap
from lib.cluster.base import Cluster
from lib.cluster.broker import Broker, tail
from lib.wait import START_DEADLINE_S, until

# A broker replays its logs before it is ready.
RESTART_DEADLINE_S = 600


def plugin_ports(offset: int) -> list[str]:
    """The arguments with which at most 5 brokers serve MQTT and STOMP."""
    return [f"--port={name.lower()}={port + offset}" for name, port in ports.PLUGINS.items()]


class Child(Broker):
    """Local mode owns its process."""

    def __init__(self, local: "Local", node: int) -> None:
        super().__init__(node, local.data, {name: port + local.offset + node for name, port in (ports.LOCAL | ports.PLUGINS).items()})
        self.local = local

    def pid(self) -> int:
        for pid in self.local.pids():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if self.config.name.encode() in Path(f"/proc/{pid}/cmdline").read_bytes():
                    return pid
        return 0

    def await_ready(self) -> None:
        until(f"broker {self.node}", self.answers_ready, RESTART_DEADLINE_S)

    def kill(self) -> None:
        pid = until(f"the process of broker {self.node}", self.pid)
        os.kill(pid, signal.SIGKILL)
        until(f"the end of broker {self.node}", lambda: self.pid() != pid, START_DEADLINE_S)


class Local(Cluster):
    """Nothing runs before `start` or `launch`. The output and the ready file are written beside the folder `data`.

    `arguments` go to `millrace local`. Without `--port-offset` the cluster has free ports until it is stopped or killed."""

    process: subprocess.Popen[bytes]

    def __init__(
        self, millrace: str, data: Path, *arguments: object, env: Mapping[str, str] | None = None, cwd: Path | None = None, has_plugins: bool = False
    ) -> None:
        self.data, self.cwd, self.claims = (cwd or Path()) / data, cwd, contextlib.ExitStack()
        self.log, self.ready = (self.data.with_name(f"{data.name}.{kind}") for kind in ("log", "ready"))
        words = [str(word) for word in ("--data", data, "--ready-file", self.ready, *arguments)]
        if "--port-offset" not in words:
            words += ["--port-offset", str(self.claims.enter_context(ports.free_offset(has_plugins)))]
        self.offset = int(words[words.index("--port-offset") + 1])
        self.command = [millrace, "local", *words, *(plugin_ports(self.offset) if has_plugins else ())]
        self.env = {"MILLRACE_NO_MQTT": "1", "MILLRACE_NO_STOMP": "1", **(program.environment() if env is None else env)}
        self.before_exec: Callable[[], None] | None = None
        self.brokers = []

    def launch(self) -> None:
        """Returns at once."""
        # A killed process leaves this file.
        self.ready.unlink(missing_ok=True)
        with self.log.open("w") as output:
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=self.env, cwd=self.cwd, preexec_fn=self.before_exec
            )

    def await_ready(self) -> None:
        """Afterwards the cluster knows its brokers."""
        try:
            until("millrace local", lambda: self.ready.exists() or self.process.poll() is not None, START_DEADLINE_S)
            assert self.ready.exists(), f"millrace local exited with {self.process.returncode}"
        except AssertionError as error:
            raise RuntimeError(f"{error}\n{self.tails()}") from None
        self.expect(len(list(self.data.glob("broker-*.properties"))))

    def expect(self, size: int) -> None:
        """Names the brokers and their ports. Only a caller that does not wait for the ready file needs this."""
        self.brokers = [Child(self, node) for node in range(size)]
        self.kafka = bootstrap(broker.ports["KAFKA"] for broker in self.brokers)

    def start(self) -> None:
        self.launch()
        try:
            self.await_ready()
        except BaseException:
            self.stop()
            raise

    def addresses(self) -> dict[str, str]:
        """The lines of the ready file, by key."""
        return dict(line.split("=", 1) for line in self.ready.read_text().splitlines())

    def pids(self) -> list[int]:
        """The process ids of the brokers."""
        pids: list[int] = []
        for task in Path(f"/proc/{self.process.pid}/task").glob("*"):
            # A thread can end between the listing and the read.
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                pids += map(int, (task / "children").read_text().split())
        return pids

    def pid(self, node: int) -> int:
        pid = Child(self, node).pid()
        assert pid, f"broker {node} does not run"
        return pid

    @contextlib.contextmanager
    def killed(self, *nodes: int) -> Iterator[None]:
        # While it is stopped, local mode cannot start a broker again.
        self.process.send_signal(signal.SIGSTOP)
        try:
            for node in nodes:
                self.brokers[node].kill()
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)
            for node in nodes:
                self.brokers[node].await_ready()

    def tails(self) -> str:
        """The last lines of local mode's output and of each broker's log."""
        return "\n".join(map(tail, [self.log, *sorted(self.data.glob("*.log"))]))

    def stop(self) -> None:
        """Stops the brokers in order, also if local mode is paused. Kills them at the deadline."""
        self.process.terminate()
        self.process.send_signal(signal.SIGCONT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(START_DEADLINE_S)
        self.kill()

    def kill(self) -> None:
        with self.claims:
            if self.process.poll() is not None:
                return
            self.process.send_signal(signal.SIGSTOP)
            for pid in self.pids():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            self.process.kill()
            self.process.wait()


def launch(millrace: str, data: Path, *arguments: object, **options: Any) -> Local:
    """Returns at once."""
    local = Local(millrace, data, *arguments, **options)
    local.launch()
    return local


def start(millrace: str, data: Path, *arguments: object, **options: Any) -> Local:
    """Returns when the cluster is ready."""
    local = Local(millrace, data, *arguments, **options)
    local.start()
    return local


@contextlib.contextmanager
def running(millrace: str, data: Path, *arguments: object, **options: Any) -> Iterator[Local]:
    """A cluster for the length of the block. An exception in the block gets the ends of the logs as a note."""
    local = start(millrace, data, *arguments, **options)
    try:
        yield local
    except Exception as error:
        error.add_note(local.tails())
        raise
    finally:
        local.stop()
