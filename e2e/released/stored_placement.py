"""What level 9 stores about the places of partitions and queues, and about queues themselves.

The spare broker is being emptied when the snapshots are taken, so they hold its cordon and unfinished moves. The log behind them
finishes the moves and removes the broker."""

from typing import Any

import pika.data
import spare_broker
from contents import Contents
from local_cluster import admin, amqp, assert_whole, eventually, management
from stored_amqp import QUORUM, drain, open_channel, publish, take
from stored_groups import run_job
from stored_kafka import assert_equal, produce

# pika refuses tables that nest more than 32 deep, and the stored ones are deeper.
pika.data._MAX_FIELD_NESTING_DEPTH = 64

# Otherwise a zone that returns after years starts a rebalance.
CONFIG = {"millrace.rebalance.auto": False}
MOVE_RATE = "millrace.rebalance.bytes.per.second"
# More than the slowest move of a queue copies during a snapshot. A partition moves a megabyte at a time, so it gets larger records.
BALLAST = [f"ballast-{i}".ljust(100_000, ".") for i in range(8)]
QUEUES: dict[str, dict[str, Any]] = {
    "overridden": {**QUORUM, "x-max-length": 10},
    "holding": {**QUORUM, "x-dead-letter-exchange": "absent", "x-dead-letter-strategy": "at-least-once"},
    "emptied": {},
    "filled": QUORUM,
}
ZONES = {"required": "zone-b", "avoided": "zone-a", "leader": "zone-c"}


def nested(depth: int) -> dict[str, Any]:
    return {"inner": nested(depth - 1) if depth else "innermost"}


def declare() -> None:
    management("vhosts/stock", "PUT", {})


def write(part: str) -> None:
    rules = {f"millrace.placement.{rule}.zones": zone for rule, zone in ZONES.items()}
    admin(f"topics/{part}-zoned", "PUT", {"partitions": 1, "replication_factor": 2, "configs": rules})
    management(f"policies/stock/{part}-look-around", "PUT", {
        "pattern": f"^{part}-(?=filled)", "apply-to": "queues", "definition": {"max-length": 99, "overflow": "reject-publish", "nack-counts": True}})
    with amqp(0, "stock") as connection:
        channel = open_channel(connection)
        channel.exchange_declare(f"{part}-deep", "fanout", durable=True, arguments=nested(40))
        for queue, arguments in QUEUES.items():
            channel.queue_declare(f"{part}-{queue}", durable=True, arguments=arguments)
        publish(channel, f"{part}-overridden", "with deep headers", headers=nested(40))
        publish(channel, f"{part}-holding", f"{part} and without a route")
        channel.basic_reject(take(channel, f"{part}-holding"), requeue=False)
        publish(channel, f"{part}-emptied", "moved by a job")
    admin(f"vhosts/stock/queues/{part}-overridden/overrides", "PUT", {"arguments": {"x-max-length": 20, "x-overflow": "reject-publish"}})
    run_job(f"{part}-emptied", "move", {"action": {"replay_to": f"{part}-filled"}}, "?vhost=stock")


def limit_moves(bytes_per_second: str | None) -> None:
    admin("configs", "PATCH", {"configs": {MOVE_RATE: bytes_per_second}})


def begin_moves() -> None:
    for topic in ("evacuated", "widened"):
        admin(f"topics/{topic}", "PUT", {"partitions": 1, "replication_factor": 1})
    admin("partitions/moves", "POST", {"moves": [{"topic": "evacuated", "partition": 0, "replicas": [spare_broker.ID]},
                                                 {"topic": "widened", "partition": 0, "replicas": [1]}]})
    eventually(lambda: assert_equal(admin("partitions?moving=true")["partitions"], []))
    for topic in ("evacuated", "widened"):
        produce(topic, [{"value": body.ljust(600_000, ".")} for body in BALLAST])
    with amqp(spare_broker.ID, "stock") as connection:
        channel = open_channel(connection)
        channel.queue_declare("evacuated", durable=True)
        for body in BALLAST:
            publish(channel, "evacuated", body)
    limit_moves("1024")
    admin("cordon", "POST", {"brokers": [spare_broker.ID]})
    admin("topics/widened/replication-factor", "PUT", {"factor": 2})
    admin("rebalance", "POST", {"id": "early"})
    eventually(assert_moving)


def assert_moving() -> None:
    assert {"evacuated", "widened"} <= {partition["topic"] for partition in admin("partitions?moving=true")["partitions"]}
    assert_equal(admin(f"brokers/{spare_broker.ID}/holdings")["queues"], 1)


def finish_moves() -> None:
    admin("rebalance", "DELETE")
    admin(f"brokers/{spare_broker.ID}/cordon", "DELETE")
    for method, broker in (("PUT", spare_broker.ID), ("DELETE", 0)):
        admin(f"shards/{len(admin('shards')) - 1}/members/{broker}", method)
        eventually(lambda: assert_equal([admin("shards")[-1][change] for change in ("joining", "leaving")], [None, None]))
    limit_moves(None)
    admin("cordon", "POST", {"brokers": [spare_broker.ID]})
    admin("topics/late-zoned", "PUT", {"configs": {"millrace.placement.avoided.zones": None}})
    admin("topics/late-zoned/replication-factor", "PUT", {"factor": 3})
    eventually(assert_empty)
    admin("rebalance", "POST", {"id": "late"})
    eventually(lambda: assert_equal(admin("rebalance")["run"]["state"], "done"))


def assert_empty() -> None:
    holdings = admin(f"brokers/{spare_broker.ID}/holdings")
    assert not any(holdings[kind] for kind in ("partitions", "shards", "queues")), holdings
    assert_equal(admin("rebalance")["moves_left"], 0)


def remove_spare_broker() -> None:
    """After its stop."""
    eventually(lambda: admin(f"brokers/{spare_broker.ID}", "DELETE"))
    eventually(assert_whole)


def read(parts: tuple[str, ...]) -> Contents:
    # The state of the run is left out, because it changes when the zones return at a start.
    rebalance = admin("rebalance")
    found: Contents = {"rebalance": {"request": rebalance["run"]["request"], "cordoned": rebalance["cordoned"]},
                       "brokers": [broker["id"] for broker in admin("cluster")["brokers"]],
                       "members of shards": [sorted(shard["members"]) for shard in admin("shards")]}
    for queue in eventually(counted_queues):
        found[f"state of {queue['name']}"] = {"members": sorted(queue["members"]), "overrides": queue.get("overrides", {}),
                                              **{key: queue[key] for key in ("ready", "held", "arguments")}}
    with amqp(1, "stock") as connection:
        found |= drain(connection, "evacuated", len(BALLAST))
        for part in parts:
            found[f"policy of {part}-filled"] = management(f"queues/stock/{part}-filled")["effective_policy_definition"]
            found |= drain(connection, f"{part}-overridden", 1) | drain(connection, f"{part}-filled", 1)
        channel = connection.channel()
        channel.exchange_declare("absent", "direct")
        for part in parts:
            channel.queue_declare(f"{part}-routed", durable=True)
            channel.queue_bind(f"{part}-routed", "absent", f"{part}-holding")
        for part in parts:
            found |= drain(connection, f"{part}-routed", 1)
    return found


def counted_queues() -> list[dict[str, Any]]:
    queues: list[dict[str, Any]] = admin("vhosts/stock/queues")
    assert all(queue["ready"] is not None for queue in queues), queues
    return queues
