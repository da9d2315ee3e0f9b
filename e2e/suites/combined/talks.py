"""Clients of MQTT, AMQP 1.0 and STOMP whose methods are the steps of a talk. A step raises `Refused` if the broker refuses it."""

import contextlib
import io
import itertools
from typing import Any

from lib.api import GUEST, Refused
from lib.cluster import LISTENERS, Broker
from lib.cluster.security import trusting
from lib.wait import until
from lib.wire import amqp10, connect, mqtt, packets, stomp12
from lib.wire.amqp10 import ATTACH, FALSE, FLOW, SOURCE, TARGET, TRANSFER, TRUE, WINDOW, ZERO, described
from lib.wire.packets import DISCONNECT, PUBLISH, Will
from lib.wire.websocket import WebSocket

ALL_LISTENERS = (*LISTENERS, "MQTT", "MQTT_WS", "STOMP", "STOMP_WS")
NOT_AUTHORIZED, TOKEN_METHOD = 0x87, "OAUTH2-JWT"
SASL_CHALLENGE, SASL_RESPONSE = 0x42, 0x43
SETTLED, MIXED = 1, 2
STATES = {"received": 0x23, "accepted": 0x24, "rejected": 0x25, "released": 0x26, "modified": 0x27}


def dial(broker: Broker, listener: str, subprotocol: str | None = None) -> tuple[Any, Any]:
    """The socket and its input. With a subprotocol they are those of a WebSocket."""
    tcp = connect(broker.ports[f"{listener}_WS" if subprotocol else listener], trusting(broker.folder) if broker.access else None)
    if not subprotocol:
        return tcp, tcp.makefile("rb")
    websocket = WebSocket(tcp, subprotocol)
    return websocket, io.BufferedReader(websocket)


def queue_of(broker: Broker, prefix: str) -> Any:
    queues = broker.http("MANAGEMENT", "GET", f"/api/queues/%2F?page=1&name={prefix}", None, GUEST)["items"]
    return next((queue for queue in queues if queue["name"].startswith(prefix)), None)


class Mqtt(mqtt.Client):
    def __init__(self, broker: Broker, is_websocket: bool = False) -> None:
        self.broker, self.is_websocket, self.is_open, self.ids = broker, is_websocket, False, itertools.count(1)

    def refuse(self, reason: int | None, text: object = "") -> Refused:
        """Before MQTT 5 a refusal is the code 5 of a CONNACK, the code 0x80 of a SUBACK, or the close."""
        is_denial = reason == NOT_AUTHORIZED if self.version == 5 else reason in (5, 0x80, None)
        return Refused("NOT_AUTHORIZED" if is_denial else reason, text)

    def send(self, data: bytes) -> None:
        # The next read finds the reason.
        with contextlib.suppress(ConnectionError):
            self.socket.sendall(data)

    def read(self) -> Any:
        packet = super().read()
        if packet is None:
            raise self.refuse(None, "the broker has closed the connection")
        if reason := next((one for one in (packet.reason, *packet.reasons) if one >= 0x80 or one and packet.kind == packets.CONNACK), 0):
            raise self.refuse(reason, packet.properties.get("reason_string"))
        return packet

    def log_in(self, client_id: str, user: str = "ann", password: str = "secret", version: int = 5, token: str = "", will: Any = None, **options: Any) -> "Mqtt":
        self.close()
        self.socket, self.input = dial(self.broker, "MQTT", "mqtt" if self.is_websocket else None)
        self.client_id, self.version, self.is_open, self.log_length = client_id, version, True, self.broker.log.stat().st_size
        self.unread: list[Any] = []
        options |= {"authentication_method": TOKEN_METHOD, "authentication_data": token} if token else {}
        self.connect(client_id, None if token else user, None if token else password, will=will and Will(**will), **options)
        return self

    def resume(self, client_id: str, session_expiry: int = 300, **options: Any) -> "Mqtt":
        self.log_in(client_id, clean=False, session_expiry=session_expiry, **options)
        assert self.connack.session_present
        return self

    def renew(self, token: str) -> None:
        self.send(packets.frame(packets.AUTH, 0, b"\x19" + packets.encode_properties(5, {"authentication_method": TOKEN_METHOD, "authentication_data": token})))
        self.expect(packets.AUTH)

    def offer(self, topic: str) -> None:
        """The first half of a publish with QoS 2. Its packet id is 999."""
        self.send(packets.publish(self.version, topic, b"x", 2, 999))
        self.expect(packets.PUBREC)

    def receive(self) -> None:
        self.delivery = self.expect(PUBLISH)

    def settle(self) -> None:
        self.acknowledge(self.delivery)

    def leave(self, reason: int = 0, **properties: Any) -> None:
        self.sync()
        self.send(packets.frame(DISCONNECT, 0, bytes([reason]) + packets.encode_properties(5, properties)))
        self.input.read()
        self.close()

    def await_will(self, queue: str) -> None:
        """The client is gone, so only the log tells of a refusal."""

        def refusals() -> list[str]:
            lines = self.broker.log.read_bytes()[self.log_length :].decode().splitlines()
            return [line for line in lines if "the will of an MQTT client is refused" in line and self.client_id in line]

        channel = self.broker.channel()
        with channel.connection:
            if (found := until("the will or its refusal", lambda: bool(channel.basic_get(queue, True)[0]) or refusals())) is not True:
                raise self.refuse(NOT_AUTHORIZED if "refused for user" in found[0] or "is deleted" in found[0] else 0x80, found[0])

    def check_delivers(self, topic: str) -> None:
        """A subscription without a right is silent. A message for the session's queue itself comes in any case."""
        channel = self.broker.channel()
        with channel.connection:
            channel.basic_publish("amq.topic", topic, b"x")
            channel.basic_publish("", f"mqtt-subscription-{self.client_id}qos1", b"end")
        if not self.until(b"end"):
            raise self.refuse(NOT_AUTHORIZED, "the subscription is suspended")

    def check_consumes(self, queue: str) -> None:
        """A shared subscription without a right has no consumer."""
        channel = self.broker.channel()
        with channel.connection:
            if not channel.queue_declare(queue, passive=True).method.consumer_count:
                raise self.refuse(NOT_AUTHORIZED, "the subscription is suspended")

    def check_expiry(self, seconds: int) -> None:
        """A DISCONNECT has no answer, so the session's queue tells whether it was obeyed. With 0 the queue must be gone."""
        queue = queue_of(self.broker, f"mqtt-subscription-{self.client_id}qos1")
        if (queue["arguments"]["x-expires"] if queue else 0) != seconds * 1000:
            raise self.refuse(NOT_AUTHORIZED, "the queue is unchanged")

    def sync(self) -> None:
        if self.is_open:
            self.ping()

    def close(self) -> None:
        if self.is_open:
            self.drop()
        self.is_open = False


def typed(value: Any) -> Any:
    if isinstance(value, dict):
        return "map", {("string", key): typed(inner) for key, inner in value.items()}
    return None if value is None else ({str: "string", bytes: "binary", bool: "boolean", int: "long"}[type(value)], value)


class Amqp10:
    """It has one session. A step that names no link uses the last one of its direction."""

    def __init__(self, broker: Broker) -> None:
        self.socket, self.input = dial(broker, "AMQP")
        self.handles, self.transfers, self.received, self.has_session = itertools.count(), 0, 0, False
        self.unread: list[tuple[int, list[Any], bytes]] = []

    def send(self, code: int, *fields: Any, payload: bytes = b"") -> None:
        with contextlib.suppress(ConnectionError):
            self.socket.sendall(amqp10.performative(code, *fields, payload=payload))

    def expect(self, wanted: int) -> tuple[list[Any], bytes]:
        while not (found := [frame for frame in self.unread if frame[0] == wanted]):
            _, code, fields, payload, _ = amqp10.read_frame(self.input)
            if code in (amqp10.DETACH, amqp10.END, amqp10.CLOSE) and (error := fields[2 if code == amqp10.DETACH else 0]):
                raise Refused(*(part[1].decode() for part in error[1][1][1][:2]))
            self.unread.append((code, fields, payload))
        self.unread.remove(found[0])
        return found[0][1:]

    def greet(self, header: bytes) -> None:
        self.socket.sendall(header)
        assert self.input.read(8) == header

    def log_in(self, user: str = "ann", password: str = "secret", token: str = "", awaits_challenge: bool = False) -> "Amqp10":
        response = typed(f"\0{user}\0{token or password}".encode())
        self.greet(b"AMQP\3\1\0\0")
        self.send(amqp10.SASL_INIT, ("symbol", "PLAIN"), None if awaits_challenge else response)
        if awaits_challenge:
            self.expect(SASL_CHALLENGE)
            self.send(SASL_RESPONSE, response)
        assert self.expect(amqp10.SASL_OUTCOME)[0][0] == ("ubyte", 0)
        self.greet(b"AMQP\0\1\0\0")
        self.send(amqp10.OPEN, typed("talk"))
        self.expect(amqp10.OPEN)
        self.send(amqp10.BEGIN, None, ZERO, WINDOW, WINDOW)
        self.received, self.has_session = self.expect(amqp10.BEGIN)[0][1][1], True
        return self

    def attach(self, is_receiver: bool, address: str | None, capability: str | None, filters: Any = None) -> tuple[Any, Any]:
        """Returns the link's handle and its first delivery count. A capability asks for a dynamic terminus."""
        handle = "uint", next(self.handles)
        is_paired, is_volatile = address == "/management", capability == "rabbitmq:volatile-queue"
        head = typed(address), ("uint", int(not capability)), ("symbol", "link-detach"), None, typed(bool(capability)), None
        capabilities = ("array", [("symbol", capability)]) if capability else None
        ends = (described(SOURCE, *head, None, filters, None, None, capabilities), described(TARGET)) if is_receiver else (described(SOURCE), described(TARGET, *head, capabilities))
        properties = ("map", {("symbol", "paired"): TRUE}) if is_paired else None
        name, settles = typed("pair" if is_paired else str(handle[1])), ("ubyte", SETTLED if is_paired or is_volatile else MIXED)
        self.send(ATTACH, name, handle, typed(is_receiver), settles, None, *ends, None, None, None if is_receiver else ZERO, None, None, None, properties)
        answer = self.expect(ATTACH)[0]
        if answer[5 if is_receiver else 6] is None:
            self.expect(amqp10.DETACH)
            raise AssertionError("the broker has refused a link without an error")
        return handle, answer[9]

    def target(self, address: str | None = None, capability: str | None = None) -> None:
        self.sender, _ = self.attach(False, address, capability)
        while (flow := self.expect(FLOW)[0])[4] != self.sender or not flow[6][1]:
            pass

    def source(self, address: str | None = None, capability: str | None = None, filters: dict[str, Any] | None = None) -> None:
        entries = {("symbol", name): ("described", (("symbol", name), value)) for name, value in (filters or {}).items()}
        self.receiver, self.delivery_count = self.attach(True, address, capability, ("map", entries) if entries else None)

    def transfer(self, value: Any = "x", is_settled: bool = False, **properties: str | bytes) -> None:
        message = amqp10.section(amqp10.PROPERTIES, {name.replace("_", "-"): typed(text) for name, text in properties.items()})
        message += amqp10.section(amqp10.VALUE, typed(value))
        self.send(TRANSFER, self.sender, ("uint", self.transfers), typed(b"%d" % self.transfers), ZERO, typed(is_settled), payload=message)
        self.transfers += 1
        if not is_settled and (outcome := self.expect(amqp10.DISPOSITION)[0][4][1])[0] not in (STATES["accepted"], STATES["released"]):
            raise Refused(outcome)

    def flow(self, credit: int = 1) -> None:
        self.send(FLOW, ("uint", self.received), WINDOW, ("uint", self.transfers), WINDOW, self.receiver, self.delivery_count, ("uint", credit))

    def receive(self) -> Any:
        self.flow()
        self.delivery, message = self.expect(TRANSFER)
        self.received += 1
        return amqp10.fields_of(message)

    def settle(self, state: str) -> None:
        fields = (ZERO, ("ulong", 0)) if state == "received" else ()
        self.send(amqp10.DISPOSITION, TRUE, self.delivery[1], None, FALSE if fields else TRUE, described(STATES[state], *fields))

    def manage(self, method: str, path: str, body: Any = None) -> None:
        self.target("/management")
        self.source("/management")
        self.flow()
        self.transfer(body.encode() if isinstance(body, str) else body, True, message_id="1", subject=method, to=path, reply_to="$me")
        reply = amqp10.fields_of(self.expect(TRANSFER)[1])
        if (status := int(reply["subject"][1])) >= 300:
            raise Refused(status, reply["value"])

    def detach(self) -> None:
        self.send(amqp10.DETACH, self.receiver, TRUE)
        self.expect(amqp10.DETACH)

    def leave(self) -> None:
        for code in amqp10.END, amqp10.CLOSE:
            self.send(code)
            self.expect(code)
        self.has_session = False

    def sync(self) -> None:
        """A link without a target needs no right."""
        if self.has_session:
            self.attach(False, None, None)

    def close(self) -> None:
        self.input.close()
        self.socket.close()


class Stomp(stomp12.Client):
    def __init__(self, broker: Broker, is_websocket: bool = False) -> None:
        self.socket, self.input = dial(broker, "STOMP", "v12.stomp" if is_websocket else None)
        self.is_open, self.ids = False, itertools.count()

    def answer(self, wanted: bytes) -> Any:
        try:
            return self.expect(wanted)[0]
        except AssertionError as other:
            raise Refused(str(other)) from None

    def log_in(self, user: str = "ann", password: str = "secret", command: str = "CONNECT") -> "Stomp":
        self.send(command, {"accept-version": "1.2", "host": "/", "login": user, "passcode": password})
        self.answer(b"CONNECTED")
        self.is_open = True
        return self

    def frame(self, command: str, destination: str | None = None, **named: str) -> None:
        headers = {name.replace("_", "-"): value for name, value in named.items()} | ({"destination": destination} if destination else {})
        # The receipt of a SEND in a transaction comes with the COMMIT.
        has_receipt = not (command == "SEND" and "transaction" in headers)
        with contextlib.suppress(ConnectionError):
            self.send(command, headers | ({"receipt": "r"} if has_receipt else {}))
        if has_receipt:
            self.answer(b"RECEIPT")
        self.is_open = command != "DISCONNECT"

    def take(self, queue: str) -> None:
        """Subscribes to a queue that has a message."""
        self.send("SUBSCRIBE", {"destination": f"/amq/queue/{queue}", "id": "0", "ack": "client-individual", "prefetch-count": "1"})
        self.delivery = self.answer(b"MESSAGE")["ack"].decode()

    def settle(self, command: str, **named: str) -> None:
        self.frame(command, id=self.delivery, **named)

    def sync(self) -> None:
        if self.is_open:
            self.frame("BEGIN", transaction=f"sync-{next(self.ids)}")
