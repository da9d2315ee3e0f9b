"""A secured cluster that is restored from a backup, or promoted from a standby, has the sessions, wills and retained messages."""

import pytest
import secured
from lib.cluster import PASSWORD
from lib.wait import START_DEADLINE_S, eventually
from lib.wire import packets
from lib.wire.packets import PUBCOMP, PUBLISH, PUBREC, PUBREL, Will
from secured import NODES

pytestmark = [pytest.mark.only("millrace"), pytest.mark.slow]
DEVICES = [f"d{number}" for number in range(6)]


@pytest.fixture
def store(tmp_path):
    (tmp_path / "store").mkdir()
    return (tmp_path / "store").as_uri()


@pytest.fixture
def primary(store):
    keys = {"millrace.object.store.url": store, "millrace.backup.enable": "true", "millrace.backup.interval.ms": 1000}
    with secured.running(keys) as cluster:
        secured.add_user(cluster, "app")
        yield cluster


def interrupt(cluster):
    """Leaves each device connected, in every step of QoS 2. Returns the ids of its released and its unreceived delivery."""
    secured.resume(cluster, 0, "watcher").subscribe("+/will").disconnect()
    secured.resume(cluster, 1, "collector").subscribe("+/up", 2).disconnect()
    publisher, ids = secured.connect(cluster, 2, "publisher"), {}
    for number, device in enumerate(DEVICES):
        client = secured.resume(cluster, number % len(NODES), device, will=Will(f"{device}/will", retain=True)).subscribe(f"{device}/down", 2)
        publisher.publish(f"{device}/state", device.encode(), retain=True)
        publisher.publish(f"{device}/down", b"released", 2)
        released = client.expect(PUBLISH).id
        client.answer(PUBREC, released)
        client.expect(PUBREL)
        publisher.publish(f"{device}/down", b"in flight", 2)
        ids[device] = released, client.expect(PUBLISH).id
        client.send(packets.publish(5, f"{device}/up", b"once", 2, 500))
        client.expect(PUBREC)
    return ids


def resume(cluster, nodes, ids):
    watcher, wills = secured.resume(cluster, nodes[0], "watcher"), set()
    while len(wills) < len(DEVICES):
        wills.add(watcher.message().topic)
    for number, device in enumerate(DEVICES):
        client = secured.resume(cluster, nodes[number % len(nodes)], device)
        assert client.connack.session_present
        released, resent = client.expect(PUBREL), client.expect(PUBLISH)
        assert ((released.id, resent.id), resent.payload, resent.qos) == (ids[device], b"in flight", 2)
        client.answer(PUBCOMP, released.id)
        client.acknowledge(resent)
        client.send(packets.publish(5, f"{device}/up", b"once", 2, 500, dup=True))
        client.expect(PUBREC)
        assert client.release(500) == 0
        client.publish(f"{device}/down", b"end", 2)
        assert client.until(b"end") == []
    collector = secured.resume(cluster, nodes[0], "collector")
    collector.publish("last/up", b"end")
    assert [message.topic for message in collector.until(b"end")] == [f"{device}/up" for device in DEVICES]
    for node in nodes:
        reader = secured.connect(cluster, node, "reader")
        assert reader.subscribe("+/state").payloads(len(DEVICES)) == [device.encode() for device in DEVICES]
        assert reader.subscribe("+/will").payloads(len(DEVICES)) == [b"gone"] * len(DEVICES)


def test_a_restored_cluster_resumes_without_one_of_its_brokers(store, primary):
    ids = interrupt(primary)
    secured.admin(primary, "PUT", "backups/point", {})
    eventually(lambda: secured.admin(primary, "GET", "backups/point").get("point"), START_DEADLINE_S)
    primary.kill(*NODES)
    with secured.running({"millrace.restore.url": store, "millrace.restore.backup": "point"}) as restored:
        restored.kill(1)
        resume(restored, (0, 2), ids)


@pytest.mark.parametrize("order", ["promote", "fail-over"])
def test_a_standby_resumes_without_one_of_its_brokers(store, primary, order):
    keys = {"millrace.restore.url": store, "millrace.restore.follow": "true", "millrace.restore.absence.ms": 3000}
    with secured.running(keys) as standby:
        ids = interrupt(primary)
        if order == "promote":
            eventually(lambda: secured.admin(primary, "POST", "handover")["phase"] == "final", START_DEADLINE_S)
            with pytest.raises((OSError, AssertionError)):
                secured.dial(primary, 0).connect("late", "app", PASSWORD)
        else:
            secured.admin(primary, "PUT", "backups/point", {})
            eventually(lambda: secured.admin(primary, "GET", "backups/point").get("point"), START_DEADLINE_S)
        primary.kill(*NODES)
        standby.kill(1)
        secured.admin(standby, "POST", f"standby/{order}")
        resume(standby, (0, 2), ids)
