"""Filters on streams, and on a Kafka topic that a stream shows."""

import subprocess

import pika
import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from lib.ports import HOST
from lib.program import binary
from lib.targets import fresh
from lib.wait import DEADLINE_S
from lib.wire.amqp10 import ANNOTATIONS, DATA, section
from lib.wire.amqp10_links import FROM_FIRST, by_symbol, message, named_filter, typed

ORDERS = [("eu", 5, "order.new"), ("us", 50, "order.new"), ("eu", 500, "order.paid"), ("apac", 7, "refund")]


def sql(text):
    return named_filter("amqp:sql-filter", text)


def selected(session, stream, filters):
    """The bodies that pass, if the broker has applied all the filters."""
    receiver = session.receiver(stream, FROM_FIRST | filters)
    assert set(receiver.node[7]) == set(FROM_FIRST | filters)
    return [delivery.body for delivery in receiver.drain()]


@pytest.fixture
def orders(session, declare):
    stream = declare("stream")
    session.sender(stream).fill([message(b"%d" % n, {"region": region, "total": total}, subject=subject) for n, (region, total, subject) in enumerate(ORDERS)])
    return stream


def test_expressions_select_messages(session, orders):
    new = named_filter("amqp:properties-filter", by_symbol({"subject": "&s:.new"}))
    european = named_filter("amqp:application-properties-filter", {"region": "eu"})
    for filters, expected in [
        (new, "01"),
        (european, "02"),
        (new | european, "0"),
        (sql("total > 6 AND p.subject LIKE 'order.%'"), "12"),
        (sql("region NOT IN ('eu', 'us') OR missing = 1"), "3"),
        (sql("missing = 1"), ""),
    ]:
        assert b"".join(selected(session, orders, filters)).decode() == expected


def test_a_filter_that_is_not_applied_is_not_echoed(session, orders):
    for ignored in (sql("region = = 1"), sql("1 + " * 200 + "1"), named_filter("amqp:properties-filter", by_symbol({"unknown": 1})), named_filter("other", 1)):
        receiver = session.receiver(orders, FROM_FIRST | ignored)
        assert (set(receiver.node[7]), len(receiver.drain())) == (set(FROM_FIRST), len(ORDERS))


@pytest.mark.own
def test_a_queue_applies_no_filter_and_says_so(session, declare):
    assert session.receiver(declare("quorum"), FROM_FIRST | sql("a = 1")).node[7] is None


def test_a_consumer_begins_at_an_offset(session, orders):
    deliveries = session.receiver(orders, named_filter("rabbitmq:stream-offset-spec", ("ulong", 2))).drain()
    assert [(delivery.body, delivery["annotation:x-stream-offset"]) for delivery in deliveries] == [(b"2", 2), (b"3", 3)]
    assert session.receiver(orders).drain() == []


def test_filter_values_select_messages(session, declare):
    stream = declare("stream")
    sender = session.sender(stream)
    for value in ("a", "b", None, ""):
        annotations = section(ANNOTATIONS, {"x-stream-filter-value": typed(value)}) if value is not None else b""
        sender.fill([annotations + section(DATA, typed(str(value).encode()))])
    wanted = named_filter("rabbitmq:stream-filter", ["b", "c"])
    assert selected(session, stream, wanted) == [b"b"]
    assert selected(session, stream, wanted | named_filter("rabbitmq:stream-match-unfiltered", True)) == [b"b", b"None", b""]


def test_expressions_see_a_message_of_amqp_0_9_1_as_it_is_delivered(target, session, declare):
    stream = declare("stream")
    with pika.BlockingConnection(pika.ConnectionParameters(HOST, target.port("amqp"), target.vhost)) as old:
        channel = old.channel()
        channel.confirm_delivery()
        for n in range(4):
            channel.basic_publish("", stream.removeprefix("/queues/"), b"%d" % n, pika.BasicProperties(app_id=f"app{n % 2}", headers={"n": n}, priority=n))
    assert selected(session, stream, sql("p.group_id = 'app1' AND n > 1 AND h.priority = n")) == [b"3"]


@pytest.fixture
def topic(target):
    name = fresh("t")
    subprocess.run([binary(), "topic", "put", name, "--partitions", "3", "--admin", f"{HOST}:{target.port('admin')}"], check=True)
    return name


@pytest.mark.own
def test_the_broker_filters_a_kafka_topic(target, connect, declare, topic):
    producer = Producer({"bootstrap.servers": f"{HOST}:{target.port('kafka')}"})
    for n in range(3000):
        producer.produce(topic, b"%d" % n, f"key{n}", headers={"region": "eu" if n % 500 == 0 else "us"})
    assert producer.flush(DEADLINE_S) == 0
    receiver = connect(1).session().receiver(declare("stream", topic=topic), FROM_FIRST | sql("region = 'eu'"))
    deliveries = receiver.take(6)
    assert sorted(int(delivery.body) for delivery in deliveries) == list(range(0, 3000, 500))
    assert all(delivery["annotation:x-routing-key"] == f"key{int(delivery.body)}" for delivery in deliveries)
    assert receiver.drain() == []


@pytest.mark.own
def test_a_record_that_a_kafka_application_has_changed_is_delivered_as_changed(target, session, declare, topic):
    stream, servers = declare("stream", topic=topic), {"bootstrap.servers": f"{HOST}:{target.port('kafka')}"}
    session.sender(stream).fill([message(b"first", {"state": "new"}, message_id="id")])
    consumer = Consumer(servers | {"group.id": topic})
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in range(3)])
    record = consumer.poll(DEADLINE_S)
    consumer.close()
    assert (record.value(), dict(record.headers())["state"]) == (b"first", b"new")
    producer = Producer(servers)
    producer.produce(topic, b"a longer value", partition=record.partition(), headers=record.headers())
    producer.produce(topic, b"first", partition=record.partition(), headers=list((dict(record.headers()) | {"state": b"paid"}).items()))
    assert producer.flush(DEADLINE_S) == 0
    seen = [(delivery.body, delivery["application:state"], delivery["message-id"]) for delivery in session.receiver(stream, FROM_FIRST).take(3)]
    assert seen == [(b"first", "new", "id"), (b"a longer value", "new", "id"), (b"first", "paid", "id")]
