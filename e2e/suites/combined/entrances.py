"""The table of entrances: each way into the broker, with the effects that it has.

An effect is the set of rights that its plain Kafka or AMQP request needs. Those requests are rows too. In a request, a capital
letter in braces is an object of the scene: topics T and U, dead-letter topic D, group G, queues Q and R, fed queue F, stream S, exchanges X and Y,
ledger L, and the unused name N.
"""

from dataclasses import dataclass
from typing import Any

Right = tuple[str, str, str]
Effect = frozenset[Right]


def _effect(kind: str, operation: str) -> Any:
    return lambda name: frozenset({(kind, operation, name)})


produce, fetch, create_topic, delete_records, configure_topic = (_effect("topic", one) for one in ("write", "read", "create", "delete", "alter_configs"))
describe, alter_topic = _effect("topic", "describe"), _effect("topic", "alter")
join, delete_group, configure_group = (_effect("group", one) for one in ("read", "delete", "alter_configs"))
declare, publish, consume = (_effect("amqp", one) for one in ("configure", "write", "read"))
CONFIGURE_CLUSTER = _effect("cluster", "alter_configs")("kafka-cluster")
DEFAULT = publish("amq.default")


def with_acls(effect: Effect) -> Effect:
    """Without an authorizer, the permission for a queue covers the topic behind it."""
    return frozenset((f"own {kind}", operation, name) for kind, operation, name in effect)


@dataclass
class Row:
    door: str
    entrance: str
    request: tuple[Any, ...]
    needs: Effect


def kafka(verb: str, needs: Effect) -> Row:
    return Row("kafka", verb, (verb,), needs)


def amqp(entrance: str, needs: Effect, method: str, *arguments: Any, **named: Any) -> Row:
    return Row("amqp", entrance, (method, arguments, named), needs)


def argument(name: str, needs: Effect, arguments: dict[str, Any]) -> Row:
    return amqp(name, declare("N") | needs, "queue_declare", "{N}", durable=True, arguments=arguments)


def console(path: str, needs: Effect, form: dict[str, str] | None = None) -> Row:
    return Row("console", path.split("?")[0], (path, form), needs)


def http(door: str, entrance: str, path: str, needs: Effect, body: Any = None) -> Row:
    return Row(door, entrance, (entrance.split()[0], path, body), needs)


def management(entrance: str, path: str, needs: Effect, body: Any = None) -> Row:
    return http("management", entrance, f"/api/{path}", needs, body)


def registry(entrance: str, needs: Effect, body: Any = None) -> Row:
    names = {"{subject}": "{T}-value", "{version}": "1", "{consumer}": "{L}@1", "{id}": "{I}", "{guid}": "{J}"}
    path = "/".join(names.get(part, part) for part in entrance.split()[1].split("/"))
    return http("registry", entrance, path + ("?source=shop&id=held" if path.endswith("receipt") else ""), needs, body)


QUORUM, STREAM = {"x-queue-type": "quorum"}, {"x-queue-type": "stream"}
DEAD_LETTERS = consume("N") | publish("X")
GET = {"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"}
PUBLISH = {"properties": {}, "payload": "x", "payload_encoding": "string"}
SCHEMA = {"schemaType": "JSON", "schema": '{"title": "{T}"}'}
CLAIM = {"source": "shop", "id": "held", "token": "t"}
JOB = {"id": "job", "counted": "1", "confirm": "{D}"}
NEW_QUEUE = {"vhost": "/", "name": "{N}", "type": "quorum"}
BINDING, ONE_BINDING = "/bindings/{vhost}/e/{name}/{kind}/{destination}", "/bindings/{vhost}/e/{name}/{kind}/{destination}/{key}"

ROWS = [
    kafka("produce", produce("T")),
    kafka("fetch", fetch("T")),
    kafka("create_topic", create_topic("N")),
    kafka("delete_topic", delete_records("T")),
    kafka("delete_records", delete_records("T")),
    kafka("configure_topic", configure_topic("T")),
    kafka("add_partitions", alter_topic("T")),
    kafka("commit", join("G") | fetch("T")),
    kafka("delete_group", delete_group("G")),
    kafka("configure_group", configure_group("G")),
    amqp("queue.declare", declare("N"), "queue_declare", "{N}", durable=True),
    amqp("queue.delete", declare("Q"), "queue_delete", "{Q}"),
    amqp("queue.delete", declare("S") | with_acls(delete_records("S")), "queue_delete", "{S}"),
    amqp("queue.purge", consume("Q"), "queue_purge", "{Q}"),
    amqp("queue.bind", consume("Y") | publish("Q"), "queue_bind", "{Q}", "{Y}"),
    amqp("queue.bind", consume("Y") | publish("S") | with_acls(produce("S")), "queue_bind", "{S}", "{Y}"),
    amqp("queue.unbind", consume("X") | publish("Q"), "queue_unbind", "{Q}", "{X}", "k"),
    amqp("exchange.declare", declare("N"), "exchange_declare", "{N}"),
    amqp("exchange.delete", declare("Y"), "exchange_delete", "{Y}"),
    amqp("exchange.bind", consume("X") | publish("Y"), "exchange_bind", "{Y}", "{X}"),
    amqp("basic.publish", publish("X"), "basic_publish", "{X}", "k", "x"),
    amqp("basic.publish", DEFAULT | with_acls(produce("S")), "basic_publish", "", "{S}", "x"),
    amqp("basic.get", consume("Q"), "basic_get", "{Q}"),
    amqp("basic.get", consume("F") | with_acls(fetch("T")), "basic_get", "{F}"),
    amqp("basic.consume", consume("S") | with_acls(fetch("S")), "basic_consume", "{S}", print),
    amqp("alternate-exchange", declare("N") | DEAD_LETTERS, "exchange_declare", "{N}", arguments={"alternate-exchange": "{X}"}),
    argument("x-dead-letter-exchange", DEAD_LETTERS, {"x-dead-letter-exchange": "{X}"}),
    argument("x-source-topic", fetch("T"), QUORUM | {"x-source-topic": "{T}"}),
    argument("x-topic", fetch("T") | produce("T"), STREAM | {"x-topic": "{T}"}),
    argument("x-queue-type", with_acls(create_topic("N")), STREAM),
    argument("x-retain", frozenset(), QUORUM | {"x-retain": "1h"}),
    management("PUT /queues/{vhost}/{name}", "queues/%2F/{N}", declare("N") | DEAD_LETTERS, {"durable": True, "arguments": {"x-dead-letter-exchange": "{X}"}}),
    management("PUT /queues/{vhost}/{name}", "queues/%2F/{N}", declare("N") | fetch("T"), {"durable": True, "arguments": QUORUM | {"x-source-topic": "{T}"}}),
    management("DELETE /queues/{vhost}/{name}", "queues/%2F/{S}", declare("S") | with_acls(delete_records("S"))),
    management("DELETE /queues/{vhost}/{name}/contents", "queues/%2F/{Q}/contents", consume("Q")),
    management("POST /queues/{vhost}/{name}/get", "queues/%2F/{F}/get", consume("F") | with_acls(fetch("T")), GET),
    management("PUT /exchanges/{vhost}/{name}", "exchanges/%2F/{N}", declare("N") | DEAD_LETTERS, {"type": "direct", "arguments": {"alternate-exchange": "{X}"}}),
    management("DELETE /exchanges/{vhost}/{name}", "exchanges/%2F/{Y}", declare("Y")),
    management("POST /exchanges/{vhost}/{name}/publish", "exchanges/%2F/amq.default/publish", DEFAULT | with_acls(produce("S")), PUBLISH | {"routing_key": "{S}"}),
    management(f"POST {BINDING}", "bindings/%2F/e/{Y}/q/{S}", consume("Y") | publish("S") | with_acls(produce("S")), {}),
    management(f"DELETE {ONE_BINDING}", "bindings/%2F/e/{X}/q/{Q}/k", consume("X") | publish("Q")),
    *(registry(f"GET /subjects/{{subject}}/{rest}", describe("T")) for rest in ("versions", "versions/{version}", "versions/{version}/schema", "versions/{version}/referencedby")),
    *(registry(f"GET /schemas/{rest}", describe("T")) for rest in ("ids/{id}", "ids/{id}/schema", "ids/{id}/subjects", "ids/{id}/versions", "guids/{guid}", "guids/{guid}/ids")),
    *(registry(f"POST {path}", describe("T"), SCHEMA) for path in ("/subjects/{subject}", "/compatibility/subjects/{subject}/versions", "/compatibility/subjects/{subject}/versions/{version}")),
    registry("POST /subjects/{subject}/versions", produce("T"), SCHEMA | {"schema": "{}"}),
    registry("DELETE /subjects/{subject}", delete_records("T")),
    registry("DELETE /subjects/{subject}/versions/{version}", delete_records("T")),
    registry("PUT /config/{subject}", configure_topic("T"), {"compatibility": "FULL"}),
    registry("PUT /config", CONFIGURE_CLUSTER, {"compatibility": "BACKWARD"}),
    registry("PUT /mode", CONFIGURE_CLUSTER, {"mode": "READWRITE"}),
    registry("PUT /mode/{subject}", configure_topic("T"), {"mode": "READONLY"}),
    registry("POST /ledger/v1/{consumer}/claim", produce("K"), {"token": "t", "event": {"contractVersion": 1, "id": "new", "source": "shop", "type": "paid", "subject": "s", "occurredAt": "2026-07-31T12:00:00Z", "data": {"schemaVersion": 1}}}),
    registry("POST /ledger/v1/{consumer}/confirm", produce("K"), CLAIM),
    registry("POST /ledger/v1/{consumer}/release", produce("K"), CLAIM),
    registry("POST /ledger/v1/{consumer}/resolve", alter_topic("K"), {"source": "shop", "id": "lost", "happened": True}),
    registry("GET /ledger/v1/{consumer}/receipt", fetch("K")),
    console("topic-new", create_topic("N"), {"name": "{N}", "partitions": "1"}),
    console("topic-edit?name={T}", configure_topic("T"), {"partitions": "1", "configs": "retention.ms=5000000"}),
    console("topic-edit?name={T}", configure_topic("T") | alter_topic("T"), {"partitions": "2"}),
    console("group-reset?name={G}&to=earliest", join("G") | fetch("T"), {"confirm": "{G}"}),
    console("group-reset?name={G}&to=list&list={U},0,0", join("G") | fetch("U"), {"confirm": "{G}"}),
    console("group-reset?name={N}&to=earliest&topic={T}&partitions=0", join("N") | fetch("T"), {"confirm": "{N}", "share": "1"}),
    console("group-pause?name={G}", configure_group("G"), {}),
    console("queue-new", declare("N") | DEAD_LETTERS, NEW_QUEUE | {"arguments": "x-dead-letter-exchange={X}"}),
    console("queue-new", declare("N") | fetch("T"), NEW_QUEUE | {"arguments": "x-source-topic={T}"}),
    console("queue-edit?name={Q}", declare("Q") | consume("Q") | publish("X"), {"arguments": "x-dead-letter-exchange={X}"}),
    console("queue-edit?name={S}", declare("S") | consume("S") | with_acls(configure_topic("S") | fetch("S")), {"arguments": "x-max-length-bytes=9000000"}),
    console("queue-purge?name={Q}", consume("Q"), {"confirm": "{Q}"}),
    console("exchange-new", declare("N") | DEAD_LETTERS, {"vhost": "/", "name": "{N}", "type": "direct", "arguments": "alternate-exchange={X}"}),
    console("bind?name={Y}", consume("Y") | publish("S") | with_acls(produce("S")), {"type": "queue", "destination": "{S}"}),
    console("unbind?name={X}&binding={B}", consume("X") | publish("Q"), {}),
    console("delete?kind=topic&name={U}", delete_records("U"), {"confirm": "{U}"}),
    console("delete?kind=group&name={G}", delete_group("G"), {"confirm": "{G}"}),
    console("delete?kind=queue&name={S}", declare("S") | with_acls(delete_records("S")), {"confirm": "{S}"}),
    console("delete?kind=exchange&name={Y}", declare("Y"), {"confirm": "{Y}"}),
    console("publish?kind=topic&name={T}", produce("T"), {"body": "x"}),
    console("publish?kind=topic&name={U}", produce("U") | with_acls(describe("T")), {"body": "{}", "encoding": "schema", "subject": "{T}-value"}),
    console("publish?kind=exchange&name={X}", publish("X"), {"key": "k", "body": "x"}),
    console("publish?kind=queue&name={S}", DEFAULT | with_acls(produce("S")), {"body": "x"}),
    console("replay?kind=topic&name={D}&drop=1", fetch("D") | delete_records("D"), JOB),
    console("replay?kind=topic&name={D}&to={U}", fetch("D") | delete_records("D") | produce("U"), JOB),
    console("replay?kind=topic&name={D}&group={G}&source={T}", fetch("D") | join("G") | produce("T"), JOB),
    console("replay?kind=queue&name={R}&source={Q}", consume("R") | publish("Q"), JOB),
    console("replay?kind=queue&name={R}&source={S}", consume("R") | publish("S") | with_acls(produce("S")), JOB),
    console("replay?kind=queue&name={R}&to={Q}", consume("R") | DEFAULT | publish("Q"), JOB),
    console("job?kind=topic&name={D}&id=first", fetch("D") | delete_records("D"), {}),
    console("unpark?kind=queue&name={R}&resolution=skip&all=1", consume("R"), {"confirm": "{R}"}),
    *(console(f"{page}?kind=topic&name={{T}}", fetch("T")) for page in ("messages", "message", "download")),
    console("messages?kind=queue&name={F}", consume("F") | with_acls(fetch("T"))),
    console("letters?kind=topic&name={D}", fetch("D")),
]

# These need a tag, and no right to an object replaces it.
BY_TAG = {
    "console": "drain effect user-edit user-delete permission policy policy-delete definitions backup-new backup-delete restore restore-job restore-finish".split(),
    "management": [
        *("PUT /alarms/memory", "PUT /alarms/disk", "DELETE /auth/attempts/{node}", "POST /definitions", "POST /definitions/{vhost}", "POST /users/bulk-delete"),
        *("DELETE /shovels/vhost/{vhost}/{name}", "DELETE /shovels/vhost/{vhost}/{name}/restart", "DELETE /federation-links/vhost/{vhost}/{id}/{node}/restart"),
        *("DELETE /topic-permissions/{vhost}/{user}/{exchange}", "POST /vhosts/{vhost}/deletion/protection", "DELETE /vhosts/{vhost}/deletion/protection"),
        *(
            f"{method} {path}"
            for method in ("PUT", "DELETE")
            for path in """/vhost-limits/{vhost}/{name} /user-limits/{user}/{name} /parameters/{component}/{vhost}/{name} /global-parameters/{name}
                /permissions/{vhost}/{user} /topic-permissions/{vhost}/{user} /users/{user} /vhosts/{vhost} /policies/{vhost}/{name}""".split()
        ),
    ],
}

# These have no effect on another object than their own, or are no arguments.
WITHOUT_EFFECT = {
    "console": ["schema-trial", "connection"],
    "management": ["DELETE /connections/{name}", "DELETE /connections/username/{name}"],
    "registry": ["GET /", "POST /", "GET /contexts", "GET /subjects", "GET /schemas", "GET /schemas/types", "GET /associations/resources/{namespace}/{name}", "GET /subjects/{subject}/metadata"],
    "amqp": """
        x-acquired-count x-consistent-hash x-consumer-disconnected-timeout x-consumer-timeout x-dead-letter-routing-key x-dead-letter-strategy x-death
        x-delay x-delayed-message x-delayed-retry-jitter x-delayed-retry-max x-delayed-retry-min x-delayed-retry-multiplier x-delayed-retry-type
        x-delayed-type x-delivery-count x-delivery-limit x-expires x-federation-upstream x-first-death-exchange x-first-death-queue x-first-death-reason x-group-key
        x-initial-cluster-size x-last-death-exchange x-last-death-queue x-last-death-reason x-local-random x-match x-max-age x-max-in-memory-bytes
        x-max-in-memory-length x-max-length x-max-length-bytes x-max-parked x-max-priority x-message-ttl x-millrace-ledger x-modulus-hash x-nack-counts x-first-death- x-former-type x-last-death- x-millrace-arriving
        x-former-arguments x-omitted-bytes x-received-from x-shovelled-timestamp
        x-overflow x-parked-from x-priority x-queue-leader-locator x-queue-master-locator x-queue-mode x-queue-version x-quorum-initial-group-size
        x-random x-reason x-recent-history x-recent-history-length x-recent-history-no-store x-record-key x-restored-from x-retain-bytes x-schema-check x-schema-mode
        x-schema-subject x-single-active-consumer x-source- x-source-headers x-source-key x-source-offset x-stream-filter x-stream-filter-size-bytes
        x-stream-filter-value x-stream-match-unfiltered x-stream-max-segment-size-bytes x-stream-offset x-stream-partition
        x-tiering x-tiering-delete-on-disable x-tiering-local-bytes x-tiering-local-ms
    """.split(),
}
