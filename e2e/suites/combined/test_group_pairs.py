"""Every pair of features of a group, for consumer groups and for share groups."""

import functools
import itertools
import json
import time
import unittest

from cases import PROMPT
from confluent_kafka import AcknowledgeType, Consumer, ShareConsumer
from lib.clients import event, send
from lib.cluster import Single
from lib.wait import until
from pairs import Feature, table

TIER_MS = 300


class Group:
    """The topic has the record `early` from before the declaration. The member joins at its first poll."""

    def __init__(self, broker, producer, is_share, name, settings):
        self.broker, self.producer, self.is_share, self.name, self.settings = broker, producer, is_share, name, settings
        self.member, self.source, self.polled = None, name, []
        broker.topic(name)
        if "early" in settings:
            self.send("early")
        if "ledger" in settings:
            self.source = f"{name}.events"
            broker.admin("PUT", f"contracts/{name}", {"consumers": [{"name": name, "accepts": [1], "group": {"id": name, "from": name, "inbox": self.source}}]})
        self.policy = {key: value for key, value in settings.items() if key in ("tiers_ms", "max_attempts", "ordered", "park")}
        if self.policy:
            fixed = {"share": is_share, "topics": [self.source], "topic_prefix": name, "dead_letter_topic": f"{name}.dlq", "max_held_records": 100}
            broker.admin("PUT", f"groups/{name}/failures", fixed | {"max_attempts": 1 + len(settings.get("tiers_ms", []))} | self.policy)
        broker.admin("PATCH", f"groups/{name}/settings", {"start_from": "earliest"} | {key: settings[key] for key in ("paused", "keeps_offsets") if key in settings})

    def close(self):
        if self.member is not None:
            self.member.close()

    def send(self, *ids, key=None):
        for one in ids:
            send(self.producer, self.name, event(one), key=key or one)

    def join(self):
        settings = self.broker.kafka | {"group.id": self.name}
        if self.is_share:
            self.member = ShareConsumer(settings | {"share.acknowledgement.mode": "explicit"})
            self.member.subscribe([self.source])
        else:
            # The declared start must win over the client's.
            self.member = Consumer(settings | {"enable.auto.commit": False, "auto.offset.reset": "latest", "fetch.wait.max.ms": 20})
            own = [f"{self.name}.inbox"] if self.policy else []
            self.member.subscribe(own + ([] if self.policy.get("ordered") else [self.source]))

    def poll(self, failing):
        if self.member is None:
            self.join()
        records = self.member.poll(0.05) if self.is_share else self.member.consume(10, 0.05)
        for record in (one for one in records if not one.error()):
            self.polled.append(json.loads(record.value())["id"])
            if self.is_share:
                self.member.acknowledge(record, AcknowledgeType.RELEASE if failing(self.polled) else AcknowledgeType.ACCEPT)
                continue
            if failing(self.polled):
                headers = [*(record.headers() or []), ("millrace-source", f"{record.topic()}:0:{record.offset()}")]
                send(self.producer, f"{self.name}.failed", record.value(), key=record.key(), headers=headers)
            self.member.commit(record, asynchronous=False)

    def handle(self, what, holds, failing=lambda _: False):
        until(f"{what}", lambda: self.poll(failing) or holds())

    def counts(self):
        return self.broker.admin("GET", f"groups/{self.name}/failures")["counts"] or {}

    def attempts(self):
        return self.policy.get("max_attempts", 1 + len(self.policy.get("tiers_ms", [])))


def retries(group):
    group.send("a")
    times = []
    group.handle("a retry", lambda: group.polled == ["a", "a"], failing=lambda seen: times.append(time.time()) or len(seen) == 1)
    assert times[1] - times[0] >= TIER_MS / 1000, "the retry was not delayed"


def dead_letters(group):
    group.send("a")
    if "park" in group.policy:
        group.handle("a parked key", lambda: group.counts().get("parked_keys"), failing=bool)
        group.broker.millrace("group", "skip", group.name, "--key", "a")
    group.handle("a dead letter", lambda: group.counts().get("dead_letters", {}).get("records"), failing=bool)
    assert group.polled == ["a"] * group.attempts(), group.polled
    assert [record.value() for record in group.broker.read(f"{group.name}.dlq")] == [event("a")]


def ordered(group):
    group.send("a", "b", key="k")
    group.handle("the second record", lambda: "b" in group.polled, failing=lambda seen: seen == ["a"])
    assert group.polled == ["a", "a", "b"], group.polled


def parks(group):
    group.send("a", "b", key="k")
    group.handle("a parked key", lambda: group.counts().get("parked_keys"), failing=bool)
    group.send("c")
    group.handle("another key", lambda: "c" in group.polled)
    group.broker.millrace("group", "release", group.name, "--key", "k")
    group.handle("the released key", lambda: "b" in group.polled)
    assert group.polled == ["a"] * group.attempts() + ["c", "a", "b"], group.polled


def ledger(group):
    group.send("a", "a", "b")
    receipts = 0 if group.is_share else 2
    group.handle("receipts", lambda: "b" in group.polled and group.broker.admin("GET", f"ledgers/{group.name}@1")["receipts"] == receipts)
    assert group.polled == ["a", "b"], group.polled


def starts(group):
    group.handle("the early record", lambda: group.polled == ["early"])


def pauses(group):
    group.send("a")
    polls = itertools.count()
    group.handle("twenty polls", lambda: next(polls) == 20)
    assert group.polled == [], "a paused group has got a record"
    group.broker.admin("PATCH", f"groups/{group.name}/settings", {"paused": False})
    group.handle("the record", lambda: group.polled == ["a"])


FEATURES = {
    "retries": Feature(retries, {"tiers_ms": [TIER_MS]}),
    "dead-letters": Feature(dead_letters, {"max_attempts": 2}),
    "ordered": Feature(ordered, {"ordered": True}, {"max_attempts": 2}),
    "park": Feature(parks, {"ordered": True, "park": {"max_keys": 9, "dead_letter_at_limit": False}}),
    "ledger": Feature(ledger, {"ledger": True}),
    "start": Feature(starts, {"keeps_offsets": True}, {"early": True}),
    "pause": Feature(pauses, {"paused": False}, {"paused": True}),
}


class Pairs(unittest.TestCase):
    def check(self, is_share, refused=()):
        broker = Single(PROMPT)
        self.addCleanup(broker.close)
        problems = table(functools.partial(Group, broker, broker.producer(), is_share), FEATURES, refused)
        self.assertEqual(len(problems), 0, "\n".join(["", *problems]))

    def test_consumer_group(self):
        self.check(False)

    def test_share_group(self):
        self.check(True)
