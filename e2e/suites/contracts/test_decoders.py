"""The brokers' payload checks against the decoders that consumers use, and against the JSON Schema Test Suite."""

import importlib
import io
import json
import os
import random
import sys
import tempfile
import unittest
from pathlib import Path

import fastavro
import shop
from google.protobuf.message import DecodeError
from grpc_tools import protoc
from shop import framed, register, topic

MUTANTS = 3000
AVRO = {
    "type": "record",
    "name": "Node",
    "fields": [
        {"name": "text", "type": "string"},
        {"name": "flag", "type": "boolean"},
        {"name": "small", "type": "int"},
        {"name": "ratio", "type": "double"},
        {"name": "colour", "type": {"type": "enum", "name": "Colour", "symbols": ["RED", "BLUE"]}},
        {"name": "tag", "type": {"type": "fixed", "name": "Tag", "size": 2}},
        {"name": "counts", "type": {"type": "map", "values": {"type": "array", "items": "long"}}},
        {"name": "next", "type": ["null", "Node"]},
    ],
}
PROTOBUF = """syntax = "proto3";
message Unused {}
message Node { string text = 1; sint64 number = 2; repeated int32 packed = 3; map<string, Node> children = 4; fixed32 tag = 5;
  repeated double ratios = 6; bytes raw = 7; }
"""
# The meta-schema of 2020-12 uses dynamic references, and the other case needs a meta-schema from the suite's server.
EXCUSED = [
    "draft2020-12/defs: validate definition against metaschema: invalid definition schema",
    "draft2020-12/vocabulary: schema that uses custom metaschema with with no validation vocabulary: no validation: invalid number, but it still validates",
]


def setUpModule():
    shop.start()


def mutants(draw, payloads):
    for _ in range(MUTANTS):
        payload = bytearray(draw.choice(payloads))
        at = draw.randrange(len(payload))
        payload[at : at + draw.choice([0, 1, 1, 1, 3])] = draw.randbytes(draw.choice([0, 1, 1, 1]))
        yield bytes(payload)


def verdicts(name, values):
    """The brokers' reason for each value, or None. Each value is a batch of its own."""
    return shop.refusals(name, ({"value": value} for value in values))


class Decoders(unittest.TestCase):
    def compare(self, name, prefix, valid, decodes, stricter):
        """`stricter` are the documented rules by which a check refuses what this decoder lets pass."""
        payloads = valid + list(mutants(random.Random(name), valid))
        found = verdicts(topic(name, {"millrace.schema.check": "payload"}), [prefix + payload for payload in payloads])
        self.assertEqual(found[: len(valid)], [None] * len(valid))
        for payload, reason in zip(payloads, found, strict=True):
            if reason is None or not any(rule in reason for rule in stricter):
                self.assertEqual(reason is None, decodes(payload), f"{payload.hex()}: {reason}")
        self.assertTrue(MUTANTS / 10 < found.count(None) < MUTANTS * 9 / 10, found.count(None))

    def test_avro(self):
        schema, valid = fastavro.parse_schema(AVRO), []
        node = None
        for depth in range(4):
            counts = {"a": [1, -(2**40)], "é": []} if depth % 2 else {}
            node = {"text": "grüß", "flag": True, "small": -70_000, "ratio": 0.5, "colour": "BLUE", "tag": b"xy", "counts": counts, "next": node}
            fastavro.schemaless_writer(out := io.BytesIO(), schema, node)
            valid.append(out.getvalue())

        def decodes(payload):
            try:
                fastavro.schemaless_reader(stream := io.BytesIO(payload), schema)
            except (EOFError, IndexError, ValueError, MemoryError, OverflowError):
                return False
            return stream.tell() == len(payload)

        [schema_id] = register("avro-value", "AVRO", json.dumps(AVRO))
        stricter = ["neither 0 nor 1", "has more than 32 bits", "more than 5 bytes", "no symbol -", "no union branch -", "another size", "is negative"]
        self.compare("avro", framed(schema_id, b""), valid, decodes, stricter)

    def test_protobuf(self):
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "node.proto").write_text(PROTOBUF)
            self.assertEqual(protoc.main(["protoc", f"-I{folder}", f"--python_out={folder}", "node.proto"]), 0)
            sys.path.append(folder)
            node = importlib.import_module("node_pb2").Node
        leaf = node(text="grüß", number=-(2**40), packed=[1, -1, 300], tag=7, ratios=[0.5, 2], raw=b"\xff")
        valid = [leaf.SerializeToString(), node(text="root", children={"a": leaf, "b": node(children={"c": leaf})}).SerializeToString(deterministic=True)]

        def decodes(payload):
            try:
                node.FromString(payload)
            except DecodeError:
                return False
            return True

        [schema_id] = register("protobuf-value", "PROTOBUF", PROTOBUF)
        self.compare("protobuf", framed(schema_id, b"\2\2"), valid, decodes, ["and the schema needs"])

    def test_the_json_schema_test_suite(self):
        drafts = {
            "draft4": "http://json-schema.org/draft-04/schema#",
            "draft7": "http://json-schema.org/draft-07/schema#",
            "draft2020-12": "https://json-schema.org/draft/2020-12/schema",
        }
        shop.http("PUT", f"{shop.REGISTRY}/config/suite-value", {"compatibility": "NONE"})
        cases, refused = [], []
        for draft, uri in drafts.items():
            for file in sorted(Path(os.environ["JSON_SUITE"], draft).glob("*.json")):
                for group in json.loads(file.read_text()):
                    schema = {"$schema": uri} | group["schema"] if isinstance(group["schema"], dict) else group["schema"]
                    # A dynamic reference leads to its static target here.
                    if "$dynamicRef" in json.dumps(schema):
                        continue
                    body = {"schemaType": "JSON", "schema": json.dumps(schema)}
                    status, answer = shop.http("POST", f"{shop.REGISTRY}/subjects/suite-value/versions", body)
                    if status != 200:
                        refused.append((schema, answer))
                        continue
                    title = f"{draft}/{file.stem}: {group['description']}"
                    cases += [(title, test, framed(answer["id"], json.dumps(test["data"]).encode())) for test in group["tests"]]
        # The registry opens no address, so it refuses the schemas that need the suite's server.
        self.assertEqual([one for one in refused if "localhost:1234" not in json.dumps(one[0])], [])
        found = verdicts(topic("suite", {"millrace.schema.check": "payload"}), [value for _, _, value in cases])
        wrong = [f"{title}: {test['description']}" for (title, test, _), reason in zip(cases, found, strict=True) if test["valid"] != (reason is None)]
        self.assertEqual(wrong, EXCUSED)
        self.assertGreater(len(cases), 2500)
