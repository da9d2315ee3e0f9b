"""Millrace's limits, on one broker with small values. The last admitted item passes, and the next gets the reason."""


import pytest
from lib import targets
from lib.targets import fresh
from lib.wait import eventually
from lib.wire import packets
from lib.wire.packets import DISCONNECT, PUBACK, SUBACK

pytestmark = [pytest.mark.only("millrace"), pytest.mark.slow]
LIMITS = {"connections.max": 8, "sessions.max": 3, "subscriptions.max": 3, "retained.max": 3, "retained.max.bytes": 3000, "packet.max.bytes": 100_000}
LIMITS["state.topic.partitions"] = 1
QUOTA_EXCEEDED = 0x97


@pytest.fixture(scope="module")
def target(tmp_path_factory):
    config = {f"millrace.mqtt.{key}": value for key, value in LIMITS.items()}
    with targets.millrace(tmp_path_factory.mktemp("limits"), 1, config) as target:
        yield target


def answer_to(client, data):
    """The reason code of the acknowledgement, or of the DISCONNECT in its place."""
    client.send(data)
    answer = client.expect(PUBACK, SUBACK, DISCONNECT)
    return answer.reasons[0] if answer.kind == SUBACK else answer.reason


def test_a_topic_holds_255_bytes(connect):
    assert answer_to(connect(), packets.publish(5, "ü" * 128, qos=1)) == 0x90
    assert answer_to(connect(), packets.subscribe(5, 1, [("a" * 256, 1)])) == 0x8F


def test_a_client_id_must_fit_the_name_of_its_queue(dial):
    assert dial().connect("c" * 256, "guest", "guest") == 0x85


def test_the_packet_size(connect, topic):
    client = connect()
    assert client.connack.properties["maximum_packet_size"] == 100_000
    room = 100_000 - (len(packets.publish(5, topic, bytes(90_000), 1)) - 90_000)
    assert answer_to(client, packets.publish(5, topic, bytes(room), 1)) < 0x80
    assert answer_to(client, packets.publish(5, topic, bytes(room + 1), 1)[:1000]) == 0x95


def test_the_subscriptions_of_a_session(connect, topic):
    client = connect()
    assert client.try_subscribe([(f"{topic}/{n}", 1) for n in range(4)]) == [1, 1, 1, QUOTA_EXCEEDED]
    client.subscribe(f"{topic}/0", 0)
    client.unsubscribe(f"{topic}/1")
    client.subscribe(f"{topic}/3")


def test_the_lasting_sessions_of_the_cluster(connect, dial):
    names = [fresh("c") for _ in range(3)]
    for name in names:
        connect(name, session_expiry=300).disconnect()
    assert dial().connect(fresh("c"), "guest", "guest", session_expiry=300) == QUOTA_EXCEEDED
    for name in names:
        client = connect(name, clean=False, session_expiry=300)
        assert client.connack.session_present
        client.disconnect(session_expiry=0)
    eventually(lambda: connect(session_expiry=300)).disconnect(session_expiry=0)


def test_the_retained_messages_of_a_virtual_host(connect, target):
    with target.new_vhost() as vhost:

        def retain(topic, payload):
            client = connect(user=f"{vhost}:guest")
            reason = answer_to(client, packets.publish(5, topic, payload, 1, retain=True))
            client.drop()
            return reason

        assert all(retain(topic, b"x") < 0x80 for topic in "abc")
        assert retain("d", b"x") == QUOTA_EXCEEDED
        assert retain("a", b"replaced") < 0x80
        assert retain("a", bytes(3001)) == QUOTA_EXCEEDED
        assert retain("b", b"") < 0x80
        assert retain("d", b"x") < 0x80
        assert connect(user=f"{vhost}:guest").subscribe("a").message().payload == b"replaced"


def test_the_connections_of_a_broker(connect):
    clients = [eventually(connect) for _ in range(8)]
    with pytest.raises((AssertionError, ConnectionError)):
        connect()
    clients[0].disconnect()
    eventually(connect)


def test_a_connection_without_a_connect_is_closed(dial):
    client = dial()
    client.send(b"\x10")
    assert client.read() is None
