"""The base of the suite's tests. It starts sources and clusters, and removes them afterwards."""

import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from lib.case import Case
from lib.links import ALLOW
from lib.servers.peers import Kafka, Rabbit


def certificate(folder: Path, name: str, issuer: str | None = None) -> tuple[str, str]:
    """Returns the certificate and its key, in PEM."""
    crt, key = folder / f"{name}.crt", folder / f"{name}.key"
    command: list[Any] = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    command += ["-subj", f"/CN={name}", "-out", crt, "-keyout", key]
    if issuer:
        command += ["-CA", folder / f"{issuer}.crt", "-CAkey", folder / f"{issuer}.key"]
        command += ["-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName=IP:127.0.0.1"]
    subprocess.run(command, check=True, capture_output=True)
    return crt.read_text(), key.read_text()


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
