"""The limits on JSON that a schema encodes, and on the letters that a job names."""

import itertools

from capped import KIB, MIB, Capped, compact, fresh
from lib.limits import filled


def with_default(size):
    """An Avro schema that encodes `{}` as `size` bytes, of which three are the length."""
    return compact({"type": "record", "name": "R", "fields": [{"name": "text", "type": "string", "default": "x" * (size - 3)}]})


class Jobs(Capped):
    def setUp(self):
        super().setUp()
        self.broker = self.start()

    def encoder(self, schema, kind="AVRO"):
        name = fresh()
        self.broker.schema(f"{name}-value", schema, kind)
        self.broker.topic(name, configs={"max.message.bytes": 2 * MIB})
        return lambda *texts: self.broker.admin("POST", f"topics/{name}/records", {"records": [{"body": {"text": text}} for text in texts], "body_schema": {}})

    def test_the_size_of_the_json(self):
        for schema, kind, size, head, part, tail in [
            ('{"type": "array", "items": "int"}', "AVRO", MIB, "[", "0", "]"),
            ('syntax = "proto3"; message M { repeated M m = 1; }', "PROTOBUF", 256 * KIB, '{"m":[', "{}", "]}"),
        ]:
            encode = self.encoder(schema, kind)
            encode(filled(size, head, itertools.repeat(part), tail))
            with self.refused(f"up to {size} bytes"):
                encode(filled(size + 1, head, itertools.repeat(part), tail))

    def test_the_size_of_an_encoded_value(self):
        # A double takes 8 bytes. The count of the array takes 3, and its end 1.
        encode = self.encoder('{"type": "array", "items": "double"}')
        encode(compact([0] * (MIB // 8 - 1)))
        with self.refused(f"more than {MIB} bytes"):
            encode(compact([0] * (MIB // 8)))

    def test_the_size_of_an_encoded_request(self):
        # Each record also has a prefix of 5 bytes.
        encode = self.encoder(with_default(64 * KIB - 5))
        self.assertEqual(len(encode(*["{}"] * 256)["records"]), 256)
        with self.refused(f"record 256: .*more than {16 * MIB} bytes"):
            encode(*["{}"] * 10_000)

    def test_the_depth_of_the_json(self):
        for schema, kind in [
            (compact({"type": "record", "name": "R", "fields": [{"name": "m", "type": ["null", "R"], "default": None}]}), "AVRO"),
            ('syntax = "proto3"; message M { M m = 1; }', "PROTOBUF"),
        ]:
            encode = self.encoder(schema, kind)
            encode('{"m":' * 49 + "{}" + "}" * 49)
            with self.refused("deeper|steps|recursion"):
                encode('{"m":' * 20_000 + "{}" + "}" * 20_000)

    def test_the_letters_of_a_job(self):
        name = fresh()
        self.broker.admin("PUT", f"vhosts/%2F/queues/{name}", {"kind": "classic"})

        def drop(count):
            spec = {"action": "drop", "filter": {"ids": [f"{number:016x}" for number in range(count)]}}
            return self.broker.admin("PUT", f"dead-letters/{name}/jobs/{count}?vhost=%2F", spec)

        drop(800)
        with self.refused(f"more than {16 * KIB} bytes"):
            drop(900)
