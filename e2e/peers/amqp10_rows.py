"""Rows with AMQP 1.0: the workloads of A1 and A2 with 100 B and 500 messages in flight, and the same by AMQP 0-9-1 on the same brokers."""

from typing import Any

from queues import DEPTHS, through
from table import Figures, Rows


def both_versions(server: Any, scale: float, kind: str, *flags: object) -> Figures:
    window, prefetch = DEPTHS[0]
    old, new = (through(server, scale, kind, 100, "-window", window, "-prefetch", prefetch, *flags, *version) for version in ((), ("-amqp10",)))
    return {**new, "CPU, of that for 0-9-1": new["broker CPU us/msg"] / old["broker CPU us/msg"], "msg/s by 0-9-1": old["msg/s"]}


def classic(server: Any, scale: float) -> Rows:
    return {"AMQP 1.0 classic, durable, 100 B": both_versions(server, scale, "classic")}


def quorum(server: Any, scale: float) -> Rows:
    return {"AMQP 1.0 quorum, 3 replicas, 100 B": both_versions(server, scale, "quorum", "-queues", 4)}
