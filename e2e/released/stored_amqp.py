"""Everything that users of AMQP and of the management API store: written by a released binary, read back by any.

Nothing here depends on the date of reading. Each TTL or delay is either over before the data is first read, or a century long.
Reading empties the queues."""

import decimal
import time
from typing import Any

import pika
from contents import Contents, shown
from local_cluster import admin, amqp, eventually, management
from pika.adapters.blocking_connection import BlockingChannel
from stored_kafka import CENTURY_MS, assert_equal, numbered, produce

QUORUM, STREAM = {"x-queue-type": "quorum"}, {"x-queue-type": "stream"}
TO_DEAD = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"}
TO_EXPIRED = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "expired"}
# Name: arguments, and the messages that are ready once the stored data is open.
QUEUES: dict[str, tuple[dict[str, Any], int]] = {
    "classic": ({"x-max-length": 1000, "x-overflow": "reject-publish"}, 4),
    "classic-priority": ({"x-max-priority": 5}, 4),
    "classic-expiring": (TO_EXPIRED, 0),
    "classic-orphaned": ({"x-dead-letter-exchange": "missing"}, 0),
    "fan-a": ({}, 12),
    "fan-b": ({}, 12),
    "quorum": ({**QUORUM, "x-delivery-limit": 10, **TO_DEAD}, 4),
    "quorum-backlog": (QUORUM, 72),
    "quorum-priority": (QUORUM, 4),
    "quorum-single": ({**QUORUM, "x-single-active-consumer": True, "x-message-ttl": 3_600_000}, 0),
    "quorum-retrying": ({**QUORUM, "x-delayed-retry-type": "all", "x-delayed-retry-min": CENTURY_MS}, 1),
    "quorum-keyed": ({**QUORUM, "x-group-key": "customer", "x-max-parked": 100}, 1),
    "quorum-retaining": ({**QUORUM, "x-retain": "100Y"}, 1),
    "quorum-fed": ({**QUORUM, "x-source-topic": "orders.dlq", "x-source-offset": "first"}, 3),
    "quorum-filtered": ({**QUORUM, "x-source-topic": "orders", "x-source-offset": "first", "x-source-key": "key-1"}, 5),
    "dead": ({}, 1),
    "expired": ({}, 1),
    "later": (QUORUM, 1),
    "routed": ({}, 0),
    "stream": ({**STREAM, "x-max-age": "100Y"}, 3),
    "stream-of-topic": ({**STREAM, "x-topic": "moved"}, 5),
}
# Made by the broker for the dead letter of `classic-orphaned`.
PARKED = "classic-orphaned.parked"
# Name: type, arguments, and the key and arguments of its binding to the queue `routed`.
EXCHANGES: dict[str, tuple[str, dict[str, Any], str, dict[str, Any]]] = {
    "by-name": ("direct", {"alternate-exchange": "to-all"}, "eu.order", {}),
    "to-all": ("fanout", {}, "", {}),
    "by-pattern": ("topic", {}, "eu.#", {}),
    "by-header": ("headers", {}, "", {"x-match": "any", "paid": True, "tier": 2}),
    "by-hash": ("x-consistent-hash", {}, "3", {}),
    "by-modulus": ("x-modulus-hash", {}, "", {}),
    "by-chance": ("x-random", {}, "", {}),
    "by-local-chance": ("x-local-random", {}, "", {}),
    "delaying": ("x-delayed-message", {"x-delayed-type": "direct"}, "eu.order", {}),
    "history": ("x-recent-history", {"x-recent-history-length": 2}, "", {}),
}
SHOP_LOGIN = "shop:example"
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}
SETTINGS: dict[str, dict[str, Any]] = {
    "vhosts/shop": {"description": "The shop", "tags": "production", "default_queue_type": "quorum"},
    "vhosts/deleted": {},
    "users/shop": {"password": "example", "tags": "monitoring"},
    "users/deleted": {"password": "example", "tags": ""},
    "permissions/shop/shop": {**EVERYTHING, "configure": "^mail$"},
    "topic-permissions/shop/shop": {"exchange": "amq.topic", "write": "^eu", "read": ".*"},
    "user-limits/shop/max-channels": {"value": 50},
    "vhost-limits/shop/max-queues": {"value": 20},
    "policies/%2F/bounded": {"pattern": "^quorum-backlog$", "apply-to": "queues", "priority": 2,
                             "definition": {"max-length": 5000, "overflow": "reject-publish"}},
    "policies/%2F/streams": {"pattern": "^stream$", "apply-to": "streams", "definition": {"max-length-bytes": 1 << 30}},
    "operator-policies/shop/cap": {"pattern": ".*", "apply-to": "queues", "definition": {"max-length": 100}},
    "parameters/inventory/shop/region": {"value": {"name": "eu", "zones": [1, 2]}},
    "global-parameters/owner": {"value": {"team": "platform"}},
}
EVERY_PROPERTY: dict[str, Any] = {
    "content_type": "text/plain", "content_encoding": "utf-8", "correlation_id": "c-1", "reply_to": "answers",
    "message_id": "m-1", "timestamp": 1_700_000_000, "type": "order", "user_id": "guest", "app_id": "shop",
    "headers": {"text": "é", "number": -7, "long": 1 << 40, "flag": True, "nothing": None, "bytes": b"\x00\xff",
                "decimal": decimal.Decimal("1.25"), "list": [1, "two"], "table": {"inner": 1}}}


def open_channel(connection: pika.BlockingConnection) -> BlockingChannel:
    channel = connection.channel()
    channel.confirm_delivery()
    return channel


def publish(channel: BlockingChannel, key: str, body: str, exchange: str = "", **properties: Any) -> None:
    channel.basic_publish(exchange, key, body.encode(), pika.BasicProperties(delivery_mode=2, **properties))


def take(channel: BlockingChannel, queue: str) -> int:
    """The delivery tag of the next message."""

    def attempt() -> int:
        method, _, _ = channel.basic_get(queue)
        assert method is not None, f"{queue} is empty"
        return int(method.delivery_tag)

    return eventually(attempt)


def queue_state(name: str) -> dict[str, Any]:
    return dict(admin(f"vhosts/%2F/queues/{name}"))


def write() -> None:
    for path, body in SETTINGS.items():
        management(path, "PUT", body)
    for path in ("vhosts/deleted", "users/deleted"):
        management(path, "DELETE")
    management("vhosts/shop/deletion/protection", "POST")
    with amqp(0, "shop", SHOP_LOGIN) as connection:
        channel = open_channel(connection)
        channel.queue_declare("mail", durable=True)
        publish(channel, "mail", "in another virtual host")
    # A classic queue lives on the broker that declares it.
    for broker, queue in ((1, "classic"), (2, "classic-priority")):
        with amqp(broker) as connection:
            connection.channel().queue_declare(queue, durable=True, arguments=QUEUES[queue][0])
    with amqp() as connection:
        channel = open_channel(connection)
        declare(channel)
        write_messages(channel)
        settle_some(channel)
    for method in ("DELETE", "PUT"):
        admin("shards/0/members/2", method)
        eventually(lambda: assert_equal([admin("shards")[0][change] for change in ("joining", "leaving")], [None, None]))


def declare(channel: BlockingChannel) -> None:
    for queue, (arguments, _) in QUEUES.items():
        channel.queue_declare(queue, durable=True, arguments=arguments)
    channel.queue_declare("deleted", durable=True, arguments=QUORUM)
    publish(channel, "deleted", "deleted with its queue")
    channel.queue_delete("deleted")
    for exchange, (kind, arguments, key, binding) in EXCHANGES.items():
        channel.exchange_declare(exchange, kind, durable=True, arguments=arguments)
        channel.queue_bind("routed", exchange, key, binding)
    channel.exchange_declare("inner", "fanout", durable=True, internal=True)
    channel.exchange_bind("inner", "amq.direct", "fan")
    channel.queue_bind("fan-a", "inner")
    channel.queue_bind("fan-b", "inner")
    channel.queue_bind("later", "delaying", "later")


def write_messages(channel: BlockingChannel) -> None:
    for queue in ("classic", "quorum", "stream"):
        for i in range(2):
            publish(channel, queue, f"{queue}-{i}")
        publish(channel, queue, f"{queue} with every property", **EVERY_PROPERTY)
    for queue in ("classic", "quorum"):
        publish(channel, queue, "")
        publish(channel, queue, f"{queue} in several frames".ljust(200_000, "."))
    publish(channel, "quorum", "quorum-last")
    for queue in ("classic-priority", "quorum-priority"):
        for priority in (1, 5, 0, 5):
            publish(channel, queue, f"priority-{priority}", priority=priority)
    # Enough bytes for the two queues to share bodies on disk, and enough entries for the shard to take a snapshot.
    for i in range(12):
        publish(channel, "fan", f"fan-{i}".ljust(16_000, "."), "amq.direct")
    for i in range(70):
        publish(channel, "quorum-backlog", f"backlog-{i}".ljust(2000, "."))
    for i, customer in enumerate(("failing", "failing", "fine")):
        publish(channel, "quorum-keyed", f"keyed-{i}", headers={"customer": customer})
    for queue, count in (("quorum-retaining", 3), ("quorum-retrying", 2), ("classic-orphaned", 1)):
        for i in range(count):
            publish(channel, queue, f"{queue}-{i}")
    for i in range(3):
        publish(channel, "", f"remembered-{i}", "history")
    channel.queue_purge("routed")


def settle_some(channel: BlockingChannel) -> None:
    for queue in ("classic", "quorum", "quorum-retaining", "quorum-retaining", "quorum-fed", "quorum-fed"):
        channel.basic_ack(take(channel, queue))
    for queue in ("quorum", "quorum-keyed", "classic-orphaned"):
        channel.basic_reject(take(channel, queue), requeue=False)
    for queue in ("classic", "quorum", "quorum-retrying"):
        channel.basic_reject(take(channel, queue), requeue=True)
    # The queue parks the second message of the failed key when it passes over it.
    channel.basic_nack(take(channel, "quorum-keyed"))
    eventually(lambda: assert_equal([queue_state(queue)["ready"] for queue in ("dead", PARKED)], [1, 1]))


def write_last(due_ms: int) -> None:
    """After a restart of the brokers: log entries behind the snapshots, and messages that wait until `due_ms`."""
    with amqp() as connection:
        channel = open_channel(connection)
        for i in range(2):
            publish(channel, "quorum-backlog", f"after-restart-{i}")
        wait_ms = due_ms - int(time.time() * 1000)
        publish(channel, "classic-expiring", "expires while the cluster is stopped", expiration=str(wait_ms))
        publish(channel, "later", "due while the cluster is stopped", "delaying", headers={"x-delay": wait_ms})


def read() -> Contents:
    ready = {queue: count for queue, (_, count) in QUEUES.items()} | {PARKED: 1}
    eventually(lambda: assert_equal({q["name"]: q["ready"] for q in admin("vhosts/%2F/queues")}, ready))
    found = read_definitions()
    for queue in ready:
        state = queue_state(queue)
        found[f"state of {queue}"] = {count: state[count] for count in ("unacked", "delayed", "parked")}
    found["parked keys"] = admin("vhosts/%2F/queues/quorum-keyed/parked")
    with amqp(1, "shop", SHOP_LOGIN) as connection:
        found |= drain(connection, "mail", 1)
    with amqp(1) as connection:
        for queue, count in ready.items():
            found |= drain(connection, queue, count)
    # On the broker of `routed`, since x-local-random routes to local queues only.
    with amqp(0) as connection:
        found |= read_hidden(connection)
    # The brokers that open the data stamp this dead letter.
    del found["message expired 00"]["headers"]["x-death"][0]["time"]
    return found


def read_definitions() -> Contents:
    found: Contents = {}
    identifying = ("vhost", "component", "user", "exchange", "source", "destination", "routing_key", "name")
    for kind, definitions in management("definitions").items():
        for definition in definitions if isinstance(definitions, list) else []:
            found[" ".join([kind, *(definition[key] for key in identifying if key in definition)])] = definition
    found["limits of users"] = management("user-limits")
    found["limits of virtual hosts"] = management("vhost-limits")
    found["virtual host shop"] = management("vhosts/shop")["metadata"]
    found["login to the management API"] = management("whoami", login=SHOP_LOGIN)["name"]
    return found


def read_hidden(connection: pika.BlockingConnection) -> Contents:
    """What shows only when it is used: parked and retained messages, a history, a feed's position, and the routes."""
    channel = open_channel(connection)
    admin("vhosts/%2F/queues/quorum-keyed/parked", "POST", {"resolution": "release"})
    found = drain(connection, "quorum-keyed", 2, "released")
    admin("vhosts/%2F/queues/quorum-retaining/rewind", "POST", {"from": "first"})
    found |= drain(connection, "quorum-retaining", 2, "rewound")
    channel.queue_declare("newcomer", durable=True)
    channel.queue_bind("newcomer", "history")
    found |= drain(connection, "newcomer", 2, "remembered")
    produce("orders.dlq", numbered("new", 1, timestamp=1_700_000_000_000))
    found |= drain(connection, "quorum-fed", 1, "fed")
    for exchange in EXCHANGES:
        publish(channel, "eu.order", f"by way of {exchange}", exchange, headers={"tier": 2})
    publish(channel, "unbound", "by way of the alternate exchange", "by-name")
    return found | drain(connection, "routed", len(EXCHANGES) + 1, "routed")


def drain(connection: pika.BlockingConnection, queue: str, count: int, label: str = "message") -> Contents:
    found: Contents = {}
    is_stream = queue in QUEUES and QUEUES[queue][0].get("x-queue-type") == "stream"
    with connection.channel() as channel:
        channel.basic_qos(prefetch_count=100)
        deliveries = channel.consume(queue, arguments={"x-stream-offset": "first"} if is_stream else {}, inactivity_timeout=60)
        for place in range(count):
            method, properties, body = next(deliveries)
            assert method is not None, f"{queue} delivered {place} of {count} messages"
            found[f"{label} {queue} {place:02}"] = shown({
                "body": body, "exchange": method.exchange, "routing_key": method.routing_key, "redelivered": method.redelivered,
                **{name: value for name, value in vars(properties).items() if value is not None}})
            channel.basic_ack(method.delivery_tag)
    return found
