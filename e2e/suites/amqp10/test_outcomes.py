"""What a publisher hears, and what a consumer's outcomes do."""

import time

import pytest
from lib.targets import fresh
from lib.wire.amqp10 import ANNOTATIONS, DATA, DETACH, DISPOSITION, END, HEADER, TRANSFER, section
from lib.wire.amqp10_links import ACCEPTED, MODIFIED, REJECTED, RELEASED, by_symbol, composite, message, typed


def name_of(address):
    return address.rsplit("/", 1)[1]


def rejection(outcome):
    code, (error,) = outcome
    assert code == REJECTED
    return error[1]


def test_a_message_without_a_route_is_released(session):
    assert session.sender("/exchanges/amq.direct/nobody").publish(message())[0] == RELEASED


def test_an_anonymous_link_routes_each_message_and_survives_a_bad_address(session, declare):
    queue, sender = declare(), session.sender(None)
    assert rejection(sender.publish(message()))[0] == "amqp:precondition-failed"
    assert rejection(sender.publish(message(to="/exchanges/a/b/c")))[0] == "amqp:precondition-failed"
    assert rejection(sender.publish(message(to="/exchanges/missing/key")))[0] == "amqp:not-found"
    assert sender.publish(message(to="/queues/missing"))[0] == RELEASED
    assert sender.publish(message(b"found", to=queue))[0] == ACCEPTED
    assert session.receiver(queue).take(1)[0].body == b"found"


def test_a_settled_message_with_a_bad_address_costs_its_link(session):
    sender = session.sender(None, settled=True)
    sender.send(message(to="nowhere"))
    assert sender.ending().what == (DETACH, "amqp:precondition-failed")


@pytest.mark.own
@pytest.mark.parametrize("queue_type", ["classic", "quorum"])
def test_a_full_queue_is_named_in_the_rejection(connect, declare, queue_type):
    queue = declare(queue_type, max_length=("long", 1), overflow="reject-publish")
    sender = connect(1).session().sender(queue)
    outcomes = [sender.publish(message()) for _ in range(4)]
    condition, _, info = rejection(outcomes[-1])
    assert (outcomes[0][0], condition, info) == (ACCEPTED, "amqp:resource-limit-exceeded", {"queue": name_of(queue), "reason": "maxlen"})


def test_the_annotation_x_cc_adds_routing_keys(session, declare):
    queue, copy = declare(), declare()
    encoded = section(ANNOTATIONS, {"x-cc": typed([name_of(copy)])}) + section(DATA, typed(b"twice"))
    session.sender(queue).fill([encoded])
    assert [session.receiver(address).take(1)[0].body for address in (queue, copy)] == [b"twice", b"twice"]


@pytest.mark.own
def test_an_aborted_message_reaches_no_queue(session, declare):
    queue = declare()
    sender = session.sender(queue)
    sender.fill([message(b"first")])
    session.send(TRANSFER, sender.handle, session.deliveries_sent, b"aborted", 0, False, True, payload=message(b"aborted"))
    session.send(TRANSFER, sender.handle, *[None] * 8, True)
    session.deliveries_sent += 1
    sender.fill([message(b"last")])
    assert [delivery.body for delivery in session.receiver(queue).drain()] == [b"first", b"last"]


def test_only_a_failed_delivery_counts(session, declare):
    queue = declare("quorum")
    session.sender(queue).fill([message()])
    receiver, seen = session.receiver(queue), []
    for outcome in ([RELEASED], [MODIFIED, True], [MODIFIED, False], [ACCEPTED]):
        (delivery,) = receiver.take(1)
        seen.append((bool(delivery["first-acquirer"]), delivery["delivery-count"] or 0))
        session.settle(delivery, *outcome)
    assert seen == [(True, 0), (False, 0), (False, 1), (False, 1)]
    receiver.detach()
    assert session.receiver(queue).drain() == []


@pytest.mark.parametrize("queue_type", ["classic", "quorum"])
@pytest.mark.parametrize("outcome", [[REJECTED], [MODIFIED, True, True]], ids=["rejected", "undeliverable"])
def test_a_dead_letter_has_its_history_and_its_bare_message(session, declare, queue_type, outcome):
    letters = declare()
    queue = declare(queue_type, dead_letter_exchange="", dead_letter_routing_key=name_of(letters))
    bare = message(b"body", {"n": ("ulong", 2**64 - 1)}, subject="kept")[len(section(HEADER, {"durable": typed(True)})) :]
    session.sender(queue).fill([section(HEADER, {"durable": typed(True), "ttl": typed(600_000)}) + bare])
    session.settle(session.receiver(queue).take(1)[0], *outcome)
    (letter,) = session.receiver(letters).take(1)
    (death,) = letter["annotation:x-opt-deaths"]
    assert death.pop("first-time") == death.pop("last-time")
    assert death == {"queue": name_of(queue), "reason": "rejected", "count": 1, "exchange": "", "routing-keys": [name_of(queue)], "ttl": 600_000}
    assert (letter["annotation:x-first-death-queue"], letter["annotation:x-routing-key"], letter["ttl"]) == (name_of(queue), name_of(letters), None)
    assert letter.encoded.endswith(bare)


@pytest.mark.parametrize("letters_type", ["classic", "quorum"])
@pytest.mark.parametrize(("queue_type", "failures", "count"), [("quorum", 0, 1), ("quorum", 2, 3), ("classic", 2, None)])
def test_a_dead_letter_of_a_quorum_queue_keeps_its_delivery_count(session, declare, letters_type, queue_type, failures, count):
    letters = declare(letters_type)
    queue = declare(queue_type, dead_letter_exchange="", dead_letter_routing_key=name_of(letters))
    session.sender(queue).fill([message()])
    receiver = session.receiver(queue)
    for outcome in [[MODIFIED, True, False]] * failures + [[REJECTED]]:
        session.settle(receiver.take(1)[0], *outcome)
    (letter,) = session.receiver(letters).take(1)
    assert (letter["delivery-count"], letter["annotation:failures"]) == (count, None)


def test_a_quorum_queue_keeps_the_annotations_of_modified(session, declare):
    queue = declare("quorum")
    session.sender(queue).fill([section(ANNOTATIONS, {"x-opt-why": typed("none"), "x-opt-kept": typed(True)}) + section(DATA, typed(b""))])
    receiver = session.receiver(queue)
    session.settle(receiver.take(1)[0], MODIFIED, True, False, by_symbol({"x-opt-why": "busy", "x-opt-list": [1, "two"]}))
    (again,) = receiver.take(1)
    assert [again[f"annotation:x-opt-{name}"] for name in ("why", "list", "kept")] == ["busy", [1, "two"], True]


@pytest.mark.own
def test_a_delivery_time_puts_the_retry_behind_later_messages(session, declare):
    queue = declare("quorum")
    session.sender(queue).fill([message(b"later"), message(b"now")])
    receiver = session.receiver(queue)
    due = "timestamp", int(time.time() * 1000) + 3_600_000
    session.settle(receiver.take(1)[0], MODIFIED, False, False, by_symbol({"x-opt-delivery-time": due}))
    assert [delivery.body for delivery in receiver.drain()] == [b"now"]


@pytest.mark.parametrize("queue_type", ["classic", "quorum"])
@pytest.mark.parametrize("ends", ["link", "session", "connection", "socket"])
def test_what_is_not_settled_goes_back(connect, session, declare, queue_type, ends):
    queue = declare(queue_type)
    session.sender(queue).fill([message(b"settled"), message(b"open")])
    receiver = connect().session().receiver(queue)
    receiver.session.settle(receiver.take(2)[0])
    receiver.drain()
    connection = receiver.session.connection
    {"link": receiver.detach, "session": receiver.session.end, "connection": connection.close, "socket": connection.drop}[ends]()
    (again,) = session.receiver(queue).take(1)
    assert (again.body, again["first-acquirer"]) == (b"open", None)


def test_the_broker_settles_an_outcome_that_the_client_left_open(session, declare):
    queue = declare()
    session.sender(queue).fill([message()])
    (delivery,) = session.receiver(queue).take(1)
    session.send(DISPOSITION, True, delivery.id, None, False, composite(ACCEPTED))
    told = session.connection.expect(DISPOSITION, where=lambda frame: not frame.fields[0]).fields
    assert (told[1], told[3], told[4][0]) == (delivery.id, True, ACCEPTED)


def test_links_end_with_their_queue(session, declare, kind, start):
    queue = declare(kind)
    sender, receiver = session.sender(queue), session.receiver(queue, start)
    sender.fill([message()])
    assert session.manage("DELETE", queue)[0] == 200
    assert receiver.ending().what == (DETACH, "amqp:resource-deleted")
    sender.send(message())
    assert sender.ending().what in [(DETACH, "amqp:resource-deleted"), (END, "amqp:session:unattached-handle")]


def test_a_link_ends_with_its_exchange(session):
    exchange = f"/exchanges/{fresh('x')}"
    session.manage("PUT", exchange, {})
    sender = session.sender(exchange)
    session.manage("DELETE", exchange)
    assert sender.publish(message())[0] == RELEASED
    assert sender.ending().what == (DETACH, "amqp:not-found")


@pytest.mark.own
def test_a_consumer_timeout_releases_the_deliveries_and_the_link_goes_on_when_they_are_settled(session, declare):
    queue = declare("quorum")
    session.sender(queue).fill([message(b"one"), message(b"two")])
    slow = session.receiver(queue, properties={"rabbitmq:consumer-timeout": 200})
    for _ in range(2):
        first, last = slow.take(2)
        assert {first.body, last.body} == {b"one", b"two"}
        told = session.connection.expect(DISPOSITION, handle=slow.handle, where=lambda frame: not frame.fields[0]).fields
        assert told[1:5] == [first.id, last.id, False, (RELEASED, [])]
        session.settle(first)
        assert slow.drain(5) == []
        session.settle(last)
    again = slow.drain(5)
    assert [(delivery["first-acquirer"], delivery["delivery-count"]) for delivery in again] == [(None, None)] * 2
    assert slow.count == 2 + 5 + 2 + 5 + 5


@pytest.mark.own
def test_another_consumer_gets_the_deliveries_that_a_timeout_has_released(session, declare):
    queue = declare("quorum")
    session.sender(queue).fill([message(b"late")])
    slow = session.receiver(queue, properties={"rabbitmq:consumer-timeout": 200})
    slow.take(1)
    assert session.receiver(queue).take(1)[0].body == b"late"
    slow.detach()


@pytest.mark.own
def test_a_message_that_is_too_large_for_a_link_stays_in_its_queue(session, declare):
    queue = declare()
    session.sender(queue).fill([message(bytes(1000))])
    small = session.receiver(queue, size_max=500)
    small.grant(1)
    assert small.ending().what == (DETACH, "amqp:link:message-size-exceeded")
    assert len(session.receiver(queue).take(1)[0].body) == 1000
