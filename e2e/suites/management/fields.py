"""Compares every field that RabbitMQ's management API gives for one set of objects with Millrace's answer.

  fields.py            compares the broker at MANAGEMENT and AMQP with `fields.json`; `fields-known` lists the intended differences
  fields.py --record   writes `fields.json` from an empty RabbitMQ: e2e/peers/bin/rabbit42 python fields.py --record
"""

import base64
import json
import os
import re
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pika

HERE = Path(__file__).parent
DEADLINE_S = float(os.environ.get("DEADLINE_S", "60"))
KINDS = ("classic", "quorum", "stream")
# Names of nodes and sockets, versions, times and measurements. Only their JSON type is compared.
VARYING = re.compile(
    r"(^|\.)(node|leader|members|online|cluster_name|name_of_connection|connection_name|port|peer_port|connected_at|idle_since|"
    r"password_hash|\w*version|memory|rate|\w*timestamp|reductions|(recv|send)_\w+|consumer_(capacity|utilisation)|desc|doc_url|"
    r"(disk|mem|fd|proc|sockets)_(free|free_limit|limit|used|total)|os_pid|uptime|run_queue|processors|ip_address|config_files|protocols|"
    r"(connection|channel)_(created|closed)|original_cluster_name|exchange_types\[.*]\.description|enabled_plugins|auth_attempts\w*)(\.|$)"
)
ROUTES = """
overview cluster-name whoami extensions nodes nodes/NODE nodes/NODE/memory feature-flags deprecated-features deprecated-features/used
auth/attempts/NODE vhosts vhosts/v vhosts/v/permissions vhosts/v/topic-permissions vhosts/v/connections vhosts/v/channels
users users/ann users/without-permissions users/ann/permissions users/ann/topic-permissions user-limits user-limits/ann
vhost-limits vhost-limits/v permissions permissions/v/ann topic-permissions topic-permissions/v/ann
policies policies/v policies/v/short operator-policies operator-policies/v operator-policies/v/bound
parameters parameters/vhost-limits parameters/vhost-limits/v parameters/vhost-limits/v/limits global-parameters global-parameters/note
exchanges exchanges/v exchanges/v/x exchanges/v/x/bindings/source exchanges/v/y/bindings/destination
queues queues/v queues/v?page=1 queues/detailed queues/v/classic queues/v/quorum queues/v/stream queues/v/classic/bindings
bindings bindings/v bindings/v/e/x/q/classic bindings/v/e/x/q/classic/key bindings/v/e/x/e/y bindings/v/e/x/e/y/key
connections connections/CONNECTION connections/username/ann connections/CONNECTION/channels channels channels/CHANNEL consumers consumers/v
definitions definitions/v healthchecks/node health/checks/alarms health/checks/local-alarms health/checks/virtual-hosts
health/checks/node-is-quorum-critical health/checks/certificate-expiration/1/days health/checks/protocol-listener/amqp091
health/checks/is-in-service health/checks/ready-to-serve-clients health/checks/below-node-connection-limit
health/checks/metadata-store/initialized health/checks/metadata-store/initialized/with-data
""".split()


def call(method: str, path: str, body: Any = None) -> Any:
    headers = {"Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(b"guest:guest").decode()}
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"{os.environ['MANAGEMENT']}/api/{path}", data, headers, method=method)
    try:
        with urllib.request.urlopen(request, timeout=DEADLINE_S) as answer:
            return json.loads(answer.read() or "null")
    except urllib.error.HTTPError as error:
        if method != "GET":
            raise
        return {"HTTP": error.code}


def declare() -> None:
    everything = dict.fromkeys(("configure", "write", "read"), ".*")
    for path, body in {
        "vhosts/v": {"description": "one", "tags": "a"},
        "users/ann": {"password": "secret", "tags": "management"},
        "users/idle": {"password": "secret", "tags": ""},
        "permissions/v/ann": everything,
        "permissions/v/guest": everything,
        "topic-permissions/v/ann": {"exchange": "x", "write": ".*", "read": ".*"},
        "user-limits/ann/max-channels": {"value": 9},
        "vhost-limits/v/max-queues": {"value": 99},
        "global-parameters/note": {"value": {"a": 1}},
        "policies/v/short": {"pattern": "^(classic|quorum)$", "definition": {"max-length": 50}, "apply-to": "queues"},
        "operator-policies/v/bound": {"pattern": "^(classic|quorum)$", "definition": {"max-length-bytes": 9000}, "apply-to": "queues"},
        "exchanges/v/x": {"type": "topic", "durable": True},
        "exchanges/v/y": {"type": "fanout", "durable": True},
        **{f"queues/v/{kind}": {"durable": True, "arguments": {"x-queue-type": kind}} for kind in KINDS},
    }.items():
        call("PUT", path, body)
    call("PUT", "queues/v/single", {"durable": True, "arguments": {"x-queue-type": "quorum", "x-single-active-consumer": True}})
    for destination in "e/y", *(f"q/{kind}" for kind in KINDS):
        call("POST", f"bindings/v/e/x/{destination}", {"routing_key": "key"})


def connect() -> Any:
    """Each queue gets five messages. Its consumer has acknowledged one, and holds two."""
    parameters = pika.URLParameters(os.environ["AMQP"])
    parameters.virtual_host, parameters.credentials, parameters.heartbeat = "v", pika.PlainCredentials("ann", "secret"), 600
    # These are fixed, because the recorded answers repeat them.
    parameters.client_properties = {"connection_name": "fields", "platform": "Python", "information": "See https://pika.rtfd.org"}
    connection = pika.BlockingConnection(parameters)
    channel = connection.channel()
    channel.confirm_delivery()
    for _ in range(5):
        channel.basic_publish("x", "key", b"body", pika.BasicProperties(delivery_mode=2))
    channel.basic_qos(prefetch_count=2)
    for kind in KINDS:
        tags: list[int] = []
        start = {"x-stream-offset": "first"} if kind == "stream" else {}
        channel.basic_consume(kind, lambda _, method, *__, tags=tags: tags.append(method.delivery_tag), consumer_tag=kind, arguments=start)
        while len(tags) < 2:
            connection.process_data_events(0.05)
        channel.basic_ack(tags[0])
    for tag in "active", "waiting":
        channel.basic_consume("single", print, consumer_tag=tag)
    return connection


def identity(item: Any) -> str | None:
    """What tells an element of a list from the others. `None` leaves it out."""
    if not isinstance(item, dict):
        return "*"
    if item.get("vhost", "v") != "v" or item.get("name") in ("/", "internal_cluster_id", "cluster_tags"):
        return None
    name = item.get("name", "")
    if "destination" in item:
        return f"{item['source']}>{item['destination']}"
    if "->" in name or "@" in name:
        return "*"
    return str(item.get("consumer_tag") or name or item.get("protocol") or item.get("user") or "*")


def fields(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    if isinstance(value, dict) and value:
        for key, inner in value.items():
            yield from fields(inner, f"{path}.{'NODE' if '@' in key else key}".lstrip("."))
    elif isinstance(value, list) and any(isinstance(item, dict) for item in value):
        for item in value:
            if (name := identity(item)) is not None:
                yield from fields(item, f"{path}[{name}]")
    elif VARYING.search(path) or (isinstance(value, str) and ("->" in value or "@" in value)):
        yield path, f"<{'number' if type(value) in (int, float) else type(value).__name__}>"
    else:
        yield path, value


def survey() -> dict[str, dict[str, Any]]:
    names = {"NODE": call("GET", "overview")["node"]}
    for word, listing in ("CONNECTION", "connections"), ("CHANNEL", "channels"):
        names[word] = next((one["name"] for one in call("GET", f"vhosts/v/{listing}")), "none")
    found = {}
    for route in ROUTES:
        path = re.sub("|".join(names), lambda word: urllib.parse.quote(names[word[0]], safe=""), route)
        found[route] = dict(fields(call("GET", path), "cluster_name" if route == "cluster-name" else ""))
    return found


def known() -> list[tuple[set[str], str]]:
    """Each line has kinds of routes and one field. `[*]` stands for any element of a list, and a field includes those below it."""
    lines = [line.split() for line in (HERE / "fields-known").read_text().splitlines() if line and not line.startswith("#")]
    return [(set(kinds.split(",")), field) for kinds, *names in lines for field in names]


def excuses(route: str, field: str) -> set[tuple[str, str]]:
    kind = next((word for word in ("channels", "connections") if route.endswith(word)), re.split("[/?]", route)[0])
    if route in (f"queues/v/{one}" for one in KINDS):
        field = f"[{route.removeprefix('queues/v/')}].{field}"
    field = field.removeprefix("items")
    forms = {field, re.sub(r"^\[[^]]*]\.", "", field)}
    forms |= {re.sub(r"\[[^]]*]", "[*]", form) for form in forms}
    above = {form[: end.start()] for form in forms for end in re.finditer(r"[.[]|(?=_details\.rate$)|$", form)}
    return {(kind, name) for name in above}


def differences(wanted: dict[str, dict[str, Any]]) -> list[str]:
    found, unused = survey(), {(kind, field) for kinds, field in known() for kind in kinds}
    listed, lines = set(unused), []
    for route, recorded in wanted.items():
        for field, value in recorded.items():
            got = found[route].get(field, "<missing>")
            if got != value:
                matching = excuses(route, field) & listed
                unused -= matching
                lines += [] if matching else [f"{route} {field}: {json.dumps(got)}, and RabbitMQ has {json.dumps(value)}"]
    return lines + [f"fields-known lists {kind} {field}, which does not differ" for kind, field in sorted(unused)]


def main() -> None:
    recording = HERE / "fields.json"
    declare()
    with connect() as connection:
        deadline = time.monotonic() + DEADLINE_S
        if sys.argv[1:] == ["--record"]:
            # RabbitMQ's statistics arrive every five seconds, and a rate needs two samples.
            connection.sleep(12)
            lines = [f"{json.dumps(route)}: {json.dumps(found)}" for route, found in survey().items()]
            recording.write_text("{\n" + ",\n".join(lines) + "\n}\n")
            return
        wanted = json.loads(recording.read_text())
        while (lines := differences(wanted)) and time.monotonic() < deadline:
            connection.sleep(0.5)
    assert not lines, "\n".join(lines)
    # This route publishes, which would change the counts above.
    assert call("GET", "aliveness-test/v") == {"status": "ok"}
    print(f"{sum(map(len, wanted.values()))} fields of {len(wanted)} routes compared")


if __name__ == "__main__":
    main()
