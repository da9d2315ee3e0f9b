"""The ranges of settings that the reference states, the counts in patterns and the pace of a rewind, under the memory cap."""

import itertools
import os
import re
import subprocess
from pathlib import Path

from capped import KIB, MIB, SCHEMA_COST_BYTES, Capped, checked, compact, register
from lib.api import GUEST
from lib.clients import send
from lib.limits import filled
from lib.wait import DEADLINE_S, until

REFERENCE = Path(__file__).resolve().parents[3] / "docs" / "reference" / "configuration.md"


def ranges(*sections):
    """The keys of these sections that have a lowest and a highest value."""
    text = "".join(part for part in REFERENCE.read_text().split("\n## ") if part.startswith(sections))
    return {key: (int(low), int(high)) for key, low, high in re.findall(r"^\| `(\S+)` \|.*?\| (-?\d+) to (\d+) \|", text, re.MULTILINE)}


def times(section):
    """The keys of times that only their type bounds, with the highest value of that type."""
    text = "".join(part for part in REFERENCE.read_text().split("\n## ") if part.startswith(section))
    rows = re.findall(r"^\| `(\S+\.(?:ms|seconds|minutes|hours))` \| (int|long) \|[^|]*\|([^|]*)\|", text, re.MULTILINE)
    return {key: 2 ** (31 if kind == "int" else 63) - 1 for key, kind, values in rows if " to " not in values}


class Settings(Capped):
    def problems(self, broker, settings):
        """What a second broker says of these settings. It ends before it opens a port."""
        overrides = itertools.chain.from_iterable(("--override", f"{key}={value}") for key, value in settings.items())
        command = [os.environ["MILLRACE"], "broker", "--config", broker.config, *overrides]
        ended = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual(ended.returncode, 1)
        return ended.stderr

    def test_the_highest_value_of_each_broker_key_at_once(self):
        keys = ranges("Broker")
        self.assertGreater(len(keys), 20)
        broker = self.start({key: high for key, (_, high) in keys.items()})
        broker.topic("orders")
        send(broker.producer(), "orders", b"")
        self.assertEqual(len(broker.read("orders")), 1)
        broker.channel().queue_declare("q", durable=True)
        for key, (low, high) in keys.items():
            for value in (low - 1, high + 1):
                with self.subTest(key):
                    self.assertIn(key, self.problems(broker, {key: value}))

    def test_the_range_of_each_topic_key(self):
        broker, keys = self.start(), ranges("Topic")
        self.assertGreater(len(keys), 4)
        for key, (low, high) in keys.items():
            for admitted, refused in ((low, low - 1), (high, high + 1)):
                broker.topic(key, configs={key: admitted})
                with self.refused(key):
                    broker.topic(key, configs={key: refused})

    def test_the_longest_time_of_each_broker_key_at_once(self):
        keys = times("Broker")
        self.assertGreater(len(keys), 70)
        # A start waits for the whole discovery. A peer is suspected after more than two heartbeats.
        broker = self.start(keys | {"millrace.cluster.discovery.ms": 0, "millrace.peer.heartbeat.ms": keys["millrace.peer.suspect.ms"] // 2})
        self.pass_a_record(broker, {})
        channel = broker.channel()
        for kind in ("classic", "quorum"):
            channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
            channel.basic_publish("", kind, b"body")
            self.assertEqual(channel.basic_get(kind)[2], b"body")
        self.assertNotIn("panic", broker.log.read_text())
        for key, high in keys.items():
            with self.subTest(key):
                self.assertIn(f"{high + 1} for configuration {key}", self.problems(broker, {key: high + 1}))

    def test_the_longest_time_of_each_topic_key_at_once(self):
        broker, keys = self.start(), times("Topic")
        self.assertGreater(len(keys), 8)
        self.pass_a_record(broker, keys | {"cleanup.policy": "compact,delete"})
        for key, high in keys.items():
            with self.subTest(key), self.refused(key):
                broker.topic("orders", configs={key: high + 1})

    def pass_a_record(self, broker, configs):
        broker.topic("orders", configs=configs)
        send(broker.producer(), "orders", b"", key="key")
        self.assertEqual(len(broker.read("orders")), 1)

    def test_a_raft_entry_of_half_a_file_and_half_a_peer_frame(self):
        broker = self.start({"millrace.raft.entry.bytes": 32 * MIB, "millrace.peer.frame.bytes": 64 * MIB})
        for smaller in ("millrace.wal.file.bytes", "millrace.peer.frame.bytes"):
            self.assertIn("millrace.raft.entry.bytes", self.problems(broker, {smaller: 64 * MIB - 1}))

    def test_20_problems_are_listed(self):
        broker, keys = self.start(), list(ranges("Broker"))
        for count in (20, 21):
            self.assertEqual(self.problems(broker, dict.fromkeys(keys[:count], "wrong")).count("wrong"), 20)

    def test_4_mib_of_a_schema_with_the_highest_setting(self):
        def schema(size):
            return filled(size, '{"properties":{', (f'"{n:x}":{{}}' for n in itertools.count()), "}}")

        broker = self.start({"millrace.registry.schema.bytes.max": 4 * MIB})
        register(broker, schema(4 * MIB))
        with self.refused("413|422"):
            register(broker, schema(4 * MIB + 1))


class Patterns(Capped):
    def test_64_control_escapes_and_256_unicode_classes_of_a_schemas_pattern(self):
        broker = self.start(cost_max=SCHEMA_COST_BYTES)
        for escape, most in ((r"\cA", 64), (r"\0", 64), (r"\b", 64), (r"\p{Zs}", 256)):
            checked(broker, compact({"pattern": escape * most}), b"0")
            with self.refused("pattern"):
                checked(broker, compact({"pattern": escape * (most + 1)}), b"0")

    def test_256_kib_and_1024_classes_of_a_policy_that_pcre_refuses(self):
        def put(pattern):
            broker.http("MANAGEMENT", "PUT", "/api/policies/%2F/p", {"pattern": pattern, "definition": {"max-length": 1}}, GUEST)

        broker = self.start()
        # PCRE has no \u.
        for most, pattern in ((256 * KIB, lambda size: r"(?x)\u0041".ljust(size)), (1024, lambda count: r"\u0041(?-u)" + r"\w" * count)):
            put(pattern(most))
            with self.refused("400.*pattern"):
                put(pattern(most + 1))


class Rewinds(Capped):
    def test_a_rewind_joins_a_queue_of_at_most_1000_messages(self):
        def ready():
            return channel.queue_declare("q", passive=True).method.message_count

        broker = self.start()
        channel = broker.channel()
        channel.queue_declare("q", durable=True, arguments={"x-queue-type": "quorum", "x-retain": "1h"})
        for _ in range(1002):
            channel.basic_publish("", "q", b"")
        channel.basic_ack(channel.basic_get("q")[0].delivery_tag)
        (topic,) = (name for name in broker.producer().list_topics().topics if name.startswith("retained-"))
        until("the retained message", lambda: broker.read(topic))
        broker.admin("POST", "vhosts/%2F/queues/q/rewind", {"from": "first"})
        channel.basic_publish("", "q", b"before the rewound one")
        self.assertEqual(ready(), 1002)
        for _ in range(2):
            channel.basic_get("q")
        until("the rewound message", lambda: ready() == 1001)
