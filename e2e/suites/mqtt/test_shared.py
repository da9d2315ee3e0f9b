"""Shared subscriptions. Mosquitto is the reference."""

import pytest
from lib.wait import eventually
from lib.wire import packets
from lib.wire.packets import PUBLISH


def collect(members, count):
    """The payloads of each member, once all together have that many."""
    found = [[] for _ in members]

    def poll():
        for member, payloads in zip(members, found, strict=True):
            member.ping()
            while any(packet.kind == PUBLISH for packet in member.unread):
                payloads.append(member.message().payload)
        return sum(map(len, found)) >= count

    eventually(poll)
    return found


@pytest.mark.parametrize("qos", [0, 1, 2])
@pytest.mark.parametrize("version", [4, 5])
def test_the_members_share_the_messages(connect, topic, name, version, qos):
    members = [connect(version=version, broker=broker).subscribe(f"$share/{name}/{topic}/+", qos) for broker in range(2)]
    publisher, sent = connect(), [b"%02d" % n for n in range(30)]
    for payload in sent:
        publisher.publish(f"{topic}/a", payload, max(qos, 1))
    first, second = collect(members, len(sent))
    assert sorted(first + second) == sent
    assert first and second


def test_each_group_and_each_plain_subscriber_gets_a_copy(connect, topic, name):
    filters = [f"$share/{name}/{topic}/a", f"$share/{name}/{topic}/+", f"$share/other{name}/{topic}/a", f"{topic}/a"]
    subscribers = [connect().subscribe(filter, subscription_ids=[id]) for id, filter in enumerate(filters, 1)]
    connect().publish(f"{topic}/a")
    messages = [subscriber.message() for subscriber in subscribers]
    assert [(m.topic, m.properties) for m in messages] == [(f"{topic}/a", {"subscription_ids": [id]}) for id in (1, 2, 3, 4)]


def test_a_client_gets_its_shared_and_its_plain_copy(connect, topic, name):
    client = connect().subscribe(f"$share/{name}/{topic}").subscribe(topic)
    connect().publish(topic)
    assert client.payloads(2) == [b"x", b"x"]


@pytest.mark.parametrize("leaves", ["unsubscribes", "disconnects"])
def test_the_last_member_gets_everything(connect, topic, name, leaves):
    filter = f"$share/{name}/{topic}"
    leaving, staying = connect().subscribe(filter), connect().subscribe(filter)
    if leaves == "unsubscribes":
        assert leaving.unsubscribe(filter) == [0]
    else:
        leaving.disconnect()
    publisher, sent = connect(), [b"%d" % n for n in range(6)]
    for payload in sent:
        publisher.publish(topic, payload)
    assert sorted(staying.payloads(len(sent))) == sent


def test_a_lasting_member_gets_what_came_while_it_was_away(connect, resume, topic, name):
    resume().subscribe(f"$share/{name}/{topic}").disconnect()
    connect().publish(topic, b"while away")
    assert resume().message().payload == b"while away"


def test_a_shared_subscription_gets_no_retained_message(connect, topic, name):
    publisher = connect()
    publisher.publish(topic, retain=True)
    member = connect().subscribe(f"$share/{name}/{topic}")
    publisher.publish(topic, b"end")
    assert member.until(b"end") == []


def test_no_local_is_a_protocol_error_in_a_shared_subscription(connect, topic, name):
    client = connect()
    client.send(packets.subscribe(5, 1, [(f"$share/{name}/{topic}", 0x05)]))
    assert client.ending() == 0x82


@pytest.mark.only("millrace")
def test_another_member_gets_what_a_lost_member_has_not_acknowledged(connect, topic, name):
    lost = connect().subscribe(f"$share/{name}/{topic}")
    connect().publish(topic)
    lost.expect(PUBLISH)
    heir = connect().subscribe(f"$share/{name}/{topic}")
    lost.drop()
    assert heir.message().payload == b"x"


@pytest.mark.only("millrace", "mosquitto")
@pytest.mark.parametrize("has_rival", [True, False])
def test_a_lasting_member_completes_its_exchange_of_qos_2(connect, resume, topic, name, has_rival):
    filter, publisher = f"$share/{name}/{topic}", connect()
    first = resume().subscribe(filter, 2, subscription_ids=[4])
    publisher.publish(topic, b"once", 2, content_type="text/plain")
    sent = first.expect(PUBLISH)
    rival = connect(broker=1).subscribe(filter, 2) if has_rival else None
    first.drop()
    second = resume(broker=2)
    resent = second.message()
    assert (resent.payload, resent.id, resent.dup) == (b"once", sent.id, True)
    assert resent.properties["content_type"] == "text/plain"
    if rival:
        assert second.unsubscribe(filter) == [0]
    publisher.publish(topic, b"end", 2)
    assert (rival or second).until(b"end") == []
    second.ping()
    assert second.unread == []
