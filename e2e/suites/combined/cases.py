"""Fixtures of the modules test_cases_*, in which each test is one input that once gave a wrong result."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any, ClassVar

from lib.cluster import Broker, Single
from lib.wait import DEADLINE_S

# Periodic work happens at once.
PROMPT = {
    "log.cleaner.backoff.ms": 50,
    "log.retention.check.interval.ms": 100,
    "group.initial.rebalance.delay.ms": 0,
    "group.share.min.heartbeat.interval.ms": 100,
    "group.share.heartbeat.interval.ms": 100,
}


class Case(unittest.TestCase):
    """Each test has a folder of its own."""

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name: str, text: str) -> str:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return str(path)

    def start(self, settings: dict[str, Any] | None = None) -> Broker:
        broker = Single(PROMPT | (settings or {}))
        self.addCleanup(broker.close)
        return broker

    def millrace(self, *words: str, **variables: str) -> tuple[int, str]:
        """Returns the exit code and both outputs. The command inherits no address, profile or kubeconfig."""
        environment = {"HOME": str(self.folder)} | variables
        command = [os.environ["MILLRACE"], *words]
        ended = subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=DEADLINE_S, check=False)
        return ended.returncode, ended.stdout

    def openssl(self, words: str, data: bytes = b"") -> bytes:
        return subprocess.run(["openssl", *words.split()], cwd=self.folder, input=data, capture_output=True, check=True).stdout

    def authority(self, name: str, key: str = "rsa:2048") -> None:
        """Writes the self-signed NAME.crt and NAME.key."""
        self.openssl(f"req -x509 -newkey {key} -nodes -subj /CN={name} -keyout {name}.key -out {name}.crt")

    def certificate(self, name: str, issuer: str, key: str = "rsa:2048", signing: str = "") -> None:
        self.write("extensions", "subjectAltName=DNS:localhost\nextendedKeyUsage=clientAuth,serverAuth\n")
        request = self.openssl(f"req -newkey {key} -nodes -subj /CN={name} -keyout {name}.key")
        self.openssl(f"x509 -req -CA {issuer}.crt -CAkey {issuer}.key -extfile extensions -out {name}.crt {signing}", request)

    def certificate_v1(self, name: str, issuer: str) -> None:
        request = self.openssl(f"req -newkey rsa:2048 -nodes -subj /CN={name} -keyout {name}.key")
        self.openssl(f"x509 -req -CA {issuer}.crt -CAkey {issuer}.key -out {name}.crt", request)
        self.assertIn(b"Version: 1", self.openssl(f"x509 -in {name}.crt -text"), "this test needs OpenSSL 3.0 or 3.1")


class SharedBroker(Case):
    """The tests of a class share one broker."""

    broker: ClassVar[Broker]

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = Single(PROMPT)
        cls.addClassCleanup(cls.broker.close)


def metric(broker: Broker, series: str) -> float | None:
    """The sum of the series whose line matches the pattern, or `None` without one."""
    values = re.findall(rf"^{series}\S* (\S+)$", broker.http("ADMIN", "GET", "/metrics").decode(), re.MULTILINE)
    return sum(map(float, values)) if values else None
