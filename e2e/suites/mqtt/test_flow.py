"""Properties, aliases, windows, sizes, expiry and order."""

import time

import pytest
from lib import targets
from lib.wait import START_DEADLINE_S
from lib.wire import packets
from lib.wire.packets import PUBACK, PUBLISH, Will

PROPERTIES = {
    "payload_format": 1,
    "content_type": "text/plain; ü",
    "response_topic": "answers/1.5",
    "correlation_data": b"\x00\xff" * 200,
    "user": [("z", "1"), ("a", ""), ("z", "2"), ("x-own", "ü"), ("k" * 300, "long name")],
}


@pytest.mark.parametrize(("qos", "expiry"), [(0, 0), (1, 0), (1, 300)], ids=["qos0", "clean", "lasting"])
def test_properties_arrive_unchanged(connect, topic, qos, expiry):
    subscriber = connect(session_expiry=expiry).subscribe(topic, qos)
    connect().publish(topic, **PROPERTIES)
    assert subscriber.message().properties == PROPERTIES


@pytest.mark.parametrize(("sender", "receiver"), [(5, 3), (5, 4), (3, 5), (4, 5)])
def test_versions_reach_each_other(connect, topic, sender, receiver):
    subscriber = connect(version=receiver).subscribe(topic)
    connect(version=sender).publish(topic, b"hello", **PROPERTIES if sender == 5 else {})
    message = subscriber.message()
    assert (message.topic, message.payload, message.properties) == (topic, b"hello", {})


def test_puback_says_that_nobody_subscribes(connect, topic):
    assert connect().publish(f"${topic}") == 0x10


def test_dup_is_not_passed_on(connect, topic):
    subscriber = connect().subscribe(topic)
    connect().publish(topic, dup=True)
    assert not subscriber.message().dup


def test_a_publisher_sets_uses_and_replaces_an_alias(connect, topic):
    subscriber, publisher = connect().subscribe(f"{topic}/+"), connect()
    alias = publisher.connack.properties["topic_alias_maximum"]
    for one in [f"{topic}/a", "", f"{topic}/b", ""]:
        publisher.publish(one, topic_alias=alias)
    messages = [subscriber.message() for _ in range(4)]
    assert [(m.topic, m.properties) for m in messages] == [(f"{topic}/{level}", {}) for level in "aabb"]


def test_an_alias_ends_with_its_connection(resume, topic):
    first = resume()
    first.publish(topic, topic_alias=1)
    first.disconnect()
    second = resume()
    second.send(packets.publish(5, "", topic_alias=1))
    assert second.ending() in (0x82, 0x94)


def test_the_brokers_aliases_stay_within_the_clients_maximum(connect, topic):
    subscriber, publisher = connect(topic_alias_maximum=2).subscribe(f"{topic}/+"), connect()
    aliases = {}
    for level in "abcabcca":
        publisher.publish(f"{topic}/{level}")
        message = subscriber.message()
        alias = message.properties.get("topic_alias")
        assert alias in (None, 1, 2)
        if message.topic:
            aliases[alias] = message.topic
        assert (message.topic or alias) and aliases[alias] == f"{topic}/{level}"


@pytest.mark.parametrize("expiry", [0, 300], ids=["clean", "lasting"])
def test_the_receive_maximum_holds_deliveries_back(connect, topic, expiry):
    subscriber, witness, publisher = connect(receive_maximum=2, session_expiry=expiry).subscribe(topic), connect().subscribe(topic), connect()
    for n in range(6):
        publisher.publish(topic, b"%d" % n)
    witness.payloads(6)
    window = [subscriber.expect(PUBLISH) for _ in range(2)]
    for n in range(2, 6):
        subscriber.ping()
        assert subscriber.unread == []
        subscriber.acknowledge(window.pop(0))
        window.append(subscriber.expect(PUBLISH))
        assert window[-1].payload == b"%d" % n and window[0].id != window[1].id


@pytest.mark.parametrize("qos", [0, 1])
def test_a_message_above_the_clients_packet_size_is_left_out(connect, topic, qos):
    subscriber, publisher = connect(maximum_packet_size=120, receive_maximum=1).subscribe(topic, qos), connect()
    fitting = 120 - len(packets.publish(5, topic, b"", qos))
    for size in (fitting + 1, 5000, fitting):
        publisher.publish(topic, b"x" * size)
    publisher.publish(topic, b"end")
    assert [len(message.payload) for message in subscriber.until(b"end")] == [fitting]


@pytest.mark.slow
def test_a_message_of_8_mib_passes(connect, topic):
    subscriber, payload = connect().subscribe(topic), bytes(range(256)) * (8 << 12)
    connect().publish(topic, payload)
    is_equal = subscriber.message().payload == payload
    assert is_equal


@pytest.mark.slow
def test_a_waiting_message_ages_and_expires(connect, resume, topic):
    resume().subscribe(topic).disconnect()
    publisher = connect()
    publisher.publish(topic, b"short", message_expiry=1)
    publisher.publish(topic, b"long", message_expiry=1000)
    publisher.publish(topic, b"behind a longer one", message_expiry=1)
    publisher.publish(topic, b"end")
    time.sleep(2.5)
    (kept,) = resume().until(b"end")
    assert kept.payload == b"long" and 0 < kept.properties["message_expiry"] < 1000


def test_pubacks_keep_the_order_of_the_publishes(connect, resume, topic):
    """A replicated queue confirms later than a transient one, and a message without a route needs no confirm."""
    resume().subscribe(f"{topic}/0").disconnect()
    subscriber, publisher = connect().subscribe(f"{topic}/1"), connect()
    window = min(publisher.connack.properties.get("receive_maximum", 65535), 150)
    ids = [(n * 7919) % 65535 + 1 for n in range(window)]
    publisher.send(b"".join(packets.publish(5, f"{topic}/{n % 3}", b"%d" % n, 1, id) for n, id in enumerate(ids)))
    assert [publisher.expect(PUBACK).id for _ in ids] == ids
    for client, first in ((resume(), 0), (subscriber, 1)):
        expected = [b"%d" % n for n in range(first, window, 3)]
        assert client.payloads(len(expected)) == expected


def test_messages_before_a_disconnect_are_all_delivered(connect, topic):
    subscriber, publisher, sent = connect().subscribe(topic, 0), connect(), [b"%d" % n for n in range(100)]
    publisher.send(b"".join(packets.publish(5, topic, payload) for payload in sent))
    publisher.disconnect()
    assert subscriber.payloads(len(sent)) == sent


@pytest.mark.slow
@pytest.mark.parametrize("qos", [0, 1])
def test_a_subscriber_that_does_not_read_delays_only_itself(connect, topic, qos):
    """32 MiB are more than the sockets hold."""
    connect().subscribe(topic, qos)
    reader, publisher = connect().subscribe(topic, qos), connect()
    for n in range(512):
        publisher.publish(topic, b"%04d" % n + bytes(64 << 10))
        assert reader.message().payload[:4] == b"%04d" % n


@pytest.mark.slow
@pytest.mark.parametrize("expiry", [0, 300], ids=["clean", "lasting"])
def test_a_small_message_does_not_push_out_a_large_one_at_qos_0(connect, topic, expiry):
    subscriber, publisher = connect(session_expiry=expiry).subscribe(f"{topic}/#", 0), connect()
    for _ in range(10):
        publisher.send(packets.publish(5, f"{topic}/devices", bytes(1_100_000), 1, 1, retain=True) + packets.publish(5, f"{topic}/groups", b"[]", 1, 2, retain=True))
        assert [len(message.payload) for message in subscriber.until(b"[]")] == [1_100_000]
        assert [publisher.expect(PUBACK).id for _ in range(2)] == [1, 2]


@pytest.mark.slow
@pytest.mark.only("millrace")
def test_a_slow_subscriber_with_qos_0_loses_its_oldest_messages(connect, topic):
    slow, witness, publisher = connect().subscribe(topic, 0), connect().subscribe(topic, 0), connect()
    for payload in [*(b"%04d" % n + bytes(64 << 10) for n in range(512)), b"end"]:
        publisher.publish(topic, payload)
        witness.message()
    numbers = [int(message.payload[:4]) for message in slow.until(b"end")]
    assert numbers == sorted(set(numbers)) and numbers[-1] == 511 and len(numbers) < 512


@pytest.mark.slow
@pytest.mark.only("millrace")
class TestWithLittleMemory:
    """The queues' memory of a broker with 512 MiB. Large messages with QoS 0 may take 25.5 MiB of it."""

    @pytest.fixture(scope="class")
    @classmethod
    def target(cls, tmp_path_factory):
        config = {"millrace.queue.memory.bytes": 102 << 20, "millrace.amqp.contents.stall.ms": 600_000}
        with targets.millrace(tmp_path_factory.mktemp("little"), 1, config) as target:
            yield target

    def assert_a_reader_gets_everything(self, connect, publisher, topic):
        reader = connect().subscribe(topic, 0)
        reader.socket.settimeout(START_DEADLINE_S)
        for size in (100_000, 15_000_000, 2, 15_000_000, 100_000):
            publisher.publish(topic, bytes(size))
            received = len(reader.message().payload)
            assert received == size
            reader.ping()

    def test_a_stalled_subscriber_costs_a_reader_no_large_message(self, connect, topic):
        stalled, publisher = connect().subscribe(f"{topic}/stalled", 0), connect()
        for size in (13_000_000, 15_000_000):
            publisher.publish(f"{topic}/stalled", bytes(size))
        self.assert_a_reader_gets_everything(connect, publisher, topic)
        publisher.publish(f"{topic}/stalled", b"end")
        sizes = [len(message.payload) for message in stalled.until(b"end")]
        assert sizes == [13_000_000]

    def test_stalled_subscribers_that_hold_all_memory_are_closed(self, connect, topic):
        watcher, publisher = connect().subscribe(f"{topic}/will"), connect()
        for n in range(2):
            connect(will=Will(f"{topic}/will")).subscribe(f"{topic}/{n}", 0)
            publisher.publish(f"{topic}/{n}", bytes(15_000_000))
        self.assert_a_reader_gets_everything(connect, publisher, topic)
        assert watcher.payloads(1) == [b"gone"]
