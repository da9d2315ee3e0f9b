"""Retained messages. Mosquitto is the reference."""

import time

import pytest
from lib.wire.mqtt import NO_RETAINED, RETAIN_AS_PUBLISHED, RETAINED_IF_NEW
from lib.wire.packets import PUBCOMP, PUBLISH, PUBREL


@pytest.fixture
def retained(connect, topic):
    """The messages that a SUBSCRIBE brings."""

    def retained(filter, client=None, options=0):
        client = client or connect()
        client.subscribe(filter, 1, options).subscribe(f"end{topic}")
        client.publish(f"end{topic}", b"end")
        return client.until(b"end")

    return retained


@pytest.mark.parametrize("version", [3, 4, 5])
def test_a_new_subscriber_gets_the_last_retained_message(connect, retained, topic, version):
    publisher = connect(version=version)
    publisher.publish(topic, b"old", retain=True)
    publisher.publish(topic, b"new", retain=True)
    publisher.publish(topic, b"not retained")
    assert [(m.topic, m.payload, m.retain) for m in retained(topic, connect(version=version))] == [(topic, b"new", True)]


def test_an_empty_payload_is_delivered_and_deletes(connect, retained, topic):
    publisher = connect()
    publisher.publish(topic, retain=True)
    live = connect().subscribe(topic)
    assert live.message().payload == b"x"
    publisher.publish(topic, b"", retain=True)
    assert live.message().payload == b""
    assert retained(topic) == []


@pytest.mark.parametrize(
    ("filter", "expected"),
    [("T/#", ["T", "T/", "T/1.5", "T/a", "T/a/b", "T/c/b"]), ("T/+", ["T/", "T/1.5", "T/a"]), ("T/+/b", ["T/a/b", "T/c/b"]), ("+/T", ["a/T"]), ("$app/+", ["$app/T"])],
    ids=["hash", "plus", "inner", "leading", "dollar"],
)
def test_wildcards_match_retained_messages(connect, retained, topic, filter, expected):
    publisher = connect()
    for one in ["T", "T/", "T/1.5", "T/a", "T/a/b", "T/c/b", "a/T", "$app/T"]:
        publisher.publish(one.replace("T", topic), retain=True)
    found = [message.topic for message in retained(filter.replace("T", topic))]
    assert sorted(one.replace(topic, "T") for one in found if topic in one) == expected


def test_more_retained_messages_than_the_receive_maximum_all_arrive(connect, topic):
    publisher, topics = connect(), [f"{topic}/{n:03}" for n in range(60)]
    for one in topics:
        publisher.publish(one, retain=True)
    subscriber = connect(receive_maximum=3).subscribe(f"{topic}/#")
    assert sorted(subscriber.message().topic for _ in topics) == topics


@pytest.mark.parametrize(("published", "subscribed"), [(0, 1), (1, 0), (1, 1), (2, 1), (1, 2), (2, 2)])
def test_a_retained_message_has_the_lower_qos(connect, topic, published, subscribed):
    client = connect()
    client.publish(topic, qos=published, retain=True)
    client.publish(f"{topic}/behind", retain=True)
    assert client.subscribe(topic, subscribed).message().qos == min(published, subscribed)


def test_a_retained_message_has_its_properties_and_the_subscription_id(connect, topic):
    properties = {"payload_format": 1, "content_type": "text/plain", "response_topic": "a/b", "correlation_data": b"\xff", "user": [("a", "1"), ("a", "2")]}
    connect().publish(topic, retain=True, **properties)
    assert connect().subscribe(topic, subscription_ids=[3]).message().properties == {**properties, "subscription_ids": [3]}


@pytest.mark.parametrize(("options", "counts"), [(0, [1, 1]), (RETAINED_IF_NEW, [1, 0]), (NO_RETAINED, [0, 0])], ids=["always", "if-new", "never"])
def test_retain_handling(connect, retained, topic, options, counts):
    connect().publish(topic, retain=True)
    client = connect()
    assert [len(retained(topic, client, options)) for _ in counts] == counts


@pytest.mark.parametrize("qos", [0, 1])
def test_a_live_message_keeps_its_flag_only_with_retain_as_published(connect, topic, qos):
    plain, keeping, publisher = connect().subscribe(topic, qos), connect().subscribe(topic, qos, RETAIN_AS_PUBLISHED), connect()
    publisher.publish(topic, retain=True)
    publisher.publish(topic)
    assert [plain.message().retain for _ in range(2)] == [False, False]
    assert [keeping.message().retain for _ in range(2)] == [True, False]


def test_a_resumed_session_gets_no_retained_message_again(connect, resume, topic):
    publisher = connect()
    publisher.publish(topic, retain=True)
    first = resume().subscribe(topic)
    first.message()
    first.disconnect()
    second = resume()
    publisher.publish(topic, b"end")
    assert second.until(b"end") == []


@pytest.mark.only("millrace", "mosquitto")
@pytest.mark.parametrize("qos", [1, 2])
def test_a_resumed_session_gets_the_retained_messages_that_it_has_not_acknowledged(connect, resume, topic, qos):
    publisher, topics = connect(), [f"{topic}/{n}" for n in range(5)]
    for one in topics:
        publisher.publish(one, qos=qos, retain=True)
    first = resume(receive_maximum=2).subscribe(f"{topic}/+", qos)
    sent = [first.expect(PUBLISH) for _ in range(2)]
    first.drop()
    second = resume(broker=1)
    resent = [second.message() for _ in topics]
    assert [(m.topic, m.id, m.dup, m.retain) for m in resent[:2]] == [(m.topic, m.id, True, True) for m in sent]
    assert sorted(message.topic for message in resent) == topics
    second.disconnect()
    publisher.publish(f"{topic}/last", b"end")
    assert resume().until(b"end") == []


@pytest.mark.only("millrace")
def test_a_replaced_retained_message_is_released_and_not_resent(connect, resume, topic):
    publisher = connect()
    publisher.publish(topic, b"old", 2, retain=True)
    first = resume().subscribe(topic, 2)
    sent = first.expect(PUBLISH)
    first.disconnect()
    publisher.publish(topic, b"new", 2, retain=True)
    second = resume()
    released = second.expect(PUBLISH, PUBREL)
    assert (released.kind, released.id) == (PUBREL, sent.id)
    second.answer(PUBCOMP, sent.id)
    assert second.payloads(1) == [b"new"]


@pytest.mark.slow
def test_a_retained_message_expires(connect, retained, topic):
    publisher = connect()
    publisher.publish(f"{topic}/short", retain=True, message_expiry=1)
    publisher.publish(f"{topic}/long", retain=True, message_expiry=1000)
    time.sleep(2.5)
    assert retained(f"{topic}/short") == []
    (kept,) = retained(f"{topic}/long")
    assert 0 < kept.properties["message_expiry"] < 1000
