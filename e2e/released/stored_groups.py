"""What level 9 stores in its coordinators: transactions, groups of KIP-848, share groups, resets, retries, parked keys and jobs.

The open transaction and the retries are overdue when the data is first read. A finished job is forgotten after 30 days, so only its
effects are compared. The members of groups have never left, and their sessions begin anew when the brokers start."""

import contextlib
import functools
import multiprocessing
import os
import time
from collections.abc import Callable
from typing import Any

import confluent_kafka
import stored_kafka
from confluent_kafka import AcknowledgeType
from contents import Contents, shown
from kafka import OffsetAndMetadata, TopicPartition
from kafka.admin import ConfigResource
from kafka.protocol.producer import EndTxnRequest
from local_cluster import DEADLINE_S, KAFKA, admin, eventually
from stored_kafka import assert_equal, consumer, numbered, produce

HOUR_MS, YEAR_MS = 3600 * 1000, 365 * 24 * 3600 * 1000
CONFIG = {
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 2,
    "share.coordinator.state.topic.num.partitions": 2,
    **{f"group.{kind}.{key}.ms": value for kind in ("consumer", "share") for key, value in (
        ("max.session.timeout", HOUR_MS), ("session.timeout", HOUR_MS), ("min.heartbeat.interval", 100), ("heartbeat.interval", 100),
        ("assignment.interval", 0))},
}
TOPICS: dict[str, tuple[int, dict[str, str]]] = {
    "payments": (2, {}), "parcels": (1, {}), "boxes": (1, {}), "invoices": (1, {}), "accounts": (1, {}), "backlog.dlq": (1, {}),
    "dlq.shipping": (1, {"errors.deadletterqueue.group.enable": "true"}),
}
SHARE_CONFIGS = {"share.auto.offset.reset": "earliest", "errors.deadletterqueue.topic.name": "dlq.shipping",
                 "errors.deadletterqueue.copy.record.enable": "true"}
POLICIES = ("invoicing", "accounting", "packing")
GROUPS = ["modern", "paying", "shipping", "early-paused", "late-paused", *POLICIES]
# The brokers that open the data add to this topic.
READ_HERE = ["invoicing.inbox"]


def abandon(work: Callable[..., object], *arguments: Any) -> None:
    """Runs `work` in a process that ends without closing the clients that it returns."""
    process = multiprocessing.get_context("spawn").Process(target=_abandon, args=(work, *arguments))
    process.start()
    process.join()
    assert process.exitcode == 0, f"{work.__name__} failed"


def _abandon(work: Callable[..., object], *arguments: Any) -> None:
    _clients = work(*arguments)
    os._exit(0)


def declare(wait_ms: int) -> None:
    for name, (partitions, configs) in TOPICS.items():
        admin(f"topics/{name}", "PUT", {"partitions": partitions, "configs": configs})
    write_transactions()
    abandon(join_modern_group)
    produce("parcels", numbered("parcel", 6))
    with stored_kafka.client() as kafka:
        kafka.alter_configs([ConfigResource("group", "shipping", SHARE_CONFIGS)], raise_on_unknown=False)
    abandon(share, "shipping", "parcels", ["ACCEPT", "REJECT", "RELEASE", "ACCEPT", "RELEASE", "RELEASE"])
    eventually(lambda: assert_equal(end("dlq.shipping"), 1))
    write_dead_letters(wait_ms)
    write_parked_key()


def write(part: str) -> None:
    group = f"{part}-paused"
    commit(group, "trimmed", 5)
    admin(f"groups/{group}/reset", "POST", {"request_id": "incident", "to": {"shift": -1}})
    admin(f"groups/{group}/settings", "PATCH", {"paused": True, "keeps_offsets": True, "start_from": "by_duration:PT1H"})
    declare_policy(f"{part}-removed", "parcels", share=True, dead_letter_topic="backlog.dlq")
    admin(f"groups/{part}-removed/failures?delete_topics=true", "DELETE")


def write_last(wait_ms: int) -> None:
    """A transaction that times out while the cluster is stopped, and retries that become due."""
    produce("boxes", [{"key": key, "value": f"box-{i}"} for i, key in enumerate(("parked", "waiting", "fine", "parked", "waiting"))])
    admin("groups/packing/settings", "PATCH", {"start_from": "earliest"})
    declare_policy("packing", "boxes", share=True, tiers_ms=[wait_ms], max_attempts=3, ordered=True,
                   park={"max_keys": 10, "dead_letter_at_limit": True})
    abandon(share, "packing", "boxes", ["REJECT", "RELEASE", "ACCEPT"])
    report("invoicing", "invoices:0:4", "retried")
    transaction("open", 5, wait_ms)
    produce("payments", numbered("behind-open", 1, partition=0))
    eventually(lambda: assert_equal(admin("groups/invoicing/failures")["counts"]["retries"], 1))


def end(topic: str) -> int:
    return int(admin(f"topics/{topic}/offsets")[0]["end"] or 0)


def commit(group: str, topic: str, offset: int) -> None:
    with stored_kafka.client() as kafka:
        kafka.alter_group_offsets(group, {TopicPartition(topic, 0): OffsetAndMetadata(offset, "", -1)})


def transaction(name: str, offset: int, timeout_ms: int = 60_000, topic: str = "payments") -> confluent_kafka.Producer:
    """An open transaction with a record in two partitions, and with a commit of the group `paying`."""
    producer = confluent_kafka.Producer({"bootstrap.servers": KAFKA, "transactional.id": name, "transaction.timeout.ms": timeout_ms})
    producer.init_transactions(DEADLINE_S)
    producer.begin_transaction()
    for partition in range(2):
        producer.produce(topic, name, partition=partition)
    assert producer.flush(DEADLINE_S) == 0
    with contextlib.closing(consumer("paying")) as member:
        offsets = [confluent_kafka.TopicPartition("orders", 0, offset)]
        producer.send_offsets_to_transaction(offsets, member.consumer_group_metadata(), DEADLINE_S)
    return producer


def write_transactions() -> None:
    transaction("committed", 1).commit_transaction(DEADLINE_S)
    # librdkafka speaks version 1 of KIP-890. An `EndTxn` of version 5 raises the epoch, as version 2 does.
    transaction("committed-with-a-new-epoch", 2)
    ongoing = admin("transactions/committed-with-a-new-epoch")
    with stored_kafka.client() as kafka:
        ending = EndTxnRequest(transactional_id=ongoing["id"], producer_id=ongoing["producer_id"], producer_epoch=ongoing["producer_epoch"],
                               committed=True)
        answer = stored_kafka.request(kafka, ending, ongoing["coordinator"])
    assert_equal([answer.error_code, answer.producer_epoch], [0, ongoing["producer_epoch"] + 1])
    transaction("aborted", 3).abort_transaction(DEADLINE_S)
    transaction("fenced", 4)
    admin("transactions/fenced/abort", "POST", {"since_ms": admin("transactions/fenced")["since_ms"]})


def join_modern_group() -> list[confluent_kafka.Consumer]:
    settings: list[dict[str, str]] = [{"group_instance_id": "static", "client_rack": "zone-a"}, {}]
    members = [consumer("modern", group_protocol="consumer", group_remote_assignor="range", **own) for own in settings]
    members[0].subscribe(["orders"])
    members[1].subscribe(["^ord.*s$"])

    def assert_stable() -> None:
        for member in members:
            member.poll(0.1)
        assert_equal(sorted(len(member.assignment()) for member in members), [1, 2])
        assert_equal(admin("groups/modern")["state"], "Stable")

    eventually(assert_stable)
    for member in members:
        member.commit(offsets=[confluent_kafka.TopicPartition("orders", at.partition, 2) for at in member.assignment()], asynchronous=False)
    return members


def share_member(group: str, topic: str) -> confluent_kafka.ShareConsumer:
    member = confluent_kafka.ShareConsumer({"bootstrap.servers": KAFKA, "group.id": group, "share.acknowledgement.mode": "explicit",
                                            "log_level": 3})
    member.subscribe([topic])
    return member


def receive(member: confluent_kafka.ShareConsumer, verdicts: list[str]) -> list[Any]:
    """Gives the verdicts to the next records, in order."""
    records: list[Any] = []
    deadline = time.monotonic() + DEADLINE_S
    while len(records) < len(verdicts):
        assert time.monotonic() < deadline, f"the share group got {len(records)} of {len(verdicts)} records"
        for record in member.poll(0.1):
            assert record.error() is None and len(records) < len(verdicts), record.error() or record.value()
            member.acknowledge(record, AcknowledgeType[verdicts[len(records)]])
            records.append(shown([record.offset(), record.key(), record.value(), record.delivery_count()]))
    errors = member.commit_sync(DEADLINE_S)
    assert not any(errors.values()), errors
    return records


def share(group: str, topic: str, verdicts: list[str]) -> confluent_kafka.ShareConsumer:
    member = share_member(group, topic)
    receive(member, verdicts)
    return member


def declare_policy(group: str, topic: str, **fields: Any) -> None:
    policy = {"topics": [topic], "topic_prefix": group, "max_attempts": 1, "dead_letter_topic": f"{group}.dlq", "max_held_records": 100}
    admin(f"groups/{group}/failures", "PUT", policy | fields)


def report(group: str, source: str, key: str, **headers: str) -> None:
    named = {f"millrace-{name}": value for name, value in {"source": source, "error": "no such customer", **headers}.items()}
    produce(f"{group}.failed", [{"key": key, "value": f"failed-{key}", "headers": named}])


def run_job(store: str, name: str, spec: dict[str, Any], query: str = "", state: str = "done") -> None:
    admin(f"dead-letters/{store}/jobs/{name}{query}", "PUT", spec)
    eventually(lambda: assert_equal({job["id"]: job["state"] for job in admin(f"dead-letters/{store}/jobs{query}")}[name], state))


def write_dead_letters(wait_ms: int) -> None:
    produce("invoices", numbered("invoice", 5))
    declare_policy("invoicing", "invoices", tiers_ms=[wait_ms, YEAR_MS], max_attempts=3)
    for offset, key in enumerate(("open", "dropped", "replayed", "also-open")):
        report("invoicing", f"invoices:0:{offset}", key, permanent="true")
    commit("invoicing", "invoices", 5)
    eventually(lambda: assert_equal(end("invoicing.dlq"), 4))
    for action, key in (("drop", "dropped"), ("replay", "replayed")):
        run_job("invoicing.dlq", action, {"action": action, "filter": {"key": key}})
    # The first job takes one letter at each start of its coordinator, so it outlasts every test.
    produce("backlog.dlq", numbered("letter", 50))
    run_job("backlog.dlq", "slow", {"action": "drop", "rate": 0.001}, state="running")
    run_job("backlog.dlq", "next", {"action": {"replay_to": "parcels"}, "limit": 3}, state="waiting")


def write_parked_key() -> None:
    produce("accounts", [{"key": key, "value": f"account-{i}"} for i, key in enumerate(("parked", "parked", "fine"))])
    admin("groups/accounting/settings", "PATCH", {"start_from": "earliest"})
    declare_policy("accounting", "accounts", ordered=True, park={"max_keys": 10, "dead_letter_at_limit": False})
    eventually(lambda: assert_equal(end("accounting.inbox"), 2))
    first = stored_kafka.read_records([("accounting.inbox", 0)])["record accounting.inbox-0 000"]
    assert_equal(first["key"], "parked")
    with contextlib.closing(consumer("reader")) as reader:
        reader.assign([confluent_kafka.TopicPartition("accounting.inbox", 0, 0)])
        failed = reader.poll(DEADLINE_S)
    headers = [*failed.headers(), ("millrace-source", "accounting.inbox:0:0"), ("millrace-error", "no such customer")]
    produce("accounting.failed", [{"key": failed.key(), "value": failed.value(), "headers": headers}])
    commit("accounting", "accounting.inbox", 2)
    eventually(lambda: assert_equal(admin("parked/accounting")["records"], 2))


def assert_settled() -> None:
    assert_equal(admin("transactions/open")["state"], "CompleteAbort")
    assert_equal(end("invoicing.inbox"), 2)
    counts = admin("groups/invoicing/failures")["counts"]
    assert counts and counts["retries"] == 0, counts


def read(parts: tuple[str, ...], more_groups: list[str]) -> Contents:
    found = read_transactions() | read_failures()
    for group in (*GROUPS, *more_groups):
        described = admin(f"groups/{group}")
        found[f"group {group}"] = {key: described[key] for key in ("type", "protocol", "paused")} | {
            "members": sorted(described["membership"], key=lambda member: member["member_id"]),
            "offsets": admin(f"groups/{group}/offsets")["offsets"], "settings": admin(f"groups/{group}/settings")}
    found["epoch of group modern"] = admin("groups/modern")["epoch"]
    for part in parts:
        path = f"groups/{part}-paused/reset"
        found[f"repeated reset of {part}-paused"] = admin(path, "POST", {"request_id": "incident", "to": "earliest"})
        found[f"undone reset of {part}-paused"] = admin(path, "POST", {"request_id": "undo", "to": "undo"})
    for group in ("accounting", "packing"):
        found[f"parked keys of {group}"] = eventually(functools.partial(admin, f"parked/{group}"))
        admin(f"parked/{group}", "POST", {"resolution": "release"})
    with share_member("shipping", "parcels") as shipping, share_member("packing", "boxes") as packing:
        found["unfinished records of shipping"] = sorted(receive(shipping, ["ACCEPT"] * 3))
        found["unfinished records of packing"] = sorted(receive(packing, ["ACCEPT"] * 4))
    eventually(lambda: assert_equal(end("accounting.inbox"), 3))
    return found | read_inboxes()


def read_transactions() -> Contents:
    listed = admin("transactions")
    assert not listed["unanswered"], listed
    found: Contents = {f"transaction {of['id']}": {key: of[key] for key in ("state", "producer_id", "producer_epoch", "timeout_ms")}
                       for of in listed["transactions"]}
    records = stored_kafka.read_records([("payments", 0), ("payments", 1)], isolation_level="read_uncommitted")
    return found | {f"uncommitted {name}": record for name, record in records.items()}


def read_failures() -> Contents:
    found: Contents = {f"failure policy of {group}": admin(f"groups/{group}/failures")["policy"] for group in POLICIES}
    found["dead-letter topics"] = sorted([topic["topic"], topic["group"] or ""] for topic in admin("dead-letters"))
    found["open letters of invoicing"] = admin("dead-letters/invoicing.dlq/search", "POST", {"contents": True})["letters"]
    for job in admin("dead-letters/backlog.dlq/jobs"):
        found[f"job {job['id']}"] = {key: job[key] for key in ("spec", "state", "created_ms", "total")}
    return found


def read_inboxes() -> Contents:
    """Without the times, because the brokers that open the data stamp the last record of each."""
    records = stored_kafka.read_records([("invoicing.inbox", 0), ("accounting.inbox", 0)])
    return {f"inbox {name}": {key: record[key] for key in ("key", "value", "headers")} for name, record in records.items()}
