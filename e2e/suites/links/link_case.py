"""The base of the suite's tests. It starts sources and clusters, and removes them afterwards."""

import json
from collections.abc import Callable, Sequence
from typing import Any

from case import Case
from sources import Kafka, Rabbit
from waiting import until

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


class LinkCase(Case):  # type: ignore[misc]
    def target(self, size: int = 1, settings: dict[str, Any] | None = None) -> Any:
        """A running cluster that may connect to the loopback address."""
        cluster = self.cluster(size, ALLOW | (settings or {}))
        cluster.start()
        return cluster

    def kafka(self, settings: dict[str, Any] | None = None) -> Kafka:
        source = Kafka(settings)
        self.addCleanup(source.close)
        self.addCleanup(self.show_after_failure, source)
        source.start()
        return source

    def rabbit(self, settings: dict[str, Any] | None = None, plugins: Sequence[str] = ()) -> Rabbit:
        source = Rabbit(settings, plugins)
        self.addCleanup(source.close)
        self.addCleanup(self.show_after_failure, source)
        source.start()
        return source
