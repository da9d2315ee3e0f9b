"""What level 10 adds to events: the outcomes of a group's retries in a ledger, the results of receipts, and the policy `NO_REUSE`."""

import json
from typing import Any

import confluent_kafka
from contents import Contents
from local_cluster import DEADLINE_S, admin, eventually, registry
from stored_events import KEEP_MS, KEPT, event, receipt, state
from stored_groups import commit, declare_policy, end
from stored_kafka import assert_equal, consumer, produce

GROUP, INBOX = "collecting", "debts.collecting"
READ_HERE = [INBOX, "ledger.collecting.1", "ledger.dunning.1"]
# Event: the further headers of its failure report, if it has one.
EVENTS: dict[str, list[tuple[str, str]] | None] = {"paid": None, "retrying": [], "dead": [("millrace-permanent", "true")]}


def declare() -> None:
    admin("topics/debts", "PUT", {"partitions": 1})
    consumers: list[dict[str, Any]] = [{"name": GROUP, "group": {"id": GROUP, "from": "debts", "inbox": INBOX}}, {"name": "dunning", "external": True}]
    admin("contracts/debts", "PUT", {"vhost": "events", "topics": ["debts"], "optional": ["subject", "occurredAt"],
                                     "consumers": [{"accepts": [1], "keep_ms": KEEP_MS, **of} for of in consumers]})
    eventually(lambda: end(INBOX))
    declare_policy(GROUP, INBOX, tiers_ms=[1], max_attempts=2)


def write(part: str) -> None:
    first = end(INBOX)
    produce("debts", [{"value": json.dumps(event(f"{part}-{name}"))} for name in EVENTS])
    eventually(lambda: assert_equal(end(INBOX), first + len(EVENTS)))
    reader = consumer("reader")
    reader.assign([confluent_kafka.TopicPartition(INBOX, 0, first)])
    for headers in EVENTS.values():
        record = reader.poll(DEADLINE_S)
        if headers is not None:
            report = [("millrace-source", f"{INBOX}:0:{record.offset()}"), ("millrace-error", "no such customer"), *headers]
            produce(f"{GROUP}.failed", [{"value": record.value(), "headers": [*(record.headers() or []), *report]}])
    reader.close()
    commit(GROUP, INBOX, first + len(EVENTS))
    eventually(lambda: assert_equal(state(f"{GROUP}@1", f"{part}-paid"), "effect-recorded"))
    eventually(lambda: assert_equal(admin(f"ledgers/{GROUP}@1")["outcomes"].get("rejected"), first // len(EVENTS) + 1))
    eventually(lambda: assert_equal(end(f"{GROUP}.inbox"), first // len(EVENTS) + 1))
    registry("ledger/v1/dunning@1/claim", "POST", {"event": event(part), "token": "first"})
    registry("ledger/v1/dunning@1/confirm", "POST", {"source": "shop", "id": part, "token": "first", "result": {"letter": 7}})
    registry(f"config/:.team:{part}-protobuf", "PUT", {"compatibilityPolicy": "NO_REUSE"})


def read(parts: tuple[str, ...]) -> Contents:
    found: Contents = {f"outcomes of {GROUP}@1": admin(f"ledgers/{GROUP}@1")["outcomes"]}
    for part in parts:
        found |= {f"{KEPT} receipt {GROUP}@1 {part}-{name}": receipt(f"{GROUP}@1", f"{part}-{name}") for name in EVENTS}
        found[f"{KEPT} receipt dunning@1 {part}"] = receipt("dunning@1", part)
    return found
