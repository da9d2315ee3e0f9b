"""Consumers, groups and findings, on a source or on the cluster that follows it."""

import contextlib
from typing import Any

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient
from lib.wait import DEADLINE_S, until


def member(side: Any, group: str, topic: str, protocol: str = "classic") -> Any:
    """A subscribed consumer. Without an offset it starts at the end, so that a missing offset shows."""
    settings = {"group.id": group, "group.protocol": protocol, "enable.auto.commit": False, "auto.offset.reset": "latest"}
    consumer = Consumer(side.kafka | settings)
    consumer.subscribe([topic])
    return contextlib.closing(consumer)


def await_assignment(consumer: Any) -> None:
    until("an assignment", lambda: consumer.poll(0.1) is not None or consumer.assignment())


def next_record(consumer: Any) -> Any:
    record = until("a record", lambda: (got := consumer.poll(0.1)) is not None and [got])[0]
    assert not record.error(), record.error()
    return record


def commit(side: Any, group: str, topic: str, offset: int) -> None:
    """Commits on partition 0, without a member."""
    with contextlib.closing(Consumer(side.kafka | {"group.id": group})) as consumer:
        consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)


def numbered(first: int, end: int) -> list[bytes]:
    return [b"%d" % number for number in range(first, end)]


def await_values(cluster: Any, topic: str, values: list[bytes], partition: int = 0) -> None:
    admin = AdminClient(cluster.kafka)
    until(f"the mirror {topic}", lambda: (of := admin.list_topics(timeout=DEADLINE_S).topics.get(topic)) and partition in of.partitions)
    until(f"the records of {topic}", lambda: cluster.values(topic, partition) == values)


def reasons(report: Any, is_blocking: bool | None = None) -> set[str]:
    """Of a report or a status."""
    return {of["reason"] for of in report["findings"]["first"] if is_blocking in (None, of["is_blocking"])}


def await_finding(link: Any, reason: str) -> Any:
    status = link.await_status(f"the finding {reason}", lambda status: reason in reasons(status))
    return next(of for of in status["findings"]["first"] if of["reason"] == reason)


def await_stop(link: Any, topic: str) -> str:
    """The cause."""

    def problem(status: Any) -> Any:
        return next((of["problem"] for of in status["members"] if of["name"] == topic), None)

    return str(problem(link.await_status(f"a stop of {topic}", problem))["reason"])
