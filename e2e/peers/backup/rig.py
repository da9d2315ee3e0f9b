"""The store, the clusters and the load generators of the rows."""

import argparse
import contextlib
import json
import os
import subprocess
import sys
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from lib.cluster import Standalone
from lib.servers import object_stores

BIN = Path(__file__).resolve().parents[1] / "bin"
OWN, SOURCE = "millrace.object.store.", "millrace.restore."
BACKUP = {"millrace.backup.enable": "true"}
# The generators write records and messages of this size unless a row names another.
RECORDS_PER_MB = 1000
Settings = dict[str, Any]


class Line(NamedTuple):
    subject: str
    figure: str
    goal: str = ""
    is_met: bool | None = None


class Rig:
    """Holds the options, and the things that outlast a row."""

    def __init__(self, sizes: argparse.Namespace) -> None:
        self.sizes, self.lasting = sizes, contextlib.ExitStack()
        self.port: int = object_stores.seaweedfs()
        self.keys = object_stores.scratch()
        for name, value in object_stores.S3_KEYS.items():
            (self.keys / name).write_text(value)

    def close(self) -> None:
        self.lasting.close()

    def place(self, port: int | None = None) -> Settings:
        """A new path in the bucket. `port` is that of a relay."""
        url = f"s3://{object_stores.BUCKET}/{uuid.uuid4().hex}"
        return {"url": url, "endpoint": f"http://127.0.0.1:{port or self.port}", "credentials.dir": self.keys}


def keys(prefix: str, place: Settings) -> Settings:
    return {prefix + suffix: value for suffix, value in place.items()}


def backup(place: Settings, interval_ms: int) -> Settings:
    return keys(OWN, place) | BACKUP | {"millrace.backup.interval.ms": interval_ms}


@contextlib.contextmanager
def started(cluster: Any) -> Iterator[Any]:
    """Kills the brokers at the end, and leaves their data."""
    try:
        cluster.start()
        yield cluster
    except Exception:
        print(cluster.tails(), file=sys.stderr)
        raise
    finally:
        cluster.kill()


@contextlib.contextmanager
def running(size: int, settings: Settings) -> Iterator[Any]:
    with contextlib.closing(Standalone(size, settings)) as cluster, started(cluster):
        yield cluster


def kbench(cluster: Any, mode: str, *flags: object) -> list[str]:
    return [str(word) for word in (BIN / "kbench", mode, "-brokers", cluster.kafka["bootstrap.servers"], *flags)]


def abench(cluster: Any, mode: str, *flags: object) -> list[str]:
    url = f"amqp://guest:guest@127.0.0.1:{cluster.brokers[0].ports['AMQP']}/"
    return [str(word) for word in (BIN / "abench", mode, "-urls", url, *flags)]


def result(command: list[str]) -> Any:
    """Fails if the generator had an error, or did not get back what it sent."""
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    if ended.returncode:
        raise RuntimeError(f"{Path(command[0]).name} {command[1]} failed: {ended.stderr or ended.stdout}")
    found = json.loads(ended.stdout)
    if any(found.get(name) for name in ("errors", "missing", "nacks")):
        raise RuntimeError(f"the sample is invalid: {found}")
    return found


@contextlib.contextmanager
def steady(command: list[str]) -> Iterator[None]:
    """Runs the mode `steady` of a generator during the block. It checks every message."""
    flags = ["-until-eof", "-duration", "1h", "-every", "1h", "-warmup", "1s"]
    with subprocess.Popen([*command, *flags], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load:
        try:
            if not (load.stdout and load.stdout.readline()):
                raise RuntimeError("the load did not start")
            yield
            load.communicate()
            if load.returncode:
                raise RuntimeError("the load has failed")
        finally:
            load.kill()


def metric(cluster: Any, name: str) -> float:
    """The sum of all brokers."""
    lines = (line for broker in cluster.brokers for line in broker.http("ADMIN", "GET", "/metrics").decode().splitlines())
    return sum(float(line.split()[1]) for line in lines if line.startswith((f"{name} ", name + "{")))


def cpu_s(pid: int | str) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def store_cpu_s() -> float:
    children = Path(f"/proc/self/task/{os.getpid()}/children").read_text().split()
    return sum(cpu_s(pid) for pid in children if Path(f"/proc/{pid}/comm").read_text() == "weed\n")
