"""`link`, with another cluster as the source."""

import json
import re

from confluent_kafka import TopicPartition
from kafka_clients import consumer_of
from lib.wait import until


def test_a_link_is_checked_followed_and_promoted(private_cluster, tmp_path):
    manifest = tmp_path / "cluster.json"
    spec = {"replicas": 1, "storage": {"size": "1Gi"}, "links": {"allow": ["127.0.0.1", "localhost"]}}
    manifest.write_text(json.dumps({"apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": {"name": "main"}, "spec": spec}))
    old, new = private_cluster(1), private_cluster(1, "-f", manifest)
    for topic in ("a", "b", "c", "d", "own"):
        old.run("topic", "create", topic)
    new.run("topic", "create", "own")
    source = ("old", "--kafka", old.kafka)

    refused = new.run("link", "check", *source, check=False)
    assert refused.returncode > 0 and "Conflict" in refused.stdout, refused
    source += ("--exclude-topics", "own")
    assert "the source is" in new.run("link", "check", *source).stdout
    assert sorted(new.json("link", "check", *source)["members"]) == ["a", "b", "c", "d"]
    assert new.json("link", "list") == []
    assert "cannot read" in new.fails("link", "create", *source, "--secret", tmp_path / "missing")
    (tmp_path / "empty").mkdir()
    assert "has no files" in new.fails("link", "create", *source, "--secret", tmp_path / "empty")

    assert "created" in new.run("link", "create", *source).stdout
    assert new.json("link", "create", *source)["outcome"] == "unchanged"

    def states():
        return {member["name"]: member["state"] for member in new.json("link", "show", "old")["status"]["members"]}

    until("the mirrors", lambda: states() == dict.fromkeys("abcd", "following"))
    assert [(row["NAME"], row["SOURCE"]) for row in new.table("link", "list")] == [("old", old.kafka)]
    assert "TOPIC" in new.run("link", "show", "old").stdout

    assert "paused" in new.run("link", "pause", "old").stdout
    assert new.json("link", "pause", "old")["status"]["state"] == "paused"
    assert "resumed" in new.run("link", "resume", "old").stdout
    assert new.json("link", "resume", "old")["status"]["state"] != "paused"

    new.run("link", "verify", "old")
    assert new.json("link", "verify", "old", "a")["members"] == ["a"]
    assert "--yes" in new.fails("link", "resync", "old")
    new.run("link", "resync", "old", "--yes")
    assert new.json("link", "resync", "old", "--yes")["is_ok"]

    new.run("link", "promote", "old", "a")
    assert new.json("link", "promote", "old", "b")["members"] == ["b"]
    assert "--yes" in new.fails("link", "fail-over", "old", "c")
    new.run("link", "fail-over", "old", "c", "--yes")
    assert new.json("link", "fail-over", "old", "d", "--yes")["members"] == ["d"]
    until("the promotions", lambda: states() == dict.fromkeys("abcd", "promoted"))

    assert "its data stays" in new.run("link", "delete", "old", "--yes").stdout
    new.run("link", "create", "other", "--kafka", old.kafka, "--topics", "none")
    assert new.json("link", "delete", "other", "--yes") == {"deleted": "other"}
    assert {"a", "b", "c", "d"} <= {topic["name"] for topic in new.json("topic", "list")}


def test_each_pattern_that_matches_nothing_is_named(private_cluster, tmp_path):
    manifest = tmp_path / "cluster.json"
    spec = {"replicas": 1, "storage": {"size": "1Gi"}, "links": {"allow": ["127.0.0.1", "localhost"]}}
    manifest.write_text(json.dumps({"apiVersion": "millrace.dev/v1", "kind": "BrokerCluster", "metadata": {"name": "main"}, "spec": spec}))
    old, new = private_cluster(1), private_cluster(1, "-f", manifest)
    old.run("topic", "create", "sales")
    with consumer_of(old, "accounts") as consumer:
        consumer.commit(offsets=[TopicPartition("sales", 0, 0)], asynchronous=False)
    (tmp_path / "login").mkdir()
    for key in ("username", "password"):
        (tmp_path / "login" / key).write_text("guest")
    kafka = ("--kafka", old.kafka, "--topics", "sales,tax", "--exclude-topics", "tmp*", "--groups", ".*,acc*", "--exclude-groups", "test")
    rabbit = ("--rabbitmq", old.amqp.replace("guest:guest@", "")[:-1], "--management", old.management.replace("guest:guest@", ""))
    rabbit += ("--secret", tmp_path / "login", "--vhosts", "/,.*")

    def unmatched(report):
        return {(one["reason"], one["subject"]) for one in report["findings"]["first"] if one["reason"] in ("NoTopic", "NoGroup", "NoVhost")}

    for name, source, wanted in (
        ("records", kafka, {("NoTopic", "tax"), ("NoTopic", "tmp*"), ("NoGroup", ".*"), ("NoGroup", "test")}),
        ("messages", rabbit, {("NoVhost", ".*")}),
    ):
        assert unmatched(new.json("link", "check", name, *source)) == wanted
        new.run("link", "create", name, *source)
        until("the findings", lambda name=name, wanted=wanted: unmatched(new.json("link", "show", name)["status"]) == wanted)
        assert "For '.*', write '*'" in new.run("link", "show", name).stdout


def test_check_warns_of_a_regular_expression_and_accepts_it(cluster):
    store = {"objectStore": {"url": "s3://bucket"}, "backup": {"exclude": ["tmp-.*", "logs.*"]}}
    kafka = {"bootstrap": ["old:9092"], "topics": {"include": [".*"]}, "groups": {"include": ["app.*", ".*"], "exclude": ["a|b"]}}
    resources = [
        ("BrokerCluster", "main", {"replicas": 3, "storage": {"size": "1Gi"}, "links": {"allow": ["old"]}} | store),
        ("Link", "old", {"clusterRef": {"name": "main"}, "kafka": kafka, "promote": [".*"]}),
    ]
    text = "\n---\n".join(json.dumps({"apiVersion": "millrace.dev/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}) for kind, name, spec in resources)
    printed = cluster.run("check", "-f", "-", stdin=text).stdout
    fields = ["promote[0]", "kafka.topics.include[0]", "kafka.groups.include[1]", "kafka.groups.exclude[0]", "backup.exclude[0]"]
    assert re.findall(r"spec\.(\S+): A pattern is not a regular expression", printed) == fields
    assert "For '.*', write '*'" in printed and "2 resources are right" in printed
