"""Takes a publisher's messages through a route to a consumer."""

import contextlib
import hashlib
import re
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

import mqtt5
from lib.targets import Target
from lib.wire import amqp091, amqp10, stomp12
from messages import MESSAGES

CLIENTS: dict[str, Any] = {"amqp091": amqp091.Client, "amqp10": amqp10.Client, "mqtt": mqtt5.Client, "stomp": stomp12.Client}
QUEUE_TYPES = ("classic", "quorum", "stream")
# On a route `dead-TYPE` the messages expire in a queue of that type, and the consumer reads a classic queue.
ROUTES = (*QUEUE_TYPES, "dead-classic", "dead-quorum")
KEY, DEAD_KEY = "pairs.eu", "pairs.dead"
# The queue of an MQTT session is never a stream. A lasting session stands for the quorum queue.
CASES = [(p, route, c) for p in CLIENTS for route in ROUTES for c in CLIENTS if (route, c) != ("stream", "mqtt")]
SHOWN_BYTES_MAX = 64
Answer = dict[str, str]


def is_recent(number: int) -> bool:
    return any(abs(number / unit - time.time()) < 86400 for unit in (1, 1000))


def show(value: Any) -> str:
    """One line that is the same in every run. Maps are sorted, long values are hashed, and the present time is `now`."""
    match value:
        case (str(kind), inner) if isinstance(value, tuple):
            return kind if inner is None else f"{kind} {show(inner)}"
        case list() | tuple():
            return "[" + ", ".join(map(show, value)) + "]"
        case dict():
            return "{" + ", ".join(sorted(f"{show(key)}: {show(inner)}" for key, inner in value.items())) + "}"
        case str():
            return show(value.encode())
        case bytes() if len(value) > SHOWN_BYTES_MAX:
            return f"<{len(value)} bytes {hashlib.sha256(value).hexdigest()[:8]}>"
        case bytes():
            return re.sub(r"\b\d{10,13}\b", lambda match: "now" if is_recent(int(match[0])) else match[0], repr(value)[1:])
        case int() if is_recent(value):
            return "now"
    return repr(value)


def answer_of(fields: Mapping[str, Any]) -> Answer:
    return {name if len(name) <= SHOWN_BYTES_MAX else f"{name[:20]}<{len(name)}>": show(value) for name, value in fields.items()}


@dataclass
class Scene:
    """The queues and clients of one case. Publishers use the first broker, and consumers the second."""

    target: Target
    stack: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)

    def queue(self, name: str, kind: str, key: str | None, arguments: Mapping[str, object] | None = None) -> None:
        self.target.declare(name, key, {"x-queue-type": kind, **(arguments or {})})
        self.stack.callback(self.target.api, "DELETE", f"queues/{self.target.vhost}/{name}")
        if key:
            self.target.await_everywhere(f"bindings/{self.target.vhost}/e/amq.topic/q/{name}")
        else:
            self.target.await_everywhere(f"queues/{self.target.vhost}/{name}")

    def expiring_queue(self, kind: str, key: str | None, arguments: Mapping[str, object] | None = None) -> None:
        dead_letters = {"x-message-ttl": 0, "x-dead-letter-exchange": "amq.topic", "x-dead-letter-routing-key": DEAD_KEY}
        self.queue(f"expiring-{kind}", kind, key, {**dead_letters, **(arguments or {})})

    def client(self, protocol: str, broker: int, **options: Any) -> Any:
        return self.stack.enter_context(contextlib.closing(CLIENTS[protocol](self.target, broker, **options)))

    def consumer(self, protocol: str, kind: str, key: str | None, arguments: Mapping[str, object] | None = None) -> Any:
        if protocol == "mqtt":
            assert key
            session = self.client(protocol, 1, is_lasting=kind == "quorum")
            session.raw.subscribe(key.replace(".", "/"))
            self.stack.callback(session.raw.disconnect, session_expiry=0)
            return session
        self.queue(kind, kind, key, arguments)
        client = self.client(protocol, 1)
        client.subscribe(kind, kind == "stream")
        return client


@contextlib.contextmanager
def scene_on(target: Target) -> Iterator[Scene]:
    scene = Scene(target)
    with scene.stack:
        yield scene


def carry(scene: Scene, publisher: str, route: str, consumer: str, names: list[str]) -> tuple[dict[str, Answer], Any]:
    """What the consumer gets of each named message, and the consumer."""
    if route in QUEUE_TYPES:
        receiver = scene.consumer(consumer, route, KEY)
    else:
        receiver = scene.consumer(consumer, "classic", DEAD_KEY)
        scene.expiring_queue(route.removeprefix("dead-"), KEY)
    sender, answers = scene.client(publisher, 0), {}
    for name in names:
        try:
            sender.publish(KEY, MESSAGES[publisher][name])
            answers[name] = answer_of(receiver.receive())
        except Exception as error:
            error.add_note(f"the message is {publisher}/{name}")
            raise
    return answers, receiver


def names_on(publisher: str, route: str) -> list[str]:
    return list(MESSAGES[publisher]) if route in QUEUE_TYPES else ["full"]
