"""One broker in local mode, on free ports and with a temporary data directory."""

import contextlib
import pathlib
import sys
import tempfile
from collections.abc import Iterator
from typing import NamedTuple

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
from lib import cluster

DEADLINE_S = 60
MANIFEST = pathlib.Path(__file__).with_name("cluster.yaml")
STANDBY = MANIFEST.with_name("standby.yaml")


class Ports(NamedTuple):
    kafka: int = 9092
    amqp: int = 5672
    admin: int = 9644
    management: int = 15672


@contextlib.contextmanager
def running(binary: str, *flags: str) -> Iterator[Ports]:
    with (
        tempfile.TemporaryDirectory() as folder,
        cluster.running(binary, pathlib.Path(folder, "data"), "-f", MANIFEST, *flags, cwd=pathlib.Path(folder), has_plugins=True) as local,
    ):
        yield Ports(*(port + local.offset for port in Ports()))


@contextlib.contextmanager
def standby(binary: str) -> Iterator[Ports]:
    """A standby of another broker. It may not listen yet: local mode reports no standby as ready."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "standby").mkdir()
        with cluster.running(binary, folder / "data", "-f", MANIFEST, cwd=folder):
            local = cluster.launch(binary, folder / "standby/data", "-f", STANDBY, cwd=folder)
            try:
                yield Ports(*(port + local.offset for port in Ports()))
            finally:
                local.stop()
