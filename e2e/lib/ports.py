"""Ports that no other test uses, also in another process.

A process claims a block of ports by binding an abstract Unix socket with the block's name. The kernel ends the claim with the process.
All ports are below 32768, so no client takes one before its server binds it.
As a script, this prints the first of 200 free ports, and claims them until its standard input ends.
"""

import contextlib
import functools
import itertools
import socket
import sys
from collections.abc import Iterator

HOST = "127.0.0.1"
# The ports of local mode's broker 0 without an offset. Each further broker has the next ones.
LOCAL = {"KAFKA": 9092, "AMQP": 5672, "ADMIN": 9644, "PEER": 7644, "MANAGEMENT": 15672, "REGISTRY": 8081}
# STOMP's usual port and an offset would pass 65535.
PLUGINS = {"MQTT": 1883, "MQTT_WS": 15875, "STOMP": 1888, "STOMP_WS": 15865}
# A secured local cluster may have further listeners this much higher.
SECOND_LISTENERS = 100
BROKERS_MAX = 5
OFFSETS = range(6000, 16_200, BROKERS_MAX)
POOLS = range(2000, 5600, 200)
# The stored data of the releases names the ports of these offsets.
RELEASED_OFFSETS = (13_800, 13_810)
# The ports of Kafka and RabbitMQ under the scripts in e2e/peers/bin.
FIXED = (range(21_080, 21_200), range(23_090, 23_200), range(24_360, 24_370), range(26_670, 26_880))


def is_free(port: int) -> bool:
    with contextlib.suppress(OSError), socket.create_server((HOST, port)):
        return True
    return False


def is_listening(port: int) -> bool:
    with contextlib.suppress(OSError), socket.create_connection((HOST, port), 5):
        return True
    return False


def _claim(block: int, claims: contextlib.ExitStack) -> bool:
    with contextlib.suppress(OSError):
        claims.enter_context(socket.socket(socket.AF_UNIX)).bind(f"\0millrace-e2e-ports-{block}")
        return True
    return False


@functools.cache
def _pool() -> tuple[Iterator[int], contextlib.ExitStack]:
    """Ports that were all free when this process claimed them. The cache keeps the claim."""
    for first in POOLS:
        with contextlib.ExitStack() as claims:
            if _claim(first, claims) and all(map(is_free, range(first, first + POOLS.step))):
                return itertools.cycle(range(first, first + POOLS.step)), claims.pop_all()
    raise RuntimeError("other tests have claimed all ports")


def free_port() -> int:
    """A process gets the same port again only after all others of its pool."""
    for port in itertools.islice(_pool()[0], POOLS.step):
        if is_free(port):
            return port
    raise RuntimeError("all ports of this process are in use")


def of_offset(offset: int, has_plugins: bool = True) -> set[int]:
    """Every port that a local cluster may use."""
    firsts = [*LOCAL.values(), *(PLUGINS.values() if has_plugins else ())]
    return {first + offset + distance + broker for first in firsts for distance in (0, SECOND_LISTENERS) for broker in range(BROKERS_MAX)}


@contextlib.contextmanager
def free_offset(has_plugins: bool = False) -> Iterator[int]:
    """A value for `--port-offset` of at most BROKERS_MAX brokers, claimed for the length of the block."""
    reserved = set[int]().union(*map(of_offset, RELEASED_OFFSETS), *FIXED)
    for offset in OFFSETS:
        ports = of_offset(offset, has_plugins)
        blocks = sorted({port - port % BROKERS_MAX for port in ports})
        with contextlib.ExitStack() as claims:
            if reserved.isdisjoint(ports) and all(_claim(block, claims) for block in blocks) and all(map(is_free, ports)):
                yield offset
                return
    raise RuntimeError("no port offset is free")


if __name__ == "__main__":
    print(free_port(), flush=True)
    sys.stdin.read()
