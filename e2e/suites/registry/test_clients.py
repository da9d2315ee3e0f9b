"""Each client writes each format with a reference. A topic checks the payload, and every client reads it."""

import json
import os
import subprocess
import unittest
import urllib.request

from confluent_kafka import Producer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from test_serializers import KAFKA, ORDER, compiled, registry, with_reference

PROGRAMS = {
    "confluent-go": [os.environ["GO_CLIENTS"], "confluent"],
    "franz-go": [os.environ["GO_CLIENTS"], "franz-go"],
    "kafkajs": ["node", "node/client.cjs"],
}
CLIENTS = ["python", *PROGRAMS]


def run(client, kind, topic, verb, framed=b""):
    return subprocess.run([*PROGRAMS[client], kind, topic, verb], input=framed, stdout=subprocess.PIPE, check=True).stdout


def write(client, kind, topic):
    context = SerializationContext(topic, MessageField.VALUE)
    if client != "python":
        return run(client, kind, topic, "write")
    if kind == "AVRO":
        return AvroSerializer(registry(1), with_reference(kind, "avsc", "base.Money"))(ORDER, context)
    if kind == "JSON":
        return JSONSerializer(with_reference(kind, "json", "money.json"), registry(1))(ORDER, context)
    order = compiled().Cart.Order
    return ProtobufSerializer(order, registry(1))(order(**ORDER), context)


def read(client, kind, topic, framed):
    context = SerializationContext(topic, MessageField.VALUE)
    if client != "python":
        return json.loads(run(client, kind, topic, "read", framed))
    if kind == "AVRO":
        return AvroDeserializer(registry(2))(framed, context)
    if kind == "JSON":
        return JSONDeserializer(None, schema_registry_client=registry(2))(framed, context)
    order = ProtobufDeserializer(compiled().Cart.Order, schema_registry_client=registry(2))(framed, context)
    return {"id": order.id, "total": {"currency": order.total.currency, "cents": order.total.cents}}


def refusal(topic, framed):
    spec = json.dumps({"partitions": 1, "replication_factor": 1, "configs": {"millrace.schema.check": "payload"}}).encode()
    urllib.request.urlopen(urllib.request.Request(f"{os.environ['ADMIN']}/v1/topics/{topic}", spec, {"Content-Type": "application/json"}, method="PUT"))
    producer, errors = Producer(KAFKA), []
    producer.produce(topic, framed, on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    return errors[0]


class Clients(unittest.TestCase):
    def check(self, kind, clients):
        for writer in clients:
            topic = f"{writer}-{kind}"
            with self.subTest(writer=writer):
                framed = write(writer, kind, topic)
                self.assertIsNone(refusal(topic, framed))
                for reader in clients:
                    with self.subTest(reader=reader):
                        self.assertEqual(read(reader, kind, topic, framed), ORDER)

    def test_avro(self):
        self.check("AVRO", CLIENTS)

    def test_json(self):
        self.check("JSON", CLIENTS)

    def test_protobuf(self):
        self.check("PROTOBUF", ["python", "confluent-go", "franz-go"])

    def test_protobuf_of_kafkajs_lacks_the_message_indexes(self):
        framed = write("kafkajs", "PROTOBUF", "flat")
        self.assertEqual(read("kafkajs", "PROTOBUF", "flat", framed), ORDER)
        self.assertIsNotNone(refusal("flat", framed))
        self.assertIsNone(refusal("flat", framed[:5] + b"\0" + framed[5:]))
