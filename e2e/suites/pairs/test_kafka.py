"""The pairs with Kafka. RabbitMQ has none, so the values here follow docs/streams.md and the conversions from and to AMQP 0-9-1."""

import pytest
import recording
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from lib.ports import HOST
from lib.targets import NAME, fresh
from lib.wait import DEADLINE_S
from messages import MESSAGES, SECONDS
from routes import CLIENTS, DEAD_KEY, KEY, QUEUE_TYPES, answer_of, show

pytestmark = pytest.mark.skipif(NAME != "millrace", reason="only Millrace has Kafka")
RECORDED = recording.read()

OWN_HEADERS = {"colour": "grün".encode(), "count": b"5", "x-own": b"yes"}
# The headers of the record that each publisher's message `full` becomes, beside `millrace-amqp` and those of a dead letter.
HEADERS = {"amqp091": OWN_HEADERS, "amqp10": OWN_HEADERS, "mqtt": OWN_HEADERS | {"x-reply-to-topic": b"answers.e u"}, "stomp": OWN_HEADERS}
# What each consumer gets of a record with these headers, the value `hello` and the time SECONDS. The key is in KEYS.
FIELDS = {
    "amqp091": {"body": b"hello", "delivery_mode": 2, "timestamp": SECONDS} | {f"header:{name}": ("longstr", value) for name, value in OWN_HEADERS.items()},
    "amqp10": {
        "data": [("binary", b"hello")],
        "durable": ("boolean", True),
        "creation-time": ("timestamp", SECONDS * 1000),
        "application:colour": ("string", "grün"),
        "application:count": ("string", "5"),
        "annotation:x-own": ("string", "yes"),
    },
    "mqtt": {"body": b"hello", "qos": 1, "retain": False} | {f"user:{name}": [value] for name, value in OWN_HEADERS.items()},
    "stomp": {"body": b"hello", "persistent": "true", "timestamp": str(SECONDS)} | OWN_HEADERS,
}
KEYS = {
    "amqp091": lambda key: {"routing_key": key},
    "amqp10": lambda key: {"annotation:x-routing-key": ("string", key)},
    "mqtt": lambda key: {"topic": key.replace(".", "/")},
    # A destination also depends on the exchange, which a record does not have.
    "stomp": lambda key: {},
}
routes = pytest.mark.parametrize("route", [pytest.param(kind, marks=[] if kind == "stream" else pytest.mark.slow) for kind in QUEUE_TYPES])


def settings(target):
    return {"bootstrap.servers": f"{HOST}:{target.port('kafka')}"}


def records(target, topic, count):
    consumer = Consumer(settings(target) | {"group.id": topic, "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    found = consumer.consume(count, DEADLINE_S)
    consumer.close()
    assert [record.error() for record in found] == [None] * count
    return found


def produce(target, topic):
    producer, errors = Producer(settings(target)), []
    producer.produce(topic, b"hello", KEY, headers=OWN_HEADERS, timestamp=SECONDS * 1000 + 999, on_delivery=lambda error, _: errors.append(error))
    producer.flush(DEADLINE_S)
    assert errors == [None]


def own_headers(record):
    return {name: value for name, value in record.headers() if name != "millrace-amqp" and "death" not in name}


def topic_behind(scene, route):
    """Messages with KEY reach the topic through a stream, or as the dead letters of a queue. Returns the topic and their key there."""
    topic, key = fresh("t"), KEY if route == "stream" else DEAD_KEY
    scene.queue("sink", "stream", key, {"x-topic": topic})
    if route != "stream":
        scene.expiring_queue(route, KEY)
    return topic, key


def new_topic(scene):
    topic = fresh("t")
    scene.queue("source", "stream", None, {"x-topic": topic})
    return topic


def forward(scene, topic, key):
    """A topic-fed queue passes the records to amq.topic as dead letters."""
    arguments = {"x-source-topic": topic, "x-source-offset": "first", "x-message-ttl": 0, "x-dead-letter-exchange": "amq.topic"}
    scene.queue("fed", "quorum", None, arguments | {"x-dead-letter-routing-key": key})


@routes
@pytest.mark.parametrize("publisher", CLIENTS)
def test_a_message_becomes_a_record(scene, publisher, route):
    topic, key = topic_behind(scene, route)
    sender, messages = scene.client(publisher, 0), MESSAGES[publisher]
    for message in messages.values():
        sender.publish(KEY, message)
    found = dict(zip(messages, records(scene.target, topic, len(messages)), strict=True))
    assert {record.key().decode() for record in found.values()} == {key}
    # The value is the body that a consumer of AMQP 0-9-1 gets from RabbitMQ.
    values = {name: show(record.value() or b"") for name, record in found.items()}
    assert values == {name: RECORDED[f"{publisher}/{name}>amqp091"]["classic"]["body"] for name in messages}
    assert own_headers(found["full"]) == HEADERS[publisher]


@routes
@pytest.mark.parametrize("consumer", CLIENTS)
def test_a_record_becomes_a_message(scene, consumer, route):
    topic = new_topic(scene)
    if consumer == "mqtt" or route == "classic":
        # No topic feeds these queues. An MQTT session has no stream, so that case takes a clean session.
        receiver, key = scene.consumer(consumer, route, DEAD_KEY), DEAD_KEY
        forward(scene, topic, key)
    else:
        source = {"x-topic": topic} if route == "stream" else {"x-source-topic": topic, "x-source-offset": "first"}
        receiver, key = scene.consumer(consumer, route, None, source), KEY
    produce(scene.target, topic)
    answer, expected = answer_of(receiver.receive()), answer_of(FIELDS[consumer] | KEYS[consumer](key))
    assert {field: answer.get(field) for field in expected} == expected


@routes
def test_a_record_stays_a_record(scene, route):
    source = new_topic(scene)
    sink, key = topic_behind(scene, route)
    forward(scene, source, KEY)
    produce(scene.target, source)
    (record,) = records(scene.target, sink, 1)
    assert (record.key(), record.value()) == (key.encode(), b"hello")
    assert own_headers(record).items() >= OWN_HEADERS.items()
