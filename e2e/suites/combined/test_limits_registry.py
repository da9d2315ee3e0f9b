"""The limits on the whole of the schema registry and on the work of checks, under the memory cap."""

import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

from capped import CAP_BYTES, MIB, SCHEMA_COST_BYTES, Capped, checked, compact, fresh, peak, register, slow
from lib.clients import send
from lib.limits import filled
from lib.wait import DEADLINE_S
from lib.wire.pipelined import in_parallel, varint


def registration(subject, text="{}"):
    return "POST", f"/subjects/{subject}/versions", {"schemaType": "JSON", "schema": text}


def messages(broker, old, new):
    path = f"/compatibility/subjects/{register(broker, old)}/versions/latest?verbose=true"
    return str(broker.http("REGISTRY", "POST", path, {"schemaType": "JSON", "schema": new})["messages"])


class Registry(Capped):
    def test_64_mib_of_schemas(self):
        broker = self.start()
        for n in range(64):
            register(broker, compact({"title": f"{n:02}".ljust(MIB - 12, "x")}))
        with self.refused("full at 67108864 bytes"):
            register(broker, "{}")
        self.assertEqual(len(broker.http("REGISTRY", "GET", "/schemas")), 64)

    def test_100000_versions_extrapolated_from_a_limit_of_20000(self):
        broker, peaks = self.start({"millrace.registry.versions.max": 20_000}), []
        for first in (0, 10_000):
            # The longest subjects, and texts that would fill 64 MiB.
            in_parallel(broker, "REGISTRY", 10_000, lambda n, first=first: registration(f"{first + n:0512}", compact({"title": f"{first + n:0600}"})))
            peaks.append(peak(broker))
        with self.refused("full at 20000 versions"):
            register(broker, "{}")
        whole = peaks[0] + 9 * (peaks[1] - peaks[0])
        print(f"extrapolated {whole // MIB} MiB, ", end="")
        self.assertLess(whole, CAP_BYTES)

    @slow
    def test_100000_versions(self):
        broker = self.start()
        in_parallel(broker, "REGISTRY", 100_000, lambda n: registration(f"{n:0512}", compact({"title": f"{n:0600}"})))
        with self.refused("full at 100000 versions"):
            register(broker, "{}")

    def test_1000_contexts(self):
        broker = self.start()
        in_parallel(broker, "REGISTRY", 1000, lambda n: registration(f":.c{n}:orders"))
        with self.refused("1000 contexts"):
            register(broker, "{}", subject=":.further:orders")

    def test_512_bytes_of_an_id_and_of_a_ref(self):
        broker = self.start(cost_max=SCHEMA_COST_BYTES)
        for schema in (lambda size: {"$id": "https://example.com/".ljust(size, "x")}, lambda size: {"$ref": "#/$defs/".ljust(size, "x"), "$defs": {"x" * (size - 8): {}}}):
            register(broker, compact(schema(512)))
            with self.refused("512"):
                register(broker, compact(schema(513)))

    def test_40_open_brackets_in_protobuf(self):
        def schema(depth):
            value = "{a:" * (depth - 1) + "{}" + "}" * (depth - 1)
            return f'syntax="proto2";import "google/protobuf/descriptor.proto";message A{{optional A a=1;}}extend google.protobuf.FileOptions{{optional A o=5000;}}option (o)={value};'

        broker = self.start(cost_max=SCHEMA_COST_BYTES)
        register(broker, schema(40), "PROTOBUF")
        with self.refused("40 brackets"):
            register(broker, schema(41), "PROTOBUF")

    def test_64_public_imports(self):
        def importing(names, kind=""):
            return register(broker, f'syntax="proto3";package {fresh()};' + "".join(f'import {kind} "{name}";' for name in names), "PROTOBUF", references=names)

        broker = self.start(cost_max=SCHEMA_COST_BYTES)
        leaves = [importing([]) for _ in range(65)]
        halves = [importing(some, "public") for some in (leaves[:32], leaves[32:64], leaves[32:])]
        importing(halves[:2])
        with self.refused("64"):
            importing(halves[::2])

    def test_128_levels_of_a_comparison(self):
        def chain(levels, last):
            links = {f"d{n}": {"items": {"$ref": f"#/$defs/d{n + 1}"}} for n in range(levels - 1)}
            return compact({"$ref": "#/$defs/d0", "$defs": links | {f"d{levels - 1}": {"type": last}}})

        broker = self.start(cost_max=SCHEMA_COST_BYTES)
        self.assertEqual(messages(broker, chain(128, "integer"), chain(128, "number")), "[]")
        self.assertIn("TOO_COMPLEX", messages(broker, chain(129, "integer"), chain(129, "number")))

    def test_2000000_steps_of_a_comparison(self):
        def compare(count):
            old, new = (compact({"anyOf": [{"minimum": n, "maximum": n + width} for n in range(0, 2 * count, 2)]}) for width in (0, 1))
            return messages(broker, old, new)

        # Each branch is compared with the branches of the other schema.
        broker = self.start(cost_max=SCHEMA_COST_BYTES)
        self.assertEqual(compare(200), "[]")
        self.assertIn("TOO_COMPLEX", compare(2001))

    def test_20000_steps_of_a_check_and_64_for_each_byte(self):
        def nulls(count):
            # A null takes one step and no byte. The array and its first item take two more. Zigzag encoding doubles the count.
            return varint(2 * count) + b"\0"

        broker, schema = self.start(cost_max=SCHEMA_COST_BYTES), compact({"type": "array", "items": "null"})
        checked(broker, schema, nulls(20_000 + 4 * 64 - 2), "AVRO")
        with self.refused("INVALID_RECORD"):
            checked(broker, schema, nulls(20_000 + 4 * 64 - 1), "AVRO")

    def test_checks_against_32_dense_schemas(self):
        broker = self.start()
        for _ in range(32):
            checked(broker, compact({"title": fresh(), "anyOf": [{"type": "null"}] * 29_998}), b"null")

    def test_8_dense_json_payloads_at_once(self):
        broker, names = self.start(), [fresh() for _ in range(8)]
        payload = filled(MIB, "[", itertools.repeat('{"":0}'), "]").encode()
        for name in names:
            frame = broker.schema(f"{name}-value", '{"items":{"type":"object"}}')
            broker.topic(name, configs={"millrace.schema.check": "payload", "max.message.bytes": 2 * MIB})
        start = threading.Barrier(len(names))

        def produce(name):
            producer = broker.producer({"message.max.bytes": 2 * MIB})
            send(producer, name, frame + b"[]")
            start.wait(DEADLINE_S)
            return [send(producer, name, frame + payload) for _ in range(4)]

        with ThreadPoolExecutor(len(names)) as pool:
            self.assertEqual(list(pool.map(produce, names)), [[1, 2, 3, 4]] * len(names))
