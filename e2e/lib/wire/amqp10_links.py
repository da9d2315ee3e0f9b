"""A client of AMQP 1.0 that sends exactly the frames that a case names, and grants no credit or window by itself."""

import ssl
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from lib.ports import HOST
from lib.wire import amqp10, connect
from lib.wire.amqp10 import (
    APPLICATION_PROPERTIES,
    ATTACH,
    BEGIN,
    CLOSE,
    DATA,
    DETACH,
    DISPOSITION,
    END,
    FLOW,
    HEADER,
    OPEN,
    PROPERTIES,
    SASL_INIT,
    SASL_MECHANISMS,
    SASL_OUTCOME,
    SOURCE,
    TARGET,
    TRANSFER,
    VALUE,
    described,
    fields_of,
    performative,
    read_frame,
    section,
)

ACCEPTED, REJECTED, RELEASED, MODIFIED = range(0x24, 0x28)
SASL_HEADER, AMQP_HEADER = b"AMQP\3\1\0\0", b"AMQP\0\1\0\0"
WINDOW = 100_000


def typed(value: Any) -> Any:
    """A tuple has its type already. An integer is a uint."""
    match value:
        case bool():
            return "boolean", value
        case int():
            return "uint", value
        case float():
            return "double", value
        case str():
            return "string", value
        case bytes():
            return "binary", value
        case list():
            return "list", [typed(item) for item in value]
        case dict():
            return "map", {typed(key): typed(item) for key, item in value.items()}
    return value


def plain(value: Any) -> Any:
    """A described value becomes a pair of its descriptor and its value."""
    match value:
        case ("string" | "symbol", text):
            return text.decode()
        case ("list" | "array", items):
            return [plain(item) for item in items]
        case ("map", entries):
            return {plain(key): plain(item) for key, item in entries.items()}
        case ("described", (descriptor, inner)):
            return plain(descriptor), plain(inner)
        case (_, simple):
            return simple
    return value


def symbol(text: str) -> Any:
    return "symbol", text


def by_symbol(entries: Mapping[str, Any] | None) -> Any:
    return typed({symbol(name): value for name, value in entries.items()}) if entries else None


def composite(code: int, *fields: Any) -> Any:
    return described(code, *map(typed, fields))


def named_filter(descriptor: str, value: Any) -> dict[str, Any]:
    name = "sql-filter" if descriptor == "amqp:sql-filter" else descriptor
    return {name: ("described", (symbol(descriptor), typed(value)))}


FROM_FIRST = named_filter("rabbitmq:stream-offset-spec", "first")


def message(body: bytes = b"", application: Mapping[str, Any] | None = None, **properties: Any) -> bytes:
    """A durable message. `reply_to` names the property `reply-to`."""
    parts = [section(HEADER, {"durable": typed(True)})]
    if properties:
        parts.append(section(PROPERTIES, {name.replace("_", "-"): typed(value) for name, value in properties.items()}))
    if application:
        parts.append(section(APPLICATION_PROPERTIES, {name: typed(value) for name, value in application.items()}))
    return b"".join(parts) + bytes(section(DATA, typed(body)))


class Ended(Exception):
    """The broker has sent DETACH, END or CLOSE while the case waited for something else."""

    def __init__(self, code: int, error: Any) -> None:
        super().__init__(hex(code), error)
        condition, description = (error[1] + [None])[:2] if error else (None, None)
        self.what, self.description = (code, condition), description


@dataclass
class Frame:
    channel: int
    code: int
    fields: list[Any]
    payload: bytes
    size: int

    @property
    def handle(self) -> Any:
        index = {ATTACH: 1, FLOW: 4, TRANSFER: 0, DETACH: 0}.get(self.code)
        return None if index is None else self.fields[index]


@dataclass
class Delivery:
    id: int
    is_settled: bool
    encoded: bytes

    def __getitem__(self, name: str) -> Any:
        return plain(fields_of(self.encoded).get(name))

    @property
    def body(self) -> Any:
        return b"".join(part for _, part in fields_of(self.encoded)["data"])


class Connection:
    def __init__(self, port: int, tls: ssl.SSLContext | None = None, source: str = HOST) -> None:
        self.socket = connect(port, tls, source, "localhost")
        self.input = self.socket.makefile("rb")
        self.unread: list[Frame] = []
        self.sessions: list[Session] = []

    def drop(self) -> None:
        self.input.close()
        self.socket.close()

    def greet(self, header: bytes) -> bytes:
        self.socket.sendall(header)
        return self.input.read(8)

    def log_in(self, user: str = "guest", password: str = "guest", mechanism: str = "PLAIN") -> Any:
        """The code of the SASL outcome."""
        assert self.greet(SASL_HEADER) == SASL_HEADER
        self.mechanisms = self.expect(SASL_MECHANISMS).fields[0]
        self.send(0, SASL_INIT, symbol(mechanism), f"\0{user}\0{password}".encode() if mechanism == "PLAIN" else b"")
        return self.expect(SASL_OUTCOME).fields[0]

    def open(self, vhost: str | None, frame_max: int = 131072, idle_ms: int | None = None, container: str = "suite") -> None:
        assert self.greet(AMQP_HEADER) == AMQP_HEADER
        self.send(0, OPEN, container, vhost and f"vhost:{vhost}", frame_max, None, idle_ms)
        self.opened = self.expect(OPEN).fields

    def close(self) -> None:
        self.send(0, CLOSE)
        assert self.expect(CLOSE).fields[0] is None

    def session(self, window: int = WINDOW) -> "Session":
        session = Session(self, len(self.sessions), window)
        self.sessions.append(session)
        self.send(session.channel, BEGIN, None, 0, window, WINDOW)
        session.begun = self.expect(BEGIN, session.channel).fields
        return session

    def send(self, channel: int, code: int, *fields: Any, payload: bytes = b"") -> None:
        self.socket.sendall(performative(code, *map(typed, fields), payload=payload, channel=channel))

    def send_body(self, channel: int, body: bytes, is_sasl: bool = False) -> None:
        self.socket.sendall(amqp10.frame(body, channel, is_sasl))

    def read(self) -> Frame:
        """An empty frame has the code 0."""
        channel, code, fields, payload, size = read_frame(self.input)
        if code == TRANSFER:
            self.sessions[channel].transfers_received += 1
        return Frame(channel, code, [plain(value) for value in fields], payload, size)

    def expect(self, code: int, channel: int = 0, handle: int | None = None, where: Callable[[Frame], Any] = lambda _: True) -> Frame:
        """The first such frame. Others stay unread."""
        at = 0
        while True:
            if at == len(self.unread):
                self.unread.append(self.read())
            frame = self.unread[at]
            is_near = frame.channel == channel and (handle is None or frame.handle in (handle, None))
            if is_near and frame.code == code and where(frame):
                return self.unread.pop(at)
            if frame.code == CLOSE or (is_near and (frame.code == END or (frame.code == DETACH and handle is not None))):
                raise Ended(frame.code, self.unread.pop(at).fields[2 if frame.code == DETACH else 0])
            at += 1

    def ending(self, channel: int = 0, handle: int | None = None) -> Ended:
        """Waits until the broker ends the link, its session or the connection."""
        try:
            self.expect(-1, channel, handle)
        except Ended as ended:
            return ended
        raise AssertionError

    def is_closed(self) -> bool:
        """Reads to the end of the stream. It fails at the deadline if the socket stays open."""
        try:
            self.input.read()
        except ConnectionResetError:
            pass
        return True


@dataclass
class Session:
    connection: Connection
    channel: int
    window: int
    begun: list[Any] = field(default_factory=list)
    handles: int = 0
    deliveries_sent: int = 0
    transfers_sent: int = 0
    transfers_received: int = 0
    management: "tuple[Link, Link] | None" = None

    def send(self, code: int, *fields: Any, payload: bytes = b"") -> None:
        self.transfers_sent += code == TRANSFER
        self.connection.send(self.channel, code, *fields, payload=payload)

    def flow(self, *link_fields: Any) -> None:
        self.send(FLOW, self.transfers_received, self.window, self.transfers_sent, WINDOW, *link_fields)

    def attach(self, is_receiver: bool, source: Any, target: Any, settled: bool = False, name: str | None = None, **options: Any) -> "Link":
        """Raises `Ended` if the link is refused. The options are `properties`, `size_max` and `second`."""
        link = Link(self, self.handles, settled)
        self.handles += 1
        fields = [name or f"link-{link.handle}", link.handle, is_receiver, ("ubyte", int(settled)), ("ubyte", options.get("second", 0)), source, target, None, None, 0]
        self.send(ATTACH, *fields, ("ulong", options.get("size_max", 0)), None, None, by_symbol(options.get("properties")))
        link.attached = link.expect(ATTACH).fields
        node = link.attached[5 if is_receiver else 6]
        if node is None:
            raise link.ending()
        link.node = node[1] + [None] * 11
        return link

    def sender(self, address: str | None, **options: Any) -> "Link":
        return self.attach(False, composite(SOURCE), composite(TARGET, address), **options)

    def receiver(self, address: str, filters: Mapping[str, Any] | None = None, **options: Any) -> "Link":
        return self.attach(True, composite(SOURCE, address, *[None] * 6, by_symbol(filters)), composite(TARGET), **options)

    def dynamic_receiver(self, capability: str, **options: Any) -> "Link":
        source = composite(SOURCE, None, 0, symbol("link-detach"), 0, True, *[None] * 5, ("array", [symbol(capability)]))
        return self.attach(True, source, composite(TARGET), **options)

    def settle(self, first: Delivery, outcome: int = ACCEPTED, *fields: Any, last: Delivery | None = None) -> None:
        self.send(DISPOSITION, True, first.id, last and last.id, True, composite(outcome, *fields))

    def outcome(self, delivery_id: int, handle: int | None = None) -> Any:
        """The code and the fields of the outcome of a publish."""
        frame = self.connection.expect(DISPOSITION, self.channel, handle, lambda of: of.fields[1] <= delivery_id <= (of.fields[2] or of.fields[1]))
        if frame.fields[2] not in (None, delivery_id):
            self.connection.unread.insert(0, frame)
        return frame.fields[4]

    def manage(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        if not self.management:
            options: dict[str, Any] = {"settled": True, "name": "pair", "properties": {"paired": True}}
            self.management = self.sender("/management", **options), self.receiver("/management", **options)
        requests, replies = self.management
        replies.grant(1)
        properties = {"message-id": ("ulong", requests.count), "to": typed(path), "subject": typed(method), "reply-to": typed("$me")}
        requests.send(section(PROPERTIES, properties) + section(VALUE, typed(body)))
        reply = replies.receive()
        assert reply["correlation-id"] == requests.count - 1
        return int(reply["subject"]), plain(fields_of(reply.encoded)["value"][0])

    def end(self) -> None:
        self.send(END)
        assert self.connection.expect(END, self.channel).fields[0] is None


@dataclass
class Link:
    session: Session
    handle: int
    is_settled: bool
    attached: list[Any] = field(default_factory=list)
    node: list[Any] = field(default_factory=list)
    # The delivery count, and the count at which a sender's credit ends.
    count: int = 0
    limit: int = 0

    def expect(self, code: int, where: Callable[[Frame], Any] = lambda _: True) -> Frame:
        return self.session.connection.expect(code, self.session.channel, self.handle, lambda of: of.handle == self.handle and where(of))

    def ending(self) -> Ended:
        return self.session.connection.ending(self.session.channel, self.handle)

    def detach(self) -> None:
        self.session.send(DETACH, self.handle, True)
        assert self.expect(DETACH).fields[2] is None

    def send(self, encoded: bytes, frame_bytes: int = 100_000) -> int:
        """Waits for credit. The answer is the delivery id."""
        while self.count >= self.limit:
            self.limit = sum(self.expect(FLOW).fields[5:7])
        session, delivery_id = self.session, self.session.deliveries_sent
        for at in range(0, len(encoded), frame_bytes):
            fields = [self.handle, delivery_id, b"%d" % delivery_id, 0, self.is_settled, at + frame_bytes < len(encoded)]
            session.send(TRANSFER, *fields, payload=encoded[at : at + frame_bytes])
        session.deliveries_sent += 1
        self.count += 1
        return delivery_id

    def publish(self, encoded: bytes) -> Any:
        return self.session.outcome(self.send(encoded), self.handle)

    def fill(self, messages: list[bytes]) -> None:
        sent = [self.send(encoded) for encoded in messages]
        assert {self.session.outcome(delivery_id, self.handle)[0] for delivery_id in sent} == {ACCEPTED}

    def grant(self, credit: int, drain: bool = False, echo: bool = False) -> None:
        self.session.flow(self.handle, self.count % 2**32, credit, None, drain, echo)

    def receive(self) -> Delivery:
        frames = [self.expect(TRANSFER)]
        while frames[-1].fields[5]:
            frames.append(self.expect(TRANSFER))
        self.count += 1
        return Delivery(frames[0].fields[1], frames[0].fields[4], b"".join(frame.payload for frame in frames))

    def take(self, count: int) -> list[Delivery]:
        self.grant(count)
        return [self.receive() for _ in range(count)]

    def answer(self, drain: bool = False) -> tuple[list[Delivery], dict[str, Any]]:
        """The flow that answers a drain or an echo, and the deliveries that came before it."""
        flow = self.expect(FLOW, lambda of: of.fields[7] is not None and bool(of.fields[8]) == drain)
        deliveries = []
        while any((of.channel, of.code, of.handle) == (self.session.channel, TRANSFER, self.handle) for of in self.session.connection.unread):
            deliveries.append(self.receive())
        self.count = flow.fields[5]
        return deliveries, dict(zip(("count", "credit", "available"), flow.fields[5:8], strict=True))

    def drain(self, credit: int = 1000) -> list[Delivery]:
        """All that the queue has now."""
        self.grant(credit, drain=True)
        return self.answer(drain=True)[0]
