"""The MQTT clients, on Paho. outcomes.py judges the events that they write."""

import contextlib
import functools
import itertools
import math
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import paho.mqtt.client as paho
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from admin import await_zero
from lib.cluster.isolated import MQTT, PASSWORD, USER, Brokers, Failure
from history import History
from outcomes import HOT_TOPICS, Outcomes, retained_topic
from uses import Repeating, end

# The QoS and the version of each use. Paho takes a PUBREC that refuses for a success. With 3.1.1 the broker closes the connection instead.
SESSIONS = {"mqtt-qos1": (1, paho.MQTTv5), "mqtt-qos2": (2, paho.MQTTv311)}
# A second session with the topic of FOLLOWED. It stays away until the read-back, so its queue has every message.
AWAY, FOLLOWED = "mqtt-away", "mqtt-qos1"
RETAINED = "mqtt-retained"
KEEP_ALIVE_S, EXPIRY_S = 5, 86_400
WINDOW = 10
POLL_S, LOOK_PAUSE_S = 0.02, 1


class Device:
    """A client id. Paho keeps its unfinished exchanges from one connection to the next, also on another broker."""

    def __init__(self, name: str, version: Any, is_lasting: bool, on_connect: Callable[[bool], None] = lambda _: None) -> None:
        self.paho = paho.Client(paho.CallbackAPIVersion.VERSION2, name, None if version == paho.MQTTv5 else not is_lasting,
                                protocol=version, reconnect_on_failure=False)
        self.paho.username_pw_set(USER, PASSWORD)
        self.paho.on_connect = lambda _client, _data, flags, reason, _properties: None if reason.is_failure else on_connect(flags.session_present)
        self.options: dict[str, object] = {}
        if version == paho.MQTTv5 and is_lasting:
            properties = Properties(PacketTypes.CONNECT)
            properties.SessionExpiryInterval = EXPIRY_S
            self.options = {"clean_start": False, "properties": properties}
        self.has_tls = False

    @contextlib.contextmanager
    def connected(self, client: Repeating) -> Iterator[None]:
        if client.brokers.tls and not self.has_tls:
            self.paho.tls_set(str(client.brokers.tls.ca))
            self.has_tls = True
        self.paho.connect(client.brokers.network.addresses[client.broker()], MQTT, KEEP_ALIVE_S, **self.options)
        self.run(client, self.paho.is_connected)
        yield
        self.paho.disconnect()

    def run(self, client: Repeating, until: Callable[[], object] = lambda: False) -> None:
        """Only the keep-alive limits the time. Another limit would hide a broker that never answers."""
        while not until() and not client.ended.is_set():
            if error := self.paho.loop(POLL_S):
                raise Failure(paho.error_string(error))

    def pause(self, client: Repeating, seconds: float) -> None:
        until = time.monotonic() + seconds
        self.run(client, lambda: time.monotonic() > until)

    def subscribe(self, client: Repeating, topics: str, qos: int) -> None:
        granted: list[Any] = []
        self.paho.on_subscribe = lambda _client, _data, _id, reasons, _properties: granted.extend(reasons)
        self.paho.subscribe(topics, qos)
        self.run(client, lambda: granted)
        if granted != [qos]:
            raise Failure(f"the subscription to {topics} got {granted}")


class Devices:
    def __init__(self, brokers: Brokers, patience_s: float, history: History, pause_s: float) -> None:
        self.brokers, self.patience_s, self.history, self.pause_s = brokers, patience_s, history, pause_s
        self.outcomes, self.lock = Outcomes(), threading.Lock()
        self.numbers = {use: itertools.count(1) for use in (*SESSIONS, RETAINED)}
        self.stored_at, self.done_at = dict.fromkeys(self.numbers, 0.0), dict.fromkeys(self.numbers, 0.0)
        self.subscribed: set[str] = set()
        self.writers = [*(self.client(f"{use}-writer", self.writer(use)) for use in SESSIONS), self.client("mqtt-retainer", self.retain)]
        self.readers = [*(self.client(f"{use}-reader", self.reader(use, use)) for use in SESSIONS), self.client("mqtt-looker", self.look_at_hot)]
        for clients in (self.writers, self.readers):
            for index, client in enumerate(clients):
                client.turn = index

    def client(self, name: str, work: Callable[[Repeating], None]) -> Repeating:
        return Repeating(self.brokers, name, work)

    def served_at(self) -> dict[str, float]:
        return {use: min(self.stored_at[use], self.done_at[use]) for use in self.numbers}

    def start(self) -> None:
        for client in self.readers:
            client.start()
        self.visit(self.reader(AWAY, FOLLOWED), "the sessions subscribe", lambda: len({*SESSIONS, AWAY} - self.subscribed))
        for client in self.writers:
            client.start()

    def finish(self) -> None:
        end(self.writers)
        # The checker names the missing messages.
        with contextlib.suppress(Failure):
            await_zero("the sessions get their messages", self.patience_s, lambda: self.unfinished(*SESSIONS))
        self.stop()

    def stop(self) -> None:
        end([*self.writers, *self.readers])

    def read_back(self, brokers: Brokers) -> None:
        self.brokers = brokers
        self.note(AWAY, "rewind")
        self.note(RETAINED, "look")
        for use, work in ((AWAY, self.reader(AWAY, FOLLOWED)), (RETAINED, functools.partial(self.look, "retained/#", math.inf))):
            with contextlib.suppress(Failure):
                self.visit(work, f"{use} is read back", functools.partial(self.unfinished, use))
        print("MQTT: " + ", ".join(f"{len(flow.stored)} {use}" for use, flow in sorted(self.outcomes.flows.items())))

    def visit(self, work: Callable[[Repeating], None], what: str, left: Callable[[], float]) -> None:
        client = self.client("mqtt-visitor", work)
        client.start()
        try:
            await_zero(what, self.patience_s, left)
        finally:
            end([client])

    def unfinished(self, *uses: str) -> int:
        with self.lock:
            return sum(self.outcomes.flows[use].unfinished() for use in uses)

    def note(self, use: str, event: str, *words: object) -> None:
        with self.lock:
            self.history.add("use", use, event, *words)
            self.outcomes.take(use, event, *map(str, words))

    def writer(self, use: str) -> Callable[[Repeating], None]:
        qos, version = SESSIONS[use]
        device = Device(f"{use}-writer", version, is_lasting=True)
        # By packet id.
        unanswered: dict[int, int] = {}

        def note(event: str, n: int) -> None:
            for of in (use, AWAY) if use == FOLLOWED else (use,):
                self.note(of, event, n)

        def answered(_client: object, _data: object, packet_id: int, reason: Any, _properties: object) -> None:
            n = unanswered.pop(packet_id)
            if not reason.is_failure:
                note("stored", n)
                self.stored_at[use] = time.monotonic()

        def write(client: Repeating) -> None:
            for n in unanswered.values():
                note("resend", n)
            with device.connected(client):
                while not client.ended.is_set():
                    if len(unanswered) < WINDOW:
                        note("offer", n := next(self.numbers[use]))
                        unanswered[device.paho.publish(f"sessions/{use}", n, qos).mid] = n
                    device.pause(client, self.pause_s)

        device.paho.on_publish = answered
        return write

    def reader(self, use: str, followed: str) -> Callable[[Repeating], None]:
        """It subscribes once. Every later connection relies on the session."""
        qos, version = SESSIONS[followed]

        def on_connect(is_present: bool) -> None:
            if use in self.subscribed:
                self.note(use, "resume", int(is_present))

        def take(_client: object, _data: object, message: Any) -> None:
            self.note(use, "done", int(message.payload))
            self.done_at[use] = time.monotonic()

        def read(client: Repeating) -> None:
            with device.connected(client):
                if use not in self.subscribed:
                    device.subscribe(client, f"sessions/{followed}", qos)
                    self.subscribed.add(use)
                device.run(client)

        device = Device(f"{use}-reader", version, True, on_connect)
        device.paho.on_message = take
        return read

    def retain(self, client: Repeating) -> None:
        """One message at a time, and none twice. So the acknowledged values of a topic rise."""
        device = Device("mqtt-retainer", paho.MQTTv5, is_lasting=False)
        answers: list[Any] = []
        device.paho.on_publish = lambda _client, _data, _id, reason, _properties: answers.append(reason)
        with device.connected(client):
            while not client.ended.is_set():
                self.note(RETAINED, "offer", n := next(self.numbers[RETAINED]))
                device.paho.publish(retained_topic(n), n, 1, retain=True)
                device.run(client, lambda: answers)
                if answers and not answers.pop().is_failure:
                    self.note(RETAINED, "stored", n)
                    self.stored_at[RETAINED] = time.monotonic()
                device.pause(client, self.pause_s)

    def look_at_hot(self, client: Repeating) -> None:
        """Each look is a new subscription on the next broker."""
        if not client.ended.wait(LOOK_PAUSE_S):
            self.note(RETAINED, "look")
            self.look("retained/hot/+", HOT_TOPICS, client)

    def look(self, topics: str, count: float, client: Repeating) -> None:
        """Ends when it has heard of `count` topics."""
        heard: set[str] = set()

        def take(_client: object, _data: object, message: Any) -> None:
            heard.add(message.topic)
            self.note(RETAINED, "has", message.topic, int(message.payload), int(message.retain))
            if message.retain:
                self.done_at[RETAINED] = time.monotonic()

        device = Device("mqtt-looker", paho.MQTTv5, is_lasting=False)
        device.paho.on_message = take
        with device.connected(client):
            device.subscribe(client, topics, 1)
            device.run(client, lambda: len(heard) >= count)
