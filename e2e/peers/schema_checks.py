"""The cost of schema checks under kafka-producer-perf-test: Millrace with a check, beside Millrace without one."""

import json
import pathlib
from typing import Any

import kafka_tools
from servers import MillraceWithoutChecks, last_json, script
from table import Rows
from tool_output import Invalid
from workloads import read_back

ITEM = {"type": "record", "name": "Item", "fields": [{"name": name, "type": name} for name in ("string", "long", "double")]}
ORDER = {"type": "record", "name": "Order", "fields": [{"name": "items", "type": {"type": "array", "items": ITEM}}, {"name": "note", "type": "string"}]}
# With its frame of 5 bytes a record has 1,000. The tool reads payloads as UTF-8 text, so every byte is below 128.
PAYLOAD = b"\x28" + (b"\x4a" + b"s" * 37 + b"\x02" + bytes(8)) * 20 + b"\0\x68" + b"n" * 52


def register(server: Any) -> int:
    answer = server.admin("PUT", "schemas/order", {"format": "AVRO", "versions": [{"text": json.dumps(ORDER)}]})
    return int(answer["object"]["versions"][0]["id"])


def check_refusal(server: Any, topic: str) -> None:
    """Shows that the check is on: a record of capital letters names no schema."""
    if not last_json(script("kbench", "produce", "-brokers", server.bootstrap, "-topic", topic, "-records", "1"))["errors"]:
        raise Invalid(f"{topic} accepted a record without a schema")


def produce(server: Any, scale: float) -> Rows:
    value = pathlib.Path(server.dir, "value")
    value.write_bytes(b"\0" + register(server).to_bytes(4, "big") + PAYLOAD)
    flags = ("--payload-file", value, "--payload-delimiter", "@")
    records, is_checked = int(1_000_000 * scale), not isinstance(server, MillraceWithoutChecks)
    kafka_tools.produce(server, kafka_tools.create(server, "warm"), records // 4, *flags)
    found = {}
    for check in ("id", "payload"):
        topic = kafka_tools.create(server, check, f"millrace.schema.check={check},millrace.schema.subject=order" if is_checked else "")
        if is_checked:
            check_refusal(server, topic)
        found[f"Schema check `{check}`, Avro of 1 KB, one broker: kafka-producer-perf-test"] = kafka_tools.produce(server, topic, records, *flags)
        read_back(server, topic, records)
    return found
