"""Every row of `compare` with the servers that it needs, and the named sets of rows."""

import argparse
from dataclasses import replace
from functools import partial
from typing import Any

import amqp10_rows
import coordinators
import feature_costs
import figures
import kafka_tools
import large_cluster
import ledgers
import memory
import moves
import mqtt_rows
import objects
import partitions
import production
import queues
import rabbit_tools
import schema_checks
import targets
import workloads
from servers import (Apart, Kafka, KafkaWithRetention, KafkaWithTls, Millrace, MillraceInMemory, MillraceWithAcls, MillraceWithBackup,
                     MillraceWithMqtt, MillraceWithoutAcls, MillraceWithoutBackup, MillraceWithoutChecks, MillraceWithoutLedger,
                     MillraceWithoutTls, MillraceWithRetention, MillraceWithTls, Mosquitto, Rabbit, RabbitWithMqtt, RabbitWithTls, script)
from turns import Group, Row

KAFKA, RABBIT, ALONE = (Kafka, Millrace), (Rabbit, Millrace), (Millrace,)
KAFKA_TLS, RABBIT_TLS = (KafkaWithTls, MillraceWithTls), (RabbitWithTls, MillraceWithTls)
RABBIT_MQTT = (RabbitWithMqtt, MillraceWithMqtt)


def separately(rows: dict[str, Row], servers: tuple[Any, ...], nodes: int, **options: Any) -> list[Group]:
    """Each row gets new brokers, so it meets nothing that another row left behind."""
    return [Group({name: row}, servers, nodes, **options) for name, row in rows.items()]


APPLICATIONS = [
    Group({"perf-kafka": kafka_tools.write_and_read}, KAFKA, 1, kept=True),
    Group({"perf-classic": rabbit_tools.classic, "perf-paced": rabbit_tools.paced}, RABBIT, 1),
    Group({"perf-quorum": rabbit_tools.quorum}, RABBIT, 3),
    # The peers need minutes for 5,000 objects. Kafka would run out of descriptors with 10,000 partitions.
    *separately({"queue-growth": objects.queues, "topic-growth": objects.topics, "wide": partitions.wide_produce}, ALONE, 3),
]
FEATURES = [
    Group({"perf-tls-kafka": kafka_tools.write_and_read}, KAFKA_TLS, 1, kept=True),
    Group({"perf-tls-classic": rabbit_tools.classic}, RABBIT_TLS, 1),
    Group({"perf-transactions": kafka_tools.transactions}, KAFKA, 1, kept=True),
    Group({"perf-schemas": schema_checks.produce}, (MillraceWithoutChecks, Millrace), 1),
]
PRODUCTION = [
    *separately({"keyed": production.keyed, "drain-topic": production.drain_topic}, KAFKA, 1, kept=True),
    Group({"retention": production.retention}, (KafkaWithRetention, MillraceWithRetention), 1, kept=True),
    *separately({f"drain-{kind}": partial(production.drain_queue, kind) for kind in ("classic", "quorum")}, RABBIT, 1),
    Group({"quiet-quorum": production.quiet_quorum}, RABBIT, 1),
]
METADATA = [
    Group({"few-topics": objects.few_topics}, KAFKA, 1, kept=True),
    Group({"few-queues": objects.few_queues}, RABBIT, 1),
]
PROTOCOLS = [
    *separately({"mqtt-idle": mqtt_rows.idle, "mqtt-fanout": mqtt_rows.fanout}, (Mosquitto, *RABBIT_MQTT), 1),
    # Mosquitto has no replicas.
    Group({"mqtt-qos1": mqtt_rows.replicated}, RABBIT_MQTT, 3),
    Group({"amqp10-classic": amqp10_rows.classic}, RABBIT, 1),
    Group({"amqp10-quorum": amqp10_rows.quorum}, RABBIT, 3),
]
GROUPS = [
    *APPLICATIONS, *FEATURES, *PRODUCTION, *METADATA, *PROTOCOLS,
    Group({"ledger": ledgers.rate}, (MillraceWithoutLedger, Millrace), 3),
    Group({"large-ledger": ledgers.growth}, ALONE, 3, once=True),
    Group({"rebalance": moves.there_and_back}, ALONE, moves.NODES),
    Group({"large-restart": large_cluster.clean_restart}, (MillraceInMemory,), large_cluster.NODES, kept=True, in_series=True),
    Group(workloads.WARM, KAFKA, 3, kept=True, has_floor=True),
    Group(coordinators.WARM, KAFKA, 3, kept=True),
    Group(workloads.TLS, KAFKA_TLS, 3, kept=True),
    Group({"acls": workloads.acls}, (MillraceWithoutAcls, MillraceWithAcls), 1, kept=True),
    Group(workloads.READ, KAFKA, 1, kept=True, has_floor=True),
    Group({"idle": workloads.idle}, KAFKA, 1, cold=True, times_start=True, has_floor=True),
    Group({"unclean": workloads.unclean}, KAFKA, 1, cold=True, ratios=False, has_floor=True),
    Group({"leader-killed": partial(workloads.outages, faults=(("killed", "leader"),))}, KAFKA, 3, kept=True, kills=True),
    Group(workloads.HURT, KAFKA, 3, kept=True, kills=True, ratios=False, has_floor=True),
    *separately({**workloads.APART, "quorum-cut-off": queues.cut_off}, (Apart,), 3, kept=True, has_floor=True),
    Group({"partitions": partitions.partitions}, ALONE, 3, times_start=True, has_floor=True),
    *separately(memory.ROWS, ALONE, 1, times_start=True, has_floor=True),
    Group({"idle-groups": coordinators.idle_groups}, ALONE, 1, times_start=True),
    *separately(queues.ALONE, RABBIT, 1, has_floor=True),
    *separately(queues.REPLICATED, RABBIT, 3, has_floor=True),
    *separately(queues.TLS, RABBIT_TLS, 3),
    Group({"tls-cost": feature_costs.tls}, (MillraceWithoutTls, MillraceWithTls), 3),
    # The store goes on running, so this group is the last.
    Group({"backup-cost": feature_costs.backup}, (MillraceWithoutBackup, MillraceWithBackup), 3),
]


def names(groups: list[Group]) -> list[str]:
    return [name for group in groups for name in group.rows]


ROWS = names(GROUPS)
SETS = {"applications": names(APPLICATIONS), "features": names(FEATURES), "production": names(PRODUCTION), "metadata": names(METADATA),
        "protocols": names(PROTOCOLS), "targets": list(targets.LINES), "speed": targets.SPEED, "figures": list(figures.LINES)}
# Their goals are relative to an older build.
NEED_OLDER = {"large-restart"}
NEED_PERF_TEST = {"perf-classic", "perf-paced", "perf-quorum", "perf-tls-classic"}


def rows_named(text: str) -> set[str]:
    """Parses a list of rows and sets from the command line."""
    rows = {row for name in text.split(",") for row in SETS.get(name, (name,))}
    if unknown := rows.difference(ROWS):
        raise argparse.ArgumentTypeError(f"there is no row {', '.join(sorted(unknown))}; choose among {', '.join([*SETS, *ROWS])}")
    return rows


def groups_of(chosen: set[str]) -> list[Group]:
    """The groups that have a chosen row, without their other rows."""
    return [replace(group, rows=rows) for group in GROUPS if (rows := {name: row for name, row in group.rows.items() if name in chosen})]


def install(chosen: set[str]) -> None:
    """Installs the peers and the clients that the chosen rows need."""
    script("peers-install", timeout=1800)
    if chosen & NEED_PERF_TEST:
        script("perf-test-install", timeout=1800)
