"""Each stated limit on the size of an input, at its largest admitted size and one past it, in a memory cgroup of 512 MiB. Prints each peak."""

import itertools
import json
import os
import re
import socket
import struct

import pika
from capped import CAP_BYTES, KIB, MIB, SCHEMA_COST_BYTES, Capped, checked, compact, fresh, peak, register
from cases import PROMPT
from confluent_kafka import Consumer, TopicPartition
from lib.api import GUEST, Refused
from lib.clients import event, send
from lib.cluster import Single
from lib.limits import filled
from lib.wait import DEADLINE_S, until

# pika's own limit is below the broker's.
pika.data._MAX_FIELD_NESTING_DEPTH = 200


def referring(broker, names, padding=0):
    subject = fresh()
    text = compact({"title": subject, "properties": {name: {"$ref": name} for name in names}, "description": ""})
    return register(broker, text[:-2] + "x" * (padding - len(text)) + text[-2:], subject=subject, references=names)


def properties(size):
    """The shortest names cost the most. A debug build on a busy machine does not parse that many within the registry's 30 seconds."""
    digits = 100 if os.environ.get("PROFILE") == "dev" else 1
    return filled(size, '{"properties":{', (f'"{n:0{digits}x}":{{}}' for n in itertools.count()), "}}")


def json_bytes(broker, size):
    register(broker, properties(size))


def json_values(broker, weight, keyword, part, each, references=()):
    """The schema's object, its list and its title weigh 5."""
    count, rest = divmod(weight - 5, each)
    return register(broker, f'{{"title":"{fresh()}","{keyword}":[{",".join([part] * count + ["true"] * rest)}]}}', references=references)


def referred_values(broker, weight):
    names = [json_values(broker, part, "const", '{"":0}', 4) for part in (60_000, weight - 60_000 - 12)]
    register(broker, compact({"anyOf": [{"$ref": name} for name in names]}), references=names)


def comparison(broker, size):
    candidate = {"schemaType": "JSON", "schema": properties(size).replace('0":', '_":', 1)}
    broker.http("REGISTRY", "POST", f"/compatibility/subjects/{register(broker, properties(MIB))}/versions/latest", candidate)


def avro_bytes(broker, size):
    fields = (f'{{"name":"field_of_a_record_{n:x}","type":"int"}}' for n in itertools.count())
    register(broker, filled(size, '{"type":"record","name":"R","fields":[', fields, "]}"), "AVRO")


def protobuf_definitions(broker, count):
    values = "".join(f"VALUE_{n:030}={n};" for n in range(count - 2))
    # The file counts as one.
    register(broker, f'syntax="proto3";enum E{{{values}}}', "PROTOBUF")


def reference_bytes(broker, size):
    referring(broker, [referring(broker, [], part) for part in [size // 5] * 4 + [size - size // 5 * 4]])


def reference_chain(broker, depth):
    name = referring(broker, [])
    for _ in range(depth):
        name = referring(broker, [name])


def references_in_all(broker, count):
    groups = [min(100, count - first) for first in range(0, count, 100)]
    referring(broker, [referring(broker, [referring(broker, []) for _ in range(size - 1)]) for size in groups])


def avro_nesting(broker, depth):
    schema = {"type": "record", "name": "L", "fields": [{"name": "next", "type": ["null", "L"]}]}
    checked(broker, compact(schema), b"\x02" * (depth - 1) + b"\0", "AVRO")


def kafka_call(broker, key, version, body):
    with socket.create_connection(("127.0.0.1", broker.ports["KAFKA"]), DEADLINE_S) as connection:
        try:
            request = struct.pack(">hhih", key, version, 1, -1) + body
            connection.sendall(struct.pack(">i", len(request)) + request)
            reader = connection.makefile("rb")
            return reader.read(struct.unpack(">i", reader.read(4))[0])
        except (ConnectionError, struct.error):
            raise Refused("the broker has closed the connection") from None


def kafka_request(broker, size):
    """A Produce whose one batch is far above the topic's limit. The broker reads it and answers."""
    broker.topic(name := fresh())
    head = struct.pack(f">hhiih{len(name)}sii", -1, 1, 30_000, 1, len(name), name.encode(), 1, 0)
    rest = size - 10 - len(head) - 4
    kafka_call(broker, 0, 3, head + struct.pack(">i", rest) + bytes(rest))


def kafka_batch(broker, size):
    # The header of a batch has 61 bytes, and the framing of this record has 11.
    broker.topic(name := fresh())
    send(broker.producer({"message.max.bytes": 2 * MIB}), name, bytes(size - 72))


def subscriptions(broker, count):
    def text(value):
        return bytes([len(value) + 1]) + value.encode()

    def join(n):
        member = text(group) + text(f"member-{n}") + struct.pack(">ibbi", 0, 0, 0, 60_000) + b"\1" + text(f"topic-{n}.*") + b"\0\1\0"
        return struct.unpack_from(">h", kafka_call(broker, 68, 1, b"\0" + member), 9)[0]

    group = fresh()
    # FindCoordinator creates the topic of the offsets.
    kafka_call(broker, 10, 0, struct.pack(f">h{len(group)}s", len(group), group.encode()))
    until("the coordinator", lambda: join(0) == 0)
    for n in range(1, count):
        if code := join(n):
            raise Refused(code)


def amqp(broker, act):
    channel = broker.channel()
    try:
        channel.queue_declare(name := fresh(), durable=True, arguments={"x-queue-type": "quorum"})
        act(channel, name)
        assert until("the message", lambda: channel.basic_get(name, auto_ack=True)[0])
        channel.connection.close()
    except (pika.exceptions.ChannelClosedByBroker, pika.exceptions.ConnectionClosedByBroker) as closed:
        raise Refused(closed) from None


def nested(depth):
    return {"a": nested(depth - 1) if depth > 1 else 1}


def definitions(broker, size):
    body = filled(size, '{"unknown":[', itertools.repeat('"' + "x" * 1000 + '"'), "]}")
    try:
        broker.http("MANAGEMENT", "POST", "/api/definitions", body.encode(), GUEST)
    except OSError as closed:
        raise Refused(closed) from None


def result(broker, size):
    broker.admin("PUT", f"contracts/{(name := fresh())}", {"consumers": [{"name": name, "accepts": [1]}]})
    broker.http("REGISTRY", "POST", f"/ledger/v1/{name}@1/claim", {"event": json.loads(event("a")), "token": "t"})
    broker.http("REGISTRY", "POST", f"/ledger/v1/{name}@1/confirm", {"source": "shop", "id": "a", "token": "t", "result": "x" * (size - 2)})


def tiers(broker, count):
    broker.topic(name := fresh())
    policy = {"topics": [name], "topic_prefix": name, "dead_letter_topic": f"{name}.dlq", "max_held_records": 9, "max_attempts": count + 1}
    broker.admin("PUT", f"groups/{name}/failures", policy | {"tiers_ms": [1000 * (n + 1) for n in range(count)]})


def offset_metadata(broker, size):
    broker.topic(name := fresh())
    consumer = Consumer(broker.kafka | {"group.id": name})
    try:
        # librdkafka sends the terminating zero too.
        consumer.commit(offsets=[TopicPartition(name, 0, 0, "x" * (size - 1))], asynchronous=False)
    except Exception as error:
        raise Refused(error) from None
    finally:
        consumer.close()


SCHEMA_LIMITS = {
    "bytes of a JSON Schema": (MIB, json_bytes),
    "JSON values, as subschemas": (120_000, lambda broker, weight: json_values(broker, weight, "anyOf", '{"type":"null"}', 4)),
    "JSON values, as objects": (120_000, lambda broker, weight: json_values(broker, weight, "const", '{"":{"":{"":0}}}', 10)),
    "bytes of an Avro schema": (MIB, avro_bytes),
    "definitions of a Protobuf file": (20_000, protobuf_definitions),
    "bytes of a schema's references": (4 * MIB, reference_bytes),
    "bytes of a subject": (512, lambda broker, size: register(broker, "{}", subject=fresh().ljust(size, "x"))),
    "bytes of a type's name": (512, lambda broker, size: register(broker, compact({"type": "fixed", "size": 1, "name": "x" * size}), "AVRO")),
    "references of one schema": (100, lambda broker, count: referring(broker, [referring(broker, []) for _ in range(count)])),
    "references in a row": (32, reference_chain),
    "references in all": (1000, references_in_all),
    "open brackets in JSON": (127, lambda broker, depth: register(broker, '{"items":' * (depth - 1) + "{}" + "}" * (depth - 1))),
    "nested Protobuf messages": (31, lambda broker, depth: register(broker, 'syntax="proto3";' + "message M{" * depth + "}" * depth, "PROTOBUF")),
    "bytes of a JSON payload": (MIB, lambda broker, size: checked(broker, '{"items":{"type":"object"}}', filled(size, "[", itertools.repeat('{"":0}'), "]").encode())),
    "nesting of a JSON payload": (127, lambda broker, depth: checked(broker, "{}", b"[" * depth + b"]" * depth)),
    "nesting of an Avro payload": (100, avro_nesting),
    "bytes of a pattern": (32 * KIB, lambda broker, size: checked(broker, compact({"pattern": "[" + "a" * (size - 2) + "]"}), b'"a"')),
    "characters of a pattern": (6000, lambda broker, count: checked(broker, compact({"pattern": "a" * count}), compact("a" * count).encode())),
}
OTHER_LIMITS = {
    "JSON values with references": (120_000, referred_values),
    "bytes of two compared schemas": (MIB, comparison),
    "bytes of a Kafka request": (100 * MIB, kafka_request),
    "bytes of a record batch": (1_048_588, kafka_batch),
    "bytes of an offset's metadata": (4096, offset_metadata),
    "patterns of a consumer group": (256, subscriptions),
    "bytes of an AMQP message": (16 * MIB, lambda broker, size: amqp(broker, lambda channel, name: channel.basic_publish("", name, bytes(size)))),
    "nesting of an AMQP table": (110, lambda broker, depth: amqp(broker, lambda channel, name: channel.basic_publish("", name, b"", pika.BasicProperties(headers=nested(depth))))),
    "bytes of imported definitions": (32 * MIB, definitions),
    "bytes of a receipt's result": (4 * KIB, result),
    "entries of a contract's list": (100, lambda broker, count: broker.admin("PUT", f"contracts/{fresh()}", {"types": [f"t{n}" for n in range(count)]})),
    "retry tiers": (10, tiers),
}


class Limits(Capped):
    def check(self, limits, cost_max):
        for name, (limit, act) in limits.items():
            if not re.search(os.environ.get("LIMITS", ""), name):
                continue
            with self.subTest(name):
                broker = Single(PROMPT, self.cgroup)
                try:
                    self.measure(broker, name, limit, act, cost_max)
                finally:
                    broker.close()

    def measure(self, broker, name, limit, act, cost_max):
        idle = peak(broker)
        act(broker, limit)
        admitted = peak(broker)
        with self.assertRaises(Refused):
            act(broker, limit + 1)
        self.assertTrue(broker.is_ready())
        print(f"\n{name}: {limit}; peak {admitted // MIB} MiB, after the refusal {peak(broker) // MIB} MiB, idle {idle // MIB} MiB", end="", flush=True)
        self.assertLess(peak(broker) - idle, cost_max)

    def test_schemas(self):
        self.check(SCHEMA_LIMITS, SCHEMA_COST_BYTES)

    def test_others(self):
        self.check(OTHER_LIMITS, CAP_BYTES)
