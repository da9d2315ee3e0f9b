"""The limits of the patterns of JSON Schema and of RabbitMQ, under the memory cap."""

import itertools
import json
import urllib.parse

from capped import KIB, MIB, SCHEMA_COST_BYTES, Capped, checked, compact, fresh
from lib.api import GUEST, Refused


def with_patterns(patterns):
    return compact({"title": fresh(), "allOf": [{"pattern": pattern} for pattern in patterns]})


class SchemaPatterns(Capped):
    def largest(self, broker, patterns_of, admitted, refused):
        """Bisects the size at which a topic with a payload check stops taking the schema."""
        while refused - admitted > 1:
            middle = (admitted + refused) // 2
            try:
                checked(broker, with_patterns(patterns_of(middle)), b"0")
                admitted = middle
            except Refused as refusal:
                self.assertIn("pattern", str(refusal))
                refused = middle
        return admitted

    def test_4_mib_of_one_compiled_pattern(self):
        count = self.largest(self.start(cost_max=SCHEMA_COST_BYTES), lambda count: [rf"a\p{{L}}{{{count}}}b"], 0, 1024)
        self.assertTrue(50 < count < 1000, count)

    def test_512_kib_of_a_part_between_look_arounds(self):
        count = self.largest(self.start(cost_max=SCHEMA_COST_BYTES), lambda count: [rf"(?=a)\p{{L}}{{{count}}}b"], 0, 128)
        self.assertTrue(5 < count < 50, count)

    def test_32_mib_of_plain_patterns(self):
        count = self.largest(self.start(), lambda count: [f"^order-{n}-[a-z]+$" for n in range(count)], 0, 2048)
        self.assertTrue(1400 < count < 2000, count)

    def test_32_mib_of_patterns_with_look_around(self):
        count = self.largest(self.start(), lambda count: [rf"(?=\p{{L}}{{9}}){n:03}" for n in range(count)], 0, 128)
        self.assertTrue(950 < count * 15 <= 1024, count)

    def test_10000_backtracks(self):
        broker, schema = self.start(cost_max=SCHEMA_COST_BYTES), compact({"pattern": "(?<=a)b"})
        # Each position at which the pattern fails is one backtrack.
        checked(broker, schema, compact("x" * 9_999 + "ab").ljust(MIB).encode())
        with self.refused("INVALID_RECORD"):
            checked(broker, schema, compact("x" * 10_000 + "ab").ljust(MIB).encode())


class RabbitPatterns(Capped):
    def listing(self, broker, pattern):
        query = urllib.parse.urlencode({"page": 1, "use_regex": "true", "name": pattern})
        return broker.http("MANAGEMENT", "GET", f"/api/queues?{query}", None, GUEST)["filtered_count"]

    def test_1000000_steps_of_a_match(self):
        broker, pattern = self.start(), "^(a|aa)+(?!a|$)"
        # The steps grow as the Fibonacci numbers.
        broker.http("MANAGEMENT", "PUT", f"/api/queues/%2F/{'a' * 22}", {"durable": True}, GUEST)
        self.assertEqual(self.listing(broker, pattern), 0)
        broker.http("MANAGEMENT", "PUT", f"/api/queues/%2F/{'a' * 29}", {"durable": True}, GUEST)
        with self.refused("400.*steps"):
            self.listing(broker, pattern)

    def test_a_pattern_with_a_verb_has_1_in_256_of_the_steps(self):
        broker, pattern = self.start(), "^(a|aa)+(?!a|$)"
        broker.http("MANAGEMENT", "PUT", f"/api/queues/%2F/{'a' * 11}", {"durable": True}, GUEST)
        self.assertEqual(self.listing(broker, pattern + "(*COMMIT)"), 0)
        broker.http("MANAGEMENT", "PUT", f"/api/queues/%2F/{'a' * 18}", {"durable": True}, GUEST)
        self.assertEqual(self.listing(broker, pattern), 0)
        with self.refused("400.*steps"):
            self.listing(broker, pattern + "(*COMMIT)")

    def test_4_mib_of_a_match(self):
        broker = self.start()
        broker.http("MANAGEMENT", "PUT", f"/api/queues/%2F/{'a' * 255}", {"durable": True}, GUEST)
        # Each point to which a match can go back holds 16 bytes for every group of the pattern.
        self.assertEqual(self.listing(broker, "^(a)*$|b" + "()" * 300), 1)
        with self.refused("400"):
            self.listing(broker, "^(a)*$|b" + "()" * 1100)

    def refuse_long(self, *parts):
        broker = self.start()
        for part, size in itertools.product(parts, (256 * KIB, 640 * KIB)):
            body = {"pattern": "(?i)" + part * ((size - 4) // len(part.encode())), "definition": {"max-length": 1}}
            with self.refused("400.*pattern"):
                broker.http("MANAGEMENT", "PUT", "/api/policies/%2F/long", json.dumps(body, ensure_ascii=False).encode(), GUEST)

    def test_long_patterns_are_refused_within_the_cap(self):
        self.refuse_long(r"\w", r"\pL", r"\d")

    def test_long_patterns_of_case_folded_classes(self):
        self.refuse_long("[A-\uffff]")
