"""Confluent's serializers write each format with references, and a consumer with another broker's registry reads it."""

import importlib
import os
import sys
import tempfile
import unittest
import uuid
from importlib import resources
from pathlib import Path

from confluent_kafka import Consumer, Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from grpc_tools import protoc

SCHEMAS = Path(__file__).parent / "schemas"
KAFKA = {"bootstrap.servers": os.environ["KAFKA"]}
ORDER = {"id": "o-1", "total": {"currency": "EUR", "cents": 1250}}
FRAMINGS = {"prefix": {}, "header": {"schema.id.serializer": header_schema_id_serializer}}


def registry(broker):
    host, port = os.environ["REGISTRY"].rsplit(":", 1)
    return SchemaRegistryClient({"url": f"{host}:{int(port) + broker}"})


def with_reference(kind, ending, name):
    subject = f"money.{ending}"
    version = registry(0).register_schema_full_response(subject, Schema((SCHEMAS / subject).read_text(), kind)).version
    return Schema((SCHEMAS / f"order.{ending}").read_text(), kind, [SchemaReference(name, subject, version)])


def compiled():
    with tempfile.TemporaryDirectory() as folder:
        includes = [f"-I{SCHEMAS}", f"-I{resources.files('grpc_tools') / '_proto'}"]
        assert protoc.main(["protoc", *includes, f"--python_out={folder}", "money.proto", "order.proto"]) == 0
        sys.path.append(folder)
        return importlib.import_module("order_pb2")


class Serializers(unittest.TestCase):
    def check_round_trips(self, value, serializer, deserializer):
        """Returns the last topic."""
        for framing, settings in FRAMINGS.items():
            topic, headers = f"{framing}-{uuid.uuid4()}", []
            encoded = serializer(registry(0), settings)(value, SerializationContext(topic, MessageField.VALUE, headers))
            self.assertEqual(bool(headers), framing == "header")
            producer = Producer(KAFKA)
            producer.produce(topic, encoded, headers=headers)
            self.assertEqual(producer.flush(60), 0)
            with Consumer({**KAFKA, "group.id": topic, "group.protocol": "consumer", "auto.offset.reset": "earliest"}) as consumer:
                consumer.subscribe([topic])
                record = consumer.poll(60)
            context = SerializationContext(topic, MessageField.VALUE, record.headers())
            self.assertEqual(deserializer(registry(1))(record.value(), context), value)
        return topic

    def test_avro(self):
        schema = with_reference("AVRO", "avsc", "base.Money")
        self.check_round_trips(ORDER, lambda client, conf: AvroSerializer(client, schema, conf=conf), AvroDeserializer)

    def test_json(self):
        schema = with_reference("JSON", "json", "money.json")
        self.check_round_trips(ORDER, lambda client, conf: JSONSerializer(schema, client, conf=conf),
                               lambda client: JSONDeserializer(None, schema_registry_client=client))

    def test_protobuf_as_a_descriptor_and_as_text_has_one_id(self):
        order = compiled().Cart.Order
        topic = self.check_round_trips(order(**ORDER), lambda client, conf: ProtobufSerializer(order, client, conf),
                                       lambda client: ProtobufDeserializer(order, schema_registry_client=client))
        from_text = registry(2).register_schema("from-text", with_reference("PROTOBUF", "proto", "money.proto"))
        self.assertEqual(from_text, registry(2).get_latest_version(f"{topic}-value").schema_id)

    def test_a_producer_with_a_breaking_schema_gets_the_reason(self):
        context = SerializationContext("breaking", MessageField.VALUE)
        AvroSerializer(registry(0), '"long"')(1, context)
        with self.assertRaises(SchemaRegistryError) as refusal:
            AvroSerializer(registry(1), '"int"')(1, context)
        self.assertEqual(refusal.exception.http_status_code, 409)
        self.assertIn("TYPE_MISMATCH", refusal.exception.error_message)
