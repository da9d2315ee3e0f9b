"""The base of the tests of limits: brokers in a memory cgroup of 512 MiB, from which they take their default bounds."""

import itertools
import json
import os
import re
import resource
import unittest
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from cases import PROMPT
from lib.api import Refused
from lib.clients import send
from lib.cluster import Broker, Single

KIB, MIB = 1 << 10, 1 << 20
CAP_BYTES, SCHEMA_COST_BYTES = 512 * MIB, 128 * MIB
slow = unittest.skipUnless(os.environ.get("SLOW"), "takes minutes with a debug build; set SLOW=1")
_numbers = itertools.count()


def fresh() -> str:
    return f"n{next(_numbers)}"


def compact(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"))


def filled(size: int, head: str, parts: Iterable[str], tail: str) -> str:
    """Exactly `size` bytes, with as many parts as fit."""
    body, used = [], len(head) + len(tail) - 1
    for part in parts:
        if (used := used + len(part) + 1) > size:
            break
        body.append(part)
    return (head + ",".join(body) + tail).ljust(size)


def register(broker: Broker, text: str, kind: str = "JSON", subject: str = "", references: Iterable[str] = ()) -> str:
    subject = subject or fresh()
    named = [{"name": name, "subject": name, "version": 1} for name in references]
    body = {"schemaType": kind, "schema": text, "references": named}
    broker.http("REGISTRY", "POST", f"/subjects/{subject}/versions", body)
    return subject


def checked(broker: Broker, schema: str, payload: bytes, kind: str = "JSON") -> None:
    """Sends `payload` to a new topic that checks it against `schema`."""
    name = fresh()
    frame = broker.schema(f"{name}-value", schema, kind)
    broker.topic(name, configs={"millrace.schema.check": "payload", "max.message.bytes": 2 * MIB})
    send(broker.producer({"message.max.bytes": 2 * MIB}), name, frame + payload)


def peak(broker: Broker) -> int:
    """The highest resident size so far, in bytes."""
    assert broker.process
    return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{broker.process.pid}/status").read_text())[0]) * KIB


class Capped(unittest.TestCase):
    def setUp(self) -> None:
        own = re.findall(r"^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$", Path("/proc/self/cgroup").read_text(), re.MULTILINE)
        if not own or os.geteuid() != 0:
            self.skipTest("needs root and the memory controller of cgroup v1")
        self.cgroup = Path(f"/sys/fs/cgroup/memory{own[0]}/millrace-limits-{os.getpid()}")
        self.cgroup.mkdir()
        self.addCleanup(self.cgroup.rmdir)
        (self.cgroup / "memory.limit_in_bytes").write_text(str(CAP_BYTES))
        files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))

    def start(self, settings: dict[str, Any] | None = None, cost_max: int = CAP_BYTES) -> Broker:
        """At the end of the test the broker must be ready, and must have grown by less than `cost_max`. Prints its peak."""
        broker = Single(PROMPT | (settings or {}), self.cgroup)
        self.addCleanup(broker.close)
        self.addCleanup(self.judge, broker, peak(broker), cost_max)
        return broker

    def judge(self, broker: Broker, idle: int, cost_max: int) -> None:
        self.assertTrue(broker.is_ready())
        print(f"peak {peak(broker) // MIB} MiB, idle {idle // MIB} MiB ... ", end="", flush=True)
        self.assertLess(peak(broker) - idle, cost_max)

    def refused(self, cause: str) -> Any:
        return self.assertRaisesRegex(Refused, cause)
