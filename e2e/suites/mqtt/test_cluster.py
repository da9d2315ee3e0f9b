"""Clients on different brokers, and a killed broker."""

import pytest
from lib.wait import START_DEADLINE_S, eventually
from lib.wire import packets
from lib.wire.mqtt import NO_RETAINED
from lib.wire.packets import PUBCOMP, PUBLISH, PUBREC, PUBREL, Will

pytestmark = pytest.mark.only("millrace")


def patiently(attempt):
    """While the cluster replaces a broker, a CONNECT may be refused and a delivery may wait."""
    client = eventually(attempt, START_DEADLINE_S)
    client.socket.settimeout(START_DEADLINE_S)
    return client


@pytest.mark.parametrize(("qos", "expiry"), [(0, 0), (1, 0), (1, 300), (2, 300)])
def test_every_broker_reaches_every_broker(connect, topic, qos, expiry):
    subscribers = [connect(broker=broker, session_expiry=expiry).subscribe(f"{topic}/+", qos) for broker in range(3)]
    for broker in range(3):
        connect(broker=broker).publish(f"{topic}/{broker}", qos=qos)
        assert [subscriber.message().topic for subscriber in subscribers] == [f"{topic}/{broker}"] * 3


def test_an_acknowledged_retained_message_is_on_every_broker(connect, topic):
    for turn in range(6):
        connect(broker=turn).publish(topic, b"%d" % turn, retain=True)
        assert connect(broker=turn + 1).subscribe(topic).message().payload == b"%d" % turn


def test_a_session_follows_its_client_from_broker_to_broker(connect, resume, topic):
    former, publisher = resume().subscribe(topic), connect()
    publisher.publish(topic, b"acknowledged")
    former.message()
    publisher.publish(topic, b"in flight")
    sent = former.expect(PUBLISH)
    for broker in (1, 2, 0):
        client = resume(broker=broker)
        assert client.connack.session_present
        assert former.ending() == 0x8E
        resent = client.expect(PUBLISH)
        assert (resent.payload, resent.id, resent.dup) == (b"in flight", sent.id, True)
        former = client


def test_of_simultaneous_connections_with_one_id_one_stays(dial, target, name):
    clients = [dial(broker=broker) for broker in range(6)]
    for client in clients:
        client.send(packets.connect(5, name, target.mqtt_user, "guest", clean=False, session_expiry=300))

    def is_open(client):
        try:
            client.ping()
        except (AssertionError, ConnectionError):
            return False
        return True

    def is_settled():
        clients[:] = filter(is_open, clients)
        return len(clients) <= 1

    eventually(is_settled)
    assert len(clients) == 1


def test_the_ids_of_qos_2_follow_the_session(connect, resume, topic):
    subscriber = connect().subscribe(topic)
    for broker in range(3):
        publisher = resume(broker=broker)
        publisher.send(packets.publish(5, topic, b"once", 2, 500, dup=broker > 0))
        publisher.expect(PUBREC)
    assert publisher.release(500) == 0
    publisher.publish(topic, b"end", 2)
    assert [message.payload for message in subscriber.until(b"end")] == [b"once"]


def test_a_takeover_on_another_broker_sends_the_will_once(connect, topic, name):
    watcher = connect(broker=2).subscribe(topic)
    connect(name, will=Will(topic))
    connect(name, broker=1, will=Will(topic, b"end")).drop()
    assert sorted(watcher.payloads(2)) == [b"end", b"gone"]
    watcher.publish(topic, b"last")
    assert watcher.until(b"last") == []


@pytest.mark.slow
@pytest.mark.parametrize("victim", [0, 1])
def test_sessions_wills_and_retained_messages_outlive_a_broker(connect, target, topic, victim):
    """Six sessions of each kind, so that the victim is likely to lead the queue or the state of some."""
    survivor, devices = victim + 1, [f"{topic}/{n}" for n in range(6)]

    def lasting(role, broker, **options):
        return connect(role.replace("/", "-"), broker=broker, clean=False, session_expiry=600, **options)

    lasting(f"{topic}/watcher", survivor).subscribe(f"{topic}/+/will").disconnect()
    lasting(f"{topic}/collector", survivor).subscribe(f"{topic}/+/up").disconnect()
    publisher, in_flight, released = connect(broker=victim), {}, {}
    for device in devices:
        client = lasting(device, victim, will=Will(f"{device}/will")).subscribe(f"{device}/down", 2)
        publisher.publish(f"{device}/state", device.encode(), retain=True)
        publisher.publish(f"{device}/down", b"released", 2)
        released[device] = client.expect(PUBLISH).id
        client.answer(PUBREC, released[device])
        client.expect(PUBREL)
        publisher.publish(f"{device}/down", b"in flight")
        in_flight[device] = client.expect(PUBLISH).id
        client.send(packets.publish(5, f"{device}/up", b"once", 2, 500))
        client.expect(PUBREC)

    with target.killed(victim):
        watcher, wills = patiently(lambda: lasting(f"{topic}/watcher", survivor)), set()
        while len(wills) < len(devices):
            wills.add(watcher.message().topic)
        assert wills == {f"{device}/will" for device in devices}

        for device in devices:
            client = patiently(lambda: lasting(device, survivor))  # noqa: B023
            assert client.connack.session_present
            assert client.expect(PUBREL).id == released[device]
            client.answer(PUBCOMP, released[device])
            resent = client.message()
            assert (resent.payload, resent.id, resent.dup) == (b"in flight", in_flight[device], True)
            client.send(packets.publish(5, f"{device}/up", b"once", 2, 500, dup=True))
            client.expect(PUBREC)
            assert client.release(500) == 0
            client.publish(f"{device}/down", b"end")
            assert client.until(b"end") == []

        collector = patiently(lambda: lasting(f"{topic}/collector", survivor))
        collector.publish(f"{topic}/last/up", b"end")
        assert [message.topic for message in collector.until(b"end")] == [f"{device}/up" for device in devices]
        reader = patiently(lambda: connect(broker=survivor).subscribe(f"{topic}/+/state"))
        assert sorted(reader.payloads(len(devices))) == [device.encode() for device in devices]
        reader.publish(f"{devices[0]}/state", b"changed meanwhile", retain=True)

    returned = patiently(lambda: connect(broker=victim).subscribe(f"{devices[0]}/state"))
    assert returned.message().payload == b"changed meanwhile"


@pytest.mark.slow
def test_shared_and_retained_exchanges_outlive_the_broker_of_their_session(connect, resume, target, topic, name):
    filter, publisher = f"$share/{name}/{topic}", connect(broker=1)
    publisher.publish(f"{topic}/state", b"retained", retain=True)
    first = resume().subscribe(f"{topic}/state").subscribe(filter, 2)
    publisher.publish(topic, b"shared", 2)
    sent = [first.expect(PUBLISH) for _ in range(2)]
    rival = connect(broker=1).subscribe(filter, 2)
    with target.killed(0):
        second = patiently(lambda: resume(broker=2))
        resent = [second.message() for _ in sent]
        assert [(m.payload, m.id, m.dup) for m in resent] == [(m.payload, m.id, True) for m in sent]
        second.disconnect()
        path = f"queues/{target.vhost}/mqtt-share-{name}%2F{topic}"
        eventually(lambda: target.api("GET", path, broker=1).get("messages") == 0, START_DEADLINE_S)
        rival.publish(topic, b"end", 2)
        assert rival.until(b"end") == []


@pytest.mark.slow
def test_the_retained_messages_of_many_subscriptions_outlive_the_broker_of_their_session(connect, resume, target, topic):
    publisher, topics = connect(broker=1), [f"{topic}/{n}" for n in range(60)]
    for one in topics:
        publisher.publish(one, retain=True)
    hub = resume(receive_maximum=2)
    hub.try_subscribe([(one, 1) for one in topics[:30]])
    hub.subscribe(topics[30], 1, NO_RETAINED)
    hub.try_subscribe([(one, 1) for one in topics[31:]])
    hub.unsubscribe(topics[20])
    with target.killed(0):
        hub = patiently(lambda: resume(broker=2))
        hub.publish(topics[0], b"end")
        assert sorted(message.topic for message in hub.until(b"end")) == sorted(set(topics) - {topics[20], topics[30]})
