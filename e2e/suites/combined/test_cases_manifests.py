"""Manifests that `millrace check` passes work in `millrace local`, with ledgers, retries and parking together."""

import json
import os

from cases import Case
from confluent_kafka import Consumer, Producer
from lib.clients import send
from lib.cluster import start
from lib.wait import until

EVENT = {"contractVersion": 1, "id": "evt-1", "source": "shop", "type": "paid", "data": {"schemaVersion": 1}}


def resource(kind, name, spec, **metadata):
    reference = {} if kind == "BrokerCluster" else {"clusterRef": {"name": "main"}}
    return {"apiVersion": "millrace.dev/v1alpha1", "kind": kind, "metadata": {"name": name} | metadata, "spec": reference | spec}


def ledger_and_retries(topic, policy=None, **terms):
    consumer = {"name": "billing", "resultVersion": 1, "accepts": [1], "group": {"id": "billing", "from": "orders", "inbox": "orders.billing"}}
    return (
        resource("Topic", "orders", {"partitions": 1}),
        resource("EventContract", "orders", {"appliesTo": {"topics": ["orders"]}, "optional": ["subject", "occurredAt"], "consumers": [consumer | terms]}),
        resource("ConsumerGroup", "billing", {"topics": [topic], "startFrom": {"position": "Earliest"}, "deadLetter": {}} | (policy or {})),
    )


class Manifests(Case):
    def file(self, resources):
        return self.write("manifests.yaml", "\n---\n".join(map(json.dumps, resources)))

    def check(self, *resources):
        return self.millrace("check", "-f", self.file(resources))

    def serve(self, *resources):
        self.local = start(os.environ["MILLRACE"], self.folder / "data", "--brokers", 1, "-f", self.file(resources))
        self.addCleanup(self.local.stop)
        self.producer = Producer(self.local.kafka | {"linger.ms": 0})

    def ask(self, *words):
        code, output = self.millrace(*words, MILLRACE_ADMIN=f"127.0.0.1:{9644 + self.local.offset}")
        self.assertEqual(code, 0, output)
        return output

    def member(self, group, topic):
        consumer = Consumer(self.local.kafka | {"group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest"})
        self.addCleanup(consumer.close)
        consumer.subscribe([topic])
        return consumer

    def take(self, consumer):
        return until("a record", lambda: (got := consumer.poll(0.1)) is not None and not got.error() and [got])[0]

    def fail_an_event(self, topic):
        """Returns the group's member, and the outcome in the ledger's journal."""
        resources = ledger_and_retries(topic)
        self.assertEqual(self.check(*resources)[0], 0)
        self.serve(*resources)
        send(self.producer, "orders", json.dumps(EVENT).encode())
        member = self.member("billing", "orders.billing")
        record = self.take(member)
        send(self.producer, "billing.failed", record.value(), headers={"millrace-source": "orders.billing:0:0", "millrace-error": "down"})
        member.commit(record, asynchronous=False)
        self.take(self.member("reader", "billing.dlq"))
        return member, json.loads(self.take(self.member("auditor", "ledger.billing.1")).value())["outcome"]

    def copy_a_failed_event(self, topic):
        member, outcome = self.fail_an_event(topic)
        self.assertEqual(outcome, "rejected")
        send(self.producer, "orders", json.dumps(EVENT).encode())
        self.assertEqual(json.loads(self.take(member).value()), EVENT)

    def test_a_dead_letter_has_no_receipt_and_its_copy_is_delivered(self):
        self.copy_a_failed_event("orders")

    def test_a_group_may_name_the_inbox_of_its_ledger(self):
        self.copy_a_failed_event("orders.billing")

    def test_a_replay_of_the_ledger_delivers_a_dead_letter_again(self):
        member, _ = self.fail_an_event("orders")
        self.ask("ledger", "replay", "billing@1", "--from", "first", "--yes")
        self.assertEqual(json.loads(self.take(member).value()), EVENT)

    def test_resolve_frees_a_pending_event_of_a_ledger_that_refuses_renamed_copies(self):
        def ledger():
            return json.loads(self.ask("ledger", "show", "billing@1", "-o", "json"))

        def publish(**changes):
            send(self.producer, "orders", json.dumps(EVENT | changes).encode())

        self.serve(*ledger_and_retries("orders", {"retries": {"tiers": [{"delay": "1h"}]}}, refuseRenamed=True))
        member = self.member("billing", "orders.billing")
        publish()
        record = self.take(member)
        send(self.producer, "billing.failed", record.value(), headers={"millrace-source": "orders.billing:0:0", "millrace-error": "down"})
        member.commit(record, asynchronous=False)
        # The receipt of a later event shows that the ledger has read the report and the commit.
        publish(id="later", subject="later")
        member.commit(self.take(member), asynchronous=False)
        until("the later receipt", lambda: ledger()["receipts"] == 1)
        self.assertEqual(ledger()["pending"], 1)

        self.ask("ledger", "resolve", "billing@1", "--source", "shop", "--id", "evt-1", "--not-happened", "--note", "the retry was deleted")
        self.assertEqual(ledger()["pending"], 0)
        # The event is admitted once more. Its duplicate and its renamed copy are not.
        for changes in {}, {}, {"id": "renamed"}, {"id": "last", "subject": "last"}:
            publish(**changes)
        self.assertEqual(json.loads(self.take(member).value()), EVENT)
        self.assertEqual(json.loads(self.take(member).value())["id"], "last")

    def test_a_json_body_with_specversion_is_a_cloud_event(self):
        self.serve(*ledger_and_retries("orders"))
        event = {"specversion": "1.0", "id": "evt-2", "source": "shop", "type": "paid", "schemaversion": 1, "data": {}}
        member = self.member("billing", "orders.billing")
        for event_id, headers in ("plain", {}), ("typed", {"content-type": "application/json"}):
            send(self.producer, "orders", json.dumps(event | {"id": event_id}).encode(), headers=headers)
            self.assertEqual(json.loads(self.take(member).value())["id"], event_id)

    def test_check_warns_of_an_accepted_version_that_drops_a_field_that_is_read(self):
        versions = [{"text": json.dumps({"type": "object", "properties": dict.fromkeys(names, {})})} for names in (["id"], ["id", "status"], ["id", "state"])]
        code, output = self.check(
            resource("Schema", "orders-value", {"type": "Json", "compatibility": "None", "versions": versions}),
            resource("EventContract", "orders", {"subject": "orders-value", "consumers": [{"name": "billing", "resultVersion": 1, "accepts": [1, 2, 3], "reads": ["status"], "http": {}}]}),
        )
        self.assertEqual(code, 0, output)
        self.assertIn("reads 'status', which version 2 has and version 3 lacks", output)

    def test_check_warns_of_a_volume_that_brokers_refuse(self):
        self.assertIn("300Mi", self.check(resource("BrokerCluster", "main", {"storage": {"size": "64Mi"}}))[1])
        self.assertEqual(self.check(resource("BrokerCluster", "main", {"storage": {"size": "300Mi"}})), (0, "1 resource is right\n"))

    def test_check_warns_of_a_contract_on_the_topic_of_another_namespace(self):
        _, output = self.check(
            resource("BrokerCluster", "main", {"storage": {"size": "2Gi"}, "allowedNamespaces": ["shop"]}, namespace="home"),
            resource("Topic", "orders", {"partitions": 1}, namespace="home"),
            resource("EventContract", "block", {"clusterRef": {"name": "main", "namespace": "home"}, "appliesTo": {"topics": ["orders"]}}, namespace="shop"),
        )
        self.assertIn("home owns the topic 'orders'", output)
