"""A link from another Millrace. These tests need no JVM."""

import contextlib
import itertools
import json
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from confluent_kafka import Consumer, KafkaError, TopicPartition
from confluent_kafka.admin import AclBinding, AclOperation, AclPermissionType, AdminClient, ResourcePatternType, ResourceType
from lib.api import Refused
from lib.links import Link, committed, kafka_spec
from lib.wait import DEADLINE_S, until
from link_case import LinkCase
from moving import await_finding, await_stop, await_values, commit, member, next_record, numbered, reasons


def record(name: str, *fields: tuple[str, str]) -> str:
    return json.dumps({"type": "record", "name": name, "fields": [{"name": name, "type": kind} for name, kind in fields]})


def registry(cluster: Any, method: str, path: str, body: Any = None) -> Any:
    return cluster.running().http("REGISTRY", method, path, body)


def register(cluster: Any, subject: str, schema: str, **fields: Any) -> int:
    return int(registry(cluster, "POST", f"/subjects/{subject}/versions", {"schema": schema} | fields)["id"])


def schemas(cluster: Any) -> list[Any]:
    listed = registry(cluster, "GET", "/schemas?deleted=true&subjectPrefix=:*:")
    return [{key: value for key, value in of.items() if key != "ts"} for of in listed]


def registry_url(cluster: Any) -> str:
    return f"http://127.0.0.1:{cluster.running().ports['REGISTRY']}"


class FromMillrace(LinkCase):
    def source(self, *topics: str) -> Any:
        """Each topic has ten records."""
        source = self.cluster(1, {})
        source.start()
        for topic in topics:
            source.topic(topic)
            source.produce(topic, numbered(0, 10))
        return source

    def test_a_new_controller_that_has_not_reached_the_source_reports_no_first_copy(self) -> None:
        source, cluster = self.source("orders"), self.target()
        link = Link(cluster, "old", kafka_spec(source)).put()
        link.await_state("following")
        hanging = source.running().process
        hanging.send_signal(signal.SIGSTOP)
        self.addCleanup(hanging.send_signal, signal.SIGCONT)
        cluster.running().restart(is_killed=False)
        states: list[str] = []
        link.await_status("unreachable", lambda status: states.append(status["state"]) or "unreachable" in states)
        self.assertNotIn("copying", states)

    def test_a_move_with_every_verb(self) -> None:
        source, cluster = self.source("orders", "audit"), self.target()
        commit(source, "billing", "orders", 4)
        flags = ("old", "--kafka", source.kafka["bootstrap.servers"], "--forward")
        link = Link(cluster, "old", {})
        self.assertRegex(cluster.millrace("link", "check", *flags), "(?s)Millrace.*2 topics")
        cluster.millrace("link", "create", *flags)
        link.await_state("following")
        self.assertRegex(cluster.millrace("link", "list"), r"old .* following .* 20 +0")
        self.assertRegex(cluster.millrace("link", "show", "old"), r"audit +following")
        self.assertIn("equal in 2 partitions", cluster.millrace("link", "verify", "old"))
        until("the metric", lambda: b'millrace_link_lag_seconds{link="old"}' in cluster.running().http("ADMIN", "GET", "/metrics"))
        with member(cluster, "billing", "orders") as consumer:
            self.assertEqual(next_record(consumer).offset(), 4)

        cluster.millrace("link", "pause", "old")
        admin = AdminClient(source.kafka)
        admin.delete_topics(["audit"])["audit"].result(DEADLINE_S)
        source.topic("audit")
        source.produce("audit", [b"anew"])
        cluster.millrace("link", "resume", "old")
        self.assertEqual(await_stop(link, "audit"), "Recreated")
        with self.assertRaisesRegex(Refused, "Nothing was promoted"):
            cluster.millrace("link", "promote", "old")
        self.assertIn("Discarded", cluster.millrace("link", "resync", "old", "audit"))
        await_values(cluster, "audit", [b"anew"])

        cluster.produce("orders", [b"10"])
        self.assertEqual(source.values("orders"), numbered(0, 11))
        self.assertIn("Promoted 1 topic.", cluster.millrace("link", "promote", "old", "ord*"))
        self.assertIn("No topic was left to promote.", cluster.millrace("link", "promote", "old", "ord*"))
        cluster.produce("orders", [b"11"])
        self.assertEqual((source.values("orders"), cluster.values("orders")), (numbered(0, 11), numbered(0, 12)))

        source.kill()
        self.assertIn("LastLag", cluster.millrace("link", "fail-over", "old"))
        cluster.millrace("link", "delete", "old")
        cluster.produce("audit", [b"here"])
        self.assertEqual(cluster.values("audit"), [b"anew", b"here"])

    def test_schemas_keep_their_ids_and_the_registry_opens_with_the_promotion(self) -> None:
        source, cluster = self.source("orders"), self.target()
        register(source, "unused", '"long"')
        registry(source, "DELETE", "/subjects/unused")
        register(source, "z%2Fmoney", record("Money", ("cents", "long")))
        reference = {"name": "Money", "subject": "z/money", "version": 1}
        order = {"schema": record("Order", ("price", "Money")), "references": [reference]}
        order_id = register(source, "orders-value", **order)
        register(source, ":.other:orders-value", '"int"')
        registry(source, "PUT", "/config/orders-value", {"compatibility": "NONE"})
        link = Link(cluster, "old", kafka_spec(source, registry=registry_url(source))).put()
        until("the schemas", lambda: schemas(cluster) == schemas(source))

        self.assertEqual(register(cluster, "orders-value", **order), order_id)
        with self.assertRaises(Refused):
            register(cluster, "own", '"bytes"')
        with self.assertRaises(Refused):
            register(cluster, "own", '"bytes"', id=99)
        register(source, "orders-value", '"string"')
        registry(source, "DELETE", "/subjects/orders-value/versions/1")
        registry(source, "PUT", "/config", {"compatibility": "FULL"})
        report = link.act("promote")
        self.assertTrue(report["is_ok"], report)
        self.assertEqual(schemas(cluster), schemas(source))
        for scope in ("/config", "/config/orders-value"):
            self.assertEqual(registry(cluster, "GET", scope), registry(source, "GET", scope))
        self.assertGreater(register(cluster, "own", '"bytes"'), order_id + 1)

        source.topic("late")
        self.assertIn("late", await_finding(link, "NotMirrored")["message"])
        self.assertEqual((link.status()["state"], registry(cluster, "GET", "/mode")), ("promoted", {"mode": "READWRITE"}))
        Link(cluster, "old", kafka_spec(source)).put()
        await_values(cluster, "late", [])

    def test_a_forwarded_batch_obeys_a_schema_check_that_is_set_here(self) -> None:
        source, cluster = self.source("orders"), self.target()
        frame = b"\0" + register(cluster, "orders-value", '"long"').to_bytes(4, "big")
        Link(cluster, "old", kafka_spec(source, writes="forward")).put().await_state("following")
        cluster.topic("orders", configs={"millrace.schema.check": "payload"})
        for codec in ("none", "lz4"):
            producer = cluster.producer({"compression.type": codec})
            errors: list[Any] = []
            producer.produce("orders", b"plain" * 100, on_delivery=lambda error, _, errors=errors: errors.append(error))
            self.assertEqual(producer.flush(DEADLINE_S), 0)
            self.assertEqual(errors[0].code(), KafkaError.INVALID_RECORD)
        cluster.produce("orders", [frame + b"\2"])
        self.assertEqual(source.values("orders"), [*numbered(0, 10), frame + b"\2"])

    def test_the_right_to_read_alone_shows_no_waiting_record(self) -> None:
        source = self.target(settings={"authorizer.class.name": "StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"})
        source.topic("orders")
        source.produce("orders", [b"first"])
        admin, cluster = AdminClient(source.kafka), self.target()

        def allow(operation: Any) -> None:
            acl = AclBinding(ResourceType.TOPIC, "orders", ResourcePatternType.LITERAL, "User:*", "*", operation, AclPermissionType.ALLOW)
            admin.create_acls([acl])[acl].result(DEADLINE_S)

        allow(AclOperation.READ)
        await_finding(Link(cluster, "old", kafka_spec(source)).put(), "NotCopying")
        self.assertEqual((source.values("orders"), cluster.values("orders")), ([b"first"], []))
        allow(AclOperation.DESCRIBE_CONFIGS)
        await_values(cluster, "orders", [b"first"])

    def test_an_id_of_another_schema_is_a_conflict_that_blocks_the_promotion(self) -> None:
        source, cluster = self.source("orders"), self.target()
        self.assertEqual(register(source, "theirs", '"long"'), register(cluster, "ours", '"string"'))
        link = Link(cluster, "old", kafka_spec(source, registry=registry_url(source), acls=True))
        self.assertEqual(reasons(link.check(), True), {"SchemaConflict", "AclsNotCopied"})
        link.put()
        await_finding(link, "AclsNotCopied")
        await_finding(link, "SchemaConflict")
        await_values(cluster, "orders", numbered(0, 10))
        self.assertIn("SchemaConflict", reasons(link.act("promote"), True))
        self.assertEqual(registry(cluster, "GET", "/subjects"), ["ours"])
        cluster.admin("DELETE", link.path)
        until("the end of the import", lambda: registry(cluster, "GET", "/mode") == {"mode": "READWRITE"})

    def test_a_group_that_arrives_without_the_source_starts_at_its_copy_and_is_reported(self) -> None:
        source, cluster = self.source("orders"), self.target()
        commit(source, "billing", "orders", 4)
        link = Link(cluster, "old", kafka_spec(source)).put()
        until("the offset", lambda: committed(cluster, "billing") == {("orders", 0): 4})
        source.kill()
        with member(cluster, "billing", "orders") as consumer:
            self.assertEqual(next_record(consumer).offset(), 4)
        self.assertEqual(await_finding(link, "StaleOffsets")["subject"], "billing")

    def test_a_read_only_registry_is_read_only_again_after_the_promotion(self) -> None:
        source, cluster = self.source("orders"), self.target()
        register(source, "orders-value", '"long"')
        registry(cluster, "PUT", "/mode", {"mode": "READONLY"})
        link = Link(cluster, "old", kafka_spec(source, registry=registry_url(source))).put()
        until("the schemas", lambda: schemas(cluster) == schemas(source))
        link.await_state("following")
        self.assertTrue(link.act("promote")["is_ok"])
        self.assertEqual(registry(cluster, "GET", "/mode"), {"mode": "READONLY"})

    def test_a_group_in_use_reads_a_discarded_mirror_from_its_start(self) -> None:
        source, cluster = self.source("orders"), self.target()
        commit(source, "billing", "orders", 4)
        link = Link(cluster, "old", kafka_spec(source)).put()
        link.await_state("following")
        with member(cluster, "billing", "orders") as consumer:
            self.assertEqual(next_record(consumer).offset(), 4)
        link.act("pause")
        admin = AdminClient(source.kafka)
        admin.delete_topics(["orders"])["orders"].result(DEADLINE_S)
        source.topic("orders")
        source.produce("orders", numbered(100, 110))
        link.act("resume")
        self.assertEqual(await_stop(link, "orders"), "Recreated")
        self.assertTrue(link.act("resync")["is_ok"])
        await_values(cluster, "orders", numbered(100, 110))
        with member(cluster, "billing", "orders") as consumer:
            self.assertEqual(next_record(consumer).value(), b"100")

    def test_a_group_waits_for_an_offset_in_an_open_transaction(self) -> None:
        source, cluster = self.source("orders"), self.target()
        commit(source, "billing", "orders", 4)
        link = Link(cluster, "old", kafka_spec(source)).put()
        link.await_state("following")
        producer = source.producer({"transactional.id": "billing"})
        producer.init_transactions(DEADLINE_S)
        producer.begin_transaction()
        with contextlib.closing(Consumer(source.kafka | {"group.id": "billing"})) as reader:
            producer.send_offsets_to_transaction([TopicPartition("orders", 0, 7)], reader.consumer_group_metadata(), DEADLINE_S)
        with member(cluster, "billing", "orders") as consumer:
            await_finding(link, "GroupWaits")
            producer.commit_transaction(DEADLINE_S)
            self.assertEqual(next_record(consumer).offset(), 7)
        link.await_status("the end of the wait", lambda status: "GroupWaits" not in reasons(status))

    def test_a_pause_beyond_the_life_of_tombstones_is_reported(self) -> None:
        source, cluster = self.source(), self.target()
        source.topic("keys", configs={"cleanup.policy": "compact", "delete.retention.ms": 3_000, "flush.ms": 1_000})
        link = Link(cluster, "old", kafka_spec(source)).put()
        link.await_state("following")
        # This finding shows that the controller has read the topic's configs.
        await_finding(link, "ConfigLeftOut")
        link.act("pause")
        link.await_status("a long lag", lambda status: status["lag_seconds"] > 3)
        producer = source.producer()
        producer.produce("keys", key=b"gone")
        self.assertEqual(producer.flush(DEADLINE_S), 0)
        link.act("resume")
        self.assertEqual(await_finding(link, "MissedTombstones")["subject"], "keys")
        # The poll that has found it logs it before the next one counts this record.
        producer.produce("keys", b"later", key=b"kept")
        self.assertEqual(producer.flush(DEADLINE_S), 0)
        link.await_status("the copy", lambda status: status["copied"] == 2)
        cluster.kill()
        cluster.start()
        await_finding(link, "MissedTombstones")

    def test_a_producer_at_the_source_refuses_the_promotion(self) -> None:
        source, cluster = self.source("orders"), self.target()
        link = Link(cluster, "old", kafka_spec(source, writes="forward")).put()
        link.await_state("following")
        has_ended = threading.Event()

        def write() -> None:
            producer = source.producer()
            while not has_ended.wait(0.05):
                producer.produce("orders", b"direct")
                producer.flush(DEADLINE_S)

        with ThreadPoolExecutor() as pool:
            writing = pool.submit(write)
            try:
                report = link.act("promote")
            finally:
                has_ended.set()
            writing.result()
        self.assertEqual(reasons(report, True), {"SourceIsWritten"})
        cluster.produce("orders", [b"forwarded"])
        self.assertEqual(source.values("orders")[-1], b"forwarded")

    def test_a_promotion_under_load_outlives_its_controller(self) -> None:
        source, cluster = self.source(), self.target(3)
        source.topic("orders")
        link = Link(cluster, "old", kafka_spec(source, writes="forward")).put()
        link.await_state("following")
        controller = cluster.brokers[cluster.admin("GET", "cluster")["controller"]]
        asked = next(broker for broker in cluster.brokers if broker is not controller)
        producer, has_ended = cluster.producer(), threading.Event()
        errors: list[Any] = []

        def write() -> int:
            for number in itertools.count():
                if has_ended.wait(0.01):
                    break
                producer.produce("orders", b"%d" % number, on_delivery=lambda error, _: errors.append(error))
                producer.poll(0)
            self.assertEqual(producer.flush(DEADLINE_S), 0)
            return number

        def promote() -> Any:
            return asked.http("ADMIN", "POST", f"/v1/{link.path}/promote", {})

        with ThreadPoolExecutor() as pool:
            writing = pool.submit(write)
            try:
                until("forwarded writes", lambda: errors)
                promoting = pool.submit(promote)
                link.await_state("promoting")
                controller.kill()
                # The partition may lack a leader for longer than one promotion waits.
                if not promoting.result()["is_ok"]:
                    until("the promotion", lambda: promote()["is_ok"])
            finally:
                has_ended.set()
            count = writing.result()
        self.assertFalse(any(errors))
        self.assertEqual(cluster.values("orders"), numbered(0, count))
        self.assertLess(len(source.values("orders")), count)
