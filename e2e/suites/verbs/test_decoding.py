"""`topic consume` on the records of real serializers, and `topic produce` under schema checks and contracts."""

import json
from decimal import Decimal

import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import any_pb2, descriptor_pb2, descriptor_pool, message_factory
from lib.wait import DEADLINE_S

BIG = 2**63 - 1


@pytest.fixture
def registry(cluster):
    return SchemaRegistryClient({"url": cluster.registry})


def decode(cluster, topic, records):
    cluster.run("topic", "put", topic, "--partitions", 1)
    producer = Producer({"bootstrap.servers": cluster.kafka})
    for body, headers in records:
        producer.produce(topic, body, headers=headers)
    assert producer.flush(DEADLINE_S) == 0
    return [record["decoded"] for record in cluster.json_lines("topic", "consume", topic)]


def serialize(serializer, topic, value):
    context = SerializationContext(topic, MessageField.VALUE, [])
    return serializer(value, context), context.headers


def found(cluster, topic, *conditions):
    return [record["offset"] for record in cluster.json_lines("topic", "consume", topic, *conditions)]


def test_avro_with_a_reference_and_with_the_id_in_a_header(cluster, registry, name):
    registry.register_schema(f"{name}-customer", Schema(json.dumps({"type": "record", "name": "Customer", "fields": [{"name": "id", "type": "long"}]}), "AVRO"))
    fields = {
        "customer": ("Customer", {"id": BIG}),
        "note": (["null", "string"], 'ä "x"'),
        "none": (["null", "string"], None),
        "state": ({"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}, "PAID"),
        "counts": ({"type": "map", "values": {"type": "array", "items": "int"}}, {"a": [1, -2], "b": []}),
        "price": ({"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 4}, Decimal("-0.0512")),
        "flag": ("boolean", True),
        "single": ("float", 0.5),
        "double": ("double", float("nan")),
        "raw": ({"type": "fixed", "name": "Raw", "size": 2}, b"\xff\x00"),
    }
    text = json.dumps({"type": "record", "name": "Order", "fields": [{"name": field, "type": kind} for field, (kind, _) in fields.items()]})
    schema = Schema(text, "AVRO", [SchemaReference("Customer", f"{name}-customer", 1)])
    order = {field: value for field, (_, value) in fields.items()}
    records = [serialize(AvroSerializer(registry, schema, conf=conf), name, order) for conf in ({}, {"schema.id.serializer": header_schema_id_serializer})]
    prefixed, in_header, broken = decode(cluster, name, [*records, (records[0][0][:-1], [])])
    assert prefixed == in_header
    assert (prefixed["format"], prefixed["schema_id"]) == ("avro", registry.get_latest_version(f"{name}-value").schema_id)
    assert json.loads(prefixed["text"], parse_float=Decimal) == order | {"raw": "/wA=", "double": "NaN"}
    assert (broken["format"], broken["problem"]) == ("hex", "at /raw: the payload ends inside this value")
    assert found(cluster, name, "--field", f"customer.id={BIG}", "--field", "counts.a.1=-2", "--text", "PAID") == [0, 1]
    assert found(cluster, name, "--field", f"customer.id={BIG - 1}") == []


def test_protobuf_with_an_import_and_a_bound_on_nested_any(cluster, registry, name):
    pool, field = descriptor_pool.Default(), descriptor_pb2.FieldDescriptorProto
    base = descriptor_pb2.FileDescriptorProto(name=f"{name}-base.proto", package=name, syntax="proto3")
    base.message_type.add(name="Customer").field.add(name="id", number=1, type=field.TYPE_INT64, label=1)
    main = descriptor_pb2.FileDescriptorProto(name=f"{name}.proto", package=name, syntax="proto3", dependency=[base.name, any_pb2.DESCRIPTOR.name])
    main.message_type.add(name="Other")
    fields = main.message_type.add(name="Order").field
    fields.add(name="customer", number=1, type=field.TYPE_MESSAGE, type_name=f".{name}.Customer", label=1)
    fields.add(name="item_count", number=2, type=field.TYPE_INT32, label=1)
    fields.add(name="extra", number=3, type=field.TYPE_MESSAGE, type_name=".google.protobuf.Any", label=1)
    for file in (base, main):
        pool.Add(file)
    order = message_factory.GetMessageClass(pool.FindMessageTypeByName(f"{name}.Order"))
    deep = order()
    for _ in range(2000):
        deep, inner = order(), deep
        deep.extra.Pack(inner)
    serializer = ProtobufSerializer(order, registry)
    plain, nested = decode(cluster, name, [serialize(serializer, name, value) for value in (order(customer={"id": BIG}), deep)])
    assert (plain["format"], json.loads(plain["text"])) == ("protobuf", {"customer": {"id": BIG}, "item_count": 0})
    assert "nests deeper than 64" in nested["problem"]


def test_json_schema_is_decoded_and_enforced(cluster, registry, name):
    serializer = JSONSerializer(json.dumps({"title": "Order", "type": "object", "required": ["id"]}), registry)
    [decoded] = decode(cluster, name, [serialize(serializer, name, {"id": 7})])
    assert (decoded["format"], decoded["text"]) == ("json-schema", '{"id":7}')
    cluster.run("topic", "put", name, "--config", "millrace.schema.check=payload", "--config", "millrace.schema.key=true")
    assert "line 2: body: invalid-payload" in cluster.fails("topic", "produce", name, stdin='{"id":8}\n{}\n')
    assert "line 1: key: " in cluster.fails("topic", "produce", name, "--key", "k", stdin='{"id":9}\n')
    cluster.http("PUT", f"v1/contracts/{name}", {"topics": [name]})
    assert "body: missing-source" in cluster.fails("topic", "produce", name, stdin='{"id":"a"}\n')
    assert found(cluster, name) == [0, 1]


def test_bodies_without_a_schema(cluster, name):
    attributes = {"specversion": "1.0", "id": "1", "source": "/shop", "type": "placed"}
    event = attributes | {"data": {"city": "Köln"}}
    binary_mode = (json.dumps(event["data"]), {f"ce_{key}": value for key, value in attributes.items()})
    others = ['{ "n": 0.10000000000000000000001 }', "{a.c", b"\xff\x00", b"\x00\x7f\x00\x00\x00"]
    decoded = decode(cluster, name, [(json.dumps(event), {}), binary_mode, *((body, {}) for body in others)])
    assert [one["format"] for one in decoded] == ["cloudevent", "cloudevent", "json", "text", "hex", "hex"]
    assert [json.loads(one["text"]) for one in decoded[:2]] == [event, event]
    assert [one["text"] for one in decoded[2:5]] == ['{"n":0.10000000000000000000001}', "{a.c", "ff00"]
    assert "the registry has no schema 2130706432" in cluster.run("topic", "consume", name).stderr
    assert found(cluster, name, "--field", "data.city=Köln") == found(cluster, name, "--text", "Köln") == [0, 1]
    assert found(cluster, name, "--header", "ce_type=placed") == [1]
    assert found(cluster, name, "--text", "a.") == [3]
