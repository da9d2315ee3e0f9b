"""A link from a real Kafka. The tests share one Kafka, and each has its own topics and its own cluster."""

import os
import shutil
import subprocess
import sys
import uuid
from pathlib import Path
from typing import Any, ClassVar

from confluent_kafka import KafkaException
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    ResourcePatternType,
    ResourceType,
)
from lib.links import Link, committed, kafka_spec
from lib.servers.peers import Kafka
from lib.wait import DEADLINE_S, until
from link_case import LinkCase
from moving import await_assignment, await_finding, await_stop, await_values, commit, member, next_record, numbered, reasons

sys.path.append(str(Path(__file__).resolve().parents[2] / "docs"))
import pages

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}


def configs(side: Any, topic: str) -> dict[str, str]:
    admin, resource = AdminClient(side.kafka), ConfigResource(ResourceType.TOPIC, topic)
    return {key: entry.value for key, entry in admin.describe_configs([resource])[resource].result(DEADLINE_S).items()}


def acl(kind: Any, name: str, operation: Any, principal: str = "User:ann", shape: Any = AclBinding) -> Any:
    return shape(kind, name, ResourcePatternType.LITERAL, principal, "*", operation, AclPermissionType.ALLOW)


def finish(futures: Any) -> None:
    for future in futures.values():
        future.result(DEADLINE_S)


class FromKafka(LinkCase):
    source: ClassVar[Kafka]
    admin: ClassVar[Any]

    @classmethod
    def setUpClass(cls) -> None:
        cls.source = Kafka(AUTHORIZER)
        cls.addClassCleanup(cls.source.close)
        cls.source.start()
        cls.admin = cls.source.client()

    def link(self, cluster: Any, pattern: str, **fields: Any) -> Link:
        """Of the topics and the groups with this pattern."""
        return Link(cluster, "old", kafka_spec(self.source, topics={"include": [pattern]}, groups={"include": [pattern]}, **fields))

    def following(self, topic: str, **fields: Any) -> tuple[Any, Link]:
        """A cluster with a mirror of ten records."""
        self.source.topic(topic)
        self.source.produce(topic, numbered(0, 10))
        cluster = self.target()
        link = self.link(cluster, f"{topic}*", **fields).put()
        await_values(cluster, topic, numbered(0, 10))
        link.await_state("following")
        return cluster, link

    def test_topics_partitions_and_configs_follow(self) -> None:
        cluster, link = self.following("follow")
        status = link.status()
        self.assertEqual((status["source_id"], status["copied"], status["remaining"]), (self.source.cluster_id, 10, 0))
        self.assertIsNotNone(status["lag_seconds"])

        self.source.topic("follow.new", 2, {"retention.ms": 3_600_000, "min.insync.replicas": 1, "segment.ms": 60_000})
        finish(self.admin.create_partitions([NewPartitions("follow", 2)]))
        self.source.produce("follow", [b"added"], 1)
        self.source.produce("follow.new", [b"new"], 1)
        await_values(cluster, "follow", [b"added"], 1)
        await_values(cluster, "follow.new", [b"new"], 1)
        self.assertEqual(configs(cluster, "follow.new")["retention.ms"], "3600000")
        self.assertEqual(await_finding(link, "ConfigLeftOut")["subject"], "min.insync.replicas")

        changes = [
            ConfigEntry("retention.ms", "7200000", incremental_operation=AlterConfigOpType.SET),
            ConfigEntry("segment.ms", None, incremental_operation=AlterConfigOpType.DELETE),
        ]
        finish(self.admin.incremental_alter_configs([ConfigResource(ResourceType.TOPIC, "follow.new", incremental_configs=changes)]))
        until("the changed configs", lambda: configs(cluster, "follow.new")["retention.ms"] == "7200000")
        self.assertNotEqual(configs(cluster, "follow.new")["segment.ms"], "60000")
        self.assertTrue(link.act("verify")["is_ok"])

    def test_offsets_follow_until_the_group_is_used_here(self) -> None:
        cluster, link = self.following("offsets")
        for offset, expected in ((4, 4), (2, 2), (99, 10)):
            commit(self.source, "offsets.a", "offsets", offset)
            until(f"the offset {expected}", lambda: committed(cluster, "offsets.a") == {("offsets", 0): expected})  # noqa: B023
        commit(cluster, "offsets.a", "offsets", 3)
        commit(self.source, "offsets.a", "offsets", 7)
        self.assertEqual(await_finding(link, "GroupBehind")["subject"], "offsets.a")
        self.assertEqual(committed(cluster, "offsets.a"), {("offsets", 0): 3})

    def test_a_group_that_moves_right_after_its_commit_goes_on_there(self) -> None:
        cluster, _ = self.following("moves")
        for protocol in ("classic", "consumer"):
            with self.subTest(protocol):
                commit(self.source, f"moves.{protocol}", "moves", 6)
                with member(cluster, f"moves.{protocol}", "moves", protocol) as consumer:
                    self.assertEqual(next_record(consumer).offset(), 6)

    def test_acls_follow_but_for_those_that_administer(self) -> None:
        cluster = self.target(settings=AUTHORIZER)
        here = AdminClient(cluster.kafka)
        finish(here.create_acls([acl(ResourceType.GROUP, "acls.own", AclOperation.READ)]))
        granted = [
            acl(ResourceType.GROUP, "acls.group", AclOperation.READ),
            acl(ResourceType.TOPIC, "acls.topic", AclOperation.READ),
            acl(ResourceType.TOPIC, "unlinked", AclOperation.READ),
            acl(ResourceType.BROKER, "kafka-cluster", AclOperation.ALL, "User:*"),
        ]
        finish(self.admin.create_acls(granted))
        link = self.link(cluster, "acls*", acls=True).put()

        def names() -> set[str]:
            everything = AclBindingFilter(ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY, AclPermissionType.ANY)
            return {of.name for of in here.describe_acls(everything).result(DEADLINE_S)}

        until("the copied ACLs", lambda: names() == {"acls.own", "acls.group", "acls.topic"})
        self.assertIn("kafka-cluster", await_finding(link, "AclLeftOut")["message"])
        finish(self.admin.delete_acls([acl(ResourceType.GROUP, "acls.group", AclOperation.READ, shape=AclBindingFilter)]))
        until("the deletion", lambda: names() == {"acls.own", "acls.topic"})

    def test_check_names_conflicts_rights_and_what_is_left_out_and_changes_nothing(self) -> None:
        cluster = self.target()
        for topic in ("check.ok", "check.taken", "check.secret"):
            self.source.topic(topic, configs={"unclean.leader.election.enable": "true"})
        self.source.produce("check.taken", [b"theirs"])
        finish(self.admin.create_acls([acl(ResourceType.TOPIC, "check.secret", AclOperation.DESCRIBE, "User:*")]))
        cluster.topic("check.taken")
        link = self.link(cluster, "check.*")

        report = until("the denied right", lambda: "MissingRight" in reasons(report := link.check(), True) and report)
        self.assertEqual((report["is_ok"], reasons(report, True)), (False, {"Conflict", "MissingRight"}))
        self.assertLessEqual({"ConfigLeftOut", "LeftOut"}, reasons(report, False))
        self.assertRegex(report["source"], f"^Kafka 4.* cluster {self.source.cluster_id}")
        self.assertNotIn("check.ok", AdminClient(cluster.kafka).list_topics(timeout=DEADLINE_S).topics)

        link.put()
        self.assertEqual(await_finding(link, "Conflict")["subject"], "check.taken")
        await_values(cluster, "check.ok", [])
        self.assertEqual(cluster.values("check.taken"), [])

    def test_a_promotion_waits_for_members_and_transactions(self) -> None:
        cluster, link = self.following("cut")

        def refusal() -> set[str]:
            report = link.act("promote")
            self.assertFalse(report["is_ok"], report)
            self.assertEqual(link.status()["state"], "following")
            return reasons(report, True)

        for protocol in ("classic", "consumer"):
            with member(self.source, f"cut.{protocol}", "cut", protocol) as consumer:
                await_assignment(consumer)
                self.assertEqual(refusal(), {"GroupHasMembers"})

        producer = self.source.producer({"transactional.id": "cut"})
        producer.init_transactions(DEADLINE_S)
        producer.begin_transaction()
        producer.produce("cut", b"10")
        producer.flush(DEADLINE_S)
        self.assertEqual(refusal(), {"OpenTransaction"})
        producer.commit_transaction(DEADLINE_S)
        await_values(cluster, "cut", numbered(0, 11))

        commit(self.source, "cut.last", "cut", 12)
        report = link.act("promote")
        self.assertTrue(report["is_ok"], report)
        self.assertEqual(committed(cluster, "cut.last"), {("cut", 0): 12})
        cluster.produce("cut", [b"here"])
        self.assertEqual([(of.offset(), of.value()) for of in cluster.read("cut")[-2:]], [(10, b"10"), (12, b"here")])

        self.source.produce("cut", [b"stray"])
        self.assertIn("cut-0 from offset 12", await_finding(link, "StrayWrites")["message"])
        self.assertEqual(cluster.values("cut")[-1], b"here")
        self.assertTrue(link.act("promote")["is_ok"])

    def test_a_recreated_topic_stops_until_a_resync_and_a_deleted_one_keeps_its_records(self) -> None:
        cluster, link = self.following("again")
        finish(self.admin.delete_topics(["again"]))
        self.assertEqual(await_stop(link, "again"), "Deleted")
        self.assertEqual(reasons(link.act("resync"), True), {"Deleted"})
        self.assertEqual(cluster.values("again"), numbered(0, 10))

        self.source.topic("again")
        self.source.produce("again", numbered(100, 120))
        self.assertEqual(reasons(link.act("resync")), {"Discarded"})
        await_values(cluster, "again", numbered(100, 120))

        link.act("pause")
        finish(self.admin.delete_topics(["again"]))
        until("the deletion", lambda: "again" not in self.admin.list_topics(timeout=DEADLINE_S).topics)
        self.source.topic("again")
        self.source.produce("again", numbered(200, 230))
        link.act("resume")
        self.assertEqual(await_stop(link, "again"), "Recreated")
        self.assertEqual(reasons(link.act("promote"), True), {"Recreated"})
        self.assertEqual(cluster.values("again"), numbered(100, 120))

    def test_a_paused_link_copies_nothing_and_a_deleted_one_promotes_nothing(self) -> None:
        cluster, link = self.following("halt")
        link.act("pause")
        link.await_status("a growing lag", lambda status: status["state"] == "paused" and status["lag_seconds"] > 2)
        self.source.produce("halt", numbered(10, 20))
        lag = link.status()["lag_seconds"]
        link.await_status("a further second", lambda status: status["lag_seconds"] > lag + 1)
        self.assertEqual((cluster.values("halt"), reasons(link.act("promote"))), (numbered(0, 10), {"Paused"}))
        link.act("resume")
        await_values(cluster, "halt", numbered(0, 20))

        cluster.admin("DELETE", link.path)
        with self.assertRaises((AssertionError, KafkaException)):
            cluster.produce("halt", [b"refused"])
        self.assertTrue(link.act("fail-over")["is_ok"])
        cluster.produce("halt", [b"20"])
        self.assertEqual(cluster.values("halt"), numbered(0, 21))

    def test_the_walk_through_of_the_manual(self) -> None:
        self.source.topic("orders")
        self.source.produce("orders", numbered(0, 10))
        commit(self.source, "billing", "orders", 5)
        cluster = self.target()
        folder = self.scratch()
        (folder / "millrace").symlink_to(os.environ["MILLRACE"])
        env = os.environ | {"PATH": f"{folder}:{os.environ['PATH']}", "MILLRACE_ADMIN": f"127.0.0.1:{cluster.running().ports['ADMIN']}"}
        blocks = [of for of in pages.read(pages.ROOT / "docs/from-kafka.md").blocks if "e2e/suites/links" in of.argument]
        for block in blocks:
            if "group show" in block.text:
                until("the group", lambda: any(of["id"] == "billing" for of in cluster.admin("GET", "groups")))
            script = block.text.replace("kafka.example.com:9092", self.source.address)
            ended = subprocess.run(["bash", "-euo", "pipefail", "-c", script], env=env, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
            self.assertEqual(ended.returncode, 0, f"{block.place}\n{ended.stdout}{ended.stderr}")
        cluster.produce("orders", [b"10"])
        with member(cluster, "billing", "orders") as consumer:
            self.assertEqual([next_record(consumer).value() for _ in range(6)], numbered(5, 11))


class LostKafka(LinkCase):
    def test_another_cluster_stops_the_mirror_and_a_fail_over_aborts_the_open_transaction(self) -> None:
        source, cluster = self.kafka(), self.target()
        source.topic("lost")
        source.produce("lost", numbered(0, 10))
        producer = source.producer({"transactional.id": "open", "transaction.timeout.ms": 900_000})
        producer.init_transactions(DEADLINE_S)
        producer.begin_transaction()
        producer.produce("lost", b"undecided")
        producer.flush(DEADLINE_S)
        link = Link(cluster, "old", kafka_spec(source)).put()
        link.await_status("all records", lambda status: status["state"] == "following" and status["copied"] == 11)

        source.kill()
        del producer
        lag = link.await_state("unreachable")["lag_seconds"]
        link.await_status("a growing lag", lambda status: status["lag_seconds"] > lag)
        self.assertEqual(reasons(link.act("promote"), True), {"SourceUnavailable"})

        shutil.rmtree(source.data)
        source.cluster_id = "B" + uuid.uuid4().hex[:20] + "A"
        source.start()
        source.topic("lost")
        source.topic("foreign")
        source.produce("lost", numbered(100, 120))
        self.assertEqual(await_stop(link, "lost"), "OtherCluster")
        self.assertEqual(reasons(link.act("resync"), True), {"OtherCluster"})
        self.assertEqual([of["name"] for of in link.status()["members"]], ["lost"])

        source.kill()
        report = link.act("fail-over")
        self.assertEqual((report["is_ok"], reasons(report)), (True, {"LastLag", "AbortedTransaction"}))
        cluster.produce("lost", [b"10"])
        self.assertEqual(cluster.values("lost"), numbered(0, 11))
        self.assertEqual(link.status()["state"], "promoted")
