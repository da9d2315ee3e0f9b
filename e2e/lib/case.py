"""A base of unittest cases. It starts stores and clusters, and removes them afterwards."""

import datetime
import ssl
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

from lib.cluster import Standalone
from lib.servers.stores import Folder, Remote, Store

# On a busy machine a short hold would void most attempts.
BACKUP = {"millrace.backup.enable": "true", "millrace.backup.interval.ms": 250, "millrace.backup.hold.ms": 250}


def rfc3339(time_ms: int) -> str:
    time = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(milliseconds=time_ms)
    return time.isoformat(timespec="milliseconds").replace("+00:00", "Z")


class Case(unittest.TestCase):
    def scratch(self) -> Path:
        return Path(self.enterContext(tempfile.TemporaryDirectory(prefix="millrace-case-")))

    def folder(self) -> Folder:
        return Folder(self.scratch())

    def remote(self, scheme: str = "s3", tls: ssl.SSLContext | None = None) -> Remote:
        store = Remote(scheme, self.scratch(), tls)
        self.addCleanup(store.proxy.close)
        return store

    def cluster(self, size: int, settings: dict[str, Any]) -> Standalone:
        """A cluster that is not started yet. Its logs are shown if the test fails."""
        cluster = Standalone(size, settings)
        self.addCleanup(cluster.close)
        self.addCleanup(self.show_after_failure, cluster)
        return cluster

    def secured(self, settings: dict[str, Any]) -> Standalone:
        """Three running brokers without an open listener."""
        cluster = self.cluster(3, settings | {"min.insync.replicas": 2}).secured()
        cluster.start()
        return cluster

    def backed_up(self, store: Store, size: int = 1, settings: dict[str, Any] | None = None) -> Standalone:
        """A running cluster that backs up to `store`."""
        cluster = self.cluster(size, store.settings("millrace.object.store.") | BACKUP | (settings or {}))
        cluster.start()
        return cluster

    def restoring(self, store: Store, size: int = 1, settings: dict[str, Any] | None = None, point: Any = None, backup: str = "") -> Standalone:
        """A cluster that is not started yet, and that restores `point`, the named `backup`, or else the newest point."""
        at = {"millrace.restore.time": rfc3339(point["time_ms"]) if point else "", "millrace.restore.backup": backup}
        chosen = {key: value for key, value in at.items() if value}
        brokers = {"millrace.restore.brokers": size}
        return self.cluster(size, store.settings("millrace.restore.") | chosen | brokers | (settings or {}))

    def restored(self, store: Store, size: int = 1, settings: dict[str, Any] | None = None, point: Any = None, backup: str = "") -> Standalone:
        """As `restoring`, running and held."""
        cluster = self.restoring(store, size, settings, point, backup)
        cluster.start()
        return cluster

    def show_after_failure(self, cluster: Any) -> None:
        result = getattr(getattr(self, "_outcome", None), "result", None)
        problems = [*getattr(result, "failures", []), *getattr(result, "errors", [])]
        if any(test is self for test, _ in problems):
            print(cluster.tails(), file=sys.stderr)
