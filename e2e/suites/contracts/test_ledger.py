"""Event contracts, and the ledgers of consumers that read a queue, read an inbox, or use HTTP."""

import collections
import json
import subprocess
import sys
import threading
import unittest
import urllib.error
import urllib.request

import pika
import shop
from cloudevents.core.bindings import kafka as binding
from cloudevents.core.formats.json import JSONFormat
from cloudevents.core.v1.event import CloudEvent
from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from shop import SOURCE, Refused, admin, await_ledger, envelope, ledger, millrace, produce, producer, quorum_queue, read, topic

SET = AlterConfigOpType.SET
RECORDED, SUPPRESSED, UPDATE = "effect-recorded", "duplicate-or-replay-suppressed", "contract-update-required"
FORMS = ["plain", "structured", "binary"]


def setUpModule():
    shop.start()
    versions = [{"title": f"v{version}", "type": "object", "required": ["orderId", "status"]} for version in (1, 2, 3)]
    shop.register("orders", "JSON", *map(json.dumps, versions))


def contract(name, consumers, **fields):
    spec = {"source_prefixes": ["training://orders/"], "types": ["order.status.changed"], "subject": "orders"}
    return admin("PUT", f"contracts/{name}", spec | {"consumers": [{"accepts": [1, 2]} | one for one in consumers]} | fields)


def record(event_id, version=1, form="plain", **changes):
    """The CloudEvents forms come from the official SDK."""
    plain = envelope(event_id, version, **changes)
    if form == "plain":
        return {"key": b"order-104", "value": json.dumps(plain).encode(), "headers": {}}
    event = CloudEvent({name: plain[name] for name in ("id", "source", "type", "subject")} | {"datacontenttype": "application/json"}, plain["data"])
    message = (binding.to_binary if form == "binary" else binding.to_structured)(event, JSONFormat())
    return {"key": b"order-104", "value": message.value, "headers": message.headers}


def publish(channel, queue, sent):
    headers = {name.replace("ce_", "ce-"): value.decode() for name, value in sent["headers"].items()}
    channel.basic_publish("", queue, sent["value"], pika.BasicProperties(content_type=headers.pop("content-type", None), headers=headers))


def take(channel, queue):
    method, properties, body = shop.until(f"a message of {queue}", lambda: (got := channel.basic_get(queue))[0] and got)
    return method.delivery_tag, properties.headers or {}, body


def journal(consumer, count):
    return [json.loads(line.value()) for line in read("ledger." + consumer.replace("@", "."), count)]


def replay(consumer, *words):
    done = millrace("ledger", "replay", consumer, *(words or ["--refused"]), "-o", "json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)["outcomes"]


def management(path, body=None):
    headers = {"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "Content-Type": "application/json"}
    request = urllib.request.Request(f"{shop.MANAGEMENT}/api/{path}", body and json.dumps(body).encode(), headers)
    return json.load(urllib.request.urlopen(request))


def call(consumer, verb, **body):
    return shop.http("POST", f"{shop.REGISTRY}/ledger/v1/{consumer}/{verb}", body)


class Envelopes(unittest.TestCase):
    def test_the_first_fault_counts(self):
        name, client = topic("envelopes"), producer()
        contract("envelopes", [], topics=[name])
        twice = json.dumps(envelope("a"))[:-1] + ', "id": "b"}'
        cases = [
            ({"value": b"[]"}, "malformed-envelope"),
            ({"value": twice.encode()}, "malformed-envelope"),
            (record("x" * 1025), "malformed-envelope"),
            (record("", source="elsewhere"), "missing-id"),
            (record("a", source=None), "missing-source"),
            (record("a", type=7), "missing-type"),
            (record("a", subject=""), "missing-subject"),
            (record("a", contractVersion=None), "missing-contractVersion"),
            (record("a", occurredAt=None), "missing-occurredAt"),
            (record("a", source="training://billing/", type="other"), "source-outside-envelopes-boundary"),
            (record("a", type="other", data={}), "unknown-type"),
            (record("a", data={"schemaVersion": "1"}), "missing-schema-version"),
            (record("a", 9), "unknown-schema-version"),
            (record("a", data={"schemaVersion": 1}), "invalid-payload"),
        ]
        for text, (_, reason) in zip(shop.refusals(name, [sent for sent, _ in cases]), cases, strict=True):
            self.assertIn(f"{reason}:", text or "accepted")
        self.assertEqual(produce(client, name, [record("a", 3, form) for form in FORMS]), [None] * 3)

    def test_a_field_that_no_accepted_version_has_is_refused(self):
        with self.assertRaisesRegex(Refused, "reads 'state', and none of the versions"):
            contract("reads", [{"name": "reader", "reads": ["orderId", "state"]}])
        with self.assertRaisesRegex(Refused, "404.*reads 'state'", msg="the version may be registered next"):
            contract("reads", [{"name": "reader", "reads": ["state"], "accepts": [3, 4]}])


class ThreeOutcomes(unittest.TestCase):
    """An event, a copy in another form, and a newer version. Then the version is accepted and replayed twice."""

    def events(self, form):
        return [record("evt-104", 1, form), record("evt-104", 1, FORMS[FORMS.index(form) - 1]), record("evt-105", 3, form)]

    def assert_three_outcomes(self, consumer, sent):
        await_ledger(consumer, receipts=1, pending=0, refused=1)
        lines = sorted((line["outcome"], line["id"], line["inputSchemaVersion"], line["resultVersion"]) for line in journal(consumer, 3))
        self.assertEqual(lines, [(UPDATE, "evt-105", 3, 1), (SUPPRESSED, "evt-104", 1, 1), (RECORDED, "evt-104", 1, 1)])
        channel = shop.channel()
        _, headers, body = take(channel, f"{consumer}.refused")
        channel.close()
        self.assertEqual((headers["millrace-outcome"], json.loads(body)), (UPDATE, json.loads(sent[2]["value"])))
        shown = json.loads(millrace("ledger", "show", consumer, "--source", SOURCE, "--id", "evt-104", "-o", "json").stdout)
        self.assertEqual((shown["key"], shown["state"]), (f"{consumer}:{SOURCE}:evt-104", RECORDED))

    def assert_replayed_once(self, name, entry):
        consumer = f"{name}@1"
        self.assertEqual(replay(consumer), {UPDATE: 1})
        contract(name, [entry | {"accepts": [1, 2, 3]}])
        self.assertEqual(replay(consumer, "--refused", "--dry-run"), {"admitted": 1})
        await_ledger(consumer, pending=0, refused=1)
        self.assertEqual([replay(consumer), replay(consumer)], [{"admitted": 1}, {}])

    def test_by_queue(self):
        for form in FORMS:
            name, channel, sent = quorum_queue(f"queue-{form}"), shop.channel(1), self.events(form)
            entry = {"name": name, "queue": name}
            self.assertEqual(contract(name, [entry])["object"]["behind"], [f"{name}@1"])
            for one in sent:
                publish(channel, name, one)
            channel.basic_ack(take(channel, name)[0])
            self.assert_three_outcomes(f"{name}@1", sent)
            self.assert_replayed_once(name, entry)
            tag, headers, body = take(channel, name)
            self.assertEqual((body, "millrace-outcome" in headers), (sent[2]["value"], False))
            channel.basic_ack(tag)
            await_ledger(f"{name}@1", receipts=2, pending=0, refused=0)
            contract(name, [entry | {"result_version": 2}])
            publish(channel, name, sent[0])
            channel.basic_ack(take(channel, name)[0])
            await_ledger(f"{name}@2", receipts=1)

    def test_by_inbox(self):
        for form in FORMS:
            name, sent = f"inbox-{form}", self.events(form)
            entry = {"name": name, "group": {"id": name, "from": topic(f"from-{form}"), "inbox": name}}
            contract(name, [entry])
            produce(producer(), f"from-{form}", sent)
            read(name, 1)
            await_ledger(f"{name}@1", receipts=0, pending=1)
            shop.commit(name, name, [1])
            self.assert_three_outcomes(f"{name}@1", sent)
            self.assert_replayed_once(name, entry)
            parts = [[(one.key(), one.value(), one.headers(), one.timestamp()) for one in read(*place)] for place in [(name, 2), (f"from-{form}", 3)]]
            self.assertEqual(parts[0], parts[1][::2])
            shop.commit(name, name, [2])
            await_ledger(f"{name}@1", receipts=2, pending=0)
            self.assertEqual(replay(f"{name}@1", "--from", "1h"), {SUPPRESSED: 3})
            self.assertTrue(produce(producer(), name, sent[:1])[0], "no client writes to an inbox")

    def test_by_http(self):
        for form in FORMS[:2]:
            name, sent = f"http-{form}", [record("evt-104", 1, form), record("evt-104", 1, form), record("evt-105", 3, form)]
            consumer, events = f"{name}@1", [json.loads(one["value"]) for one in sent]
            contract(name, [{"name": name}])
            self.assertEqual([call(consumer, "claim", event=events[0], token=token)[0] for token in "aab"], [201, 201, 409])
            confirmed = [call(consumer, "confirm", source=SOURCE, id="evt-104", token=token, result={"row": 7}) for token in "aab"]
            self.assertEqual([(status, body["outcome"]) for status, body in confirmed], [(200, RECORDED)] * 2 + [(409, "claim-lost")])
            status, body = call(consumer, "claim", event=events[1], token="c")
            self.assertEqual((status, body["outcome"], body["receipt"]["inputSchemaVersion"]), (200, SUPPRESSED, 1))
            self.assertEqual(call(consumer, "claim", event=events[2], token="d")[0], 422)
            self.assert_three_outcomes(consumer, sent)
            self.assertEqual(journal(consumer, 3)[0]["result"], {"row": 7})
            contract(name, [{"name": name, "accepts": [3]}])
            self.assertEqual(call(consumer, "claim", event=events[2], token="d")[0], 201)
            self.assertEqual(call(consumer, "release", source=SOURCE, id="evt-105", token="d")[0], 204)
            self.assertEqual(shop.http("GET", f"{shop.REGISTRY}/ledger/v1/{consumer}/receipt?source={SOURCE}&id=evt-105")[0], 404)


class Rules(unittest.TestCase):
    def consumer(self, name, **entry):
        """The contract comes before the queue."""
        contract(name, [{"name": name, "queue": name} | entry])
        return f"{name}@1", shop.channel(2), quorum_queue(name)

    def test_refusals_keep_input_and_reason(self):
        consumer, channel, queue = self.consumer("strict", refuse_renamed=True)
        for sent in [record("a"), record("a", subject="order-9"), record("b"), {"value": b"noise", "headers": {}}]:
            publish(channel, queue, sent)
        kept = [take(channel, f"{consumer}.refused")[1]["millrace-reason"] for _ in range(3)]
        self.assertEqual(kept, ["identity-conflict", "replay-under-new-id", "malformed-envelope"])
        channel.close()
        publish(shop.channel(), queue, record("c", 3, subject="order-7"))
        self.assertEqual(replay(consumer, "--refused", "--drop-rejected"), {"rejected": 3, UPDATE: 1})
        await_ledger(consumer, refused=1)
        with self.assertRaisesRegex(Refused, "422.*replay-changes-identity"):
            admin("POST", f"ledgers/{consumer}/replay", {"new_id": "c"})

    def test_a_rejected_or_purged_event_may_come_again(self):
        consumer, channel, queue = self.consumer("again")
        publish(channel, queue, record("a"))
        channel.basic_reject(take(channel, queue)[0], requeue=False)
        publish(channel, queue, record("a"))
        self.assertEqual(channel.queue_purge(queue).method.message_count, 1)
        publish(channel, queue, record("a"))
        channel.basic_nack(take(channel, queue)[0])
        channel.basic_ack(take(channel, queue)[0])
        self.assertEqual([line.get("reason", line["outcome"]) for line in journal(consumer, 3)], ["rejected", "purged", RECORDED])

    def test_what_would_undermine_a_ledger_is_refused(self):
        consumer, _, queue = self.consumer("guarded")
        self.assertEqual(contract("early", [{"name": "early", "queue": "early"}])["object"]["absent"], ["queue 'early'"])
        attempts = [
            (lambda channel: channel.basic_get(queue, auto_ack=True), "no-ack=false"),
            (lambda channel: channel.basic_consume(queue, print, auto_ack=True), "no-ack=false"),
            (lambda channel: channel.queue_delete(f"{consumer}.refused"), "holds the ledger"),
            (lambda channel: channel.queue_declare("early", durable=True), "needs a quorum queue"),
            (lambda channel: channel.queue_declare("forged", durable=True, arguments={"x-millrace-ledger": "{}"}), "only a contract"),
        ]
        for attempt, text in attempts:
            with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, f"406.*{text}"):
                attempt(shop.channel())
        with self.assertRaisesRegex(Refused, "raise resultVersion"):
            self.consumer("guarded", external=True)
        with self.assertRaisesRegex(Refused, "belongs to a ledger"):
            admin("DELETE", "topics/ledger.guarded.1")
        self.assertIn("millrace ledger replay", millrace("queue", "rewind", queue, "--from", "first").stderr)
        with self.assertRaisesRegex(urllib.error.HTTPError, "400"):
            management(f"queues/%2F/{queue}/get", {"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"})
        journal_topic = ConfigResource("topic", "ledger.guarded.1", incremental_configs=[ConfigEntry("cleanup.policy", "compact", incremental_operation=SET)])
        client = AdminClient({"bootstrap.servers": shop.KAFKA})
        with self.assertRaisesRegex(KafkaException, "belongs to a ledger"):
            client.incremental_alter_configs([journal_topic])[journal_topic].result()
        queues = [one["name"] for one in management("definitions")["queues"]]
        self.assertEqual([name for name in queues if name.startswith("guarded")], ["guarded"])
        exported = millrace("export")
        self.assertEqual((exported.returncode, "name: guarded" in exported.stdout, ".refused" in exported.stdout + exported.stderr), (0, True, False))

    def test_a_version_that_drops_a_field_that_is_read_gives_a_warning(self):
        fields = [["id"], ["id", "status"], ["id", "state"]]
        shop.register("renaming", "JSON", *(json.dumps({"type": "object", "properties": {name: {} for name in names}}) for names in fields))
        for accepts, warnings in [([1, 2], []), ([3, 1, 2, 4], ["renaming@1 reads 'status', which version 2 has and version 3 lacks"])]:
            consumers = [{"name": "renaming", "accepts": accepts, "reads": ["id", "status"]}]
            self.assertEqual(contract("renaming", consumers, subject="renaming")["object"]["warnings"], warnings)
            self.assertEqual(admin("GET", "contracts/renaming")["warnings"], warnings)

    def test_receipts_outlive_the_contract_and_go_with_the_refused_queue(self):
        consumer, channel, queue = self.consumer("lasting")
        publish(channel, queue, record("a"))
        channel.basic_ack(take(channel, queue)[0])
        await_ledger(consumer, receipts=1)
        admin("DELETE", "contracts/lasting")
        self.consumer("lasting")
        self.assertEqual(ledger(consumer)["receipts"], 1)
        admin("DELETE", "contracts/lasting")
        channel.queue_delete(f"{consumer}.refused")
        self.assertNotIn("ledger.lasting.1", [one["name"] for one in admin("GET", "topics")])
        self.consumer("lasting")
        self.assertEqual(ledger(consumer)["receipts"], 0)

    def test_a_full_ledger_forgets_its_oldest_receipt_and_refuses_a_replay_from_before(self):
        name = topic("bounded")
        contract(name, [{"name": name, "queue": quorum_queue(name, source_topic=name), "receipts_max": 2}])
        produce(producer(), name, map(record, "abc"))
        channel = shop.channel()
        for _ in range(3):
            channel.basic_ack(take(channel, name)[0])
        journal("bounded@1", 3)
        known = [millrace("ledger", "show", "bounded@1", "--source", SOURCE, "--id", one).returncode == 0 for one in "abc"]
        self.assertEqual(known, [False, True, True])
        self.assertIn("effects could be repeated", millrace("ledger", "replay", "bounded@1", "--from", "1h").stderr)
        self.assertRegex(shop.metrics(), r'millrace_ledger_horizon_seconds{consumer="bounded@1"} \d{1,3}\n')


class Inboxes(unittest.TestCase):
    def test_old_events_stay_until_they_have_receipts_and_a_new_group_starts_at_the_first(self):
        name = topic("old", {"retention.ms": "-1"})
        entry = {"name": name, "group": {"id": name, "from": name, "inbox": "old.inbox"}}
        contract(name, [entry])
        produce(producer(), name, [record(one) | {"timestamp": 1_000} for one in "abc"])
        read("old.inbox", 3)
        self.assertEqual(admin("GET", "topics/old.inbox")["configs"]["retention.ms"], "-1")
        contract(name, [entry], types=["another"])
        with Consumer({"bootstrap.servers": shop.KAFKA, "group.id": name, "enable.auto.commit": False, "group.protocol": "consumer"}) as consumer:
            consumer.subscribe(["old.inbox"])
            first = consumer.poll(shop.DEADLINE_S)
            self.assertEqual(first.offset(), 0)
            consumer.commit(first, asynchronous=False)
            shop.until("the trim", lambda: consumer.get_watermark_offsets(TopicPartition("old.inbox", 0)) == (1, 3))
        await_ledger("old@1", receipts=1, pending=2)
        self.assertEqual(journal("old@1", 1)[0]["inputSchemaVersion"], 1, "the receipt is of the event as it was admitted")


class Member:
    """One member of a group with a ledger and a failure policy."""

    def __init__(self, name, topics, **policy):
        self.name, self.inbox = topic(name), f"{name}.events"
        contract(name, [{"name": name, "group": {"id": name, "from": name, "inbox": self.inbox}}])
        self.declare(topics, **policy)
        self.consumer = Consumer({"bootstrap.servers": shop.KAFKA, "group.id": name, "enable.auto.commit": False, "auto.offset.reset": "earliest"})
        self.consumer.subscribe([f"{name}.inbox"] + ([] if policy.get("ordered") else [self.inbox]))

    def declare(self, topics, **policy):
        fixed = {"topics": topics, "topic_prefix": self.name, "dead_letter_topic": f"{self.name}.dlq", "max_held_records": 100}
        admin("PUT", f"groups/{self.name}/failures", fixed | {"max_attempts": 2} | policy)

    def send(self, *event_ids):
        produce(producer(), self.name, [record(one) | {"key": one} for one in event_ids])

    def handle(self, count, failing="", reported=None, report_headers=None):
        """Handles that many deliveries, and returns their ids."""
        seen = ""
        for _ in range(count):
            one = shop.until("a record", lambda: (got := self.consumer.poll(1)) is not None and not got.error() and [got])[0]
            seen += json.loads(one.value())["id"]
            if seen[-1] in failing:
                headers = [*(one.headers() or []), ("millrace-source", f"{one.topic()}:{one.partition()}:{one.offset()}")]
                headers = report_headers(one, headers) if report_headers else headers
                produce(producer(), f"{self.name}.failed", [{"key": one.key(), "value": reported or one.value(), "headers": headers}])
            self.consumer.commit(one, asynchronous=False)
        return "".join(sorted(seen))

    def outcomes(self, count):
        return sorted((line["id"], line["outcome"]) for line in journal(f"{self.name}@1", count))


class Retries(unittest.TestCase):
    def member(self, name, topics, **policy):
        member = Member(name, topics, **policy)
        self.addCleanup(member.consumer.close)
        return member

    def test_only_a_delivery_that_succeeds_gives_a_receipt(self):
        for name, source, policy in [("by-source", "by-source", {}), ("by-inbox", "by-inbox.events", {}), ("keyed", "keyed.events", {"ordered": True})]:
            with self.subTest(name):
                member = self.member(name, [source], **policy)
                member.send("a")
                self.assertEqual(member.handle(1, failing="a") + member.handle(1), "aa")
                member.send("b", "c", "d")
                self.assertEqual(member.handle(5, failing="cd"), "bccdd")
                await_ledger(f"{name}@1", receipts=2, pending=0)
                self.assertEqual(member.outcomes(4), [("a", RECORDED), ("b", RECORDED), ("c", "rejected"), ("d", "rejected")])

                member.send("a", "c")
                self.assertEqual(member.handle(1), "c")
                read(f"{name}.dlq", 2)
                self.assertEqual(millrace("dlq", "replay", f"{name}.dlq", "--key", "d").returncode, 0)
                self.assertEqual(member.handle(1), "d")
                await_ledger(f"{name}@1", receipts=4, pending=0)

    def test_a_report_without_the_event_gives_no_receipt(self):
        member = self.member("mangled", ["mangled"], max_attempts=1)
        member.send("a", "b")
        self.assertEqual(member.handle(2, failing="a", reported=b"lost"), "ab")
        self.assertEqual(member.outcomes(2), [("a", "rejected"), ("b", RECORDED)])

    def test_a_replay_that_fails_leaves_a_later_copy_pending(self):
        member = self.member("twice", ["twice"], max_attempts=1)
        member.send("a")
        member.handle(1, failing="a")
        read("twice.dlq", 1)
        member.consumer.subscribe(["twice.inbox"])
        member.send("a")
        await_ledger("twice@1", pending=1)
        self.assertEqual(millrace("dlq", "replay", "twice.dlq", "--key", "a").returncode, 0)
        member.handle(1, failing="a")
        shop.until("the second dead letter", lambda: admin("GET", "groups/twice/failures")["counts"]["dead_letters"]["records"] == 1)
        shop.until("the end of the report", lambda: admin("GET", "groups/twice/failures")["counts"]["reports"] == 0)
        member.send("a")
        self.assertEqual(member.outcomes(2), [("a", "duplicate-or-replay-suppressed"), ("a", "rejected")])

    def test_a_report_that_names_no_source_gives_no_receipt(self):
        def copied_only(_, headers):
            return headers[:-1]

        member = self.member("unnamed", ["unnamed"])
        member.send("a")
        member.handle(1, failing="a")
        member.handle(1, failing="a", report_headers=copied_only)
        member.consumer.subscribe(["unnamed.inbox", "unnamed.events"])
        member.send("b")
        member.handle(1, failing="b")
        member.handle(1)
        self.assertEqual(member.outcomes(2), [("a", "rejected"), ("b", RECORDED)])

        for name, headers in ("nameless", copied_only), ("bare", lambda _, headers: headers[-1:]), ("naked", lambda *_: []):
            ordered = self.member(name, [f"{name}.events"], ordered=True)
            ordered.send("a")
            ordered.handle(1, failing="a", report_headers=headers)
            read(f"{name}.dlq", 1)
            self.assertEqual(ordered.handle(1), "a")
            self.assertEqual(ordered.outcomes(1), [("a", RECORDED)])

    def test_a_report_of_a_retry_without_any_header_gives_no_receipt(self):
        member = self.member("headless", ["headless"])
        member.send("a")
        member.handle(1, failing="a")
        member.handle(1, failing="a", report_headers=lambda *_: [])
        member.send("b")
        member.handle(1, failing="b")
        member.handle(1)
        self.assertEqual(member.outcomes(2), [("a", "rejected"), ("b", RECORDED)])

    def test_a_bare_report_of_a_replayed_letter_gives_no_receipt_in_an_ordered_group(self):
        member = self.member("stripped", ["stripped.events"], ordered=True, max_attempts=1)
        member.send("a", "b")
        member.handle(2, failing="ab")
        read("stripped.dlq", 2)
        # Without its source, the group gets a replayed letter through its inbox, as it does after retention.
        member.declare([], ordered=True, max_attempts=1)
        for key in "ab":
            self.assertEqual(millrace("dlq", "replay", "stripped.dlq", "--key", key).returncode, 0)
            self.assertEqual(member.handle(1, failing="a", report_headers=lambda _, headers: headers[-1:]), key)
        self.assertEqual(member.outcomes(3), [("a", "rejected"), ("b", RECORDED), ("b", "rejected")])

    def test_a_producer_cannot_name_the_source_of_a_report(self):
        def of_connect(one, headers):
            place = {"topic": one.topic(), "partition": one.partition(), "offset": one.offset()}
            return headers[:-1] + [(f"__connect.errors.{name}", str(value)) for name, value in place.items()]

        member = self.member("forged", ["forged"], max_attempts=1)
        produce(producer(), "forged", [record("a") | {"headers": {"millrace-source": "upstream:0:7"}}])
        member.handle(1, failing="a", report_headers=of_connect)
        self.assertEqual(member.outcomes(1), [("a", "rejected")])

    def test_no_reset_or_start_skips_a_pending_event(self):
        member = self.member("skipping", ["skipping"])
        member.consumer.unsubscribe()
        member.send("a")
        read("skipping.events", 1)
        with self.assertRaisesRegex(Refused, "would skip records of 'skipping.events'"):
            admin("POST", "groups/skipping/reset", {"request_id": "r", "to": "latest", "topics": ["skipping.events"], "fence": True})
        admin("PATCH", "groups/skipping/settings", {"start_from": "latest"})
        member.declare(["skipping.events"], ordered=True)
        member.consumer.subscribe(["skipping.inbox"])
        self.assertEqual(json.loads(read("skipping.inbox", 1)[0].value())["id"], "a")

    def test_an_event_whose_retry_was_deleted_can_be_freed(self):
        member = self.member("trimmed", ["trimmed"], tiers_ms=[3_600_000])
        member.send("a")
        member.handle(1, failing="a")
        shop.until("the retry", lambda: admin("GET", "groups/trimmed/failures")["counts"]["retries"] == 1)
        admin("DELETE", "topics/trimmed.retry.1h")
        admin("POST", "ledgers/trimmed@1/resolve", {"source": SOURCE, "id": "a", "happened": False})
        member.send("a")
        self.assertEqual(member.handle(1), "a")
        await_ledger("trimmed@1", receipts=1, pending=0)

    def test_a_report_that_is_sent_twice_leaves_a_later_copy_pending(self):
        member = self.member("doubled", ["doubled"])
        member.send("a")
        member.handle(1, failing="a")
        read("doubled.inbox", 1)
        member.consumer.subscribe(["doubled.inbox"])
        (report,) = read("doubled.failed", 1)
        member.handle(1, failing="a")
        read("doubled.dlq", 1)
        member.send("a")
        await_ledger("doubled@1", pending=1)
        produce(producer(), "doubled.failed", [{"key": report.key(), "value": report.value(), "headers": report.headers()}])
        member.handle(1, failing="a")
        shop.until("the end of the reports", lambda: admin("GET", "groups/doubled/failures")["counts"]["reports"] == 0)
        member.send("a")
        self.assertEqual(member.outcomes(2), [("a", SUPPRESSED), ("a", "rejected")])

    def test_an_ordered_group_goes_on_where_it_lost_its_topic(self):
        member = self.member("idle", ["idle.events"], ordered=True)
        member.send("a")
        member.handle(1)
        await_ledger("idle@1", receipts=1)
        shop.until("the commit on the source", lambda: member.consumer.committed([TopicPartition("idle.events", 0)])[0].offset == 1)
        member.declare([], ordered=True)
        member.send("b")
        read("idle.events", 2)
        member.declare(["idle.events"], ordered=True)
        self.assertEqual(member.handle(1), "b")

    def test_a_contract_loses_a_target_after_its_subject_is_gone(self):
        shop.register("gone", "JSON", "{}")
        admin("PUT", "contracts/gone", {"subject": "gone", "topics": ["gone.a", "gone.b"]})
        for suffix in "", "?permanent=true":
            self.assertEqual(shop.http("DELETE", f"{shop.REGISTRY}/subjects/gone{suffix}")[0], 200)
        admin("PUT", "contracts/gone", {"subject": "gone", "topics": ["gone.a"]})
        with self.assertRaisesRegex(Refused, "subject"):
            admin("PUT", "contracts/gone", {"subject": "gone", "topics": ["gone.c"]})

    def test_a_group_is_not_deleted_while_its_ledger_awaits_a_retry(self):
        member = self.member("leaving", ["leaving"])
        member.send("a")
        member.handle(1, failing="a")
        read("leaving.inbox", 1)
        shop.until("the end of the report", lambda: admin("GET", "groups/leaving/failures")["counts"]["reports"] == 0)
        for path in "groups/leaving/failures", "groups/leaving/failures?delete_topics=true":
            with self.assertRaisesRegex(Refused, "1 records wait for a retry"):
                admin("DELETE", path)
        member.handle(1)
        await_ledger("leaving@1", receipts=1, pending=0)
        admin("DELETE", "groups/leaving/failures?delete_topics=true")

    def test_a_ledger_is_refused_for_a_group_that_orders_its_source(self):
        policy = {"topics": [topic("bypass")], "topic_prefix": "bypass", "dead_letter_topic": "bypass.dlq", "max_held_records": 9}
        admin("PUT", "groups/bypass/failures", policy | {"max_attempts": 1, "ordered": True})
        with self.assertRaisesRegex(Refused, "would bypass the ledger"):
            contract("bypass", [{"name": "bypass", "group": {"id": "bypass", "from": "bypass", "inbox": "bypass.events"}}])

    def test_a_parked_event_stays_pending_and_holds_up_no_other_receipt(self):
        policy = {"ordered": True, "max_attempts": 1, "park": {"max_keys": 9, "dead_letter_at_limit": False}}
        member = self.member("parking", ["parking.events"], **policy)
        member.send("a", "b", "c")
        self.assertEqual(member.handle(3, failing="ab"), "abc")
        await_ledger("parking@1", receipts=1, pending=2)
        for verb, key in [("skip", "a"), ("release", "b")]:
            shop.until(verb, lambda verb=verb, key=key: millrace("group", verb, "parking", "--key", key).returncode == 0)
        self.assertEqual(member.handle(1), "b")
        await_ledger("parking@1", receipts=2, pending=0)
        self.assertEqual(member.outcomes(3), [("a", "rejected"), ("b", RECORDED), ("c", RECORDED)])
        with self.assertRaisesRegex(Refused, "names the ledger's inbox 'parking.events'"):
            member.declare(["parking"], **policy)


class External(unittest.TestCase):
    def test_a_receipt_returns_the_result_of_its_confirmation(self):
        contract("results", [{"name": "results"}])
        for event_id, result in [("a", {"mail": 7}), ("b", None)]:
            call("results@1", "claim", event=envelope(event_id), token="t")
            call("results@1", "confirm", source=SOURCE, id=event_id, token="t", **({"result": result} if result else {}))
            self.assertEqual(call("results@1", "claim", event=envelope(event_id), token="u")[1]["receipt"].get("result"), result)
        journal("results@1", 4)
        receipt = shop.http("GET", f"{shop.REGISTRY}/ledger/v1/results@1/receipt?source={SOURCE}&id=a")
        self.assertEqual(receipt[1]["result"], {"mail": 7})

    def test_a_new_ledger_loses_no_earlier_message_and_records_its_ack(self):
        queue, channel = quorum_queue("later"), shop.channel()
        publish(channel, queue, record("before-any"))
        contract(queue, [{"name": queue, "queue": queue}])
        for event_id in ["unanswered", "acked"]:
            publish(channel, queue, record(event_id))
        contract(queue, [{"name": queue, "queue": queue, "result_version": 2, "external": True}])
        channel.basic_ack([take(channel, queue)[0] for _ in range(3)][2])
        channel.close()
        status = await_ledger("later@2", receipts=1, uncertain=1, pending=0, refused=2)
        self.assertEqual([effect["id"] for effect in status["uncertain_effects"]], ["unanswered"])

    def test_a_deleted_queue_leaves_its_deliveries_uncertain(self):
        queue, channel = quorum_queue("deleted"), shop.channel()
        contract(queue, [{"name": queue, "queue": queue, "external": True}])
        for event_id in "ab":
            publish(channel, queue, record(event_id))
        take(channel, queue)
        shop.channel().queue_delete(queue)
        await_ledger("deleted@1", uncertain=1, pending=0, refused=1)

    def test_a_renewal_with_other_content_leaks_no_key(self):
        contract("renewed", [{"name": "renewed", "refuse_renamed": True}])
        self.assertEqual([call("renewed@1", "claim", event=envelope("a", occurredAt=time), token="t")[0] for time in "12"], [201, 201])
        call("renewed@1", "release", source=SOURCE, id="a", token="t")
        self.assertEqual(call("renewed@1", "claim", event=envelope("a", occurredAt="1"), token="u")[0], 201)

    def test_a_consumer_that_dies_before_its_ack_leaves_the_effect_uncertain(self):
        queue, channel = quorum_queue("mail"), shop.channel()
        contract("mail", [{"name": "mail", "queue": queue, "external": True}])
        for event_id in "ab":
            publish(channel, queue, record(event_id))
        program = f"import lib.clients, os; c = lib.clients.confirming({shop.local.brokers[1].ports['AMQP']}); [print(c.basic_get('mail')[1].headers, flush=True) for _ in 'ab']; os.kill(os.getpid(), 9)"
        seen = subprocess.run([sys.executable, "-B", "-c", program], capture_output=True, text=True, check=False).stdout
        status = await_ledger("mail@1", uncertain=2, pending=0, refused=2)
        self.assertEqual(sorted(effect["id"] for effect in status["uncertain_effects"]), ["a", "b"])
        publish(channel, queue, record("a"))
        stopped = millrace("ledger", "replay", "mail@1", "--refused")
        self.assertEqual(stopped.returncode, 1)
        self.assertIn("stopped before the event 'a'", stopped.stderr)
        self.assertIsNone(channel.basic_get(queue)[0])
        for event_id, answer in [("a", "--happened"), ("b", "--not-happened")]:
            self.assertEqual(millrace("ledger", "resolve", "mail@1", "--source", SOURCE, "--id", event_id, answer, "--note", "asked").returncode, 0)
        self.assertEqual(replay("mail@1"), {SUPPRESSED: 1, "admitted": 1})
        tag, headers, body = take(channel, queue)
        self.assertEqual(json.loads(body)["id"], "b")
        self.assertIn(headers["millrace-intent"], seen.splitlines()[1])
        channel.basic_ack(tag)
        await_ledger("mail@1", receipts=2, uncertain=0, refused=0)
        self.assertRegex(millrace("ledger", "list").stdout, r"mail@1 +1,2 +2 +0 +0 +0")

    def test_a_lease_that_runs_out_frees_the_key_or_makes_it_uncertain(self):
        contract("leases", [{"name": "inner"}, {"name": "outer", "external": True}])
        for consumer, event_id in [("inner@1", "a"), ("outer@1", "a"), ("outer@1", "b")]:
            self.assertEqual(call(consumer, "claim", event=envelope(event_id), token="t", leaseSeconds=1)[0], 201)
        await_ledger("inner@1", pending=0, uncertain=0)
        await_ledger("outer@1", pending=0, uncertain=2)
        self.assertEqual(call("inner@1", "claim", event=envelope("a"), token="u")[0], 201)
        self.assertEqual(call("outer@1", "claim", event=envelope("a"), token="u"), (409, {"outcome": "uncertain"}))
        self.assertEqual([call(one, "confirm", source=SOURCE, id="a", token="t")[0] for one in ["inner@1", "outer@1"]], [409, 200])
        self.assertEqual(call("outer@1", "resolve", source=SOURCE, id="b", happened=False)[0], 200)
        self.assertEqual(call("outer@1", "claim", event=envelope("b"), token="u")[0], 201)


class Faults(unittest.TestCase):
    def test_each_event_is_in_the_inbox_once_while_every_broker_is_killed(self):
        count, name = 100_000, topic("many", partitions=3)
        contract(name, [{"name": name, "group": {"id": name, "from": name, "inbox": "many.inbox"}}])
        client, failures = producer(linger_ms=5, queue_buffering_max_messages=0), []

        def send(part):
            numbers = [number for number in range(part, count, 4) for _ in range(2 if number % 40 < 4 else 1)]
            failures.extend(filter(None, produce(client, name, (record(str(number)) | {"key": str(number)} for number in numbers))))

        for part in range(4):
            sending = threading.Thread(target=send, args=[part])
            before = shop.until("the ledger", lambda: ledger("many@1"))["pending"]
            sending.start()
            if part < 3:
                shop.until("events under way", lambda before=before: ledger("many@1")["pending"] > before + 1000)
                shop.kill(part)
            sending.join()
        self.assertEqual(failures, [])
        inbox = read("many.inbox", count, 3)
        self.assertEqual(sorted(int(one.key()) for one in inbox), list(range(count)))
        ends = collections.Counter(one.partition() for one in inbox)
        shop.commit(name, "many.inbox", [ends[partition] for partition in range(3)])
        await_ledger("many@1", receipts=count, pending=0)
        lines = journal("many@1", count + count // 10)
        self.assertEqual(sorted(int(line["id"]) for line in lines if line["outcome"] == RECORDED), list(range(count)))
        shop.await_equal_members()
