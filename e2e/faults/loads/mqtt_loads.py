"""The loads that only MQTT has. Sessions and retained messages expire when their load ends."""

import functools

from clients import KIB, MESSAGE_BYTES_MAX, MIB, Mqtt, body
from lib.wire.packets import Will
from load import Load
from queue_loads import discard

THREADS = 8


def sessions(load: Load) -> None:
    """Persistent sessions whose clients are away, and messages that wait for them."""
    count = load.size(1000)

    def leave(first: int) -> None:
        for number in range(first, count, THREADS):
            with load.step():
                client = load.connect(Mqtt, client_id=f"{load.name}-{number}", clean=False, session_expiry=load.left_s())
                client.follow(load.name)
            client.close()

    load.in_parallel(functools.partial(leave, first) for first in range(THREADS))
    with load.refusable():
        sender = load.connect(Mqtt, load.anywhere())
        for size in (100, 10 * KIB, 100 * KIB):
            sender.publish(load.name, body(size))
    load.hold()


def wills(load: Load) -> None:
    """Nearly the largest CONNECT. All wills are sent at once when the load ends."""
    will, count = Will(load.queue("classic"), body(63 * KIB)), load.size(1000)

    def connect() -> None:
        for _ in range(count // THREADS):
            with load.step():
                load.connect(Mqtt, will=will)

    load.in_parallel([connect] * THREADS)
    load.hold()


def retained(load: Load) -> None:
    """Each run replaces the same topics. New subscribers then get all messages, and read at once, slowly or never."""
    with load.refusable():
        sender = load.connect(Mqtt, load.anywhere())
        for number, size in enumerate([load.size(MESSAGE_BYTES_MAX)] * 6 + [64 * KIB] * 300):
            with load.step():
                sender.write(sender.encode(f"retained.{number}", body(size), retain=True, message_expiry=load.left_s()))
                sender.await_confirm()
    subscribers = [load.connect(Mqtt) for _ in range(30)]
    with load.refusable(may_close=True):
        for number, subscriber in enumerate(subscribers):
            subscriber.follow("retained.#", qos=number % 2)
    discard(load, subscribers[0::3], subscribers[1::3])


def inboxes(load: Load) -> None:
    """Subscribers with QoS 0 that never read. A common message fills their sockets, and each then gets messages of its own."""
    keys = [f"{load.name}.{number}" for number in range(load.size(100))]
    for key in keys:
        subscriber = load.connect(Mqtt)
        subscriber.follow(load.name, qos=0)
        subscriber.follow(key, qos=0)
    sender = load.connect(Mqtt, load.anywhere())
    for key, size in [(load.name, MESSAGE_BYTES_MAX), *((key, MIB - KIB) for key in keys), *((key, MESSAGE_BYTES_MAX) for key in keys[:24])]:
        with load.step():
            sender.publish(key, body(size))
    load.pause(15)


LOADS = {"mqtt-sessions": sessions, "mqtt-wills": wills, "mqtt-retained": retained, "mqtt-inboxes": inboxes}
