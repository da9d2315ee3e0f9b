"""A secured cluster on which two things go wrong at once."""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import shutil
import signal
import threading
import urllib.parse

import pytest
import secured
from lib.cluster import PASSWORD
from lib.targets import fresh
from lib.wait import START_DEADLINE_S, eventually
from lib.wire import packets
from lib.wire.packets import DISCONNECT, PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, Will
from secured import NODES, RETAINED, SESSIONS

pytestmark = [pytest.mark.only("millrace"), pytest.mark.slow]
ONE_COORDINATOR = {"millrace.mqtt.state.topic.partitions": 1}
IMPLEMENTATION_SPECIFIC_ERROR, NOT_AUTHORIZED, ADMINISTRATIVE_ACTION, PAYLOAD_FORMAT_INVALID = 0x83, 0x87, 0x98, 0x99


@contextlib.contextmanager
def started(keys):
    with secured.running(keys) as cluster:
        secured.add_user(cluster, "app")
        secured.connect(cluster, 0, "first").publish("first", retain=True)
        yield cluster


@contextlib.contextmanager
def frozen(cluster, *nodes):
    for node in nodes:
        cluster.brokers[node].process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for node in nodes:
            cluster.brokers[node].process.send_signal(signal.SIGCONT)


def other_than(*nodes):
    return min(set(NODES) - set(nodes))


def payloads(messages):
    return [message.payload for message in messages if message.kind == PUBLISH]


class TestWithoutACoordinator:
    """The internal topics have one replica each, so a coordinator stays away until its broker returns."""

    @pytest.fixture(scope="class")
    @classmethod
    def cluster(cls):
        with started(ONE_COORDINATOR | {"millrace.mqtt.state.topic.replication.factor": 1}) as cluster:
            assert secured.leader(cluster, SESSIONS) != secured.leader(cluster, RETAINED)
            yield cluster

    @pytest.mark.parametrize("loss", ["user", "permissions"])
    def test_a_revoked_user_gets_no_later_message_and_sends_no_will(self, cluster, topic, loss):
        victim, user = secured.leader(cluster, SESSIONS), fresh("u")
        node = other_than(victim)
        secured.add_user(cluster, user)
        devices = [secured.resume(cluster, node, fresh("c"), user=user, will=Will(f"{topic}/will")).subscribe(topic, 2) for _ in range(12)]
        publisher = secured.connect(cluster, node, fresh("c")).subscribe(f"{topic}/will")
        with cluster.killed(victim):
            # Each connection now waits to save the packet id of this message.
            publisher.publish(topic, b"before", 2)
            secured.api(cluster, "DELETE", f"users/{user}" if loss == "user" else f"permissions/%2F/{user}")
            publisher.publish(topic, b"after", 2)
        for device in devices:
            reason = device.ending()
            assert b"after" not in payloads(device.unread)
            assert reason in (NOT_AUTHORIZED, ADMINISTRATIVE_ACTION, None)
        secured.connect(cluster, node, fresh("c"), will=Will(f"{topic}/will", b"end")).drop()
        assert publisher.until(b"end") == []

    @pytest.mark.parametrize("coordinator", [SESSIONS, RETAINED])
    def test_a_new_virtual_host_of_the_same_name_inherits_nothing(self, cluster, topic, name, coordinator):
        victim, vhost, user = secured.leader(cluster, coordinator), fresh("v"), fresh("u")
        node, login = other_than(victim), f"{vhost}:{user}"
        secured.api(cluster, "PUT", f"vhosts/{vhost}", {})
        secured.add_user(cluster, user, vhost)
        device = secured.resume(cluster, node, name, user=login, will=Will(f"{topic}/will", retain=True)).subscribe(f"{topic}/down", 2)
        device.publish(f"{topic}/state", retain=True)
        with cluster.killed(victim):
            secured.api(cluster, "DELETE", f"vhosts/{vhost}")
            assert device.ending() == ADMINISTRATIVE_ACTION
            secured.api(cluster, "PUT", f"vhosts/{vhost}", {})
            secured.add_user(cluster, user, vhost)
        device = secured.resume(cluster, node, name, user=login)
        assert not device.connack.session_present
        device.subscribe(f"{topic}/#").publish(f"{topic}/last", b"end")
        assert device.until(b"end") == []

    @pytest.mark.parametrize("coordinator", [SESSIONS, RETAINED])
    def test_a_takeover_after_a_disconnect_sends_no_will(self, cluster, topic, name, coordinator):
        """The former connection ends slowly, because it waits to store its last message or to report its end."""
        victim = secured.leader(cluster, coordinator)
        node = other_than(victim)
        watcher, former = secured.connect(cluster, node, fresh("c")).subscribe(topic), secured.resume(cluster, node, name, will=Will(topic))
        with cluster.killed(victim):
            former.send(packets.publish(5, f"{topic}/state", b"asleep", retain=True) + packets.frame(DISCONNECT))
            device = secured.dial(cluster, other_than(victim, node))
            device.send(packets.connect(5, name, "app", PASSWORD, clean=False, session_expiry=3600))
            if coordinator == RETAINED:
                assert device.expect(packets.CONNACK).reason == 0
        if coordinator == SESSIONS:
            device.expect(packets.CONNACK)
        secured.resume(cluster, node, name).publish(topic, b"end")
        assert watcher.until(b"end") == []

    def test_a_will_that_cannot_be_retained_does_not_follow_its_clients_next_message(self, cluster, topic, name):
        victim = secured.leader(cluster, RETAINED)
        node = other_than(victim)
        watcher, former = secured.connect(cluster, node, fresh("c")).subscribe(topic), secured.resume(cluster, node, name, will=Will(topic, retain=True))
        with cluster.killed(victim):
            former.drop()
            # Both wait for the will. The clean start of the one that loses must not delete the queue of the other.
            rivals = [secured.dial(cluster, node), secured.dial(cluster, other_than(victim, node))]
            for rival in rivals:
                rival.send(packets.connect(5, name, "app", PASSWORD, session_expiry=3600))
            (device,) = [rival for rival in rivals if rival.expect(packets.CONNACK).reason == 0]
            device.publish(topic, b"back")
            assert watcher.payloads(2) == [b"gone", b"back"]
            device.send(packets.publish(5, topic, b"online", 1, 99, retain=True))
        assert watcher.until(b"online") == []
        assert secured.connect(cluster, node, fresh("c")).subscribe(topic).message().payload == b"online"


class TestGroupsWithoutACoordinator:
    """A connection gives up on the coordinator after 10 seconds."""

    @pytest.fixture(scope="class")
    @classmethod
    def cluster(cls):
        with started(ONE_COORDINATOR | {"millrace.mqtt.state.topic.replication.factor": 1, "millrace.amqp.operation.timeout.ms": 10_000}) as cluster:
            yield cluster

    def await_queue(self, cluster, queue, **figures):
        path = f"queues/%2F/{urllib.parse.quote(queue, safe='')}"
        eventually(lambda: figures.items() <= secured.api(cluster, "GET", path).items(), START_DEADLINE_S)

    def test_a_returned_message_holds_back_no_other(self, cluster, topic, name):
        victim, filter = secured.leader(cluster, SESSIONS), f"$share/{name}/{topic}"
        lost, heir, publisher = (secured.connect(cluster, other_than(victim), fresh("c")) for _ in range(3))
        lost.subscribe(filter, 2)
        publisher.publish(topic, b"returned", 2)
        lost.expect(PUBLISH)
        heir.subscribe(filter, 2)
        with cluster.killed(victim):
            lost.drop()
            self.await_queue(cluster, f"mqtt-share-{name}/{topic}", consumers=1)
            publisher.publish(topic, b"later", 2)
            assert heir.payloads(1) == [b"later"]
        assert heir.payloads(1) == [b"returned"]

    def test_a_message_that_is_saved_only_with_the_disconnect_reaches_no_other_member(self, cluster, topic, name):
        victim, filter, queue = secured.leader(cluster, SESSIONS), f"$share/{name}/{topic}", f"mqtt-share-{name}/{topic}"
        node = other_than(victim)
        first, publisher = secured.resume(cluster, node, name).subscribe(filter, 2), secured.connect(cluster, node, fresh("c"))
        with cluster.killed(victim):
            publisher.publish(topic, b"once", 2)
            first.ending()
            assert first.unread == []
            self.await_queue(cluster, queue, messages_unacknowledged=1)
        rival = secured.connect(cluster, node, fresh("c")).subscribe(filter, 2)
        self.await_queue(cluster, queue, messages=0)
        second = secured.resume(cluster, node, name)
        assert second.payloads(1) == [b"once"]
        rival.ping()
        assert rival.unread == []


class Device:
    """Sends numbers to its own lasting session with QoS 2, and follows the standard over lost connections."""

    WINDOW = 20

    def __init__(self, cluster, node):
        self.cluster, self.node, self.name = cluster, node, fresh("c")
        self.sent, self.received = collections.Counter(), collections.Counter()
        # By packet id: the number that awaits its PUBREC, or None while the PUBCOMP is awaited.
        self.unfinished = {}
        self.unreleased = set()
        self.is_stopping = threading.Event()
        self.resume().subscribe(self.name, 2).disconnect()

    def resume(self):
        def attempt():
            node, self.node = self.node, (self.node + 1) % len(NODES)
            client = secured.dial(self.cluster, node)
            will = Will(f"wills/{self.name}", properties={"will_delay": 600})
            assert client.connect(self.name, "app", PASSWORD, clean=False, session_expiry=3600, will=will) == 0
            self.node = node
            return client

        return eventually(attempt, START_DEADLINE_S)

    def run(self):
        while not self.is_done():
            client = self.resume()
            assert client.connack.session_present
            try:
                self.converse(client)
            except TimeoutError:
                raise
            except (OSError, ValueError):
                continue
            finally:
                client.drop()

    def is_done(self):
        return self.is_stopping.is_set() and not self.unfinished and not self.unreleased and len(self.received) == len(self.sent)

    def publish(self, client, id, dup):
        self.sent[self.unfinished[id]] += 1
        client.send(packets.publish(5, self.name, b"%d" % self.unfinished[id], 2, id, dup=dup))

    def converse(self, client):
        for id, number in self.unfinished.items():
            if number is None:
                client.answer(PUBREL, id)
            else:
                self.publish(client, id, True)
        while not self.is_done():
            while not self.is_stopping.is_set() and len(self.sent) - len(self.received) < self.WINDOW:
                id = next(id for id in itertools.count(1) if id not in self.unfinished)
                self.unfinished[id] = len(self.sent)
                self.publish(client, id, False)
            packet = client.read()
            if packet is None or packet.kind == DISCONNECT:
                return
            self.take(client, packet)

    def take(self, client, packet):
        if packet.kind == PUBLISH:
            if packet.id not in self.unreleased:
                self.unreleased.add(packet.id)
                self.received[int(packet.payload)] += 1
            client.answer(PUBREC, packet.id)
        elif packet.kind == PUBREL:
            self.unreleased.discard(packet.id)
            client.answer(PUBCOMP, packet.id)
        elif packet.kind == PUBREC and packet.reason >= 0x80:
            self.publish(client, packet.id, False)
        elif packet.kind == PUBREC:
            self.unfinished[packet.id] = None
            client.answer(PUBREL, packet.id)
        elif packet.kind == PUBCOMP:
            del self.unfinished[packet.id]


@contextlib.contextmanager
def traffic(cluster):
    """Yields a function that waits until each device has made progress. Only a message that was sent again may arrive again."""
    devices = [Device(cluster, node) for node in NODES * 2]

    def await_progress():
        for device, run in zip(devices, runs, strict=True):
            goal = len(device.received) + 3 * Device.WINDOW
            eventually(lambda: run.done() or len(device.received) > goal, START_DEADLINE_S)  # noqa: B023
            assert not run.done(), run.result()

    with concurrent.futures.ThreadPoolExecutor(len(devices)) as pool:
        runs = [pool.submit(device.run) for device in devices]
        try:
            await_progress()
            yield await_progress
        finally:
            for device in devices:
                device.is_stopping.set()
    for device, run in zip(devices, runs, strict=True):
        run.result()
        assert device.received - device.sent == {}


def event(number, source="shop"):
    return json.dumps({"contractVersion": 1, "id": str(number), "source": source, "type": "paid", "data": {"schemaVersion": 1}}).encode()


class TestReplicated:
    @pytest.fixture(scope="class")
    @classmethod
    def cluster(cls):
        with started(ONE_COORDINATOR) as cluster:
            yield cluster

    def test_qos_2_outlives_the_coordinator_and_the_owner_together(self, cluster):
        with traffic(cluster) as await_progress:
            for step in (1, 2, 1):
                coordinator = secured.leader(cluster, SESSIONS)
                victims = coordinator, (coordinator + step) % len(NODES)
                cluster.kill(*victims)
                cluster.start(*victims)
                await_progress()

    def test_qos_2_outlives_a_frozen_coordinator_and_a_killed_broker(self, cluster):
        with traffic(cluster) as await_progress:
            coordinator = secured.leader(cluster, SESSIONS)
            victim = other_than(coordinator)
            with frozen(cluster, coordinator):
                cluster.kill(victim)
                cluster.start(victim)
                eventually(lambda: secured.leader(cluster, SESSIONS, victim) != coordinator, START_DEADLINE_S)
            await_progress()

    def test_a_former_connection_does_not_store_its_retained_message_again(self, cluster, topic, name):
        node = other_than(secured.leader(cluster, RETAINED))
        others = sorted(set(NODES) - {node})
        former, log = secured.connect(cluster, node, name), cluster.brokers[node].log
        logged = log.stat().st_size
        with contextlib.ExitStack() as outage:
            with frozen(cluster, *others):
                former.send(packets.publish(5, topic, b"old", 1, 1, retain=True))
                eventually(lambda: b"cannot catch up" in log.read_bytes()[logged:], START_DEADLINE_S)
                outage.enter_context(frozen(cluster, node))
            eventually(lambda: [secured.connect(cluster, others[0], name).publish(topic, b"new", retain=True)], START_DEADLINE_S)
        former.ending()
        assert secured.connect(cluster, others[0], fresh("c")).subscribe(topic).message().payload == b"new"

    def test_a_late_retained_message_does_not_replace_that_of_the_next_connection(self, cluster, topic, name):
        node = other_than(secured.leader(cluster, RETAINED))
        former = secured.connect(cluster, node, name)
        former.publish(topic, b"first", retain=True)
        with frozen(cluster, node):
            former.send(packets.publish(5, topic, b"old", retain=True))
            eventually(lambda: [secured.connect(cluster, other_than(node), name).publish(topic, b"new", retain=True)], START_DEADLINE_S)
        former.ending()
        assert secured.connect(cluster, other_than(node), fresh("c")).subscribe(topic).message().payload == b"new"

    def test_a_rolling_restart_loses_nothing_and_sends_no_delayed_will(self, cluster, name):
        secured.resume(cluster, 0, name).subscribe("wills/+").disconnect()
        with traffic(cluster) as await_progress:
            for node in NODES:
                cluster.brokers[node].stop()
                await_progress()
                cluster.start(node)
                await_progress()
        watcher = secured.resume(cluster, 0, name)
        watcher.publish("wills/last", b"end")
        assert watcher.until(b"end") == []

    def test_subscribers_and_wills_go_on_during_a_disk_alarm_and_the_death_of_a_broker(self, cluster, topic, name):
        key, disk = "millrace.disk.free.limit.bytes", shutil.disk_usage(cluster.folder)
        secured.resume(cluster, 0, name).subscribe(f"{topic}/#", 2).disconnect()
        publisher = secured.connect(cluster, 0, fresh("c"))
        publisher.publish(f"{topic}/state", b"queued", 2, retain=True)
        secured.connect(cluster, 1, fresh("c"), will=Will(f"{topic}/will", retain=True))
        cluster.brokers[2].stop()
        cluster.settings[key] = (disk.free + disk.total) // 2
        cluster.start(2)
        del cluster.settings[key]
        try:
            eventually(lambda: any(node["disk_free_alarm"] for node in secured.api(cluster, "GET", "nodes")))
            port = publisher.socket.getsockname()[1]

            def is_blocked():
                publisher.publish(fresh("t"), qos=0)
                return [one for one in secured.api(cluster, "GET", "connections") if one["peer_port"] == port and one["state"] == "blocked"]

            eventually(is_blocked)
            publisher.send(packets.publish(5, f"{topic}/state", b"blocked", 1, 99, retain=True))
            with cluster.killed(1):
                assert secured.resume(cluster, 0, name).payloads(2) == [b"queued", b"gone"]
                assert secured.connect(cluster, 2, fresh("c")).subscribe(f"{topic}/+").payloads(2) == [b"queued", b"gone"]
        finally:
            cluster.brokers[2].stop()
            cluster.start(2)
        assert publisher.expect(PUBACK).reason == 0
        assert secured.connect(cluster, 1, fresh("c")).subscribe(f"{topic}/state").message().payload == b"blocked"

    @pytest.fixture
    def group(self, request, cluster, topic, name):
        """A shared subscription whose queue has a contract, and the ledger `NAME@1`."""
        queue = f"mqtt-share-{name}/{topic}"
        path = urllib.parse.quote(queue, safe="")
        secured.api(cluster, "PUT", f"queues/%2F/{path}", {"durable": True, "arguments": {"x-queue-type": "quorum"}})
        secured.api(cluster, "POST", f"bindings/%2F/e/amq.topic/q/{path}", {"routing_key": topic})
        consumers = [{"name": name, "accepts": [1], "queue": queue, "external": getattr(request, "param", None) == "external"}]
        rules = {"queues": [queue], "source_prefixes": ["shop"], "optional": ["subject", "occurredAt"]}
        secured.admin(cluster, "PUT", f"contracts/{name}", rules | {"consumers": consumers})
        return f"$share/{name}/{topic}"

    def test_a_contract_refuses_a_message_before_it_is_retained(self, cluster, topic, group):
        publisher, old = secured.connect(cluster, 0, fresh("c")), secured.connect(cluster, 1, fresh("c"), version=4)
        publisher.publish(topic, event(1), retain=True)
        for qos, kind in (1, PUBACK), (2, PUBREC):
            publisher.send(packets.publish(5, topic, event(2, "billing"), qos, 99, retain=True))
            assert publisher.expect(kind).reason == PAYLOAD_FORMAT_INVALID
        old.send(packets.publish(4, topic, b"no event", 1, 99, retain=True))
        old.ending()
        assert old.unread == []
        assert secured.connect(cluster, 2, fresh("c")).subscribe(topic).message().payload == event(1)

    def test_a_ledger_drops_copies_over_the_death_of_a_broker(self, cluster, topic, group):
        publisher, member = secured.connect(cluster, 0, fresh("c")), secured.connect(cluster, 1, fresh("c")).subscribe(group, 2)
        for number in (1, 1, 2):
            publisher.publish(topic, event(number), 2)
        assert member.message().payload == event(1)
        assert member.expect(PUBLISH).payload == event(2)
        eventually(lambda: cluster.admin("GET", f"ledgers/{group.split('/')[1]}@1/receipt?source=shop&id=1"))
        with cluster.killed(1):
            member = secured.connect(cluster, 2, fresh("c")).subscribe(group, 2)
            assert member.message().payload == event(2)
            for number in (1, 2, 3):
                publisher.publish(topic, event(number), 2)
            assert member.until(event(3)) == []

    def test_a_ledger_takes_no_dropped_message_for_done(self, cluster, topic, group):
        publisher, small = secured.connect(cluster, 0, fresh("c")), secured.connect(cluster, 1, fresh("c"), maximum_packet_size=1000).subscribe(group, 1)
        publisher.publish(topic, event(1), user=[("padding", "x" * 1000)])
        publisher.publish(topic, event(2))
        assert small.message().payload == event(2)
        publisher.publish(topic, event(1))
        assert small.message().payload == event(1)

    @pytest.mark.parametrize("group", ["external"], indirect=True)
    def test_a_ledger_names_the_intent_beside_the_properties_of_the_publisher(self, cluster, topic, group):
        member = secured.connect(cluster, 1, fresh("c")).subscribe(group, 1)
        secured.connect(cluster, 0, fresh("c")).publish(topic, event(1), user=[("millrace-intent", "forged"), ("site", "a")])
        site, (name, intent) = member.message().properties["user"]
        assert (site, name) == (("site", "a"), "millrace-intent")
        assert intent != "forged"

    def test_a_ledger_refuses_a_subscription_with_qos_0(self, cluster, group):
        assert secured.connect(cluster, 0, fresh("c")).try_subscribe([(group, 0), (group, 1)]) == [IMPLEMENTATION_SPECIFIC_ERROR, 1]
