"""The loads that the clients of AMQP 0-9-1, AMQP 1.0, STOMP and MQTT have in common."""

import contextlib
import functools
import socket
from collections.abc import Callable, Sequence

from clients import KIB, MESSAGE_BYTES_MAX, MIB, QUEUE_CLIENTS, Amqp, Amqp10, QueueClient, Stomp, body
from load import Load

CONSUMERS, STALLED = 60, 24
TRANSACTION_BYTES = 45_000_000
# A slow reader takes 320 KiB a second, so the broker must not close it as stalled.
READ_PAUSE_S, PROMPT_READ_BYTES, SLOW_READ_BYTES = 0.05, 4 * MIB, 16 * KIB
SCRATCH = bytearray(PROMPT_READ_BYTES)


def discard(load: Load, prompt: Sequence[QueueClient], slow: Sequence[QueueClient]) -> None:
    """Reads until the load ends. With MSG_TRUNC the kernel drops the bytes without a copy."""
    sizes = dict.fromkeys(prompt, PROMPT_READ_BYTES) | dict.fromkeys(slow, SLOW_READ_BYTES)
    for client in sizes:
        client.socket.setblocking(False)
    while True:
        for client, size in list(sizes.items()):
            with contextlib.suppress(BlockingIOError):
                with contextlib.suppress(ConnectionError):
                    if client.socket.recv_into(SCRATCH, size, socket.MSG_TRUNC):
                        continue
                load.pause(0)
                load.count("closed")
                del sizes[client]
        load.pause(READ_PAUSE_S)


def publisher(load: Load) -> QueueClient:
    return load.connect(load.chance.choice(list(QUEUE_CLIENTS.values())), load.anywhere())


def followers(load: Load, kind: type[QueueClient], keys: list[str]) -> list[QueueClient]:
    clients = []
    for key in keys:
        clients.append(client := load.connect(kind))
        client.follow(key)
    return clients


def fan_out(kind: type[QueueClient], load: Load) -> None:
    """Each message goes to all consumers. A third of them reads at once, a third slowly, and a third never."""
    payload, is_persistent = body(load.size(MESSAGE_BYTES_MAX)), load.chance.random() < 0.5
    sender, consumers = publisher(load), followers(load, kind, [load.name] * CONSUMERS)
    load.spawn(lambda: discard(load, consumers[0::3], consumers[1::3]))
    for _ in range(3):
        with load.step():
            sender.publish(load.name, payload, is_persistent)
        load.pause(4)


def slow_readers(kind: type[QueueClient], load: Load) -> None:
    """Each consumer gets a message of its own. Half of them read slowly, and half never."""
    payload, is_persistent = body(load.size(MESSAGE_BYTES_MAX)), load.chance.random() < 0.5
    keys = [f"{load.name}-{number}" for number in range(STALLED)]
    sender, consumers = publisher(load), followers(load, kind, keys)
    load.spawn(lambda: discard(load, [], consumers[0::2]))
    for key in keys:
        with load.step():
            sender.publish(key, payload, is_persistent)
    load.pause(15)


def unfinished(kind: type[QueueClient], load: Load) -> None:
    """Each message lacks its last bytes. The first message of every connection has the same bytes."""
    payload, senders = body(load.size(MESSAGE_BYTES_MAX)), [load.connect(kind) for _ in range(STALLED)]
    for sender in senders[1:]:
        # It prepares the channel or the link.
        sender.encode(load.name, b"")
    data = memoryview(senders[0].encode(load.name, payload))[:-100]

    def stall(sender: QueueClient) -> None:
        with load.step():
            sender.socket.sendall(data)

    load.stall(functools.partial(stall, sender) for sender in senders)


def transactions(kind: type[QueueClient], load: Load) -> None:
    """Two of them fit the broker's bound."""
    queue, parts = load.queue(load.chance.choice(("classic", "quorum"))), load.chance.choice((3, 45))

    def transact(open_s: float, is_committed: bool) -> None:
        client = load.connect(kind)
        assert isinstance(client, Amqp | Stomp)
        client.begin()
        with load.step():
            for _ in range(parts):
                client.add(queue, body(TRANSACTION_BYTES // parts))
        load.pause(open_s)
        client.end(is_committed)

    load.in_parallel(functools.partial(transact, load.chance.uniform(10, 40), load.chance.random() < 0.5) for _ in range(2))


def backlog(queue_kind: str, load: Load) -> None:
    """Fills queues, waits, and takes back every confirmed message."""
    payload = body(load.chance.choice((MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX, MIB, 128 * KIB)))
    confirmed = {load.queue(queue_kind, number): 0 for number in range(load.chance.choice((1, 4, 12)))}

    def fill(queue: str, sender: QueueClient) -> None:
        for _ in range(200 * MIB // len(confirmed) // len(payload)):
            with load.step():
                sender.publish(queue, payload)
            confirmed[queue] += 1

    def drain(queue: str, consumer: QueueClient) -> None:
        consumer.consume(queue)
        for _ in range(confirmed[queue]):
            assert consumer.receive() == payload, "a message of the backlog differs"

    load.in_parallel(functools.partial(fill, queue, publisher(load)) for queue in confirmed)
    load.pause(load.chance.uniform(5, 20))
    kinds: list[type[QueueClient]] = [Amqp, Amqp10, Stomp]
    # A consumer that the machine leaves no time to read counts as stalled.
    load.in_parallel((functools.partial(drain, queue, load.connect(load.chance.choice(kinds), load.anywhere())) for queue in confirmed), may_close=True)


LOADS: dict[str, Callable[[Load], None]] = {
    **{f"{protocol}-fan-out": functools.partial(fan_out, kind) for protocol, kind in QUEUE_CLIENTS.items()},
    **{f"{protocol}-slow-readers": functools.partial(slow_readers, kind) for protocol, kind in QUEUE_CLIENTS.items()},
    **{f"{protocol}-unfinished": functools.partial(unfinished, kind) for protocol, kind in QUEUE_CLIENTS.items()},
    "amqp-transactions": functools.partial(transactions, Amqp),
    "stomp-transactions": functools.partial(transactions, Stomp),
    "classic-backlog": functools.partial(backlog, "classic"),
    "quorum-backlog": functools.partial(backlog, "quorum"),
}
