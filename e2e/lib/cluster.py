"""Starts and stops `millrace local` for the Python tests. A script adds this folder to `sys.path` to import it."""

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

DEADLINE_S = 120
POLL_INTERVAL_S = 0.05
TAIL_LINES = 20


def binary(profile: str = "dev") -> str:
    """The millrace under test, as the script `binary` chooses it. `profile` applies unless PROFILE is set."""
    chosen = subprocess.run([Path(__file__).with_name("binary")], env={"PROFILE": profile, **os.environ}, stdout=subprocess.PIPE, text=True)
    if chosen.returncode != 0:
        raise SystemExit(chosen.returncode)
    return chosen.stdout.strip()


def plugin_ports(offset: int) -> list[str]:
    """The arguments with which at most 5 brokers serve MQTT and STOMP. STOMP's usual port and the offset would pass 65535."""
    ports = {"mqtt": 1883, "mqtt_ws": 15875, "stomp": 1888, "stomp_ws": 15865}
    return [f"--port={name}={port + offset}" for name, port in ports.items()]


@dataclass
class Local:
    process: subprocess.Popen[bytes]
    data: Path
    log: Path
    ready: Path

    def await_ready(self) -> None:
        deadline = time.monotonic() + DEADLINE_S
        while not self.ready.exists():
            if self.process.poll() is not None:
                raise RuntimeError(f"millrace local exited with {self.process.returncode}\n{self.tails()}")
            if time.monotonic() > deadline:
                raise RuntimeError(f"millrace local was not ready within {DEADLINE_S} s\n{self.tails()}")
            time.sleep(POLL_INTERVAL_S)

    def addresses(self) -> dict[str, str]:
        """The lines of the ready file, by key."""
        return dict(line.split("=", 1) for line in self.ready.read_text().splitlines())

    def brokers(self) -> list[int]:
        """The process ids of the brokers."""
        pids: list[int] = []
        for task in Path(f"/proc/{self.process.pid}/task").glob("*"):
            # A thread can end between the listing and the read.
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                pids += map(int, (task / "children").read_text().split())
        return pids

    def tails(self) -> str:
        """The last lines of local mode's output and of each broker's log."""
        lines = []
        for log in [self.log, *sorted(self.data.glob("*.log"))]:
            lines += [f"--- {log.name}", *log.read_text(errors="replace").splitlines()[-TAIL_LINES:]]
        return "\n".join(lines)

    def stop(self) -> None:
        """Stops the brokers in order. Kills them at the deadline."""
        self.process.terminate()
        try:
            self.process.wait(DEADLINE_S)
        except subprocess.TimeoutExpired:
            self.kill()

    def kill(self) -> None:
        if self.process.poll() is not None:
            return
        # While it is stopped, local mode cannot start a killed broker again.
        self.process.send_signal(signal.SIGSTOP)
        for pid in self.brokers():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.process.kill()
        self.process.wait()


def launch(millrace: str, data: Path, *arguments: object, env: Mapping[str, str] | None = None, cwd: Path | None = None) -> Local:
    """Returns at once. The files `log` and `ready` are written beside the folder `data`."""
    log, ready = data.with_name("log"), data.with_name("ready")
    ready.unlink(missing_ok=True)
    command = [millrace, "local", *map(str, ["--data", data, "--ready-file", ready, *arguments])]
    # Listeners that no test asks for with `plugin_ports` could take the ports of another suite.
    env = {"MILLRACE_NO_MQTT": "1", "MILLRACE_NO_STOMP": "1", **(os.environ if env is None else env)}
    with log.open("w") as output:
        return Local(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=env, cwd=cwd), data, log, ready)


def start(millrace: str, data: Path, *arguments: object, env: Mapping[str, str] | None = None, cwd: Path | None = None) -> Local:
    """Returns when the cluster is ready."""
    local = launch(millrace, data, *arguments, env=env, cwd=cwd)
    try:
        local.await_ready()
    except BaseException:
        local.stop()
        raise
    return local


@contextlib.contextmanager
def running(millrace: str, data: Path, *arguments: object, cwd: Path | None = None) -> Iterator[Local]:
    """A cluster for the length of the block. An exception in the block gets the ends of the logs as a note."""
    local = start(millrace, data, *arguments, cwd=cwd)
    try:
        yield local
    except Exception as error:
        error.add_note(local.tails())
        raise
    finally:
        local.stop()
