"""Link credit and session windows."""

import pytest
from lib.wait import eventually
from lib.wire.amqp10 import FLOW, TRANSFER
from lib.wire.amqp10_links import ACCEPTED, FROM_FIRST, message


def numbered(count, size=0):
    return [message(b"%d" % n + b" " * size) for n in range(count)]


def numbers(deliveries):
    return [int(delivery.body) for delivery in deliveries]


@pytest.mark.parametrize("broker", [0, 1])
def test_only_a_flow_gives_credit(connect, session, declare, kind, start, broker):
    queue = declare(kind)
    session.sender(queue).fill(numbered(10))
    receiver = connect(broker).session().receiver(queue, start)
    first = receiver.take(3)
    receiver.session.settle(first[0], last=first[-1])
    receiver.grant(0, echo=True)
    more, state = receiver.answer()
    assert (numbers(first), more, state["count"], state["credit"]) == ([0, 1, 2], [], 3, 0)
    assert kind == "stream" or state["available"] == 7
    assert numbers(receiver.take(7)) == list(range(3, 10))


@pytest.mark.parametrize("settled", [False, True])
def test_a_drain_is_answered_behind_the_last_delivery(connect, session, declare, kind, start, settled):
    queue = declare(kind)
    sender, receiver = session.sender(queue), connect(1).session().receiver(queue, start, settled=settled)
    assert (receiver.drain(5), receiver.count) == ([], 5)
    sender.fill(numbered(600))
    first = receiver.take(1)
    drained = receiver.drain(1000)
    assert (numbers(first + drained), receiver.count) == (list(range(600)), 1006)
    assert {delivery.is_settled for delivery in drained} == {settled}
    sender.fill(numbered(1))
    receiver.grant(0, echo=True)
    assert receiver.answer()[0] == []
    assert numbers(receiver.take(1)) == [0]


def test_credit_can_be_taken_back(session, declare, kind, start):
    queue = declare(kind)
    receiver = session.receiver(queue, start)
    receiver.grant(10, echo=True)
    assert receiver.answer()[1]["credit"] == 10
    receiver.grant(0, echo=True)
    assert receiver.answer()[1]["credit"] == 0
    session.sender(queue).fill(numbered(2))
    receiver.grant(0, echo=True)
    assert receiver.answer()[0] == []
    assert numbers(receiver.take(2)) == [0, 1]


@pytest.mark.own
def test_the_delivery_count_wraps(session, declare, kind, start):
    queue = declare(kind)
    receiver = session.receiver(queue, start)
    assert (receiver.drain(2**32 - 2), receiver.count) == ([], 2**32 - 2)
    session.sender(queue).fill(numbered(6))
    assert numbers(receiver.take(4)) == [0, 1, 2, 3]
    assert (numbers(receiver.drain(10)), receiver.count) == ([4, 5], 12)


def test_a_large_message_follows_the_frame_size_and_the_window(connect, session, declare):
    queue, body = declare(), bytes(range(256)) * 1200
    assert session.outcome(session.sender(queue).send(message(body), frame_bytes=50_000))[0] == ACCEPTED
    narrow = connect(frame_max=4096).session(window=2)
    receiver = narrow.receiver(queue)
    receiver.grant(1)
    frames = []
    while not frames or frames[-1].fields[5]:
        frames.append(receiver.expect(TRANSFER))
        if len(frames) % 2 == 0 and frames[-1].fields[5]:
            # The answer to an attach would come behind a third frame.
            narrow.sender(queue).detach()
            assert narrow.transfers_received == len(frames)
            narrow.flow()
    assert max(frame.size for frame in frames) <= 4096
    assert b"".join(frame.payload for frame in frames).endswith(body)


def test_a_shut_window_stops_only_its_session_and_leaves_the_backlog_in_the_queue(connect, session, declare):
    queue, other = declare(), declare()
    session.sender(queue).fill(numbered(390, 100_000))
    connection = connect()
    shut, free = connection.session(window=0), connection.session()
    receiver = shut.receiver(queue)
    receiver.grant(1000)
    sender, busy = free.sender(other), free.receiver(other)
    for _ in range(50):
        sender.fill(numbered(1))
        assert numbers(busy.take(1)) == [0]
    assert session.manage("GET", queue)[1]["message_count"] > 100
    shut.window = 1000
    shut.flow()
    assert numbers(receiver.receive() for _ in range(390)) == list(range(390))


def test_a_publisher_gets_its_credit_and_its_window_back(session, declare):
    sender = session.sender(declare())
    flow = sender.expect(FLOW)
    sender.limit = flow.fields[6]
    assert (sender.limit, session.begun[2]) == (170, 400)
    sender.fill(numbered(1500))


@pytest.mark.own
def test_a_single_active_consumer_hears_when_it_becomes_active(connect, session, declare):
    queue = declare("quorum", single_active_consumer=True)
    first, second = (connect(broker).session().receiver(queue) for broker in (0, 1))

    def is_active(link):
        return link.expect(FLOW, lambda flow: flow.fields[10]).fields[10]["rabbitmq:active"]

    first.grant(1)
    second.grant(1)
    assert (is_active(first), is_active(second)) == (True, False)
    first.detach()
    assert is_active(second)


@pytest.mark.parametrize("queue_type", ["classic", "quorum"])
def test_a_consumer_of_higher_priority_is_served_first(session, declare, queue_type):
    queue = declare(queue_type)
    low, high = session.receiver(queue), session.receiver(queue, properties={"rabbitmq:priority": ("int", 5)})
    for link in (low, high):
        link.grant(2, echo=True)
        link.answer()
    session.sender(queue).fill(numbered(3))
    assert numbers([high.receive(), high.receive(), low.receive()]) == [0, 1, 2]


@pytest.mark.own
@pytest.mark.slow
@pytest.mark.parametrize("queue_type", ["quorum", "stream"])
def test_credit_outlives_the_leader(target, connect, session, declare, queue_type):
    queue = declare(queue_type)
    leader = eventually(lambda: session.manage("GET", queue)[1].get("leader"))
    leader = int(leader.removeprefix("millrace-").split("@")[0])
    survivor = connect(leader + 1).session()
    sender, receiver = survivor.sender(queue), survivor.receiver(queue, FROM_FIRST if queue_type == "stream" else None)
    sender.fill(numbered(4))
    receiver.grant(10)
    before = [receiver.receive() for _ in range(4)]
    with target.killed(leader):
        sender.fill(numbered(20)[4:])
        after = [receiver.receive() for _ in range(6)]
        receiver.grant(0, echo=True)
        surplus, state = receiver.answer()
        assert (numbers(before + after), surplus, state["count"]) == (list(range(10)), [], 10)
        survivor.settle(before[0], last=after[-1])
        assert numbers(receiver.drain()) == list(range(10, 20))
    for broker in range(target.brokers):
        eventually(lambda: connect(broker).session().sender(queue).publish(message())[0] == ACCEPTED)  # noqa: B023
