"""Alarms, checks, ledgers, conversions and a standby, on brokers with TLS and users. Most cases have two failures at once."""

import contextlib
import itertools
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest
from lib import targets
from lib.clients import event
from lib.cluster import PASSWORD
from lib.wait import START_DEADLINE_S, eventually
from lib.wire.stomp import Raw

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
            client = Raw(target.port("stomps", broker), target.cluster.tls) if has_tls else Raw(target.port("stomp", broker))
            stack.callback(client.close)
            assert client.log_in(login=user, passcode=PASSWORD).command == "CONNECTED"
            return client

        yield log_in


def send(client, queue, body, **headers):
    client.ask("SEND", body, destination=f"/amq/queue/{queue}", persistent="true", content_length=len(body), **headers)


def subscribe(client, queue, **headers):
    client.ask("SUBSCRIBE", destination=f"/amq/queue/{queue}", id=queue, ack="client-individual", **headers)
    return client


def forward(client, delivery, queue):
    """Sends all of a transaction but its COMMIT."""
    client.send("BEGIN", transaction="t")
    client.send("SEND", delivery.body, destination=f"/amq/queue/{queue}", persistent="true", content_length=len(delivery.body), transaction="t")
    client.ask("ACK", id=delivery["ack"], transaction="t")


def contents(client, queue):
    """The bodies that are ready now."""
    send(subscribe(client, queue), queue, end := event("end"))
    return list(iter(lambda: client.message().body, end))


def is_blocked(target, client, broker, receipt=None):
    """Only a SEND blocks a connection."""
    client.send("SEND", destination="/amq/queue/none", receipt=receipt)
    return (client.socket.getsockname()[1], "blocked") in [(shown["peer_port"], shown["state"]) for shown in target.api("GET", "connections", broker=broker)]


class TestFailures:
    @pytest.mark.parametrize("right", ["read", "write"])
    def test_a_commit_loses_nothing_when_the_leader_dies_and_a_right_goes(self, secured, user, log_in, right):
        source, sink, other = secured.new_queue("classic"), secured.new_queue(), secured.new_user()
        leader = secured.leader(sink)
        if leader == 0:
            source = secured.new_queue()
        client = subscribe(log_in(secured, user, leader + 1), source)
        send(client, source, b"work")
        forward(client, client.message(), sink)
        secured.cluster.brokers[leader].process.send_signal(signal.SIGSTOP)
        client.send("COMMIT", transaction="t", receipt="commit")
        with secured.killed(leader):
            secured.revoke(user, right, leader + 2)
            client.send("SEND", b"denied", destination=f"/amq/queue/{sink}" if right == "write" else "/nowhere/")
            replies = []
            while (reply := client.reply()).headers.get("message") != "access_refused":
                replies.append(reply.headers.get("receipt-id"))
            forwarded, left = (contents(log_in(secured, other, leader + 2), queue) for queue in (sink, source))
        if "commit" in replies:
            assert (forwarded, left) == ([b"work"], [])
        assert set(forwarded + left) == {b"work"}

    def test_receipts_keep_their_order_over_a_dead_leader_and_a_deleted_user(self, secured, user, log_in):
        queue, other = secured.new_queue(), secured.new_user()
        leader = secured.leader(queue)
        client, receipts = log_in(secured, user, leader + 1), []

        def fail():
            secured.cluster.kill(leader)
            eventually(lambda: secured.api("DELETE", f"users/{user}", broker=leader + 2) is None)

        with ThreadPoolExecutor(1) as pool, contextlib.ExitStack() as stack:
            stack.callback(secured.cluster.start, leader)
            failing = pool.submit(fail)
            for number in itertools.count():
                client.send("SEND", b"%d" % number, destination=f"/amq/queue/{queue}", receipt=number)
                if number >= 20:
                    if (reply := client.reply()).command == "ERROR":
                        break
                    receipts.append(int(reply["receipt-id"]))
            failing.result()
            assert (b"is deleted" in reply.body, receipts) == (True, list(range(len(receipts)))), reply
            assert set(receipts) <= set(map(int, contents(log_in(secured, other, leader + 2), queue)))

    @pytest.mark.parametrize("alarm", ["disk", "memory"])
    def test_an_alarm_and_a_dead_leader_hold_a_publisher_and_no_consumer(self, secured, user, log_in, alarm):
        source, sink = secured.new_queue(), secured.new_queue()
        leader = secured.leader(source)
        publisher, consumer, forwarder = (log_in(secured, user, leader + 1) for _ in range(3))
        for number in range(4):
            send(publisher, source, b"%d" % number)
        forward(forwarder, subscribe(forwarder, source, prefetch_count=1).message(), sink)
        forwarder.ask("UNSUBSCRIBE", id=source)
        probes = itertools.count()
        with secured.alarm(alarm, leader + 2):
            eventually(lambda: is_blocked(secured, publisher, leader + 1, next(probes)))
            forwarder.send("COMMIT", transaction="t", receipt="commit")
            with secured.killed(leader):
                subscribe(consumer, source, prefetch_count=1)
                for number in range(1, 4):
                    assert (delivery := consumer.message()).body == b"%d" % number
                    consumer.ask("ACK", id=delivery["ack"])
                consumer.ask("DISCONNECT")
        count = next(probes)
        assert [int(publisher.reply()["receipt-id"]) for _ in range(count)] == list(range(count))
        assert forwarder.reply()["receipt-id"] == "commit"
        assert (contents(forwarder, sink), contents(publisher, source)) == ([b"0"], [])

    def test_a_blocked_client_that_has_gone_gives_its_messages_back(self, secured, user, log_in):
        queue = secured.new_queue()
        client = subscribe(log_in(secured, user), queue)
        send(client, queue, b"work")
        client.message()
        with secured.alarm("disk", 0):
            eventually(lambda: is_blocked(secured, client, 0))
            client.close()
            assert subscribe(log_in(secured, user, 1), queue).message().body == b"work"

    def test_a_failed_check_commits_nothing(self, secured, user, log_in):
        source, plain, checked = secured.new_queue(), secured.new_queue(), secured.new_queue(schema_check="payload")
        frame = b"\0" + secured.put(f"schemas/{checked}-value", SCHEMA)["object"]["versions"][0]["id"].to_bytes(4, "big")
        client = subscribe(log_in(secured, user), source)
        send(client, checked, frame + b'{"cents": 1}')
        send(client, source, b"work")
        forward(client, client.message(), plain)
        send_bad = {"destination": f"/amq/queue/{checked}", "content_length": len(frame) + 2, "transaction": "t"}
        client.send("SEND", frame + b"{}", **send_bad)
        client.send("COMMIT", transaction="t")
        code, text = client.error()
        assert (code, "invalid-payload" in text) == ("precondition_failed", True)
        client.assert_closed()
        assert contents(log_in(secured, user), plain) == []
        assert subscribe(log_in(secured, user), source).message().body == b"work"

    def test_a_ledger_drops_the_copies_of_a_committed_event_over_a_dead_leader(self, secured, user, log_in):
        queue, sink = secured.new_queue(), secured.new_queue()
        secured.put(f"contracts/{queue}", {"queues": [queue], "consumers": [{"name": queue, "accepts": [1], "queue": queue, "external": True}]})
        leader = secured.leader(queue)

        def refusal(command, **headers):
            client = log_in(secured, user, leader + 1)
            client.send(command, destination=f"/amq/queue/{queue}", receipt="r", **headers)
            return client.reply().body.decode()

        eventually(lambda: "malformed-envelope" in refusal("SEND"))
        assert "ack:client-individual" in refusal("SUBSCRIBE", id="auto")
        client = subscribe(log_in(secured, user, leader + 1), queue)
        cloud_event = {"ce_specversion": "1.0", "ce_id": 1, "ce_source": "shop", "ce_type": "paid", "ce_subject": "order", "ce_time": "now", "ce_schemaversion": 1}
        send(client, queue, b"{}", millrace_intent="forged", **cloud_event)
        assert (delivery := client.message())["millrace-intent"] != "forged"
        forward(client, delivery, sink)
        with secured.killed(leader):
            client.ask("COMMIT", transaction="t")
            for body in event(1), event(2, version=2), event(3):
                send(client, queue, body)
            assert client.message().body == event(3)
            subscribe(client, f"{queue}@1.refused")
            while (kept := client.message()).body != event(2, version=2):
                pass
            assert kept["millrace-outcome"] == "contract-update-required"

    def test_a_commit_fails_for_a_delivery_that_a_conversion_has_taken_back(self, secured, user, log_in):
        source, sink = secured.new_queue("classic"), secured.new_queue()
        client = subscribe(log_in(secured, user, 1), source)
        send(client, source, b"work")
        forward(client, client.message(), sink)
        secured.millrace("queue", "convert", source, "--yes")
        assert client.message()["redelivered"] == "true"
        with secured.killed(0):
            client.send("COMMIT", transaction="t")
            assert "conversion" in client.error()[1]
            assert contents(log_in(secured, user, 2), sink) == []
            assert subscribe(log_in(secured, user, 2), source).message().body == b"work"

    def test_a_broker_without_a_majority_does_not_call_a_schema_unknown(self, secured, user, log_in):
        queue = secured.new_queue("classic", schema_check="payload")
        secured.put(f"schemas/{queue}-value", SCHEMA)

        def refusal():
            client = log_in(secured, user, has_tls=False)
            client.send("SEND", b"\0\0\0\x7f\x7f{}", destination=f"/amq/queue/{queue}", content_length=7, receipt="r")
            return client.error()[0]

        assert refusal() == "precondition_failed"
        with secured.killed(1, 2):
            eventually(lambda: refusal() == "Message refused")


def test_a_standby_has_each_commit_that_got_its_receipt(tmp_path, log_in):
    with targets.with_standby(tmp_path) as (primary, standby):
        user, source, sink, committed = primary.new_user(), primary.new_queue(), primary.new_queue("classic"), []
        lasting = {"destination": "/topic/news", "id": "0", "durable": "true", "auto_delete": "false", "ack": "client"}
        subscriber, client = log_in(primary, user), subscribe(log_in(primary, user), source)
        subscriber.ask("SUBSCRIBE", **lasting)
        client.ask("SEND", b"news", destination="/topic/news", persistent="true")
        with ThreadPoolExecutor(1) as pool:
            handing_over = pool.submit(primary.millrace, "restore", "hand-over")
            with pytest.raises(AssertionError, match="connection_forced"):
                for number in itertools.count():
                    send(client, source, b"%d" % number)
                    forward(client, client.message(), sink)
                    client.ask("COMMIT", transaction="t")
                    committed.append(b"%d" % number)
            handing_over.result()
        standby.millrace("restore", "promote")
        subscriber = eventually(lambda: log_in(standby, user), START_DEADLINE_S)
        subscriber.ask("SUBSCRIBE", **lasting)
        assert subscriber.message().body == b"news"
        assert contents(log_in(standby, user), sink)[: len(committed)] == committed
        assert not set(contents(log_in(standby, user), source)) & set(committed)
