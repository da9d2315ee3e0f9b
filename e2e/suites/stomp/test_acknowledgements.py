"""ACK, NACK, receipts and transactions."""

import pytest
from lib.wire.stomp import encode

differs = pytest.mark.differs


def fill(client, queue, count, **headers):
    for number in range(count):
        client.ask("SEND", b"%d" % number, destination=queue, **headers)


def rest(connect, queue):
    """The bodies in the queue. A last message marks their end."""
    reader = connect()
    reader.ask("SEND", b"end", destination=f"/amq{queue}")
    reader.ask("SUBSCRIBE", id=1, destination=f"/amq{queue}")
    return list(iter(lambda: reader.message().body, b"end"))


@pytest.mark.parametrize(("version", "named", "shown"), [("1.0", "message_id", "message-id"), ("1.1", "message_id", "message-id"), ("1.2", "id", "ack")])
@pytest.mark.parametrize(("mode", "left"), [("client", [b"2"]), ("client-individual", [b"0", b"2"])])
def test_what_is_not_acknowledged_comes_back(connect, queue, version, named, shown, mode, left):
    client = connect(accept_version=version)
    fill(client, queue, 3)
    client.ask("SUBSCRIBE", id=1, destination=queue, ack=mode)
    messages = [client.message() for _ in range(3)]
    client.ask("ACK", **{named: messages[1][shown]})
    client.ask("DISCONNECT")
    assert rest(connect, queue) == left


def test_automatic_acknowledgement_leaves_nothing(connect, client, queue):
    fill(client, queue, 3)
    client.ask("SUBSCRIBE", id=1, destination=queue)
    client.bodies(3)
    client.ask("DISCONNECT")
    assert rest(connect, queue) == []


@differs("a cumulative ACK covers all subscriptions of the connection")
def test_a_cumulative_ack_covers_one_subscription(connect, client, queue):
    for each in queue, queue + "b":
        fill(client, each, 1)
        client.ask("SUBSCRIBE", id=each, destination=each, ack="client")
        last = client.message()
    client.ask("ACK", id=last["ack"])
    client.ask("DISCONNECT")
    assert (rest(connect, queue), rest(connect, queue + "b")) == ([b"0"], [])


@differs("the session in the id is ignored, so another message is acknowledged")
def test_an_id_of_another_connection_acknowledges_nothing(connect, queue):
    fill(connect(), queue, 2)
    first, second = connect(), connect()
    for client in first, second:
        client.ask("SUBSCRIBE", id=1, destination=queue, ack="client", prefetch_count=1)
    second.message()
    second.send("ACK", id=first.message()["ack"], receipt="r")
    assert second.error() == ("Message not found", "unknown delivery tag 1\n")


@differs("the error is 'Subscription not found'")
def test_a_delivery_outlives_its_subscription(connect, client, queue):
    fill(client, queue, 1)
    client.ask("SUBSCRIBE", id=1, destination=queue, ack="client")
    message = client.message()
    client.ask("UNSUBSCRIBE", id=1)
    client.ask("ACK", id=message["ack"])
    client.ask("DISCONNECT")
    assert rest(connect, queue) == []


@pytest.mark.parametrize("kind", ["classic", "quorum"])
def test_a_nack_requeues_or_dead_letters(client, name, queue, kind):
    client.ask("SUBSCRIBE", id="dead", destination=f"/exchange/amq.direct/{name}")
    client.ask("SUBSCRIBE", id="work", destination=queue, ack="client-individual", prefetch_count=1, x_queue_type=kind, x_dead_letter_exchange="amq.direct")
    fill(client, queue, 1)
    client.ask("NACK", id=client.message()["ack"])
    again = client.message()
    assert (again["subscription"], again["redelivered"]) == ("work", "true")
    client.ask("NACK", id=again["ack"], requeue="false")
    dead = client.message()
    assert (dead["subscription"], dead.body, dead["x-first-death-reason"]) == ("dead", b"0", "rejected")


def test_prefetch_bounds_the_unacknowledged(connect, client, queue):
    fill(client, queue, 4)
    client.ask("SUBSCRIBE", id=1, destination=queue, ack="client-individual", prefetch_count=2)
    first, _ = client.message(), client.message()
    client.ask("ACK", id=first["ack"])
    assert client.bodies(1) == [b"2"]
    assert rest(connect, queue) == [b"3"]


@differs("the deliveries under way are dropped", always=False)
def test_an_unsubscribe_under_load_loses_nothing(connect, client, queue):
    client.socket.sendall(b"".join(encode("SEND", b"%d" % number + b"." * 500, destination=queue) for number in range(3000)))
    client.ask("SEND", b"3000", destination=queue)
    client.socket.sendall(encode("SUBSCRIBE", id=1, destination=queue) + encode("UNSUBSCRIBE", id=1, receipt="u"))
    assert client.reply().command == "RECEIPT"
    bodies = [message.body for message in client.messages] + rest(connect, queue)
    assert [int(body.strip(b".")) for body in bodies] == list(range(3001))


@differs("only the receipts of SEND keep their order")
def test_receipts_keep_the_order_of_their_frames(client, queue):
    sends = [encode("SEND", destination=queue, x_queue_type="quorum", persistent="true", receipt=0), encode("SEND", destination="/topic/none", receipt=1)]
    client.socket.sendall(b"".join([*sends, encode("BEGIN", transaction="t", receipt=2), encode("DISCONNECT", receipt=3)]))
    assert [client.reply()["receipt-id"] for _ in range(4)] == ["0", "1", "2", "3"]
    client.assert_closed()


@pytest.fixture
def full(target, name, queue):
    target.declare(name + "full", None, {"x-max-length": 0, "x-overflow": "reject-publish"})
    return f"/amq{queue}full"


@differs("a refused message gets no answer")
def test_a_refused_message_gets_an_error_for_its_receipt(client, full):
    client.socket.sendall(encode("SEND", destination=full, receipt="refused") + encode("BEGIN", transaction="t", receipt="later"))
    error = client.reply()
    assert (error.command, error["message"], error["receipt-id"]) == ("ERROR", "Message refused", "refused")
    client.assert_closed()


def test_only_a_committed_transaction_takes_effect(connect, client, queue):
    fill(client, queue, 3)
    client.ask("SUBSCRIBE", id=1, destination=queue, ack="client-individual", prefetch_count=3)
    for transaction in "committed", "aborted", "open":
        client.ask("BEGIN", transaction=transaction)
        client.send("SEND", transaction.encode(), destination=queue + "out", transaction=transaction)
        client.ask("ACK", id=client.message()["ack"], transaction=transaction)
    client.ask("SEND", b"before", destination=queue + "out")
    client.ask("ABORT", transaction="aborted")
    client.ask("COMMIT", transaction="committed")
    client.ask("DISCONNECT")
    assert (rest(connect, queue), rest(connect, queue + "out")) == ([b"1", b"2"], [b"before", b"committed"])


@differs("the receipt of COMMIT does not wait for the confirms")
def test_the_receipt_of_a_commit_follows_those_of_its_messages(client, queue):
    client.send("BEGIN", transaction="t")
    client.send("SEND", destination=queue, x_queue_type="quorum", transaction="t", receipt="send")
    client.send("COMMIT", transaction="t", receipt="commit")
    assert [client.reply()["receipt-id"] for _ in range(2)] == ["send", "commit"]


@differs("the actions of a transaction are carried out one by one")
@pytest.mark.parametrize("fault", ["/exchange/none", "/invalid/destination", "full queue"])
def test_a_failed_commit_acknowledges_nothing(connect, client, queue, full, fault):
    fill(client, queue, 1)
    client.ask("SUBSCRIBE", id=1, destination=queue, ack="client")
    client.send("BEGIN", transaction="t")
    client.send("ACK", id=client.message()["ack"], transaction="t")
    send = encode("SEND", destination=full if fault == "full queue" else fault, transaction="t")
    client.socket.sendall(send + encode("COMMIT", transaction="t", receipt="commit"))
    client.error()
    client.assert_closed()
    assert rest(connect, queue) == [b"0"]


@pytest.mark.own
@pytest.mark.slow
def test_a_receipt_outlives_the_broker_that_gave_it(target, connect, queue):
    fill(connect(1), queue, 20, x_queue_type="quorum", persistent="true")
    with target.killed(1):
        assert rest(connect, queue) == [b"%d" % number for number in range(20)]


@pytest.mark.own
@pytest.mark.slow
def test_a_frozen_subscriber_gives_its_messages_back(connect, client, queue):
    for _ in range(2):
        client.ask("SEND", b"." * (12 << 20), destination=queue)
    frozen = connect(heart_beat="1000,0")
    frozen.send("SUBSCRIBE", id=1, destination=queue, ack="client")
    assert frozen.input.readline() == b"MESSAGE\n"
    client.ask("SUBSCRIBE", id=1, destination=queue, ack="client")
    while client.message()["redelivered"] != "true":
        pass
