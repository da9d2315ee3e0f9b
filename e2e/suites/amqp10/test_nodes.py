"""Addresses, dynamic termini, direct reply-to and management."""


import pika
import pytest
from lib import targets
from lib.ports import HOST
from lib.targets import fresh
from lib.wait import eventually
from lib.wire.amqp10 import DETACH, SOURCE, TARGET
from lib.wire.amqp10_links import ACCEPTED, Ended, composite, message, symbol


def refusal(attach, *arguments, **options):
    with pytest.raises(Ended) as ended:
        attach(*arguments, **options)
    code, condition = ended.value.what
    assert code == DETACH
    return condition


def test_the_broker_says_what_it_offers(connect):
    opened = connect().opened
    assert opened[2:5] == [131072, 63, 30_000]
    assert {"LINK_PAIR_V1_0", "ANONYMOUS-RELAY"} <= set(opened[7])
    assert opened[9]["version"].startswith("4.") and "@" in opened[9]["node"]


def test_a_refused_link_leaves_its_session_alone(session, declare):
    assert refusal(session.receiver, "/queues/missing") == "amqp:not-found"
    assert refusal(session.sender, "/queues/missing") == "amqp:not-found"
    assert refusal(session.sender, "/exchanges/missing") == "amqp:not-found"
    for address in ("/exchanges/amq.default/q", "/exchanges/a/b/c", "/queues/", "/queues/%zz"):
        assert refusal(session.sender, address) == "amqp:invalid-field"
    assert refusal(session.attach, False, composite(SOURCE), composite(0x30)) == "amqp:not-implemented"
    for attach in (session.sender, session.receiver):
        assert refusal(attach, declare(), second=1) == "amqp:not-implemented"
    assert refusal(session.dynamic_receiver, "unknown") == "amqp:not-implemented"
    assert session.sender(declare()).publish(message())[0] == ACCEPTED


def test_names_are_percent_encoded(session):
    address = f"/queues/a%2Fb%20%C3%A9{fresh('')}"
    assert session.manage("PUT", address, {})[1]["name"].startswith("a/b é")
    session.sender(address).fill([message()])
    assert session.receiver(address).take(1)[0]["annotation:x-routing-key"].startswith("a/b é")


@pytest.mark.own
def test_an_address_of_version_1_is_refused_with_the_key_that_allows_it(session):
    with pytest.raises(Ended) as ended:
        session.sender("/topic/key")
    assert "millrace.amqp.address.v1" in ended.value.description


@pytest.mark.own
@pytest.mark.slow
def test_addresses_of_version_1_and_the_limits_follow_their_keys(tmp_path, dial):
    config = {"millrace.amqp.address.v1": "true", "millrace.amqp.sessions.max": "2", "millrace.amqp.links.max": "9"}
    with targets.millrace(tmp_path, 1, config) as target:
        connection = dial(target)
        connection.log_in()
        connection.open(None)
        session = connection.session()
        assert (connection.opened[3], session.begun[4]) == (1, 8)
        session.sender("made").fill([message(b"1")])
        session.sender("/queue").fill([message(b"2", subject="made")])
        assert [delivery.body for delivery in session.receiver("/amq/queue/made").drain()] == [b"1", b"2"]
        subscriber = session.receiver("/topic/a.*")
        session.sender("/exchange/amq.topic").fill([message(b"3", subject="a.b")])
        assert subscriber.take(1)[0].body == b"3"
        assert refusal(session.receiver, "/amq/queue/missing") == "amqp:not-found"


def test_a_temporary_queue_is_exclusive_and_ends_with_its_link(connect, session):
    receiver = session.dynamic_receiver("temporary-queue")
    address, other = receiver.node[0], connect(1).session()
    assert address.startswith("/queues/amq.dyn-suite-link-0")
    other.sender(address).fill([message(b"reply")])
    assert receiver.take(1)[0].body == b"reply"
    assert refusal(other.receiver, address) == "amqp:resource-locked"
    assert other.manage("GET", address)[1]["exclusive"]
    receiver.detach()
    assert other.manage("GET", address)[0] == 404

    target = composite(TARGET, None, None, None, None, True, None, ("array", [symbol("temporary-queue")]))
    sender = other.attach(False, composite(SOURCE), target)
    sender.fill([message()])
    other.end()
    eventually(lambda: session.manage("GET", sender.node[0])[0] == 404)


def test_a_direct_reply_reaches_its_requester_on_any_broker(connect, session):
    requester = session.dynamic_receiver("rabbitmq:volatile-queue", settled=True)
    address, responder = requester.node[0], connect(1).session()
    requester.grant(2, echo=True)
    requester.answer()
    assert responder.manage("GET", address)[0] == 200
    reply = message(b"answer", {"n": ("ubyte", 1)}, correlation_id=("ulong", 7))
    responder.sender(address).fill([reply])
    delivery = requester.receive()
    assert (delivery.body, delivery["correlation-id"], delivery.is_settled) == (b"answer", 7, True)
    assert requester.drain() == []
    requester.detach()
    assert responder.manage("GET", address)[0] == 404


def test_direct_replies_cross_the_protocols(target, session, declare):
    queue = declare()
    name = queue.removeprefix("/queues/")
    with pika.BlockingConnection(pika.ConnectionParameters(HOST, target.port("amqp", 1), target.vhost)) as old:
        channel = old.channel()
        requester = session.dynamic_receiver("rabbitmq:volatile-queue", settled=True)
        requester.grant(1, echo=True)
        requester.answer()
        session.sender(queue).fill([message(reply_to=requester.node[0])])
        _, request, _ = channel.basic_get(name, auto_ack=True)
        channel.basic_publish("", request.reply_to, b"from 0-9-1")
        assert requester.receive().body == b"from 0-9-1"

        replies = []
        channel.basic_consume("amq.rabbitmq.reply-to", lambda *delivery: replies.append(delivery[3]), auto_ack=True)
        channel.basic_publish("", name, b"", pika.BasicProperties(reply_to="amq.rabbitmq.reply-to"))
        session.sender(None).fill([message(b"from 1.0", to=session.receiver(queue).take(1)[0]["reply-to"])])
        assert eventually(lambda: old.process_data_events() or replies) == [b"from 1.0"]


def test_queues_are_managed_over_links(target, session, kind):
    address, form = f"/queues/{fresh('q')}", {"arguments": {"x-queue-type": kind}}
    assert session.manage("GET", address)[0] == 404
    assert [session.manage("PUT", address, form)[0] for _ in range(2)] == [201, 200]
    assert session.manage("PUT", address, {"arguments": {"x-queue-type": kind, "x-max-length-bytes": ("long", 10**9)}})[0] == 409
    session.sender(address).fill([message()] * 3)
    _, queue = session.manage("GET", address)
    assert [queue[name] for name in ("type", "vhost", "durable", "exclusive", "auto_delete")] == [kind, target.vhost, True, False, False]
    assert queue["leader"] in queue["replicas"] and queue["arguments"] == form["arguments"]
    status, purged = session.manage("DELETE", f"{address}/messages")
    assert status == 400 if kind == "stream" else (status, purged) == (200, {"message_count": 3})
    assert session.manage("DELETE", address)[0] == 200


def test_a_binding_is_removed_by_its_location(session, declare):
    exchange, queue = fresh("x"), declare().removeprefix("/queues/")
    assert session.manage("PUT", f"/exchanges/{exchange}", {"type": "headers"}) == (204, None)
    for region in ("eu", "us"):
        assert session.manage("POST", "/bindings", {"source": exchange, "destination_queue": queue, "binding_key": "a b", "arguments": {"region": region}})[0] == 204

    def bindings():
        return {found["arguments"]["region"]: found["location"] for found in session.manage("GET", f"/bindings?src={exchange}&dstq={queue}&key=a+b")[1]}

    assert session.manage("DELETE", bindings()["us"])[0] == 204
    assert list(bindings()) == ["eu"]
    sender = session.sender(f"/exchanges/{exchange}")
    assert [sender.publish(message(b"", {"region": region}))[0] == ACCEPTED for region in ("eu", "us")] == [True, False]


def test_a_wrong_request_gets_a_status(session):
    binding = {"source": "amq.direct", "destination_queue": "missing", "binding_key": "", "arguments": {}}
    for expected, *request in [
        (403, "PUT", "/queues/amq.mine", {}),
        (400, "PUT", "/queues/", {}),
        (400, "PUT", "/queues/a%0Ab", {}),
        (400, "PUT", "/queues/q", {"unknown": True}),
        (400, "PUT", "/queues/q", {"exclusive": True, "arguments": {"x-queue-type": "quorum"}}),
        (409, "PUT", "/queues/q", {"arguments": {"x-max-length": "many"}}),
        (404, "DELETE", "/queues/missing/messages"),
        (200, "DELETE", "/queues/missing"),
        (400, "PUT", "/exchanges/x", {"type": "unknown"}),
        (409, "PUT", "/exchanges/amq.direct", {"type": "topic"}),
        (403, "PUT", "/exchanges/amq.mine", {}),
        (403, "DELETE", "/exchanges/amq.direct"),
        (400, "POST", "/bindings", binding),
        (403, "POST", "/bindings", binding | {"source": ""}),
        (400, "DELETE", "/bindings/nonsense"),
    ]:
        assert (session.manage(*request)[0], request) == (expected, request)


def test_exclusive_and_auto_delete_queues_end_with_their_users(connect, session):
    owner, exclusive, shared = connect().session(), f"/queues/{fresh('q')}", f"/queues/{fresh('q')}"
    owner.manage("PUT", exclusive, {"exclusive": True})
    owner.manage("PUT", shared, {"auto_delete": True})
    owner.receiver(shared).detach()
    eventually(lambda: session.manage("GET", shared)[0] == 404)
    owner.connection.close()
    owner.connection.drop()
    eventually(lambda: session.manage("GET", exclusive)[0] == 404)
