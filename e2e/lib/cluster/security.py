"""The certificates and the users of a standalone cluster."""

import ssl
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lib import api, program
from lib.ports import HOST

PASSWORD = "the-password-of-the-tests"
# The user of the Kafka and AMQP clients. A test creates it.
APPLICATION = "app"


def certify(folder: Path, cluster_id: str) -> dict[str, Any]:
    """Writes a CA and one certificate for all brokers. Returns the settings that name them."""
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    names = f"subjectAltName=IP:{HOST},DNS:localhost,URI:urn:millrace:{cluster_id}:broker"
    for name, options in {
        "ca": ["-addext", "keyUsage=critical,keyCertSign"],
        "broker": ["-CA", "ca.pem", "-CAkey", "ca.key", "-addext", names, "-addext", "basicConstraints=CA:FALSE"],
    }.items():
        subprocess.run([*new, "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.pem", *options], cwd=folder, capture_output=True, check=True)
    return {"ssl.keystore.location": folder / "broker.pem", "millrace.ssl.key.location": folder / "broker.key", "ssl.truststore.location": folder / "ca.pem"}


def trusting(folder: Path) -> ssl.SSLContext:
    return ssl.create_default_context(cafile=folder / "ca.pem")


def close(folder: Path, listeners: tuple[str, ...]) -> dict[str, Any]:
    """Writes the user `admin`. Returns the settings for TLS on every listener, logins and ACLs."""
    (folder / "users").write_bytes(subprocess.check_output([program.binary(), "amqp-user", "admin"], input=PASSWORD.encode()))
    # A listener such as MQTTS has TLS by its name.
    protocols = (f"{name}:{'SASL_SSL' if name == 'KAFKA' else 'SSL'}" for name in listeners if not name.endswith("S"))
    # A broker refuses mechanisms that no listener uses.
    sasl = {"sasl.enabled.mechanisms": "SCRAM-SHA-512"} if "KAFKA" in listeners else {}
    return sasl | {
        "listener.security.protocol.map": ",".join(protocols),
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "millrace.amqp.users.file": folder / "users",
        "millrace.amqp.guest.loopback": "false",
    }


@dataclass
class Access:
    """How clients enter a secured cluster."""

    folder: Path
    # The admin API takes the certificate of the brokers. A standby has no users.
    is_admin_by_certificate: bool

    def of_request(self, listener: str, headers: Mapping[str, str] | None) -> tuple[Mapping[str, str], ssl.SSLContext]:
        tls = trusting(self.folder)
        if headers is None and listener == "ADMIN" and self.is_admin_by_certificate:
            tls.load_cert_chain(self.folder / "broker.pem", self.folder / "broker.key")
            return {}, tls
        return api.login("admin", PASSWORD) if headers is None else headers, tls

    def of_librdkafka(self) -> dict[str, str]:
        sasl = {"sasl.mechanisms": "SCRAM-SHA-512", "sasl.username": APPLICATION, "sasl.password": PASSWORD}
        return sasl | {"security.protocol": "SASL_SSL", "ssl.ca.location": str(self.folder / "ca.pem")}

    def of_pika(self) -> dict[str, Any]:
        import pika

        return {"credentials": pika.PlainCredentials(APPLICATION, PASSWORD), "ssl_options": pika.SSLOptions(trusting(self.folder), HOST)}
