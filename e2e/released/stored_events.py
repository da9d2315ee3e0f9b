"""What level 9 stores about events: schemas, checks, contracts, and ledgers with their receipts, journals and inboxes."""

import functools
import json
import time
import urllib.error
from typing import Any

import stored_kafka
from contents import Contents
from kafka import OffsetAndMetadata, TopicPartition
from local_cluster import admin, amqp, eventually, management, refusal, registry
from stored_amqp import QUORUM, drain, open_channel, publish
from stored_kafka import assert_equal, produce

# The longest `keep` that a contract may have. The names of contents that last only so long begin with KEPT.
KEEP_MS = 3650 * 24 * 3600 * 1000
KEPT = "kept by a ledger:"
OLDEST_RECEIPT = f"{KEPT} receipt projection@1 first-done"
CONSUMERS: list[dict[str, Any]] = [
    {"name": "projection", "queue": "projection", "refuse_renamed": True, "reads": ["order"]},
    {"name": "search", "result_version": 2, "group": {"id": "search", "from": "events", "inbox": "events.search"}},
    {"name": "mail", "external": True, "receipts_max": 1000},
]
LEDGERS = ("projection@1", "search@2", "mail@1")
JOURNALS = [f"ledger.{ledger.replace('@', '.')}" for ledger in LEDGERS]
READ_HERE = [*JOURNALS, "events.search"]
GROUPS = ["search"]
# The receipts of the first are in the tree on disk, those of the second in a snapshot, and those of the third in the log only.
GENERATIONS = ("first", "early", "late")
EVENTS = {"projection@1": ("done", "pending"), "search@2": ("done",), "mail@1": ("done", "uncertain", "resolved", "released")}
ORDER = {"type": "object", "required": ["order"], "properties": {"order": {"type": "string"}}}


def declare() -> None:
    management("vhosts/events", "PUT", {})
    admin("topics/events", "PUT", {"partitions": 1})
    admin("schemas/events-value", "PUT", {"format": "JSON", "compatibility": "NONE", "versions": [
        {"text": json.dumps(schema)} for schema in (ORDER, ORDER | {"title": "second"})]})
    with amqp(0, "events") as connection:
        channel = connection.channel()
        channel.exchange_declare("shop", "fanout", durable=True)
        channel.queue_declare("projection", durable=True, arguments=QUORUM)
        channel.queue_bind("projection", "shop")
    admin("contracts/orders", "PUT", {
        "vhost": "events", "topics": ["events"], "exchanges": ["shop"], "source_prefixes": ["shop"], "types": ["paid"],
        "optional": ["subject", "occurredAt"], "subject": "events-value",
        "consumers": [{"accepts": [1], "keep_ms": KEEP_MS, **consumer} for consumer in CONSUMERS]})
    registry("config", "PUT", {"compatibility": "FULL"})


def write(part: str) -> None:
    write_schemas(part)
    checked = {"millrace.schema.check": "payload", "millrace.schema.subject": f"{part}-json"}
    versioned = {"cleanup.policy": "compact", "millrace.key.version.header": "version"}
    admin(f"topics/{part}-checked", "PUT", {"partitions": 1, "configs": checked | versioned})
    produce_checked(part, 5, {"order": "valid"})
    with amqp(0, "events") as connection:
        channel = connection.channel()
        channel.queue_declare(f"{part}-checked", durable=True, arguments={"x-schema-check": "payload", "x-schema-subject": f"{part}-json"})
        channel.exchange_declare(f"{part}-checked", "fanout", durable=True, arguments={"x-schema-check": "id", "x-schema-mode": "observe"})
    management(f"policies/events/{part}-checks", "PUT", {"pattern": f"^{part}-absent$", "definition": {"schema-check": "id"}})
    for name in ("observed", "deleted"):
        admin(f"contracts/{part}-{name}", "PUT", {"vhost": "events", "queues": [f"{part}-{name}"], "observe": True})
    admin(f"contracts/{part}-deleted", "DELETE")
    write_events(part)


def write_schemas(part: str) -> None:
    def register(subject: str, schema: Any, **more: Any) -> None:
        registry(f"subjects/{subject}/versions", "POST", {"schema": schema if isinstance(schema, str) else json.dumps(schema), **more})

    def record(name: str, *fields: dict[str, Any]) -> dict[str, Any]:
        return {"type": "record", "name": name, "namespace": part, "fields": fields}

    fields: list[dict[str, Any]] = [{"name": name, "type": "long", "default": 0} for name in ("id", "total", "tax")]
    for count in (1, 2, 3):
        register(f"{part}-avro", record("Order", *fields[:count]))
    registry(f"subjects/{part}-avro/versions/2", "DELETE")
    register(f"{part}-referring", record("Shipment", {"name": "order", "type": f"{part}.Order"}),
             references=[{"name": f"{part}.Order", "subject": f"{part}-avro", "version": 1}])
    register(f"{part}-json", ORDER | {"title": part}, schemaType="JSON", metadata={"properties": {"team": "shop"}})
    register(f":.team:{part}-protobuf", f'syntax = "proto3"; package {part}; message Order {{ string id = 1; }}', schemaType="PROTOBUF")
    register(f"{part}-purged", record("Purged"))
    for query in ("", "?permanent=true"):
        registry(f"subjects/{part}-purged{query}", "DELETE")
    registry(f"mode/{part}-imported", "PUT", {"mode": "IMPORT"})
    register(f"{part}-imported", record("Imported"), id=1000 * GENERATIONS.index(part), version=7)
    registry(f"mode/{part}-imported", "PUT", {"mode": "READONLY"})
    registry(f"config/{part}-json", "PUT", {"compatibility": "FORWARD_TRANSITIVE", "compatibilityPolicy": "LENIENT", "normalize": True})


def produce_checked(part: str, version: int, value: Any) -> None:
    record = {"key": {"text": "key"}, "headers": [["version", {"text": str(version)}]], "body": {"text": json.dumps(value)}}
    admin(f"topics/{part}-checked/records", "POST", {"records": [record]})


def event(name: str, version: int = 1, order: str | None = None) -> dict[str, Any]:
    return {"contractVersion": 1, "id": name, "source": "shop", "type": "paid", "data": {"schemaVersion": version, "order": order or name}}


def mail(verb: str, name: str, **more: Any) -> Any:
    named = {"event": event(name)} if verb == "claim" else {"source": "shop", "id": name}
    return registry(f"ledger/v1/mail@1/{verb}", "POST", named | more)


def state(ledger: str, name: str) -> str:
    return str(admin(f"ledgers/{ledger}/receipt?source=shop&id={name}")["state"])


def write_events(generation: str) -> None:
    done = f"{generation}-done"
    with amqp(0, "events") as connection:
        channel = open_channel(connection)
        for sent in (event(done), event(done), event(f"{generation}-newer", 2), event(f"{generation}-pending")):
            publish(channel, "", json.dumps(sent), "shop")
        # The pending events of earlier generations return to the queue with the end of the connection.
        channel.basic_ack(next(method for method, _, body in channel.consume("projection") if done.encode() in body).delivery_tag)
    produce("events", [{"value": json.dumps(event(done))}])
    eventually(lambda: assert_equal(state("search@2", done), "pending"))
    with stored_kafka.client() as kafka:
        kafka.alter_group_offsets("search", {TopicPartition("events.search", 0): OffsetAndMetadata(GENERATIONS.index(generation) + 1, "", -1)})
    for name, verb in ((done, "confirm"), (f"{generation}-released", "release")):
        mail("claim", name, token="first")
        mail(verb, name, token="first")
    for name in ("uncertain", "resolved"):
        mail("claim", f"{generation}-{name}", token="first", leaseSeconds=1)
    eventually(lambda: assert_equal(state("mail@1", f"{generation}-resolved"), "uncertain"))
    mail("resolve", f"{generation}-resolved", happened=True, note="the customer has it")
    eventually(lambda: assert_equal({state(ledger, done) for ledger in LEDGERS}, {"effect-recorded"}))


def write_last(wait_ms: int) -> None:
    """An event that waits in the inbox, and a claim whose lease ends while the cluster is stopped."""
    produce("events", [{"value": json.dumps(event("unread"))}])
    mail("claim", "claimed", token="first", leaseSeconds=wait_ms // 1000)
    eventually(lambda: assert_equal(admin("topics/events.search/offsets")[0]["end"], len(GENERATIONS) + 1))


def assert_settled() -> None:
    assert_equal(state("mail@1", "claimed"), "uncertain")


def read(parts: tuple[str, ...]) -> Contents:
    found = read_schemas() | {f"contract {contract['name']}": contract for contract in admin("contracts")} | read_ledgers()
    for part in parts:
        found[f"refusals of {part}-checked"] = [eventually(functools.partial(reasons_of_refusal, part, version, {"order": order}))
                                                for version, order in ((6, 1), (4, "valid"))]
    return found


def reasons_of_refusal(part: str, version: int, value: Any) -> list[str]:
    text = refusal(lambda: produce_checked(part, version, value))
    assert not text.startswith("503"), text
    return [reason for reason in ("invalid-payload", "stale-version") if reason in text]


def read_schemas() -> Contents:
    found: Contents = {"registry": {"config": registry("config"), "mode": registry("mode"), "contexts": registry("contexts")}}
    for subject in registry("subjects?deleted=true&subjectPrefix=:*:"):
        path = f"subjects/{subject}/versions"
        found[f"subject {subject}"] = {"live": registry(path), "mode": registry(f"mode/{subject}?defaultToGlobal=true"),
                                       "config": registry(f"config/{subject}?defaultToGlobal=true")}
        for version in registry(f"{path}?deleted=true"):
            schema = registry(f"{path}/{version}?deleted=true")
            found[f"schema {subject} {version}"] = schema | {"by id": registry(f"schemas/ids/{schema['id']}?subject={subject}")}
        found[f"referrers of {subject}"] = registry(f"{path}/{registry(path)[0]}/referencedby")
    # The id of a deleted schema is not given again.
    found["next schema id"] = registry("subjects/new/versions", "POST", {"schema": '"string"'})["id"]
    return found


def read_ledgers() -> Contents:
    found: Contents = {}
    for ledger in LEDGERS:
        shown = admin(f"ledgers/{ledger}")
        # The brokers that open the data stamp the end of this lease.
        shown["uncertain_effects"] = [effect for effect in shown["uncertain_effects"] if effect["id"] != "claimed"]
        found[f"{KEPT} receipts of {ledger}"] = {key: shown.pop(key) for key in ("receipts", "complete_since_ms")}
        found[f"ledger {ledger}"] = shown
        for name in (f"{generation}-{name}" for generation in GENERATIONS for name in EVENTS[ledger]):
            is_kept = name.endswith(("-done", "-resolved"))
            found[f"{KEPT} receipt {ledger} {name}" if is_kept else f"receipt {ledger} {name}"] = receipt(ledger, name)
    found |= read_journals()
    with amqp(1, "events") as connection:
        for queue in ("projection", "projection@1.refused"):
            found |= drain(connection, queue, len(GENERATIONS))
        channel = open_channel(connection)
        for generation in GENERATIONS:
            found[f"{KEPT} second claim of {generation}-done"] = mail("claim", f"{generation}-done", token="second").get("outcome")
            for copy in (event(f"{generation}-done"), event(f"{generation}-renamed", order=f"{generation}-done")):
                publish(channel, "", json.dumps(copy), "shop")
    return found | {f"{KEPT} outcomes after copies": admin("ledgers/projection@1")["outcomes"]}


def receipt(ledger: str, name: str) -> Any:
    """The status instead, if the ledger does not know the event."""
    try:
        return admin(f"ledgers/{ledger}/receipt?source=shop&id={name}")
    except urllib.error.HTTPError as error:
        return str(error.code)


def read_journals() -> Contents:
    found = {f"{KEPT} {name}": record for name, record in stored_kafka.read_records([("events.search", 0)]).items()}
    for topic in JOURNALS:
        for message in admin(f"topics/{topic}/search", "POST", {"limit": 100})["messages"]:
            if "claimed" not in (text := message["body"]["text"]):
                found[f"{KEPT} journal {topic} {message['offset']:03}"] = json.loads(text)
    return found


def has_lapsed(stored: Contents) -> bool:
    """Whether the receipts of the stored data are so old that a correct broker may have forgotten them."""
    oldest_ms: int = stored[OLDEST_RECEIPT]["recordedAtMs"]
    return time.time() * 1000 > oldest_ms + KEEP_MS - 24 * 3600 * 1000
