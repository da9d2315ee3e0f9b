"""A link of a cluster, and the offsets on both of its sides. Needs confluent-kafka."""

import json
from collections.abc import Callable
from typing import Any

from confluent_kafka import ConsumerGroupTopicPartitions, KafkaError, KafkaException
from confluent_kafka.admin import AdminClient
from lib.wait import DEADLINE_S, until

ALLOW = {"millrace.links.allow": "127.0.0.1"}
EVERYTHING = {"include": ["*"]}


def kafka_spec(source: Any, **fields: Any) -> dict[str, Any]:
    """Follows all topics and groups of `source`, which is a Kafka or another cluster."""
    bootstrap = source.kafka["bootstrap.servers"].split(",")
    return {"kafka": {"bootstrap": bootstrap, "topics": EVERYTHING, "groups": EVERYTHING} | fields}


class Link:
    """One link of a cluster, through the admin API."""

    def __init__(self, cluster: Any, name: str, spec: dict[str, Any], credentials: dict[str, str] | None = None) -> None:
        self.cluster, self.path = cluster, f"links/{name}"
        self.name, self.request = name, {"spec": spec, "credentials": credentials}

    def put(self) -> "Link":
        self.cluster.admin("PUT", self.path, self.request)
        return self

    def check(self) -> Any:
        return self.cluster.admin("POST", f"{self.path}/check", self.request)

    def act(self, action: str, *names: str) -> Any:
        """Runs pause, resume, verify, promote, fail-over or resync."""
        return self.cluster.admin("POST", f"{self.path}/{action}", {"names": names})

    def status(self) -> Any:
        return self.cluster.answer(self.path)["status"]

    def await_status(self, what: str, holds: Callable[[Any], Any]) -> Any:
        """The first status of which `holds` is true."""
        try:
            return until(what, lambda: holds(status := self.status()) and status)
        except AssertionError as error:
            error.add_note(json.dumps(self.status()))
            raise

    def await_state(self, state: str) -> Any:
        return self.await_status(f"the state {state}", lambda status: status["state"] == state)


def committed(side: Any, group: str) -> dict[tuple[str, int], int]:
    """Asks for all offsets of the group, which starts no copy of them."""
    admin = AdminClient(side.kafka)

    def ask() -> Any:
        try:
            return admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result(DEADLINE_S)
        except KafkaException as error:
            # librdkafka's admin client does not retry this answer.
            if error.args[0].code() != KafkaError.COORDINATOR_LOAD_IN_PROGRESS:
                raise
            return None

    listed = until("a loaded coordinator", ask)
    return {(of.topic, of.partition): of.offset for of in listed.topic_partitions}
