"""The base of the suite's tests. It starts sources and clusters, and removes them afterwards."""

from collections.abc import Sequence
from typing import Any

from lib.case import Case
from lib.links import ALLOW
from lib.servers.peers import Kafka, Rabbit


class LinkCase(Case):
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
