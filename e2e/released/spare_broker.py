"""A fourth broker, for what the three of local mode cannot do: it can be removed, and it has a listener with SASL and ACLs."""

import contextlib
import pathlib
import subprocess
from collections.abc import Iterator

from local_cluster import ADMIN_PORT, AMQP_PORT, BROKERS, KAFKA_PORT, PORT_OFFSET, admin, eventually, http

ID = BROKERS
SASL_PORT = KAFKA_PORT + 100
PEER = f"127.0.0.1:{7644 + PORT_OFFSET + ID}"
LISTENERS = {"KAFKA": KAFKA_PORT + ID, "SASL_PLAINTEXT": SASL_PORT, "AMQP": AMQP_PORT + ID, "ADMIN": ADMIN_PORT + ID}
CONFIG = {
    "node.id": ID,
    "listeners": "".join(f"{name}://127.0.0.1:{port}," for name, port in LISTENERS.items()) + f"PEER://{PEER}",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    # The clients of the plain listeners may be sent to this broker. The login of `shop` shows that the key works.
    "super.users": "User:ANONYMOUS;User:guest;User:shop",
    "connection.failed.authentication.delay.ms": 0,
    "delegation.token.secret.key": "example",
    "delegation.token.expiry.time.ms": 1 << 42,
    "delegation.token.max.lifetime.ms": 1 << 43,
}


@contextlib.contextmanager
def running(binary: str, data: pathlib.Path) -> Iterator[None]:
    """Joins the running cluster of `data`, in the zone of broker 0. Its own directory is beside `data`."""
    first = dict(line.split("=", 1) for line in (data / "broker-0.properties").read_text().splitlines() if "=" in line)
    brokers = f"{first['millrace.cluster.brokers']},{ID}@{PEER}"
    config = first | CONFIG | {"log.dirs": data.with_name("spare"), "millrace.cluster.brokers": brokers}
    properties, log = data / "spare.properties", data / "spare.log"
    properties.write_text("".join(f"{key}={value}\n" for key, value in config.items()))
    with log.open("w") as output, subprocess.Popen([binary, "broker", "--config", properties], stdout=output, stderr=output, cwd=data) as process:

        def assert_ready() -> None:
            if process.poll() is not None:
                raise RuntimeError(f"the spare broker exited with {process.returncode}")
            http(f"http://127.0.0.1:{ADMIN_PORT + ID}/readyz")
            assert any(broker["id"] == ID and not broker["fenced"] for broker in admin("cluster")["brokers"])

        try:
            eventually(assert_ready)
            yield
        finally:
            process.terminate()
