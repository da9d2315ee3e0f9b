"""What running brokers and a running operator offer: routes, config keys, protocol versions and metrics."""

import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import urllib.error
from collections.abc import Iterator

import stored_amqp
import stored_kafka
from kafka.admin import ConfigResource
from local_cluster import (
    ADMIN_PORT,
    BROKERS,
    MANAGEMENT_PORT,
    PORT_OFFSET,
    amqp,
    eventually,
    http,
)

OPERATOR_PORT = 8080 + PORT_OFFSET
PORTS = {"admin": ADMIN_PORT, "management": MANAGEMENT_PORT, "operator": OPERATOR_PORT}
FAMILIES = ("queue_coarse_metrics", "queue_metrics", "queue_exchange_metrics", "queue_delivery_metrics", "ra_metrics")
METRIC_PAGES = [("admin", "/metrics"), ("management", "/metrics"), ("management", "/metrics/per-object"),
                ("management", "/metrics/detailed?" + "&".join(f"family={family}" for family in FAMILIES))]


def offered(binary: str, recorded: set[str]) -> set[str]:
    with operator(binary):
        return {*routes(recorded), *kafka(), *amqp_handshake()}


def routes(recorded: set[str]) -> Iterator[str]:
    """Asks for each recorded path with a method that no route takes. The refusal names the methods of the path."""
    for server, path in {tuple(item.split()[1:3]) for item in recorded if item.startswith("route ")}:
        try:
            http(f"http://127.0.0.1:{PORTS[server]}{re.sub(r'{[a-z_]+}', '0', path)}", "TRACE")
        except urllib.error.HTTPError as refusal:
            yield from (f"route {server} {path} {method}" for method in re.findall(r"\w+", refusal.headers.get("Allow", "")))


def candidates(tree: pathlib.Path) -> set[str]:
    """Paths that a release's source may serve. `routes` keeps those that its binary does."""

    def paths(*files: pathlib.Path) -> set[str]:
        return {path for file in files for path in re.findall(r'"(/[\w{}/-]*)"', file.read_text())}

    api = tree / "broker/front/management/src"
    literals = paths(*api.glob("*.rs"))
    nested = {prefix + path for prefix in ("/policies", "/operator-policies") for path in paths(api / "policy.rs")}
    checks = {f"/health/checks/{name}" for name in re.findall(r'at\("([^"]+)"\)', (api / "health.rs").read_text())}
    management = literals | {f"/api{path}".rstrip("/") for path in literals | nested | checks}
    served = {"admin": paths(tree / "broker/front/admin/src/lib.rs"), "management": management,
              "operator": paths(tree / "operator/src/telemetry.rs")}
    return {f"route {server} {path}" for server, of_server in served.items() for path in of_server}


@contextlib.contextmanager
def operator(binary: str) -> Iterator[None]:
    """An operator whose API server is a socket of this process that never answers."""
    with socket.create_server(("127.0.0.1", 0)) as api_server, tempfile.NamedTemporaryFile("w") as kubeconfig:
        json.dump({"current-context": "mute", "contexts": [{"name": "mute", "context": {"cluster": "mute", "user": "mute"}}],
                   "clusters": [{"name": "mute", "cluster": {"server": f"http://127.0.0.1:{api_server.getsockname()[1]}"}}],
                   "users": [{"name": "mute", "user": {}}]}, kubeconfig)
        kubeconfig.flush()
        with subprocess.Popen([binary, "operator", "--listen", f"127.0.0.1:{OPERATOR_PORT}"], stdout=subprocess.DEVNULL,
                              env={"PATH": os.environ["PATH"], "KUBECONFIG": kubeconfig.name}) as process:
            try:
                eventually(lambda: socket.create_connection(("127.0.0.1", OPERATOR_PORT)).close())
                yield
            finally:
                process.kill()


def kafka() -> Iterator[str]:
    with stored_kafka.client() as client:
        for api, (oldest, newest) in client.api_versions().items():
            yield from (f"kafka-api {api.name} v{version}" for version in range(oldest, newest + 1))
        for feature, levels in client.describe_features().items():
            oldest, newest = levels.get("supported", (1, 0))
            # Level 0 means "off", and needs no support.
            yield from (f"feature {feature} {level}" for level in range(max(oldest, 1), newest + 1))
        for kind, name in (("broker", "0"), ("topic", "orders"), ("group", "billing")):
            (of_kind,) = client.describe_configs([ConfigResource(kind, name)], config_filter="all").values()
            yield from (f"config {kind} {key}" for key in of_kind[name])


def amqp_handshake() -> Iterator[str]:
    with amqp() as connection:
        yield "amqp-version 0-9-1"
        yield from (f"amqp-capability {name}" for name, on in connection._impl.server_capabilities.items() if on)


@contextlib.contextmanager
def activity() -> Iterator[None]:
    """Some series exist only while a message is unacknowledged, or once a message was acknowledged, dropped or throttled."""
    stored_kafka.produce("orders", [{"value": bytes(50_000)}], client_id="batch")
    with amqp() as connection:
        channel = connection.channel()
        for queue in ("fan-a", "quorum-backlog"):
            channel.basic_ack(stored_amqp.take(channel, queue))
            channel.basic_reject(stored_amqp.take(channel, queue), requeue=False)
            stored_amqp.take(channel, queue)
        channel.basic_reject(stored_amqp.take(channel, "quorum"), requeue=False)
        yield


def metrics() -> set[str]:
    """The name of each series on any broker, alone and with each of its labels."""
    items = set()
    for broker in range(BROKERS):
        for server, page in METRIC_PAGES:
            text = http(f"http://127.0.0.1:{PORTS[server] + broker}{page}").decode()
            for name, labels in re.findall(r"^(\w+)(\{.*\})? ", text, re.MULTILINE):
                series = f"metric {server} {page.partition('?')[0]} {name}"
                items |= {series, *(f"{series} {label}" for label in re.findall(r'[{,](\w+)="', labels))}
    return items
