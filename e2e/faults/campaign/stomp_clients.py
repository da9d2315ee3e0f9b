"""A publisher and a worker of STOMP 1.2, on stomp.py."""

import contextlib
import logging
import socket
from collections.abc import Iterator
from queue import Empty, SimpleQueue
from typing import Any

import stomp

from lib.cluster.isolated import PASSWORD, STOMP, USER, Failure
from queue_events import QueueEvents
from uses import CALL_S, Repeating

HEARTBEAT_MS = 5000
POLL_S = 0.2
PREFETCH = 20

# It would print each refused connection.
logging.getLogger("stomp.py").disabled = True


class Link:
    """A connection, and the listener that takes the frames from its thread."""

    def __init__(self, client: Repeating) -> None:
        address = client.brokers.network.addresses[client.broker()], STOMP
        self.client = client
        self.frames: SimpleQueue[Any] = SimpleQueue()
        self.on_connected = self.on_message = self.on_receipt = self.on_error = self.frames.put
        self.connection = stomp.Connection12([address], try_loopback_connect=False, reconnect_attempts_max=1, timeout=CALL_S,
                                             heartbeats=(HEARTBEAT_MS, HEARTBEAT_MS), vhost="/")
        self.connection.set_listener("frames", self)
        if client.brokers.tls:
            self.connection.set_ssl([address], ca_certs=str(client.brokers.tls.ca))

    def on_heartbeat_timeout(self) -> None:
        """The library calls this on every listener. It has closed the connection, which `next` notices."""

    def log_in(self) -> None:
        self.connection.connect(USER, PASSWORD)
        frame = self.frames.get(timeout=CALL_S)
        if frame.cmd != "CONNECTED":
            raise Failure(f"the login is refused: {frame}")

    def next(self, command: str) -> Any:
        """None if the client is told to end first."""
        while not self.client.ended.is_set():
            try:
                frame = self.frames.get(timeout=POLL_S)
            except Empty:
                if not self.connection.is_connected():
                    raise Failure("the connection is lost") from None
                continue
            if frame.cmd != command:
                raise Failure(f"{command} was due: {frame}")
            return frame
        return None

    def close(self) -> None:
        """Beneath TLS, because stomp.py's own close waits for a broker that hangs. Its thread then closes the socket."""
        if own := self.connection.transport.socket:
            with contextlib.suppress(OSError):
                socket.socket.shutdown(own, socket.SHUT_RDWR)


@contextlib.contextmanager
def connected(client: Repeating) -> Iterator[Link]:
    with contextlib.closing(Link(client)) as link:
        link.log_in()
        yield link


def publish(queue: QueueEvents, client: Repeating) -> None:
    with connected(client) as link:
        while not client.ended.wait(queue.pause_s):
            n = queue.publish()
            link.connection.send(f"/amq/queue/{queue.name}", str(n), persistent="true", receipt=str(n))
            if receipt := link.next("RECEIPT"):
                queue.confirm(int(receipt.headers["receipt-id"]))


def work(queue: QueueEvents, client: Repeating) -> None:
    with connected(client) as link:
        worker = queue.connect(client)
        link.connection.subscribe(f"/amq/queue/{queue.name}", "0", "client-individual", {"prefetch-count": PREFETCH})
        while message := link.next("MESSAGE"):
            is_finished = queue.take(worker, int(message.body), message.headers["redelivered"] == "true")
            (link.connection.ack if is_finished else link.connection.nack)(message.headers["ack"])
