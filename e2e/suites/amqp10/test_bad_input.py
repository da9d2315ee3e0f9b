"""Bad input gets the protocol's error, and costs its link, its session or its connection."""

import struct

import pytest
from lib.wire.amqp10 import ANNOTATIONS, ATTACH, BEGIN, CLOSE, DATA, DETACH, END, FLOW, HEADER, SASL_MECHANISMS, SASL_OUTCOME, SOURCE, TARGET, TRANSFER, section
from lib.wire.amqp10_links import ACCEPTED, AMQP_HEADER, REJECTED, SASL_HEADER, composite, message, symbol, typed

pytestmark = pytest.mark.own
BODY = section(DATA, typed(b"body"))


def nested(depth):
    value = b"\x40"
    for _ in range(depth):
        value = b"\xd0" + struct.pack(">II", len(value) + 4, 1) + value
    return value


def annotated(value):
    entry = b"\xa3\x03x-a" + value
    return b"\0\x53\x72\xd1" + struct.pack(">II", len(entry) + 4, 2) + entry + BODY


def test_a_client_without_sasl_is_told_the_header_that_it_needs(target, dial):
    connection = dial(target)
    assert connection.greet(AMQP_HEADER) == SASL_HEADER
    assert connection.is_closed()


def test_a_header_may_come_byte_by_byte(target, dial):
    connection = dial(target)
    for byte in SASL_HEADER[:-1]:
        connection.socket.sendall(bytes([byte]))
    assert connection.greet(SASL_HEADER[-1:]) == SASL_HEADER


def test_a_large_frame_before_the_login_is_refused_by_its_header(target, dial):
    connection = dial(target)
    connection.greet(SASL_HEADER)
    connection.expect(SASL_MECHANISMS)
    connection.socket.sendall(struct.pack(">IBBH", 65537, 2, 1, 0))
    assert connection.expect(SASL_OUTCOME).fields[0] == 1
    assert connection.is_closed()


@pytest.mark.slow
def test_a_login_has_a_deadline(target, dial):
    connection = dial(target)
    connection.greet(SASL_HEADER)
    assert connection.is_closed()


def test_plain_without_a_first_response_gets_a_challenge(target, dial):
    connection = dial(target)
    connection.greet(SASL_HEADER)
    connection.send(0, 0x41, symbol("PLAIN"))
    connection.expect(0x42)
    connection.send(0, 0x43, b"\0guest\0guest")
    assert connection.expect(SASL_OUTCOME).fields[0] == 0


@pytest.mark.parametrize(("options", "condition"), [({"frame_max": 511}, "amqp:frame-size-too-small"), ({"idle_ms": 999}, "amqp:not-allowed")])
def test_impossible_terms_are_refused(connect, options, condition):
    assert connect(**options).ending().what == (CLOSE, condition)


def test_an_idle_client_gets_empty_frames(connect):
    connection = connect(idle_ms=1000)
    assert [connection.read().code for _ in range(2)] == [0, 0]


@pytest.mark.parametrize(
    ("frame", "condition"),
    [
        (struct.pack(">IBBH", 2**31, 2, 0, 0), "amqp:connection:framing-error"),
        (struct.pack(">IBBH", 4, 2, 0, 0), "amqp:connection:framing-error"),
        (struct.pack(">IBBH", 8, 2, 1, 0), "amqp:connection:framing-error"),
        (struct.pack(">IBBH", 9, 2, 0, 0) + b"\xff", "amqp:decode-error"),
        (struct.pack(">IBBH", 12, 2, 0, 0) + b"\0\x53\x11\x45", "amqp:decode-error"),
        (struct.pack(">IBBH", 20, 2, 0, 0) + b"\0\x53\x12\xd0\0\0\0\4\xff\xff\xff\xff", "amqp:decode-error"),
    ],
)
def test_a_bad_frame_closes_the_connection(connect, frame, condition):
    connection = connect()
    connection.socket.sendall(frame)
    assert connection.ending().what == (CLOSE, condition)
    assert connection.is_closed()


def test_a_channel_beyond_the_limit_closes_the_connection(connect):
    connection = connect()
    connection.send(64, BEGIN, None, 0, 1, 1)
    assert connection.ending().what == (CLOSE, "amqp:connection:framing-error")


@pytest.mark.parametrize(
    ("frame", "condition"),
    [
        ((TRANSFER, 7, 0, b"tag"), "amqp:session:unattached-handle"),
        ((FLOW, 0, 1, 0, 1, 7), "amqp:session:unattached-handle"),
        ((FLOW, 5, 1, 0, 1), "amqp:session:window-violation"),
        ((ATTACH, "again", 0, False, None, None, composite(SOURCE), composite(TARGET)), "amqp:session:handle-in-use"),
        ((ATTACH, "high", 256, False, None, None, composite(SOURCE), composite(TARGET)), "amqp:connection:framing-error"),
    ],
)
def test_a_frame_against_the_rules_ends_only_its_session(connect, frame, condition):
    connection = connect()
    session = connection.session()
    session.sender(None)
    session.send(*frame)
    assert connection.ending().what == (END, condition)
    connection.session().sender(None)


@pytest.mark.parametrize(
    "encoded",
    [
        b"text",
        section(HEADER, {}),
        BODY + section(HEADER, {}),
        BODY[:-1],
        section(HEADER, {"ttl": typed("soon")}) + BODY,
        annotated(nested(5000)),
        annotated(b"\xf0\0\0\0\5\xff\xff\xff\xff\x40"),
        annotated(b"\xa1\x01\xff"),
        section(ANNOTATIONS, {"x-large": typed(bytes(200_000))}) + BODY,
    ],
    ids=["no section", "no body", "order", "cut", "type", "deep", "count", "text", "large"],
)
def test_a_message_that_does_not_parse_costs_its_link(session, declare, encoded):
    queue = declare()
    sender = session.sender(queue)
    sender.send(encoded)
    # The client has not heard of the detach yet.
    sender.send(message())
    assert sender.ending().what == (DETACH, "amqp:decode-error")
    assert session.receiver(queue).drain() == []


def test_what_another_protocol_could_not_carry_is_rejected(session, declare):
    queue, sender = declare(), session.sender(None)
    for encoded in (message(b"", {"large": "x" * 100_000}, to=queue), message(to="/exchanges/amq.topic/" + "k" * 256)):
        assert sender.publish(encoded)[0] == REJECTED
    assert sender.publish(message(b"", {"CC": 1, "nan": float("nan"), "k" * 300: 1}, to=queue))[0] == ACCEPTED


def test_a_message_above_the_limit_ends_its_session_before_it_is_whole(session, declare):
    sender = session.sender(declare())
    for _ in range(sender.attached[10] // 100_000 + 1):
        session.send(TRANSFER, sender.handle, session.deliveries_sent, b"tag", 0, False, True, payload=bytes(100_000))
    assert sender.ending().what == (END, "amqp:link:message-size-exceeded")
