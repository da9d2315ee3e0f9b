"""Alarms, conversions, moves, retries, ledgers and backups, on brokers with TLS and users. Most cases have two failures at once."""

import contextlib
import itertools
import random
from concurrent.futures import ThreadPoolExecutor

import pytest
from lib import targets
from lib.clients import event
from lib.cluster import PASSWORD
from lib.targets import VHOST
from lib.wait import START_DEADLINE_S, eventually
from lib.wire.amqp10 import ANNOTATIONS, APPLICATION_PROPERTIES, CLOSE, DATA, END, FLOW, HEADER, PROPERTIES, SEQUENCE, VALUE, bare, section
from lib.wire.amqp10_links import ACCEPTED, FROM_FIRST, MODIFIED, REJECTED, RELEASED, Connection, Ended, by_symbol, message, typed

pytestmark = [pytest.mark.own, pytest.mark.slow]
SCHEMA = {"format": "JSON", "compatibility": "NONE", "versions": [{"text": '{"type": "object", "required": ["cents"]}'}]}


@pytest.fixture(scope="class")
def secured():
    with targets.with_tls() as started:
        yield started


@pytest.fixture
def user(secured):
    return secured.new_user()


@pytest.fixture
def log_in():
    with contextlib.ExitStack() as stack:

        def log_in(target, user, broker=0, has_tls=True):
            connection = Connection(target.port("amqps", broker), target.cluster.tls) if has_tls else Connection(target.port("amqp", broker))
            stack.callback(connection.drop)
            assert connection.log_in(user, PASSWORD) == 0
            connection.open(None)
            return connection

        yield log_in


@pytest.fixture
def begin(secured, user, log_in):
    return lambda broker=0: log_in(secured, user, broker).session()


def at(queue):
    return f"/queues/{queue}"


def numbered(numbers):
    return [message(b"%d" % number) for number in numbers]


def numbers(deliveries):
    return [int(delivery.body) for delivery in deliveries]


def await_window(session, is_open):
    """Flows that came earlier do not count."""

    def is_reached():
        session.connection.unread[:] = [frame for frame in session.connection.unread if (frame.code, frame.channel, frame.handle) != (FLOW, session.channel, None)]
        session.flow(None, None, None, None, False, True)
        return (session.connection.expect(FLOW, session.channel, where=lambda flow: flow.handle is None).fields[1] > 0) == is_open

    eventually(is_reached)


def consume_beside(work, sender, receiver):
    """Publishes, drains and accepts until `work` has ended. No drain may bring more than its credit, and no accepted message may be lost."""
    session, accepted, seen, counter = receiver.session, set(), set(), itertools.count()

    def drain(credit):
        before = receiver.count
        deliveries = receiver.drain(credit)
        assert len(deliveries) <= credit == receiver.count - before
        for delivery in deliveries:
            session.settle(delivery)
        seen.update(numbers(deliveries))
        return accepted <= seen

    with ThreadPoolExecutor(1) as pool:
        working = pool.submit(work)
        while not working.done():
            sent = {number: sender.send(message(b"%d" % number)) for number in itertools.islice(counter, 5)}
            drain(random.randint(1, 8))
            accepted.update(number for number, delivery_id in sent.items() if sender.session.outcome(delivery_id, sender.handle)[0] == ACCEPTED)
        working.result()
    eventually(lambda: drain(1000))
    assert accepted


class TestFailures:
    @pytest.mark.parametrize("alarm", ["disk", "memory"])
    def test_a_consumer_works_through_an_alarm_and_a_dead_leader(self, secured, begin, alarm):
        queue = secured.new_queue()
        leader = secured.leader(queue)
        publishing = begin(leader + 1)
        consuming = publishing.connection.session()
        sender, receiver = publishing.sender(at(queue)), consuming.receiver(at(queue))
        sender.fill(numbered(range(10)))
        held = receiver.take(3)
        with secured.alarm(alarm, leader + 2):
            await_window(publishing, is_open=False)
            # A transfer may have been under way.
            late = sender.send(message(b"10"))
            with secured.killed(leader):
                consuming.settle(held[0], last=held[-1])
                assert numbers(receiver.take(7)) == list(range(3, 10))
        await_window(publishing, is_open=True)
        assert publishing.outcome(late)[0] == ACCEPTED
        sender.fill(numbered(range(11, 400)))
        assert numbers(receiver.drain()) == list(range(10, 400))

    def test_an_alarm_ends_with_its_broker(self, secured, begin):
        queue = secured.new_queue()
        leader = secured.leader(queue)
        session = begin(leader + 1)
        sender = session.sender(at(queue))
        with secured.alarm("disk", leader):
            await_window(session, is_open=False)
            with secured.killed(leader):
                await_window(session, is_open=True)
                sender.fill(numbered(range(400)))

    def test_a_blocked_client_that_has_gone_gives_its_deliveries_back(self, secured, begin):
        queue, session = secured.new_queue(), begin()
        sender = session.sender(at(queue))
        sender.fill(numbered([0]))
        session.receiver(at(queue)).take(1)
        with secured.alarm("memory", 0):
            await_window(session, is_open=False)
            # The first message passes the bound on old credit, so the second one is not read.
            sender.fill([message(bytes(1_100_000))])
            sender.send(message())
            session.connection.drop()
            receiver = begin(1).receiver(at(queue))
            while receiver.take(1)[0].body != b"0":
                pass

    def test_credit_and_a_drain_outlive_a_conversion_and_the_leader(self, secured, begin):
        queue = secured.new_queue("classic")
        session = begin(1)
        sender, receiver = session.sender(at(queue)), session.receiver(at(queue))
        sender.fill(numbered(range(2)))
        receiver.grant(10)
        held = [receiver.receive(), receiver.receive()]
        secured.millrace("queue", "convert", queue, "--yes")
        again = [receiver.receive(), receiver.receive()]
        assert numbers(again) == [0, 1]
        # The conversion has taken these back, so their rejection must not drop the messages.
        session.settle(held[0], REJECTED, last=held[1])
        with secured.killed(secured.leader(queue) if secured.leader(queue) != 1 else 0):
            sender.fill(numbered(range(2, 20)))
            assert numbers([receiver.receive() for _ in range(6)]) == list(range(2, 8))
            receiver.grant(0, echo=True)
            assert receiver.answer() == ([], {"count": 10, "credit": 0, "available": 12})
            session.settle(again[0], RELEASED, last=again[1])
            assert sorted(numbers(receiver.drain())) == [0, 1, *range(8, 20)]

    @pytest.mark.parametrize("broker", [0, 1])
    def test_drains_are_answered_during_a_conversion_without_one_broker(self, secured, begin, broker):
        queue = secured.new_queue("classic")

        def work():
            secured.millrace("queue", "convert", queue, "--yes", "--no-wait")
            with secured.killed(2):
                pass
            eventually(lambda: secured.api("GET", f"queues/{VHOST}/{queue}")["type"] == "quorum", START_DEADLINE_S)

        consume_beside(work, begin(1).sender(at(queue)), begin(broker).receiver(at(queue)))

    @pytest.mark.parametrize("queue_type", ["quorum", "stream"])
    def test_drains_are_answered_while_the_leader_dies(self, secured, begin, queue_type):
        queue = secured.new_queue(queue_type)
        leader = secured.leader(queue)
        receiver = begin(leader + 1).receiver(at(queue), FROM_FIRST if queue_type == "stream" else None)

        def work():
            with secured.killed(leader):
                eventually(lambda: secured.leader(queue, leader + 1) != leader)

        consume_beside(work, begin(leader + 2).sender(at(queue)), receiver)

    def test_a_withdrawn_right_gives_deliveries_back_while_the_leader_is_dead(self, secured, user, begin, log_in):
        queue, other = secured.new_queue(), secured.new_user()
        leader = secured.leader(queue)
        session = begin(leader + 1)
        session.sender(at(queue)).fill(numbered(range(5)))
        receiver = session.receiver(at(queue))
        receiver.take(3)
        with secured.killed(leader):
            secured.revoke(user, "read", leader + 2)
            assert receiver.ending().what == (END, "amqp:unauthorized-access")
            assert sorted(numbers(log_in(secured, other, leader + 2).session().receiver(at(queue)).take(5))) == list(range(5))

    def test_outcomes_retry_park_and_dead_letter_over_a_dead_leader(self, secured, begin):
        dead = secured.new_queue()
        retries = {"delivery_limit": 1, "delayed_retry_type": "failed", "delayed_retry_min": 200}
        queue = secured.new_queue(group_key="customer", max_parked=10, dead_letter_exchange="", dead_letter_routing_key=dead, **retries)
        leader = secured.leader(queue)
        session = begin(leader + 1)
        sent = [message(b"%d" % number, {"customer": customer}, subject="order") for number, customer in enumerate("aabb")]
        session.sender(at(queue)).fill(sent)
        receiver = session.receiver(at(queue))
        first, third = receiver.take(2)
        assert numbers([first, third]) == [0, 2]
        session.settle(first, MODIFIED, True, False, by_symbol({"x-attempt": "one"}))
        with secured.killed(leader):
            (retried,) = receiver.take(1)
            assert (retried.body, retried["delivery-count"], retried["annotation:x-attempt"]) == (b"0", 1, "one")
            session.settle(retried, MODIFIED, True, False, by_symbol({"x-attempt": "two"}))
            session.settle(third, MODIFIED, False, True, by_symbol({"x-attempt": "never"}))
            assert receiver.drain() == []
            secured.millrace("queue", "skip", queue, "--key", "a", "--yes", broker=leader + 1)
            (letter,) = session.receiver(at(dead)).take(1)
            assert (bare(letter.encoded), letter["annotation:x-attempt"], letter["annotation:x-first-death-reason"]) == (bare(sent[0]), "two", "delivery_limit")
            secured.millrace("queue", "release", queue, "--key", "b", broker=leader + 1)
            assert {delivery.body: delivery["annotation:x-attempt"] for delivery in receiver.take(2)} == {b"1": None, b"2": "never"}

    def test_a_release_is_no_failure_although_nacks_count(self, secured, begin):
        queue, session = secured.new_queue(nack_counts=True, delivery_limit=1), begin()
        session.sender(at(queue)).fill(numbered([0]))
        receiver = session.receiver(at(queue))
        for outcome in [[RELEASED], [MODIFIED, False], [RELEASED]]:
            (delivery,) = receiver.drain()
            assert not delivery["delivery-count"]
            session.settle(delivery, *outcome)

    def test_a_ledger_names_the_intent_and_the_reason_beside_the_bare_message(self, secured, begin):
        queue = secured.new_queue()
        secured.put(f"contracts/{queue}", {"queues": [queue], "consumers": [{"name": queue, "accepts": [1], "queue": queue, "external": True}]})
        leader = secured.leader(queue)
        session = begin(leader + 1)
        sender = session.sender(at(queue))
        eventually(lambda: sender.publish(message(b"no event"))[0] == REJECTED)
        forged = section(ANNOTATIONS, {"x-millrace-intent": typed("forged")}) + section(DATA, typed(event(1)))
        sender.fill([forged, message(event(1)), message(event(2, version=2))])
        with pytest.raises(Ended, match="sender settle mode unsettled"):
            session.receiver(at(queue), settled=True)
        receiver = session.receiver(at(queue))
        (delivery,) = receiver.drain()
        assert bare(delivery.encoded) == bare(forged)
        assert delivery["annotation:x-millrace-intent"] not in (None, "forged")
        with secured.killed(leader):
            session.settle(delivery)
            sender.fill([message(event(1))])
            assert receiver.drain() == []
            refused = session.receiver(at(f"{queue}@1.refused"))
            while (kept := refused.take(1)[0]).body != event(2, version=2):
                pass
            assert kept["annotation:x-millrace-outcome"] == "contract-update-required"
            assert kept["annotation:x-millrace-reason"] and kept["annotation:x-millrace-refused-at"]

    def test_a_broker_without_a_majority_does_not_call_a_schema_unknown(self, secured, user, log_in):
        queue = secured.new_queue("classic", schema_check="payload")
        secured.put(f"schemas/{queue}-value", SCHEMA)
        with_tls, sender = log_in(secured, user), log_in(secured, user, has_tls=False).session().sender(at(queue))

        def condition():
            code, (error,) = sender.publish(message(b"\0\0\0\x7f\x7f{}"))
            assert code == REJECTED
            return error[1][0]

        assert condition() == "amqp:precondition-failed"
        with secured.killed(1, 2):
            eventually(lambda: condition() == "amqp:internal-error")
            with_tls.send_body(0, b"")
            assert "cut off" in with_tls.ending().description


class TestMoves:
    def test_drains_are_answered_while_a_queue_moves_and_is_converted(self, secured, begin):
        queue = secured.new_queue("classic")
        waiting = secured.new_queue("classic")
        idle = begin(1).receiver(at(waiting))
        idle.grant(3)

        def work():
            secured.millrace("cluster", "cordon", "0")
            eventually(lambda: secured.leader(queue) != 0 and secured.leader(waiting) != 0, START_DEADLINE_S)
            secured.millrace("cluster", "uncordon", "0")
            secured.millrace("queue", "convert", queue, "--yes")

        consume_beside(work, begin(1).sender(at(queue)), begin(0).receiver(at(queue)))
        with secured.killed(0):
            begin(2).sender(at(waiting)).fill(numbered(range(5)))
            assert numbers([idle.receive() for _ in range(3)]) == [0, 1, 2]
            idle.grant(0, echo=True)
            assert idle.answer() == ([], {"count": 3, "credit": 0, "available": 2})


def originals():
    """The properties of AMQP 0-9-1 cannot hold these."""
    head = section(HEADER, {"durable": typed(True)}) + section(PROPERTIES, {"subject": typed("order"), "message-id": ("ulong", 7), "group-sequence": typed(3)})
    head += section(APPLICATION_PROPERTIES, {"at": ("timestamp", 1234), "CC": typed("me")})
    return [head + body for body in (section(DATA, typed(b"a")) + section(DATA, typed(b"b")), section(VALUE, typed({"k": 1})), section(SEQUENCE, typed([1, "two"])))]


def test_a_standby_and_a_restored_queue_have_the_originals_and_the_annotations(tmp_path, log_in):
    def check(session, queues, suffix=""):
        for kind, queue in queues.items():
            receiver = session.receiver(at(queue + suffix), FROM_FIRST if kind == "stream" else None)
            deliveries = receiver.take(3)
            assert sorted(bare(delivery.encoded) for delivery in deliveries) == sorted(map(bare, originals())), kind
            assert [delivery["annotation:x-note"] for delivery in deliveries].count("kept") == (kind == "quorum")

    with targets.with_standby(tmp_path) as (primary, standby):
        user = primary.new_user()
        queues = {kind: primary.new_queue(kind) for kind in ("classic", "quorum", "stream")}
        session = log_in(primary, user).session()
        for queue in queues.values():
            session.sender(at(queue)).fill(originals())
        receiver = session.receiver(at(queues["quorum"]))
        session.settle(receiver.take(1)[0], MODIFIED, True, False, by_symbol({"x-note": "kept"}))
        assert len(receiver.drain()) == 3
        primary.millrace("backup", "create", "point", "--wait")
        for queue in queues.values():
            primary.millrace("restore", "queue", queue, "--as", f"{queue}-restored", "--backup", "point")
        check(log_in(primary, user).session(), queues, "-restored")

        busy, accepted = primary.new_queue(), []
        sender = session.sender(at(busy))
        with ThreadPoolExecutor(1) as pool:
            handing_over = pool.submit(primary.millrace, "restore", "hand-over")
            with pytest.raises(Ended) as ended:
                for number in itertools.count():
                    if sender.publish(message(b"%d" % number))[0] == ACCEPTED:
                        accepted.append(number)
            assert ended.value.what[0] == CLOSE
            handing_over.result()
        standby.millrace("restore", "promote")
        session = eventually(lambda: log_in(standby, user), START_DEADLINE_S).session()
        check(session, queues)
        assert numbers(session.receiver(at(busy)).take(len(accepted))) == accepted
