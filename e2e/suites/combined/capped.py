"""The base of the tests of limits: brokers in a memory cgroup of 512 MiB, from which they take their default bounds."""

import itertools
import json
import os
import unittest
from collections.abc import Iterable
from typing import Any

from cases import PROMPT
from lib.api import Refused
from lib.clients import send
from lib.cluster import Broker, Single
from lib.limits import CAP_BYTES, CGROUP_NEEDS, capped_cgroup, parent_cgroup, peak, raise_open_files

KIB, MIB = 1 << 10, 1 << 20
SCHEMA_COST_BYTES = 128 * MIB
slow = unittest.skipUnless(os.environ.get("SLOW"), "takes minutes with a debug build; set SLOW=1")
_numbers = itertools.count()


def fresh() -> str:
    return f"n{next(_numbers)}"


def compact(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"))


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


class Capped(unittest.TestCase):
    def setUp(self) -> None:
        if not parent_cgroup():
            self.skipTest(CGROUP_NEEDS)
        self.cgroup = self.enterContext(capped_cgroup("limits"))
        raise_open_files()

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
