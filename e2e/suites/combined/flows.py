"""Everything that goes on for a user, with the ways to lose a right that stop it. Each class is one row of `test_rights`."""

import contextlib
import http.client
import itertools
import re
import time
import urllib.parse
from collections.abc import Iterator
from typing import Any, ClassVar

import pika
from confluent_kafka import Consumer, TopicPartition
from lib.api import Refused, login
from lib.cluster import PASSWORD, Standalone
from lib.cluster.security import trusting
from lib.ports import HOST
from lib.wait import DEADLINE_S, until
from lib.wire.amqp10 import TRANSFER
from lib.wire.stomp import read_frame
from talks import Amqp10, Mqtt, Stomp

ACL, DENY, PERMISSION, TOPIC_PERMISSION, ROLE, GROUP, DELETED, EXPIRED = WAYS = (
    "acl", "deny", "permission", "topic_permission", "role", "group", "deleted_user", "expired_token",
)  # fmt: skip
BY_ACL, BY_LOGIN = {ACL, DENY, GROUP}, {DELETED, EXPIRED}
# With `RATE`, a job outlasts its test.
LETTERS, RATE = 3000, 5
_numbers = itertools.count()


class Scene:
    """Two users with the same rights, and a stream that is bound to `amq.topic`. The flows use broker 1, and the changes go to broker 0."""

    def __init__(self, cluster: Standalone, is_by_group: bool = False) -> None:
        self.cluster, self.broker, self.name = cluster, cluster.brokers[1], f"s{next(_numbers)}x"
        self.user, self.secret, self.is_token, self.cookie = self.name, PASSWORD, False, ""
        # A token of the clerk that has the tag `administrator`, and the way by which the test takes a right.
        self.administrator_token, self.way = "", ""
        # The console asks an administrator for no ACL.
        self.tags = {self.user: ["administrator", "impersonator"], f"{self.user}-clerk": ["management"]}
        self.allow = {"resource": "topic", "name": self.name, "is_prefix": True, "operation": "all"}
        self.group_acls = [{"principal": f"Group:{self.name}", "acl": self.allow}]
        self.acls: list[Any] = [] if is_by_group else [self.allow]
        self.names, self.keys = ".*", ".*"
        self.grant()
        if is_by_group:
            cluster.admin("POST", "acls", self.group_acls)
        self.resources = contextlib.ExitStack()
        self.channel = cluster.channel(0)
        self.resources.callback(self.channel.connection.close)
        self.channel.queue_declare(self.name, durable=True, arguments={"x-queue-type": "stream"})
        self.channel.queue_bind(self.name, "amq.topic", self.name)

    def grant(self) -> None:
        permissions = {"/": dict.fromkeys(("configure", "write", "read"), self.names)}
        topics = [{"vhost": "/", "exchange": "amq.topic", "write": self.keys, "read": self.keys}]
        for user, tags in self.tags.items():
            grants = {"tags": tags, "acls": self.acls, "permissions": permissions, "topic_permissions": topics}
            self.cluster.admin("PUT", f"users/{user}", {"password": PASSWORD, "grants": grants})

    def manage(self, method: str, path: str, body: Any = None) -> Any:
        return self.cluster.brokers[0].http("MANAGEMENT", method, f"/api/{path}", body)

    def feed(self) -> bytes:
        """Publishes a new message, which the stream and each subscription get."""
        body = f"message-{next(_numbers)}.".encode()
        self.channel.basic_publish("amq.topic", self.name, body)
        return body

    def queue(self, suffix: str) -> str:
        self.channel.queue_declare(name := f"{self.name}.{suffix}", durable=True)
        return name

    def has_arrived(self, queue: str, body: bytes) -> bool:
        return body in iter(lambda: self.channel.basic_get(queue, auto_ack=True)[2], None)

    def own_channel(self) -> Any:
        channel = self.broker.channel(credentials=pika.PlainCredentials(self.user, self.secret))

        def close() -> None:
            with contextlib.suppress(pika.exceptions.AMQPError):
                channel.connection.close()

        self.resources.callback(close)
        return channel

    def own_request(self, listener: str, method: str, path: str, body: Any) -> None:
        self.broker.http(listener, method, path, body, login(self.user, self.secret))

    def console(self, path: str, form: Any = None) -> str:
        """A page of the clerk's session."""
        if path != "login" and not self.cookie:
            self.console("login", {"user": f"{self.user}-clerk", "password": PASSWORD})
        host = f"{HOST}:{self.broker.ports['MANAGEMENT']}"
        headers = {"Origin": f"https://{host}", "Cookie": self.cookie}
        with contextlib.closing(http.client.HTTPSConnection(host, context=trusting(self.broker.folder))) as connection:
            connection.request("POST" if form else "GET", f"/console/{path}", urllib.parse.urlencode(form) if form else None, headers)
            answer = connection.getresponse()
            text = answer.read().decode()
        assert answer.status < 400, text
        self.cookie = self.cookie or answer.headers["Set-Cookie"].split(";")[0]
        return text

    def client(self, kind: Any) -> Any:
        return self.resources.enter_context(contextlib.closing(kind(self.broker)))

    def close(self) -> None:
        self.resources.close()


class Flow:
    """It runs once it is made."""

    # The code that it stands for: a file with a call, or a crate with a variant.
    kinds: ClassVar[tuple[str, ...]] = ()
    stops_by: ClassVar[set[str]]
    # With these it cannot start.
    lacks: ClassVar[set[str]] = set()

    def __init__(self, scene: Scene) -> None:
        self.scene = scene

    def await_passage(self, body: bytes) -> None:
        raise NotImplementedError

    def await_stop(self, body: bytes) -> str:
        """Returns the status. It fails if `body` passes."""
        raise NotImplementedError

    def await_expiry(self) -> None:
        """The token has just expired."""


class Receiver(Flow):
    def bodies(self) -> Iterator[bytes]:
        """Raises `Refused` when the broker ends the flow."""
        raise NotImplementedError

    def await_passage(self, body: bytes) -> None:
        assert any(body in received for received in self.bodies())

    def await_stop(self, body: bytes) -> str:
        try:
            self.await_passage(body)
        except Refused as refusal:
            return str(refusal)
        raise AssertionError("a message has passed without the right")


class KafkaFetch(Receiver):
    kinds, stops_by = ("front/kafka/src/connection.rs changes",), BY_ACL | BY_LOGIN

    def __init__(self, scene: Scene) -> None:
        self.errors: list[Any] = []
        by_token = {"sasl.mechanisms": "OAUTHBEARER", "oauth_cb": lambda _: (scene.secret, time.time() + 3600)}
        own = by_token if scene.is_token else {"sasl.username": scene.user}
        settings = {"group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 100, "error_cb": self.errors.append}
        self.consumer = Consumer(scene.cluster.kafka | own | settings)
        scene.resources.callback(self.consumer.close)
        self.consumer.assign([TopicPartition(scene.name, 0, 0)])

    def bodies(self) -> Iterator[bytes]:
        def poll() -> list[Any]:
            record = self.consumer.poll(0.05)
            if record is not None and record.error():
                self.errors.append(record.error())
            if refusals := [error for error in self.errors if "AUTH" in error.name()]:
                raise Refused(refusals[0])
            return [] if record is None or record.error() else [record.value()]

        while True:
            yield from until("a record", poll)

    def await_expiry(self) -> None:
        """As in Kafka, a fetch that is waiting is still answered, and the next request ends the connection."""
        self.await_stop(b"never")


class AmqpConsumer(Receiver):
    kinds = ("front/amqp/src/connection.rs changes", "front/amqp/src/connection.rs Revocation")
    stops_by = BY_ACL | BY_LOGIN | {PERMISSION}

    def __init__(self, scene: Scene) -> None:
        channel = scene.own_channel()
        channel.basic_qos(prefetch_count=100)
        self.deliveries = channel.consume(scene.name, arguments={"x-stream-offset": "first"}, inactivity_timeout=DEADLINE_S)

    def bodies(self) -> Iterator[bytes]:
        try:
            while body := next(self.deliveries)[2]:
                yield body
        except (pika.exceptions.ChannelClosedByBroker, pika.exceptions.ConnectionClosedByBroker) as closed:
            raise Refused(closed.reply_text) from None


class AmqpImpersonator(Flow):
    """It publishes to the stream with the `user_id` of another user."""

    stops_by = set(WAYS)

    def __init__(self, scene: Scene) -> None:
        self.scene, self.key, self.channel = scene, scene.name, scene.own_channel()

    def await_passage(self, body: bytes) -> None:
        self.channel.basic_publish("amq.topic", self.key, b"own", pika.BasicProperties(user_id="app"))

    def await_stop(self, body: bytes) -> str:
        try:
            self.await_passage(body)
        except (pika.exceptions.ChannelClosedByBroker, pika.exceptions.ConnectionClosedByBroker) as closed:
            return str(closed.reply_text)
        except pika.exceptions.StreamLostError:
            # This client reads nothing while it is idle, so it may write before it sees the close. The other ways close only the channel.
            if self.scene.way not in BY_LOGIN:
                raise
            return "the connection is closed"
        raise AssertionError("a message has passed without the right")


class Amqp10Receiver(Receiver):
    kinds: ClassVar[tuple[str, ...]] = ("front/amqp10/src/connection.rs Revocation", "front/amqp10 Source::Queue")
    stops_by, address = BY_ACL | BY_LOGIN | {PERMISSION}, "/queues/{}"

    def __init__(self, scene: Scene) -> None:
        self.client = scene.client(Amqp10).log_in(scene.user, scene.secret)
        self.client.source(self.address.format(scene.name))
        self.client.flow(100)

    def bodies(self) -> Iterator[bytes]:
        while True:
            yield self.client.expect(TRANSFER)[1]


class Amqp10Subscription(Amqp10Receiver):
    kinds, stops_by, address = (), BY_LOGIN | {PERMISSION, TOPIC_PERMISSION}, "/exchange/amq.topic/{}"


class Amqp10Replies(Flow):
    kinds, stops_by = ("front/amqp10 Source::DirectReplies",), BY_LOGIN | {PERMISSION}

    def __init__(self, scene: Scene) -> None:
        self.client = scene.client(Amqp10).log_in(scene.user, scene.secret)
        self.client.source(capability="rabbitmq:volatile-queue")

    def await_passage(self, body: bytes) -> None:
        self.client.sync()

    def await_stop(self, body: bytes) -> str:
        try:
            self.client.expect(TRANSFER)
        except Refused as refusal:
            return str(refusal)
        raise AssertionError("nobody has sent a reply")


class StompConsumer(Receiver):
    kinds: ClassVar[tuple[str, ...]] = ("front/stomp/src/connection.rs Revocation",)
    stops_by, destination = BY_ACL | BY_LOGIN | {PERMISSION}, "/amq/queue/{}"

    def __init__(self, scene: Scene) -> None:
        self.client = scene.client(Stomp).log_in(scene.user, scene.secret)
        self.client.frame("SUBSCRIBE", self.destination.format(scene.name), id="0", ack="client", prefetch_count="100")

    def bodies(self) -> Iterator[bytes]:
        while (frame := read_frame(self.client.input)).command == "MESSAGE":
            yield frame.body
        raise Refused(frame.body.decode())


class StompSubscription(StompConsumer):
    kinds, stops_by, destination = (), BY_LOGIN | {PERMISSION, TOPIC_PERMISSION}, "/topic/{}"


class MqttSession(Receiver):
    kinds: ClassVar[tuple[str, ...]] = ("front/mqtt/src/connection/login.rs Revocation", "front/mqtt Source::SessionQueue")
    stops_by, topic_filter, qos = BY_LOGIN | {PERMISSION, TOPIC_PERMISSION}, "{}", 1

    def __init__(self, scene: Scene) -> None:
        self.client = scene.client(Mqtt).log_in(scene.name + type(self).__name__, scene.user, scene.secret, clean=False, session_expiry=300)
        self.client.subscribe(self.topic_filter.format(scene.name), self.qos)

    def bodies(self) -> Iterator[bytes]:
        while True:
            yield self.client.message().payload


class MqttQos0(MqttSession):
    kinds, qos = ("front/mqtt Source::FanOut",), 0


class MqttShared(MqttSession):
    kinds, topic_filter = ("front/mqtt Source::GroupQueue",), "$share/g/{}"


class FedQueue(Flow):
    """Each record becomes a dead letter at once, in a queue that needs no ACL."""

    kinds: ClassVar[tuple[str, ...]] = ("vhost/src/topology/queue/declarer.rs mandate", "queue/src/quorum/feeder.rs MandateGuard")
    stops_by = BY_ACL | {DELETED}

    def __init__(self, scene: Scene) -> None:
        self.scene, self.name = scene, f"{scene.name}.{type(self).__name__}"
        self.letters = scene.queue(f"{type(self).__name__}.letters")
        self.arguments = {"x-source-topic": scene.name, "x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.letters}
        self.declare()

    def declare(self) -> None:
        self.declare_by(self.scene.own_channel())

    def declare_by(self, channel: Any) -> None:
        channel.queue_declare(self.name, durable=True, arguments=self.arguments | {"x-queue-type": "quorum"})

    def denial(self) -> Any:
        return self.scene.cluster.admin("GET", f"vhosts/%2F/queues/{self.name}").get("feed_denial")

    def await_passage(self, body: bytes) -> None:
        until("the dead letter", lambda: self.scene.has_arrived(self.letters, body))
        assert not self.denial()

    def await_stop(self, body: bytes) -> str:
        def has_met_the_record() -> bool:
            assert not self.scene.has_arrived(self.letters, body), "a record has passed without the right"
            logs = "".join(broker.log.read_text() for broker in self.scene.cluster.brokers)
            return any("the queue is not fed" in line and re.search(rf"{self.name}\b", line) for line in logs.splitlines())

        until("the stop of the feed", has_met_the_record)
        return str(self.denial())


class FedQueueOfAdminApi(FedQueue):
    kinds, stops_by = (), {ROLE, DELETED}

    def declare(self) -> None:
        self.scene.own_request("ADMIN", "PUT", f"/v1/vhosts/%2F/queues/{self.name}", {"kind": "quorum", "durable": True, "arguments": self.arguments})


class FedQueueOfImport(FedQueue):
    kinds: ClassVar[tuple[str, ...]] = ("front/management/src/definition.rs importer",)
    stops_by = {PERMISSION, ROLE, DELETED}

    def declare(self) -> None:
        queue = {"vhost": "/", "name": self.name, "durable": True, "auto_delete": False, "arguments": self.arguments | {"x-queue-type": "quorum"}}
        self.scene.broker.http("MANAGEMENT", "POST", "/api/definitions", {"queues": [queue]}, login(*self.importer()))

    def importer(self) -> tuple[str, str]:
        return self.scene.user, self.scene.secret


class FedQueueOfImportByToken(FedQueueOfImport):
    """Only a token makes the importer an administrator, so its stored tags do not count."""

    kinds, stops_by = (), {PERMISSION, DELETED}

    def importer(self) -> tuple[str, str]:
        return f"{self.scene.user}-clerk", self.scene.administrator_token


class ShovelFromQueue(Flow):
    kinds: ClassVar[tuple[str, ...]] = (
        "front/management/src/parameter.rs author", "front/amqp/src/in_process.rs log_in_as", "shovel/src/service/storing.rs log_in_as", "shovel Origin::Queue",
    )  # fmt: skip
    stops_by = {ACL, DENY, PERMISSION, DELETED}
    lacks: ClassVar[set[str]] = {GROUP}

    def __init__(self, scene: Scene) -> None:
        self.scene, self.name = scene, scene.queue(type(self).__name__)
        value = {"src-uri": "amqp://", "dest-uri": "amqp://", "dest-queue": self.name, "reconnect-delay": 60} | self.source()
        scene.own_request("MANAGEMENT", "PUT", f"/api/parameters/shovel/%2F/{self.name}", {"value": value})
        scene.resources.callback(scene.manage, "DELETE", f"parameters/shovel/%2F/{self.name}")
        until("the shovel", lambda: self.status().get("state") == "running")

    def source(self) -> dict[str, Any]:
        return {"src-queue": self.scene.name, "src-consumer-args": {"x-stream-offset": "first"}}

    def status(self) -> Any:
        return next((shovel for shovel in self.scene.manage("GET", "shovels") if shovel["name"] == self.name), {})

    def await_passage(self, body: bytes) -> None:
        until("the shovelled message", lambda: self.scene.has_arrived(self.name, body))

    def await_stop(self, body: bytes) -> str:
        def reason() -> Any:
            status = self.status()
            assert not self.scene.has_arrived(self.name, body), "a message has passed without the right"
            return status.get("state") == "terminated" and status["reason"]

        return str(until("the stop of the shovel", reason))


class ShovelFromExchange(ShovelFromQueue):
    kinds, stops_by, lacks = ("shovel Origin::Exchange",), {PERMISSION, TOPIC_PERMISSION, DELETED}, set()

    def source(self) -> dict[str, Any]:
        return {"src-exchange": "amq.topic", "src-exchange-key": self.scene.name}


class Job(Flow):
    """It works off letters of its own."""

    def watch(self, scene: Scene, store: str, query: str) -> None:
        self.scene, self.jobs = scene, f"dead-letters/{store}/jobs{query}"
        scene.resources.callback(scene.cluster.admin, "DELETE", f"dead-letters/{store}/jobs/job{query}")

    def status(self) -> Any:
        return self.scene.cluster.admin("GET", self.jobs)[0]

    def await_passage(self, body: bytes) -> None:
        # One step may have begun before the change.
        done = self.status()["done"] + 1
        until("the job's progress", lambda: self.status()["done"] > done)

    def await_stop(self, body: bytes) -> str:
        return str(until("the end of the job", lambda: (status := self.status())["state"] == "failed" and status["message"]))

    def fill(self, scene: Scene) -> tuple[str, str]:
        """A full queue and an empty one."""
        source, to = (scene.queue(f"{type(self).__name__}.{end}") for end in ("from", "to"))
        channel = scene.channel.connection.channel()
        for _ in range(LETTERS):
            channel.basic_publish("", source, b"x")
        until("the messages", lambda: channel.queue_declare(source, passive=True).method.message_count == LETTERS)
        return source, to

    def start_in_console(self, scene: Scene, query: str, confirm: str = "") -> None:
        token = re.findall(r'name="token" value="(.+?)"', scene.console("topic-new"))[0]
        scene.console(f"replay?{query}", {"token": token, "id": "job", "counted": LETTERS, "rate": RATE} | ({"confirm": confirm} if confirm else {}))


class JobOfAdminApi(Job):
    kinds, stops_by = ("front/admin/src/gate.rs mandate", "dead-letters/src/queue.rs MandateGuard"), {ROLE, DELETED}

    def __init__(self, scene: Scene) -> None:
        source, to = self.fill(scene)
        scene.own_request("ADMIN", "PUT", f"/v1/dead-letters/{source}/jobs/job?vhost=%2F", {"action": {"replay_to": to}, "rate": RATE})
        self.watch(scene, source, "?vhost=%2F")


class QueueJobOfConsole(Job):
    kinds, stops_by = ("front/console/src/backend.rs mandate",), {PERMISSION, ROLE, DELETED}

    def __init__(self, scene: Scene) -> None:
        source, to = self.fill(scene)
        self.start_in_console(scene, f"kind=queue&name={source}&to={to}")
        self.watch(scene, source, "?vhost=%2F")


class TopicJobOfConsole(Job):
    kinds, stops_by, lacks = ("dead-letters/src/job.rs MandateGuard",), {ACL, DENY, ROLE, DELETED}, {GROUP}

    def __init__(self, scene: Scene) -> None:
        topic = f"{scene.name}.dlq"
        scene.cluster.topic(topic)
        scene.cluster.produce(topic, [b"x"] * LETTERS)
        self.start_in_console(scene, f"kind=topic&name={topic}&drop=1", topic)
        self.watch(scene, topic, "")


def rows(base: type[Flow] = Flow) -> list[type[Flow]]:
    own = [base] if hasattr(base, "stops_by") else []
    return own + [row for kind in base.__subclasses__() for row in rows(kind)]
