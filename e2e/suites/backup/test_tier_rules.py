"""Every entrance obeys the rules for the settings of tiering."""

import base64
import http.client
import json

import pika
import yaml
from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from lib.api import Refused
from lib.case import Case
from lib.program import millrace

ENABLE, DELETE = "remote.storage.enable", "remote.log.delete.on.disable"


def only(futures):
    return next(iter(futures.values())).result()


def alter(admin, changes, **options):
    """`None` deletes a key of the topic `t`."""
    entries = [ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET if value else AlterConfigOpType.DELETE) for key, value in changes.items()]
    only(admin.incremental_alter_configs([ConfigResource("topic", "t", incremental_configs=entries)], **options))


def system_enable(admin):
    return only(admin.describe_configs([ConfigResource("broker", "0")]))["remote.log.storage.system.enable"].value


def declare(cluster, name, arguments):
    channel = cluster.channel()
    with channel.connection:
        channel.queue_declare(name, durable=True, arguments={"x-queue-type": "stream"} | arguments)


def set_policy(cluster, definition):
    """`None` deletes the policy, which applies to the stream `plain`."""
    connection = http.client.HTTPConnection("127.0.0.1", cluster.running().ports["MANAGEMENT"])
    headers = {"Authorization": "Basic " + base64.b64encode(b"guest:guest").decode(), "Content-Type": "application/json"}
    body = definition and json.dumps({"pattern": "^plain$", "definition": definition})
    connection.request("PUT" if definition else "DELETE", "/api/policies/%2f/p", body, headers)
    answer = connection.getresponse()
    if answer.status >= 300:
        raise Refused(answer.status, answer.read().decode())


class Rules(Case):
    def with_store(self):
        cluster = self.cluster(1, self.folder().settings("millrace.object.store."))
        cluster.start()
        return cluster

    def assert_invalid(self, text, call, *arguments, **options):
        with self.assertRaises(KafkaException) as raised:
            call(*arguments, **options)
        error = raised.exception.args[0]
        self.assertEqual(error.code(), KafkaError.INVALID_CONFIG)
        self.assertIn(text, error.str())

    def test_without_a_store_only_the_admin_api_accepts_the_config(self):
        cluster = self.cluster(1, {"remote.log.storage.system.enable": "true"})
        cluster.start()
        admin = AdminClient(cluster.kafka)
        self.assertEqual(system_enable(admin), "false")
        for validate_only in (True, False):
            self.assert_invalid("objectStore", only, admin.create_topics([NewTopic("t", 1, config={ENABLE: "true"})], validate_only=validate_only))
        cluster.topic("raw", 1, {ENABLE: "true", "cleanup.policy": "compact"})
        shown = cluster.admin("GET", "topics/raw")
        self.assertEqual((shown["configs"][ENABLE], shown.get("tiered_bytes")), ("true", None))
        self.assertIn(f"{ENABLE} has no effect", cluster.running().log.read_text())
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "406.*objectStore", declare, cluster, "s", {"x-tiering": True})
        self.assertRaisesRegex(Refused, "objectStore", set_policy, cluster, {"tiering": True})
        cluster.topic("t", 1, {"retention.ms": 1000, "local.retention.ms": 2000})
        self.assert_invalid("objectStore", alter, admin, {ENABLE: "true"})

    def test_the_configs_of_a_tiered_topic_stay_valid(self):
        cluster = self.with_store()
        admin = AdminClient(cluster.kafka)
        self.assertEqual(system_enable(admin), "true")
        only(admin.create_topics([NewTopic("t", 1, config={ENABLE: "true", "local.retention.ms": "60000"})]))
        self.assertIn("TIERED", cluster.millrace("topic", "show", "t"))
        for validate_only in (True, False):
            self.assert_invalid("cleanup.policy=delete", alter, admin, {"cleanup.policy": "compact"}, validate_only=validate_only)
        self.assert_invalid("not be more than retention.ms", alter, admin, {"retention.ms": "1000"})
        self.assert_invalid(DELETE, alter, admin, {ENABLE: None})
        with self.assertWarns(DeprecationWarning):
            self.assert_invalid(DELETE, only, admin.alter_configs([ConfigResource("topic", "t", set_config={"retention.ms": "-1"})]))
        self.assertRaisesRegex(Refused, DELETE, cluster.topic, "t", 1, {ENABLE: "false"})
        alter(admin, {ENABLE: "false", DELETE: "true"})

    def test_arguments_and_policies_tier_a_stream_and_do_not_end_that_by_accident(self):
        cluster = self.with_store()

        def configs(topic):
            return cluster.admin("GET", f"topics/{topic}")["configs"]

        declare(cluster, "own", {"x-tiering": True, "x-tiering-local-ms": 60000})
        declare(cluster, "own", {})
        self.assertEqual((configs("own")[ENABLE], configs("own")["local.retention.ms"]), ("true", "60000"))
        self.assertRaisesRegex(Refused, "x-tiering-delete-on-disable", cluster.admin, "PUT", "vhosts/%2f/queues/own/overrides", {"arguments": {"x-tiering": None}})

        declare(cluster, "plain", {})
        self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "inequivalent arg 'x-tiering'", declare, cluster, "plain", {"x-tiering": True})
        set_policy(cluster, {"tiering": True})
        self.assertEqual(configs("plain")[ENABLE], "true")
        self.assertRaisesRegex(Refused, "tiering-delete-on-disable", set_policy, cluster, None)
        set_policy(cluster, {"tiering-delete-on-disable": True})
        self.assertNotIn(ENABLE, configs("plain"))

    def test_check_refuses_tiering_in_a_cluster_without_a_store(self):
        reference = {"clusterRef": {"name": "shop"}}
        tiered = reference | {"tiering": {"localTime": "6h"}}
        both = {"Topic": tiered, "Queue": tiered | {"type": "Stream", "name": "s"}}

        def check(cluster, resources):
            specs = dict(resources)
            if cluster is not None:
                specs["BrokerCluster"] = {"replicas": 1, "storage": {"size": "1Gi"}} | cluster
            file = self.scratch() / "manifests.yaml"
            file.write_text(yaml.safe_dump_all({"apiVersion": "millrace.dev/v1", "kind": kind, "metadata": {"name": "shop"}, "spec": spec} for kind, spec in specs.items()))
            return millrace("check", "-f", file)

        for cluster in (None, {"objectStore": {"url": "file://store"}}):
            ended = check(cluster, both)
            self.assertEqual(ended.returncode, 0, ended.stderr)
        ended = check({}, both)
        self.assertEqual((ended.stdout + ended.stderr).count("spec.objectStore"), 2, ended)
        ended = check({}, {"Topic": reference | {"config": {ENABLE: True}}})
        self.assertEqual(ended.returncode, 0, ended.stderr)
        self.assertIn("has no effect", ended.stdout)
