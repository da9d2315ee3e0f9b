"""Clients of three brokers with TLS on every listener, users and ACLs. Each tries again while the cluster replaces a broker."""

from collections.abc import Mapping
from typing import Any

from lib.cluster import PASSWORD, Standalone
from lib.wait import START_DEADLINE_S, eventually
from lib.wire.mqtt import Client

NODES = (0, 1, 2)
SESSIONS, RETAINED = "__millrace_mqtt_sessions", "__millrace_mqtt_retained"
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}


def running(settings: Mapping[str, object]) -> Standalone:
    """For a `with` block."""
    return Standalone(len(NODES), settings, ("ADMIN", "PEER", "MANAGEMENT", "MQTTS")).secured(is_admin_by_certificate=True)


def admin(cluster: Standalone, method: str, path: str, body: object = None) -> Any:
    return eventually(lambda: [cluster.admin(method, path, body)], START_DEADLINE_S)[0]


def api(cluster: Standalone, method: str, path: str, body: object = None) -> Any:
    return eventually(lambda: [cluster.running().http("MANAGEMENT", method, f"/api/{path}", body)], START_DEADLINE_S)[0]


def add_user(cluster: Standalone, name: str, vhost: str = "/") -> None:
    admin(cluster, "PUT", f"users/{name}", {"password": PASSWORD, "grants": {"permissions": {vhost: EVERYTHING}}})


def leader(cluster: Standalone, topic: str, asked: int | None = None) -> int:
    """Waits until the first partition has one."""

    def attempt() -> list[int]:
        node = (cluster if asked is None else cluster.brokers[asked]).admin("GET", f"topics/{topic}")["partitions"][0]["leader"]
        return [] if node is None else [node]

    return int(eventually(attempt, START_DEADLINE_S)[0])


def dial(cluster: Standalone, node: int, version: int = 5) -> Client:
    """The socket stays open until the cluster ends."""
    client = Client(cluster.brokers[node].ports["MQTTS"], version, cluster.tls)
    client.socket.settimeout(START_DEADLINE_S)
    cluster.resources.callback(client.drop)
    return client


def connect(cluster: Standalone, node: int, client_id: str, user: str = "app", version: int = 5, **options: Any) -> Client:
    def attempt() -> Client:
        client = dial(cluster, node, version)
        assert client.connect(client_id, user, PASSWORD, **options) == 0, client.connack
        return client

    connected: Client = eventually(attempt, START_DEADLINE_S)
    return connected


def resume(cluster: Standalone, node: int, client_id: str, **options: Any) -> Client:
    return connect(cluster, node, client_id, **{"clean": False, "session_expiry": 3600, **options})
