"""Destinations, the queues behind them, and the mapping of headers."""

import pika
import pytest
from lib.wait import eventually

differs = pytest.mark.differs


def queues(target):
    return {queue["name"]: queue for queue in target.api("GET", f"queues/{target.vhost}")}


def flags(target, name):
    queue = target.api("GET", f"queues/{target.vhost}/{name}")
    return {flag for flag in ("durable", "exclusive", "auto_delete") if queue[flag]}


def test_a_queue_keeps_messages_for_a_later_subscriber(target, connect, name, queue):
    connect(0).ask("SEND", b"kept", destination=queue)
    assert flags(target, name) == {"durable"}
    reader = connect(1)
    reader.ask("SUBSCRIBE", id=r"a\cb", destination=f"/amq/queue/{name}")
    message = reader.message()
    assert (message.body, message["subscription"], message["destination"], message["redelivered"]) == (b"kept", r"a\cb", queue, "false")
    assert "ack" not in message.headers


@differs("persistent:false makes the queue exclusive, so it goes with the sender")
def test_a_transient_message_declares_a_durable_queue(target, client, name, queue):
    client.ask("SEND", destination=queue, persistent="false")
    assert flags(target, name) == {"durable"}


@differs("the queue is declared once, and later messages are dropped")
def test_a_deleted_queue_is_declared_again(target, client, name, queue):
    client.ask("SEND", b"first", destination=queue)
    target.api("DELETE", f"queues/{target.vhost}/{name}")
    client.ask("SEND", b"second", destination=queue)
    client.ask("SUBSCRIBE", id=1, destination=queue)
    assert client.bodies(1) == [b"second"]


def test_headers_become_queue_arguments_that_must_match(target, connect, name, queue):
    connect().ask("SEND", destination=queue, x_max_length=3, x_dead_letter_exchange="amq.fanout", x_queue_type="quorum")
    arguments = target.api("GET", f"queues/{target.vhost}/{name}")["arguments"]
    assert arguments == {"x-max-length": 3, "x-dead-letter-exchange": "amq.fanout", "x-queue-type": "quorum"}
    other = connect()
    other.send("SUBSCRIBE", id=1, destination=queue, x_queue_type="quorum")
    message, detail = other.error()
    assert message == "precondition_failed" and "inequivalent arg" in detail


def test_each_subscriber_of_a_topic_gets_what_matches(connect, name):
    one, all_of_them, sender = connect(0), connect(1), connect(2)
    one.ask("SUBSCRIBE", id=1, destination=f"/topic/{name}.*.b")
    all_of_them.ask("SUBSCRIBE", id=1, destination=f"/exchange/amq.topic/{name}.#")
    for key in "x.a", "x%2Fé.b":
        sender.ask("SEND", key.encode(), destination=f"/topic/{name}.{key}")
    assert one.message()["destination"] == f"/topic/{name}.x%2F%C3%A9.b"
    assert all_of_them.bodies(2) == [b"x.a", "x%2Fé.b".encode()]


@pytest.mark.parametrize(("destination", "expected"), [("/topic/a", {"auto_delete"}), ("/exchange/amq.direct/a", {"auto_delete", "exclusive"})])
@pytest.mark.parametrize("end", ["UNSUBSCRIBE", "DISCONNECT", "close"])
def test_the_queue_of_a_subscription_goes_with_it(target, client, name, destination, expected, end):
    client.ask("SUBSCRIBE", id=1, destination=destination, x_queue_name=name)
    assert flags(target, name) == expected
    client.close() if end == "close" else client.ask(end, id=1)
    eventually(lambda: name not in queues(target))


def test_a_refused_subscription_leaves_no_queue(target, client, name):
    client.send("SUBSCRIBE", id=1, destination="/exchange/none", x_queue_name=name)
    assert client.error()[0] == "not_found"
    eventually(lambda: name not in queues(target))


@pytest.mark.parametrize("prefix", ["/topic", pytest.param("/exchange/amq.direct", marks=differs("the queue is exclusive all the same"))])
def test_a_durable_subscription_collects_until_it_is_deleted(target, connect, prefix):
    terms = {"id": "d", "destination": f"{prefix}/t", "durable": "true", "auto_delete": "false"}
    name = "stomp-subscription-DxPGdfNJXP0spHOIrkY2SQ"
    first = connect(0)
    first.ask("SUBSCRIBE", **terms)
    assert flags(target, name) == {"durable"}
    first.ask("UNSUBSCRIBE", id="d")
    first.ask("SEND", b"meanwhile", destination=terms["destination"])
    second = connect(1)
    second.ask("SUBSCRIBE", **terms)
    assert second.bodies(1) == [b"meanwhile"]
    second.ask("UNSUBSCRIBE", **terms)
    eventually(lambda: name not in queues(target))


def test_a_reply_reaches_a_temporary_queue(connect, queue):
    asker, server = connect(0), connect(1)
    server.ask("SUBSCRIBE", id=1, destination=queue)
    for text in b"1", b"2":
        asker.send("SEND", text, destination=queue, reply_to="/temp-queue/answers")
    first, second = server.message(), server.message()
    assert first["reply-to"] == second["reply-to"] and first["reply-to"].startswith("/reply-queue/amq.gen-")
    server.ask("SEND", b"answer", destination=first["reply-to"])
    answer = asker.message()
    assert (answer.body, answer["subscription"]) == (b"answer", "/temp-queue/answers")


def test_a_direct_reply_reaches_an_amqp_client(client, amqp, name, queue):
    client.ask("SUBSCRIBE", id=1, destination=queue)
    replies = []
    amqp.basic_consume("amq.rabbitmq.reply-to", lambda *reply: replies.append(reply[-1]), auto_ack=True)
    amqp.basic_publish("", name, b"", pika.BasicProperties(reply_to="amq.rabbitmq.reply-to"))
    client.ask("SEND", b"answer", destination=client.message()["reply-to"])
    assert eventually(lambda: amqp.connection.process_data_events(0.05) or replies) == [b"answer"]


def test_the_deletion_of_a_queue_cancels_its_subscription(target, client, name, queue):
    client.ask("SUBSCRIBE", id="s", destination=queue)
    target.api("DELETE", f"queues/{target.vhost}/{name}")
    error = client.reply()
    assert (error["message"], error["subscription"]) == ("Server cancelled subscription", "s")
    assert error.body == b"The server has canceled a subscription.\nNo more messages will be delivered for \"id='s'\".\n"
    client.ask("SUBSCRIBE", id="s", destination="/topic/again")


def test_a_stream_is_read_from_an_offset(connect, client, queue):
    for number in range(4):
        client.ask("SEND", b"%d" % number, destination=queue, x_queue_type="stream")
    for start, first in ("first", 0), ("offset=2", 2), ("timestamp=1", 0):
        client.ask("SUBSCRIBE", id=start, destination=queue, ack="client", prefetch_count=10, x_stream_offset=start)
        messages = [client.message() for _ in range(first, 4)]
        assert [(m.body.decode(), m["x-stream-offset"]) for m in messages] == [(str(n), str(n)) for n in range(first, 4)]
    unbounded = connect()
    unbounded.send("SUBSCRIBE", id=1, destination=f"/amq{queue}", ack="client")
    assert "consumer prefetch count is not set" in unbounded.error()[1]


PROPERTIES = {"content_type": "text/plain", "content_encoding": "gzip", "priority": 3, "correlation_id": "c", "expiration": "600000",
              "timestamp": 1700000000, "type": "t", "user_id": "guest", "app_id": "a"}


def test_headers_become_properties(client, amqp, name, queue):
    client.send("SEND", b"body", destination=queue, persistent="true", amqp_message_id="m", reply_to="/temp-queue/r", own=1, receipt="r", **PROPERTIES)
    assert client.reply().command == "RECEIPT"
    _, properties, body = amqp.basic_get(name, auto_ack=True)
    assert vars(properties).pop("reply_to").startswith("amq.gen-")
    expected = PROPERTIES | {"delivery_mode": 2, "message_id": "m", "headers": {"own": "1", "receipt": "r"}, "cluster_id": None}
    assert (vars(properties), body) == (expected, b"body")


def test_properties_become_headers(client, amqp, name, queue):
    client.ask("SUBSCRIBE", id=1, destination=queue)
    table = {"text": "é", "small": -1, "large": 1 << 40, "flag": True, "list": [1], "table": {}, "bytes": b"\1", "none": None}
    amqp.basic_publish("", name, b"", pika.BasicProperties(headers=table, delivery_mode=2, message_id="m", reply_to="back", **PROPERTIES))
    headers = client.message().headers
    assert headers.pop("message-id").startswith("T_1@@session-")
    assert headers == {key.replace("_", "-"): str(value) for key, value in PROPERTIES.items()} | {
        "subscription": "1", "destination": queue, "redelivered": "false", "persistent": "true", "amqp-message-id": "m",
        "reply-to": "/reply-queue/back", "text": "é", "small": "-1", "large": str(1 << 40)}


@differs("such headers are passed on")
def test_a_publisher_cannot_break_or_forge_a_frame(client, amqp, name, queue):
    client.ask("SUBSCRIBE", id=1, destination=queue)
    table = {"nul": "a\0ERROR", "": "nameless", "ack": "x", "subscription": "2", "content-length": "99", "user-id": "admin", "kept": "a\n\nb"}
    amqp.basic_publish("", name, b"", pika.BasicProperties(headers=table))
    message = client.message()
    assert [name for name, _ in message.lines] == ["subscription", "destination", "message-id", "redelivered", "kept"]
    assert (message["subscription"], message["kept"]) == ("1", r"a\n\nb")
