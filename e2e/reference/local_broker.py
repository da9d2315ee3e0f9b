"""One broker in local mode, on free ports and with a temporary data directory."""

import contextlib
import pathlib
import socket
import sys
import tempfile
from collections.abc import Iterator
from typing import NamedTuple

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
import cluster

DEADLINE_S = 60
PEER_PORT = 7644
PLUGIN_PORTS = (1883, 1888, 15865, 15875)
MANIFEST = pathlib.Path(__file__).with_name("cluster.yaml")
STANDBY = MANIFEST.with_name("standby.yaml")


class Ports(NamedTuple):
    kafka: int = 9092
    amqp: int = 5672
    admin: int = 9644
    management: int = 15672


def free_offset() -> int:
    """Keeps every port below 32768, where the system's ports for outgoing connections begin."""
    for offset in range(16_200, 16_890, 10):
        with contextlib.suppress(OSError):
            for port in (*Ports(), PEER_PORT, *PLUGIN_PORTS):
                socket.create_server(("127.0.0.1", port + offset)).close()
            return offset
    sys.exit("no ports are free for a local broker")


@contextlib.contextmanager
def running(binary: str, *flags: str) -> Iterator[Ports]:
    offset = free_offset()
    with (
        tempfile.TemporaryDirectory() as folder,
        cluster.running(binary, pathlib.Path(folder, "data"), "-f", MANIFEST, "--port-offset", offset, *cluster.plugin_ports(offset), *flags, cwd=pathlib.Path(folder)),
    ):
        yield Ports(*(port + offset for port in Ports()))


@contextlib.contextmanager
def standby(binary: str) -> Iterator[Ports]:
    """A standby of another broker. It may not listen yet: local mode reports no standby as ready."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "standby").mkdir()
        with cluster.running(binary, folder / "data", "-f", MANIFEST, "--port-offset", free_offset(), cwd=folder):
            offset = free_offset()
            local = cluster.launch(binary, folder / "standby/data", "-f", STANDBY, "--port-offset", offset, cwd=folder)
            try:
                yield Ports(*(port + offset for port in Ports()))
            finally:
                local.stop()
