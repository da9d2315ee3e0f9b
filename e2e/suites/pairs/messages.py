"""The messages of each publisher. Together they use each row of RabbitMQ's conversion tables. Each has a message `full`."""

from typing import Any

from lib.wire.amqp10 import ANNOTATIONS, APPLICATION_PROPERTIES, DATA, DELIVERY_ANNOTATIONS, FOOTER, HEADER, PROPERTIES, SEQUENCE, TRUE, VALUE, section

UUID = bytes.fromhex("550e8400e29b41d4a716446655440000")
URN = "urn:uuid:550e8400-e29b-41d4-a716-446655440000"
NOT_UTF_8 = b"\xff\x00\xfe"
LONG = "n" * 256
LARGE = bytes(range(251)) * 800
HOUR_S = 3600
SECONDS = 1_600_000_000

NUMBERS: dict[str, Any] = {
    "byte": -1, "ubyte": 255, "short": -2, "ushort": 65535, "int": -3, "uint": 4_000_000_000, "long": -(2**40), "float": 1.5, "double": -2.25,
}  # fmt: skip
TYPED_NUMBERS = {kind: (kind, number) for kind, number in NUMBERS.items()}

AMQP091: dict[str, Any] = {
    "plain": {},
    "full": {
        "content_type": "text/plain", "content_encoding": "identity", "delivery_mode": 2, "priority": 3, "correlation_id": "c-1", "reply_to": "re ply/q",
        "expiration": str(HOUR_S * 1000), "message_id": "m-1", "timestamp": SECONDS, "type": "order", "user_id": "guest", "app_id": "shop",
        "headers": {"colour": ("longstr", "grün"), "count": ("int", 5), "x-own": ("longstr", "yes")}, "body": b"hello",
    },
    "transient": {"delivery_mode": 1, "body": b""},
    "uuids": {"message_id": URN, "correlation_id": URN},
    "numbers": {"headers": TYPED_NUMBERS | {"bool": ("bool", True), "timestamp-value": ("timestamp", SECONDS), "void": ("void", None)}},
    "strings": {"headers": {"bytes": ("bytes", b"abc"), "not-utf-8": ("longstr", NOT_UTF_8), "long": ("longstr", LONG * 20), "a:b": ("longstr", "c:\n\\")}},
    "nested": {"headers": {
        "array": ("array", [("int", 1)]), "table": ("table", {"k": ("longstr", "v")}),
        "x-array": ("array", [("int", 1), ("longstr", "two")]), "x-table": ("table", {"k": ("bool", False)}), "x-number": ("long", 7),
    }},
    "cc": {"headers": {"CC": ("array", [("longstr", "copy")]), "BCC": ("array", [("longstr", "blind")])}},
    "for-mqtt": {"headers": {"x-reply-to-topic": ("longstr", "answers.eu"), "x-correlation-id": ("longstr", NOT_UTF_8)}},
    "encoded": {"type": "amqp-1.0", "body": b"\x00\x53\x77\xa1\x02hi"},
    "large": {"delivery_mode": 2, "body": LARGE},
}  # fmt: skip


def amqp10(*parts: tuple[int, Any], has_header: bool = True) -> bytes:
    """Adds a durable header and a body where the parts have none."""
    codes = {code for code, _ in parts}
    header = [(HEADER, {"durable": TRUE})] if has_header and HEADER not in codes else []
    body = [] if codes & {DATA, SEQUENCE, VALUE} else [(DATA, ("binary", b"x"))]
    return b"".join(section(*part) for part in sorted([*header, *parts, *body], key=lambda part: part[0]))


def ids(value: tuple[str, Any]) -> bytes:
    return amqp10((PROPERTIES, {"message-id": value, "correlation-id": value}))


AMQP10 = {
    "plain": amqp10(has_header=False),
    "full": amqp10(
        (HEADER, {"durable": TRUE, "priority": ("ubyte", 3), "ttl": ("uint", HOUR_S * 1000)}),
        (ANNOTATIONS, {"x-own": ("string", "yes")}),
        (PROPERTIES, {
            "message-id": ("string", "m-1"), "user-id": ("binary", b"guest"), "to": ("string", "anywhere"), "subject": ("string", "news"),
            "reply-to": ("string", "/queues/re%20ply"), "correlation-id": ("string", "c-1"), "content-type": ("symbol", "text/plain"),
            "content-encoding": ("symbol", "identity"), "absolute-expiry-time": ("timestamp", 4_000_000_000_000),
            "creation-time": ("timestamp", SECONDS * 1000 + 999), "group-id": ("string", "shop"), "group-sequence": ("uint", 2),
            "reply-to-group-id": ("string", "back"),
        }),
        (APPLICATION_PROPERTIES, {"colour": ("string", "grün"), "count": ("int", 5)}),
        (DATA, ("binary", b"hello")),
    ),
    "transient": amqp10((HEADER, {"durable": ("boolean", False)}), (DATA, ("binary", b""))),
    "uuid-ids": ids(("uuid", UUID)),
    "ulong-ids": ids(("ulong", 2**40)),
    "binary-ids": ids(("binary", NOT_UTF_8)),
    "text-in-binary-ids": ids(("binary", b"abc")),
    "long-ids": ids(("string", LONG)),
    "reply-to-topic": amqp10((PROPERTIES, {"reply-to": ("string", "/exchanges/amq.topic/answers.e%20u")})),
    "long-names": amqp10((PROPERTIES, {"reply-to": ("string", LONG), "group-id": ("string", LONG)}), (APPLICATION_PROPERTIES, {LONG: ("int", 1)})),
    "numbers": amqp10((APPLICATION_PROPERTIES, TYPED_NUMBERS | {"ulong": ("ulong", 2**40), "boolean": TRUE, "time": ("timestamp", SECONDS * 1000 + 999), "null": None})),
    "strings": amqp10((APPLICATION_PROPERTIES, {"symbol": ("symbol", "s"), "binary": ("binary", b"abc"), "not-utf-8": ("binary", NOT_UTF_8), "a:b": ("string", "c:\n\\")})),
    "annotations": amqp10(
        (DELIVERY_ANNOTATIONS, {"x-hop": ("string", "one")}),
        (ANNOTATIONS, {"x-number": ("long", 7), "x-list": ("list", [("int", 1), ("string", "two")]), "x-map": ("map", {("symbol", "k"): TRUE})}),
    ),
    "basic-annotations": amqp10((ANNOTATIONS, {"x-basic-type": ("string", "order"), "x-cc": ("list", [("string", "copy")])})),
    "two-data": amqp10((DATA, ("binary", b"one")), (DATA, ("binary", b"two"))),
    "string-value": amqp10((VALUE, ("string", "hi"))),
    "binary-value": amqp10((VALUE, ("binary", b"hi"))),
    "map-value": amqp10((PROPERTIES, {"content-type": ("symbol", "a/b")}), (VALUE, ("map", {("string", "k"): ("array", [("int", 1), ("int", 2)])}))),
    "sequences": amqp10((SEQUENCE, ("list", [("int", 1)])), (SEQUENCE, ("list", [("string", "two")]))),
    "footer": amqp10((FOOTER, {"x-sum": ("uint", 9)})),
    "large": amqp10((DATA, ("binary", LARGE))),
}  # fmt: skip

MQTT: dict[str, Any] = {
    "plain": {},
    "full": {
        "payload_format": 1, "content_type": "text/plain", "response_topic": "answers/e u", "correlation_data": b"c-1", "message_expiry": HOUR_S,
        "user": [("colour", "grün"), ("count", "5"), ("x-own", "yes")], "body": b"hello",
    },
    "transient": {"qos": 0, "body": b""},
    "uuid": {"correlation_data": URN.encode()},
    "binary-correlation": {"correlation_data": NOT_UTF_8},
    "long-correlation": {"correlation_data": LONG.encode()},
    "repeated": {"user": [("k", "first"), ("a:b", "c:\\"), ("k", "second"), ("x-k", "first"), ("x-k", "second")]},
    "not-ascii": {"content_type": "text/ü", "user": [("x-ü", "1"), ("ü", "2")]},
    "long-name": {"user": [(LONG, "1")]},
    "large": {"body": LARGE},
}  # fmt: skip

STOMP: dict[str, Any] = {
    "plain": {},
    "full": {
        "content-type": "text/plain", "content-encoding": "identity", "persistent": "true", "priority": "3", "correlation-id": "c-1",
        "reply-to": "/queue/reply", "expiration": str(HOUR_S * 1000), "amqp-message-id": "m-1", "timestamp": str(SECONDS), "type": "order",
        "user-id": "guest", "app-id": "shop", "colour": "grün", "count": "5", "x-own": "yes", "body": b"hello",
    },
    "transient": {"persistent": "false", "body": b""},
    "uuids": {"amqp-message-id": URN, "correlation-id": URN},
    "strings": {"a:b": "c:\n\\", "empty": "", "x-reply-to-topic": "answers.eu"},
    "framed": {"receipt": "sent", "content-length": "3", "body": NOT_UTF_8},
    "large": {"persistent": "true", "body": LARGE.replace(b"\0", b" ")},
}  # fmt: skip

MESSAGES: dict[str, dict[str, Any]] = {"amqp091": AMQP091, "amqp10": AMQP10, "mqtt": MQTT, "stomp": STOMP}
