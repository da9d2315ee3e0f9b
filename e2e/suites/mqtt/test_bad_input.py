"""Bad input gets the protocol's error, and then the close."""

import pytest
from lib.wire import packets
from lib.wire.packets import AUTH, CONNACK, CONNECT, DISCONNECT, PINGREQ, PUBLISH, PUBREL, SUBACK, SUBSCRIBE, UNSUBSCRIBE, Will, frame, publish, short, string, subscribe

# The standard often leaves open whether a packet is malformed or a protocol error.
INVALID = (0x81, 0x82)
AFTER_LOGIN = {
    "type-0": (frame(0), INVALID),
    "connack": (frame(CONNACK, 0, b"\0\0\0"), INVALID),
    "suback": (frame(SUBACK, 0, b"\0\1\0\0"), INVALID),
    "second-connect": (packets.connect(5, "again", "guest", "guest"), INVALID),
    "auth-without-method": (frame(AUTH, 0, b"\x19\0"), INVALID),
    "length-of-5-bytes": (b"\x30\xff\xff\xff\xff\x01", INVALID),
    "ping-with-flags": (frame(PINGREQ, 1), INVALID),
    "ping-with-body": (frame(PINGREQ, 0, b"x"), INVALID),
    "disconnect-with-flags": (frame(DISCONNECT, 1), INVALID),
    "qos-3": (frame(PUBLISH, 6, string("a") + b"\0\1\0"), INVALID),
    "packet-id-0": (publish(5, "a", qos=1, id=0), INVALID),
    "topic-past-the-end": (frame(PUBLISH, 0, short(200) + b"a"), INVALID),
    "topic-empty": (publish(5, ""), (*INVALID, 0x90)),
    "topic-with-plus": (publish(5, "a/+"), (*INVALID, 0x90)),
    "topic-with-hash": (publish(5, "a/#"), (*INVALID, 0x90)),
    "topic-with-nul": (publish(5, "a\0b"), (*INVALID, 0x90)),
    "topic-not-utf-8": (publish(5, b"a\xff"), (*INVALID, 0x90)),
    "topic-with-surrogate": (publish(5, b"\xed\xa0\x80"), (*INVALID, 0x90)),
    "properties-past-the-end": (frame(PUBLISH, 0, string("a") + b"\x7f\x01\x01"), INVALID),
    "property-unknown": (frame(PUBLISH, 0, string("a") + b"\x02\x7e\x01"), INVALID),
    "property-twice": (frame(PUBLISH, 0, string("a") + b"\x04\x01\x01\x01\x01"), INVALID),
    "property-of-connect": (publish(5, "a", session_expiry=1), INVALID),
    "user-property-not-utf-8": (publish(5, "a", user=[("k", b"\xff")]), INVALID),
    "publish-with-subscription-id": (publish(5, "a", subscription_ids=[1]), INVALID),
    "response-topic-with-wildcard": (publish(5, "a", response_topic="a/#"), (*INVALID, 0x90)),
    "alias-0": (publish(5, "a", topic_alias=0), (0x82, 0x94)),
    "alias-above-the-maximum": (publish(5, "a", topic_alias=17), (0x94,)),
    "alias-unknown": (publish(5, "", topic_alias=1), (0x82, 0x94)),
    "above-the-packet-size": (b"\x30" + packets.varint(17 << 20) + string("a"), (0x95,)),
    "pubrel-without-flags": (frame(PUBREL, 0, short(1)), INVALID),
    "subscribe-without-flags": (frame(SUBSCRIBE, 0, b"\0\1\0" + string("a") + b"\0"), INVALID),
    "subscribe-without-filters": (subscribe(5, 1, []), INVALID),
    "subscribe-qos-3": (subscribe(5, 1, [("a", 3)]), INVALID),
    "subscribe-reserved-bits": (subscribe(5, 1, [("a", 0x40)]), INVALID),
    "retain-handling-3": (subscribe(5, 1, [("a", 0x30)]), INVALID),
    "subscription-id-0": (subscribe(5, 1, [("a", 0)], subscription_ids=[0]), INVALID),
    "unsubscribe-without-filters": (frame(UNSUBSCRIBE, 2, b"\0\1\0"), INVALID),
}
AFTER_LOGIN_OF_3_1_1 = {
    "type-15": frame(AUTH),
    "second-connect": packets.connect(4, "again", "guest", "guest"),
    "qos-3": frame(PUBLISH, 6, string("a") + b"\0\1"),
    "topic-with-hash": publish(4, "a/#"),
    "topic-not-utf-8": publish(4, b"a\xff"),
    "subscribe-with-no-local": subscribe(4, 1, [("a", 4)]),
}


def with_flags(connect, change):
    """The flags follow a header of two bytes, the protocol's name and its level."""
    return connect[:9] + bytes([change(connect[9])]) + connect[10:]


FIRST_PACKETS = {
    "publish": lambda login: publish(5, "a"),
    "ping": lambda login: frame(PINGREQ),
    "http": lambda login: b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n" + bytes(64),
    "empty-connect": lambda login: frame(CONNECT),
    "wrong-protocol-name": lambda login: packets.connect(5, *login).replace(b"MQTT", b"MQXX"),
    "reserved-flag": lambda login: with_flags(packets.connect(5, *login), lambda flags: flags | 1),
    "will-qos-without-will": lambda login: with_flags(packets.connect(5, *login), lambda flags: flags | 8),
    "will-qos-3": lambda login: packets.connect(5, *login, will=Will("a", qos=3)),
    "will-topic-with-wildcard": lambda login: packets.connect(5, *login, will=Will("a/#")),
    "surplus-bytes": lambda login: with_flags(packets.connect(5, *login), lambda flags: flags & ~0x40),
    "client-id-not-utf-8": lambda login: packets.connect(5, b"\xff", *login[1:]),
    "receive-maximum-0": lambda login: packets.connect(5, *login, receive_maximum=0),
    "packet-size-0": lambda login: packets.connect(5, *login, maximum_packet_size=0),
    "above-64-kib": lambda login: packets.connect(5, *login, user=[("k", "v" * 40_000)] * 2),
}


@pytest.mark.parametrize("case", AFTER_LOGIN)
def test_a_bad_packet_gets_its_reason(connect, case):
    data, reasons = AFTER_LOGIN[case]
    client = connect()
    client.send(data)
    assert client.ending() in reasons


@pytest.mark.parametrize("case", AFTER_LOGIN_OF_3_1_1)
def test_a_bad_packet_of_3_1_1_gets_the_close(connect, case):
    client = connect(version=4)
    client.send(AFTER_LOGIN_OF_3_1_1[case])
    assert (client.ending(), client.unread) == (None, [])


@pytest.mark.parametrize("case", FIRST_PACKETS)
def test_a_bad_first_packet_is_refused(dial, target, name, case):
    client = dial()
    client.send(FIRST_PACKETS[case]((name, target.mqtt_user, "guest")))
    answer = client.read()
    assert answer is None or answer.kind == CONNACK and answer.reason != 0
    assert client.read() is None


def test_an_unknown_version_is_refused(dial, target, name):
    client = dial()
    client.send(packets.connect(5, name, target.mqtt_user, "guest").replace(b"MQTT\x05", b"MQTT\x06"))
    assert client.ending() in (1, 0x84)


@pytest.mark.parametrize("filter", ["", "a/#/b", "a#", "a/b+", "$share/g", "$share//a", "$share/g+/a"])
def test_a_bad_filter_is_refused(connect, filter):
    client = connect()
    client.send(subscribe(5, 1, [(filter, 0)]))
    answer = client.expect(SUBACK, DISCONNECT)
    assert answer.reasons == [0x8F] or answer.reason in (*INVALID, 0x8F)


def test_a_cut_packet_is_not_published(connect, topic):
    watcher, client = connect().subscribe(topic), connect(will=Will(topic, b"end"))
    client.send(publish(5, topic, b"cut short", 1)[:-1])
    client.drop()
    assert watcher.until(b"end") == []
