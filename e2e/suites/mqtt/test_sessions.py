"""Lasting sessions, resends, and QoS 2 in both directions."""

import time

import pytest
from lib.wire import packets
from lib.wire.packets import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL

versions = pytest.mark.parametrize("version", [4, 5])


@versions
def test_a_session_keeps_its_subscriptions_and_messages(connect, resume, topic, version):
    first = resume(version)
    assert not first.connack.session_present
    first.subscribe(f"{topic}/#").disconnect()
    publisher, sent = connect(), [b"%d" % n for n in range(30)]
    for payload in sent:
        publisher.publish(f"{topic}/a", payload)
    second = resume(version)
    assert second.connack.session_present
    messages = [second.message() for _ in sent]
    assert [(m.payload, m.dup) for m in messages] == [(payload, False) for payload in sent]
    publisher.publish(f"{topic}/b", b"end")
    assert second.until(b"end") == []


def test_a_session_without_subscriptions_is_present(resume):
    resume().disconnect()
    assert resume().connack.session_present


def test_a_session_keeps_the_options_of_its_subscriptions(connect, resume, topic):
    resume().subscribe(f"{topic}/a", 0, subscription_ids=[5]).subscribe(f"{topic}/b", 1, 0x04).disconnect()
    again = resume()
    again.publish(f"{topic}/b", b"own")
    connect().publish(f"{topic}/b", b"end")
    assert again.until(b"end") == []
    connect().publish(f"{topic}/a")
    message = again.message()
    assert (message.qos, message.properties) == (0, {"subscription_ids": [5]})


def test_a_session_remembers_an_unsubscribe(connect, resume, topic):
    first = resume().subscribe(f"{topic}/a").subscribe(f"{topic}/b")
    first.unsubscribe(f"{topic}/a")
    first.disconnect()
    publisher = connect()
    publisher.publish(f"{topic}/a")
    publisher.publish(f"{topic}/b", b"end")
    assert resume().until(b"end") == []


@versions
def test_a_clean_start_discards_the_session(connect, resume, topic, name, version):
    resume(version).subscribe(f"{topic}/old").disconnect()
    publisher = connect()
    publisher.publish(f"{topic}/old")
    clean = connect(name, version)
    assert not clean.connack.session_present
    clean.subscribe(f"{topic}/new")
    publisher.publish(f"{topic}/old")
    publisher.publish(f"{topic}/new", b"end")
    assert clean.until(b"end") == []
    clean.disconnect()
    assert not resume(version).connack.session_present


def test_a_session_without_an_expiry_ends_with_its_connection(resume, topic):
    resume(session_expiry=0).subscribe(topic).disconnect()
    assert not resume().connack.session_present


def test_disconnect_can_end_a_session(resume, topic):
    resume().subscribe(topic).disconnect(session_expiry=0)
    assert not resume().connack.session_present


def test_disconnect_cannot_make_a_session_last(connect):
    client = connect()
    client.send(packets.frame(packets.DISCONNECT, 0, b"\x00" + packets.encode_properties(5, {"session_expiry": 60})))
    assert client.ending() == 0x82


@pytest.mark.slow
def test_a_session_expires_only_while_it_is_away(connect, topic):
    expiries = {"expires": 1, "is-shortened": 300, "is-extended": 2, "is-connected": 1}
    clients = {role: connect(topic + role, session_expiry=expiry).subscribe(topic) for role, expiry in expiries.items()}
    clients["expires"].disconnect()
    clients["is-shortened"].disconnect(session_expiry=1)
    clients["is-extended"].disconnect(session_expiry=300)
    # A look at a session would renew it.
    time.sleep(4)
    connect().publish(topic)
    assert clients.pop("is-connected").message().topic == topic
    present = {role: connect(topic + role, clean=False).connack.session_present for role in clients}
    assert present == {"expires": False, "is-shortened": False, "is-extended": True}


@pytest.mark.parametrize("leaves", ["dropped", "taken-over"])
@versions
def test_unacknowledged_messages_are_resent_with_their_ids(connect, resume, topic, version, leaves):
    first, publisher = resume(version).subscribe(topic), connect()
    for n in range(5):
        publisher.publish(topic, b"%d" % n)
    sent = [first.expect(PUBLISH) for _ in range(5)]
    first.acknowledge(sent[0])
    first.acknowledge(sent[1])
    first.ping()
    if leaves == "dropped":
        first.drop()
    second = resume(version)
    resent = [second.message() for _ in range(3)]
    assert [(m.payload, m.id, m.dup) for m in resent] == [(m.payload, m.id, True) for m in sent[2:]]
    publisher.publish(topic, b"end")
    assert second.until(b"end") == []


def test_acknowledgements_may_come_in_any_order(connect, resume, topic):
    first, publisher = resume().subscribe(topic), connect()
    for n in range(3):
        publisher.publish(topic, b"%d" % n)
    sent = [first.expect(PUBLISH) for _ in range(3)]
    first.acknowledge(sent[2])
    first.acknowledge(sent[0])
    first.disconnect()
    publisher.publish(topic, b"end")
    assert [message.payload for message in resume().until(b"end")] == [b"1"]


def test_a_refused_delivery_is_not_resent(connect, resume, topic):
    first, publisher = resume().subscribe(topic), connect()
    publisher.publish(topic)
    first.answer(PUBACK, first.expect(PUBLISH).id, 0x80)
    first.disconnect()
    publisher.publish(topic, b"end")
    assert resume().until(b"end") == []


@pytest.mark.parametrize("reconnects", [False, True])
@versions
def test_a_repeated_qos_2_publish_is_delivered_once(connect, resume, topic, version, reconnects):
    subscriber, publisher = connect().subscribe(topic), resume(version)
    for dup in (False, True):
        publisher.send(packets.publish(version, topic, b"once", 2, 77, dup=dup))
        received = publisher.expect(PUBREC)
        assert (received.id, received.reason) == (77, 0)
        if reconnects:
            publisher.drop()
            publisher = resume(version)
    assert publisher.release(77) == 0
    if reconnects:
        publisher.drop()
        publisher = resume(version)
    # The id is free again.
    publisher.send(packets.publish(version, topic, b"end", 2, 77))
    publisher.expect(PUBREC)
    publisher.release(77)
    assert [message.payload for message in subscriber.until(b"end")] == [b"once"]


def test_a_clean_start_forgets_the_ids_of_qos_2(connect, resume, topic, name):
    subscriber, first = connect().subscribe(topic), resume()
    first.send(packets.publish(5, topic, b"old", 2, 1))
    first.expect(PUBREC)
    connect(name).publish(topic, b"new", 2)
    subscriber.until(b"new")


def test_an_unknown_pubrel_is_completed(connect):
    assert connect().release(9) in (0, 0x92)


@versions
def test_a_qos_2_delivery_resumes_at_each_step(connect, resume, topic, version):
    client, publisher = resume(version).subscribe(topic, 2), connect()
    publisher.publish(topic, b"once", 2)
    sent = client.expect(PUBLISH)
    client.drop()

    client = resume(version)
    resent = client.expect(PUBLISH)
    assert (resent.payload, resent.qos, resent.id, resent.dup) == (b"once", 2, sent.id, True)
    client.answer(PUBREC, sent.id)
    assert client.expect(PUBREL).id == sent.id
    client.drop()

    client = resume(version)
    released = client.expect(PUBLISH, PUBREL)
    assert (released.kind, released.id) == (PUBREL, sent.id)
    client.answer(PUBCOMP, sent.id)
    client.disconnect()

    client = resume(version)
    publisher.publish(topic, b"end", 2)
    last = client.expect(PUBLISH, PUBREL)
    assert (last.kind, last.payload) == (PUBLISH, b"end")


def test_a_refusing_pubrec_ends_the_delivery(connect, resume, topic):
    client, publisher = resume(receive_maximum=1).subscribe(topic, 2), connect()
    publisher.publish(topic, b"refused", 2)
    publisher.publish(topic, b"next", 2)
    client.answer(PUBREC, client.expect(PUBLISH).id, 0x80)
    following = client.expect(PUBLISH, PUBREL)
    assert (following.kind, following.payload) == (PUBLISH, b"next")
