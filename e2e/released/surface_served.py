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

import pika
import stored_amqp
import stored_archive
import stored_events
import stored_groups
import stored_kafka
import surface_tree
from kafka.admin import ConfigResource
from local_cluster import (
    ADMIN_PORT,
    BROKERS,
    MANAGEMENT_PORT,
    PORT_OFFSET,
    REGISTRY_PORT,
    amqp,
    eventually,
    http,
    refusal,
    running_with_tls,
)

OPERATOR_PORT = 8080 + PORT_OFFSET
PORTS = {"admin": ADMIN_PORT, "management": MANAGEMENT_PORT, "registry": REGISTRY_PORT, "operator": OPERATOR_PORT}
FAMILIES = ("queue_coarse_metrics", "queue_consumer_count", "queue_metrics", "queue_exchange_metrics", "queue_delivery_metrics", "ra_metrics")
# DescribeConfigs lists these keys only where they are set. Each has a value that it takes.
UNLISTED_CONFIGS = {
    ("topic", "empty"): {
        "millrace.schema.check": "id", "millrace.schema.key": "true", "millrace.schema.mode": "observe", "millrace.schema.subject": "name",
        "millrace.key.version.header": "name", "millrace.group.owner": "name",
        **{f"confluent.{part}.schema.validation": "true" for part in ("key", "value")},
        **{f"confluent.{part}.subject.name.strategy": "io.confluent.kafka.serializers.subject.TopicNameStrategy" for part in ("key", "value")}},
    ("group", "billing"): {"millrace.group.offsets.keep": "true", "millrace.group.paused": "true", "millrace.group.start.from": "latest"},
    ("broker", "0"): {"leader.replication.throttled.rate": "1000", "follower.replication.throttled.rate": "1000"},
}
METRIC_PAGES = [("admin", "/metrics"), ("management", "/metrics"), ("management", "/metrics/per-object"),
                ("management", "/metrics/detailed?" + "&".join(f"family={family}" for family in FAMILIES))]


def offered(binary: str, recorded: set[str]) -> set[str]:
    with operator(binary):
        return {*routes(recorded), *console(recorded), *kafka(), *unlisted_configs(), *amqp_handshake()}


def routes(recorded: set[str]) -> Iterator[str]:
    """Asks for each recorded path with a method that no route takes. The refusal names the methods of the path."""
    for server, path in {tuple(item.split()[1:3]) for item in recorded if item.startswith("route ")}:
        try:
            http(f"http://127.0.0.1:{PORTS[server]}{re.sub(r'{[a-z_]+}', '0', path)}", "TRACE")
        except urllib.error.HTTPError as error:
            yield from (f"route {server} {path} {method}" for method in re.findall(r"\w+", error.headers.get("Allow", "")))


def console(recorded: set[str]) -> Iterator[str]:
    """One route serves all pages. Without a session, a page that exists leads to the login, and any other to 404."""
    for item in recorded:
        if item.startswith("console "):
            with contextlib.suppress(urllib.error.HTTPError):
                http(f"http://127.0.0.1:{MANAGEMENT_PORT}{item.split()[1]}")
                yield item


def candidates(tree: pathlib.Path) -> set[str]:
    """Paths that a release's source may serve. `routes` and `console` keep those that its binary does."""

    def found(pattern: str, place: str) -> set[str]:
        path = tree / place
        return {name for text in ([path.read_text()] if path.is_file() else surface_tree.sources(path)) for name in re.findall(pattern, text)}

    literal = r'"(/[\w{}/-]*)"'
    api = "broker/front/management/src"
    literals = found(literal, api)
    nested = {prefix + path for prefix in ("/policies", "/operator-policies") for path in found(literal, f"{api}/policy.rs")}
    checks = {f"/health/checks/{name}" for name in found(r'at\("([^"]+)"\)', f"{api}/health.rs")}
    management = literals | {f"/api{path}".rstrip("/") for path in literals | nested | checks}
    served = {"admin": found(literal, "broker/front/admin/src"), "management": management | found(literal, "broker/front/console/src"),
              "registry": found(literal, "broker/front/registry/src") | {"/contexts/{context}/subjects"},
              "operator": found(literal, "operator/src/telemetry.rs")}
    pages = found(r'\b(?:page|other)\("([\w-]*)"', "broker/front/console/src/page.rs") | {"login"}
    return {f"route {server} {path}" for server, of_server in served.items() for path in of_server} | {
        f"console /console/{page}" for page in pages}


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


def unlisted_configs() -> Iterator[str]:
    with stored_kafka.client() as client:

        def is_accepted(kind: str, name: str, key: str, value: str) -> bool:
            (of_kind,) = client.alter_configs([ConfigResource(kind, name, {key: value})], validate_only=True, raise_on_unknown=False).values()
            return bool(of_kind[name] == "OK")

        for (kind, name), values in UNLISTED_CONFIGS.items():
            for key, value in values.items():
                # A topic or a group refuses an unknown key. A broker takes one, but checks the value of a key that it knows.
                wrong = (key, "no number") if kind == "broker" else (f"{key}.unknown", value)
                if is_accepted(kind, name, key, value) and not is_accepted(kind, name, *wrong):
                    yield f"config {kind} {key}"


def amqp_handshake() -> Iterator[str]:
    with amqp() as connection:
        yield "amqp-version 0-9-1"
        yield from (f"amqp-capability {name}" for name, on in connection._impl.server_capabilities.items() if on)


@contextlib.contextmanager
def activity(level: int) -> Iterator[None]:
    """Some series exist only while a message is unacknowledged, or once a message was acknowledged, dropped or throttled."""
    stored_kafka.produce("orders", [{"value": bytes(50_000)}], client_id="batch")
    with amqp() as connection:
        channel = connection.channel()
        for queue in ("fan-a", "quorum-backlog"):
            channel.basic_ack(stored_amqp.take(channel, queue))
            channel.basic_reject(stored_amqp.take(channel, queue), requeue=False)
            stored_amqp.take(channel, queue)
        channel.basic_reject(stored_amqp.take(channel, "quorum"), requeue=False)
        with activity_of_level_9() if level >= 9 else contextlib.nullcontext():
            yield


@contextlib.contextmanager
def activity_of_level_9() -> Iterator[None]:
    """A failed check, a failed login, a transaction that holds back a group, and a share group with locked records."""
    refusal(lambda: stored_events.produce_checked("early", 9, {}))
    with contextlib.suppress(pika.exceptions.ProbableAuthenticationError):
        amqp(login="guest:wrong")
    stored_groups.transaction("holding-back", 1, stored_groups.HOUR_MS // 4, "orders")
    with stored_groups.share_member("shipping", "parcels") as member:

        def assert_locked() -> None:
            assert member.poll(0.1)

        eventually(assert_locked)
        yield


def with_tls(binary: str, level: int) -> set[str]:
    """The series about certificates, from one broker with TLS. Its admin port serves them without a login."""
    if level < 9:
        return set()
    with running_with_tls(binary):
        text = http(f"http://127.0.0.1:{ADMIN_PORT}/metrics").decode()
    return {item for item in series("admin /metrics", text) if "_certificate_" in item}


def of_standby(binary: str, data: pathlib.Path, level: int) -> set[str]:
    """The series of a standby that follows the backup of `data`."""

    def exported() -> set[str]:
        text = http(f"http://127.0.0.1:{ADMIN_PORT}/metrics").decode()
        items = {item for item in series("admin /metrics", text) if "_standby_" in item}
        assert items
        return items

    if level < 10:
        return set()
    with stored_archive.restoring(binary, data, "follow", "true"):
        return eventually(exported)


def metrics() -> set[str]:
    """The name of each series on any broker, alone and with each of its labels."""
    return {item for broker in range(BROKERS) for server, page in METRIC_PAGES
            for item in series(f"{server} {page.partition('?')[0]}", http(f"http://127.0.0.1:{PORTS[server] + broker}{page}").decode())}


def series(page: str, text: str) -> Iterator[str]:
    for name, labels in re.findall(r"^(\w+)(\{.*\})? ", text, re.MULTILINE):
        yield f"metric {page} {name}"
        yield from (f"metric {page} {name} {label}" for label in re.findall(r'[{,](\w+)="', labels))
