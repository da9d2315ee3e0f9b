"""Certificates of one run, and the settings with which brokers and clients use TLS on every listener."""

import pathlib
import ssl
import subprocess
import urllib.parse

CLUSTER_ID = "campaign"
NEW_CERTIFICATE = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "30")


class Tls:
    def __init__(self, directory: pathlib.Path, addresses: list[str]) -> None:
        self.directory, self.ca = directory, directory / "ca.crt"
        self.issue("ca", "-addext", "keyUsage=critical,keyCertSign")
        self.sign("broker", *(f"IP:{address}" for address in addresses))
        # A password login needs a quorum, and the campaign also asks brokers that have none.
        self.sign("operator")
        self.context = ssl.create_default_context(cafile=self.ca)
        self.context.load_cert_chain(directory / "operator.crt", directory / "operator.key")

    def broker_keys(self) -> list[str]:
        return [f"cluster.id={CLUSTER_ID}", "listener.security.protocol.map=KAFKA:SSL,AMQP:SSL,ADMIN:SSL,PEER:SSL",
                f"ssl.keystore.location={self.directory}/broker.crt", f"millrace.ssl.key.location={self.directory}/broker.key",
                f"ssl.truststore.location={self.ca}", "listener.name.admin.ssl.client.auth=requested"]

    def kafka_settings(self) -> dict[str, str]:
        return {"security.protocol": "SSL", "ssl.ca.location": str(self.ca)}

    def amqp_query(self) -> str:
        return urllib.parse.urlencode({"ssl_options": {"ca_certs": str(self.ca)}})

    def sign(self, role: str, *names: str) -> None:
        self.issue(role, "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=critical,CA:FALSE",
                   "-addext", "extendedKeyUsage=serverAuth,clientAuth",
                   "-addext", "subjectAltName=" + ",".join([*names, f"URI:urn:millrace:{CLUSTER_ID}:{role}"]))

    def issue(self, name: str, *flags: str) -> None:
        command = [*NEW_CERTIFICATE, "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.crt", *flags]
        subprocess.run(command, cwd=self.directory, check=True, capture_output=True)
