"""Three brokers with TLS on every listener, users and ACLs, which a case stops and starts one by one."""

import base64
import contextlib
import http.client
import json
import os
import ssl
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import cluster
from raw import Client
from targets import HOST, START_DEADLINE_S, eventually

NODES = (0, 1, 2)
PASSWORD = "the-password-of-the-tests"
PORTS = {"ADMIN": 9644, "PEER": 7644, "MANAGEMENT": 15672, "MQTTS": 8883}
SESSIONS, RETAINED = "__millrace_mqtt_sessions", "__millrace_mqtt_retained"
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}


class Cluster:
    """`keys` may be changed between a stop and a start. Two clusters that run together need different slots."""

    def __init__(self, folder: Path, keys: Mapping[str, object], slot: int) -> None:
        self.folder, self.offset = folder, int(os.environ["PORT_OFFSET"]) + 10 + len(NODES) * slot
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.clients: list[Client] = []
        folder.mkdir()
        names = f"subjectAltName=IP:{HOST},URI:urn:millrace:{folder.name}:broker"
        self.certify("ca", "-addext", "keyUsage=critical,keyCertSign")
        self.certify("broker", "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", names, "-addext", "basicConstraints=CA:FALSE")
        (folder / "users").write_bytes(subprocess.check_output([cluster.binary(), "amqp-user", "admin"], input=PASSWORD.encode()))
        self.tls, self.broker_tls = (ssl.create_default_context(cafile=folder / "ca.pem") for _ in range(2))
        self.broker_tls.load_cert_chain(folder / "broker.pem", folder / "broker.key")
        self.keys: dict[str, object] = {
            "cluster.id": folder.name,
            "controller.quorum.voters": ",".join(f"{node}@{HOST}:{self.port('PEER', node)}" for node in NODES),
            "listener.security.protocol.map": "ADMIN:SSL,PEER:SSL,MANAGEMENT:SSL",
            "listener.name.admin.ssl.client.auth": "requested",
            "ssl.keystore.location": folder / "broker.pem",
            "millrace.ssl.key.location": folder / "broker.key",
            "ssl.truststore.location": folder / "ca.pem",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "millrace.amqp.users.file": folder / "users",
            "millrace.amqp.guest.loopback": "false",
            **keys,
        }

    def certify(self, name: str, *options: str) -> None:
        new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}"]
        subprocess.run([*new, "-keyout", f"{name}.key", "-out", f"{name}.pem", *options], cwd=self.folder, capture_output=True, check=True)

    def port(self, listener: str, node: int) -> int:
        return PORTS[listener] + self.offset + node

    def start(self, *nodes: int) -> None:
        for node in nodes:
            listeners = ",".join(f"{name}://{HOST}:{self.port(name, node)}" for name in PORTS)
            keys = {"node.id": node, "listeners": listeners, "log.dirs": self.folder / f"{node}.data", **self.keys}
            config = self.folder / f"{node}.properties"
            config.write_text("".join(f"{key}={value}\n" for key, value in keys.items()))
            with (self.folder / f"{node}.log").open("a") as log:
                self.processes[node] = subprocess.Popen([cluster.binary(), "broker", "--config", config], stdout=log, stderr=log)
        for node in nodes:
            eventually(lambda: self.processes[node].poll() is not None or self.request("ADMIN", "GET", "/readyz", None, node), START_DEADLINE_S)  # noqa: B023
            assert self.processes[node].poll() is None, f"broker {node} has ended"

    def kill(self, *nodes: int) -> None:
        for node in nodes:
            self.processes[node].kill()
        for node in nodes:
            self.processes.pop(node).wait()

    def stop(self, node: int) -> None:
        self.processes[node].terminate()
        self.processes[node].wait(START_DEADLINE_S)
        del self.processes[node]

    def request(self, listener: str, method: str, path: str, body: object, node: int | None = None) -> Any:
        """The admin API takes the certificate of the brokers, because a standby has no users."""
        headers, tls = {"Content-Type": "application/json"}, self.broker_tls
        if listener == "MANAGEMENT":
            headers["Authorization"], tls = "Basic " + base64.b64encode(f"admin:{PASSWORD}".encode()).decode(), self.tls
        port = self.port(listener, min(self.processes) if node is None else node)
        with contextlib.closing(http.client.HTTPSConnection(HOST, port, timeout=START_DEADLINE_S, context=tls)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            answer = connection.getresponse()
            text = answer.read()
        assert answer.status < 400, f"{method} {path}: {answer.status} {text!r}"
        return json.loads(text) if text and "json" in answer.getheader("Content-Type", "") else text or True

    def admin(self, method: str, path: str, body: object = None) -> Any:
        """Repeats the request while the cluster replaces a broker."""
        return eventually(lambda: [self.request("ADMIN", method, f"/v1/{path}", body)], START_DEADLINE_S)[0]

    def api(self, method: str, path: str, body: object = None) -> Any:
        return eventually(lambda: [self.request("MANAGEMENT", method, f"/api/{path}", body)], START_DEADLINE_S)[0]

    def add_user(self, name: str, vhost: str = "/") -> None:
        self.admin("PUT", f"users/{name}", {"password": PASSWORD, "grants": {"permissions": {vhost: EVERYTHING}}})

    def leader(self, topic: str, asked: int | None = None) -> int:
        """Waits until the first partition has one."""

        def attempt() -> list[int]:
            leader = self.request("ADMIN", "GET", f"/v1/topics/{topic}", None, asked)["partitions"][0]["leader"]
            return [] if leader is None else [leader]

        return eventually(attempt, START_DEADLINE_S)[0]

    def dial(self, node: int, version: int = 5) -> Client:
        client = Client(self.port("MQTTS", node), version, self.tls)
        client.socket.settimeout(START_DEADLINE_S)
        self.clients.append(client)
        return client

    def connect(self, node: int, client_id: str, user: str = "app", version: int = 5, **options: Any) -> Client:
        """Tries again after a refusal."""

        def attempt() -> Client:
            client = self.dial(node, version)
            assert client.connect(client_id, user, PASSWORD, **options) == 0, client.connack
            return client

        return eventually(attempt, START_DEADLINE_S)

    def resume(self, node: int, client_id: str, **options: Any) -> Client:
        return self.connect(node, client_id, **{"clean": False, "session_expiry": 3600, **options})


@contextlib.contextmanager
def running(folder: Path, keys: Mapping[str, object], slot: int = 0) -> Iterator[Cluster]:
    brokers = Cluster(folder, keys, slot)
    try:
        brokers.start(*NODES)
        yield brokers
    finally:
        brokers.kill(*brokers.processes)
        for client in brokers.clients:
            client.drop()
        for log in sorted(folder.glob("*.log")):
            text = log.read_text(errors="replace")
            print(f"--- {log}", *text.splitlines()[-cluster.TAIL_LINES :], sep="\n")
            assert "panicked" not in text, f"{log} has a panic"
