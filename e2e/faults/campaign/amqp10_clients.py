"""A publisher and a worker of AMQP 1.0, on Qpid Proton."""

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import proton
from proton.utils import BlockingConnection

from lib.cluster.isolated import AMQP, PASSWORD, USER, Failure
from queue_events import QueueEvents
from uses import CALL_S, Repeating

HEARTBEAT_S = 10
POLL_S = 0.2
CREDIT_MAX = 20
# One grant in so many is a drain. The worker grants nothing more until the broker has used that credit, or given it back.
DRAIN_ONE_IN = 4


@contextlib.contextmanager
def connected(client: Repeating) -> Iterator[Any]:
    brokers, domain = client.brokers, None
    if brokers.tls:
        domain = proton.SSLDomain(proton.SSLDomain.MODE_CLIENT)
        domain.set_trusted_ca_db(str(brokers.tls.ca))
        # Proton matches no IP address in a certificate.
        domain.set_peer_authentication(proton.SSLDomain.VERIFY_PEER)
    url = f"{'amqps' if domain else 'amqp'}://{brokers.network.addresses[client.broker()]}:{AMQP}"
    connection = BlockingConnection(url, CALL_S, ssl_domain=domain, heartbeat=HEARTBEAT_S, user=USER, password=PASSWORD,
                                    allowed_mechs="PLAIN", allow_insecure_mechs=True)
    try:
        yield connection
    finally:
        connection.close()


def wait(client: Repeating, connection: Any, holds: Callable[[], object]) -> bool:
    """False if the client is told to end first. There is no time limit, which would hide a broker that never answers."""
    while not holds() and not client.ended.is_set():
        with contextlib.suppress(proton.Timeout):
            connection.wait(holds, POLL_S)
        if connection.disconnected:
            raise Failure(f"the connection is lost: {connection.disconnected}")
    return not client.ended.is_set()


def publish(queue: QueueEvents, client: Repeating) -> None:
    with connected(client) as connection:
        sender = connection.create_sender(f"/queues/{queue.name}").link
        while not client.ended.wait(queue.pause_s) and wait(client, connection, lambda: sender.credit):
            n = queue.publish()
            if is_accepted(client, connection, sender.send(proton.Message(b"%d" % n, durable=True, inferred=True))):
                queue.confirm(n)


def is_accepted(client: Repeating, connection: Any, delivery: Any) -> bool:
    wait(client, connection, lambda: delivery.settled)
    outcome = delivery.remote_state
    delivery.settle()
    return bool(outcome == proton.Delivery.ACCEPTED)


def work(queue: QueueEvents, client: Repeating) -> None:
    with connected(client) as connection:
        worker, receiver = queue.connect(client), connection.create_receiver(f"/queues/{queue.name}", credit=0)
        link, arrived = receiver.link, receiver.fetcher
        while wait(client, connection, lambda: arrived.has_message or link.credit <= 0):
            while arrived.has_message:
                message = arrived.pop()
                is_finished = queue.take(worker, int(bytes(message.body)), not message.first_acquirer)
                receiver.settle(proton.Delivery.ACCEPTED if is_finished else proton.Delivery.RELEASED)
            if link.credit <= 0:
                # A delivery without credit has time to arrive.
                with contextlib.suppress(proton.Timeout):
                    connection.wait(lambda: link.credit < 0, queue.pause_s)
                if link.credit < 0:
                    queue.history.add("overdraw", queue.name, worker)
                grant = link.drain if queue.dice.randrange(DRAIN_ONE_IN) == 0 else link.flow
                grant(queue.dice.randint(1, CREDIT_MAX))
