"""Each form that changes the cluster, with good and with bad input."""

import json

import pika
import pytest
import scene
from clients import Session
from confluent_kafka import Consumer, TopicPartition
from lib.wait import until


def refused(tab, button, field, cause, **fields):
    tab.submit(button, **fields)
    assert cause in tab.error(field), tab.text()
    assert {name: tab.page.locator(f"#field-{name}").input_value() for name in fields} == fields


def test_a_topic(cluster, tab):
    tab.go("topic-new")
    refused(tab, "Create the topic", "partitions", "whole number", name="a b", partitions="many", configs="retention.ms=soon")
    refused(tab, "Create the topic", "configs", "retention.ms", partitions="2")
    refused(tab, "Create the topic", "name", "a b", configs="retention.ms=60000")
    tab.submit("Create the topic", name="made")
    assert "retention.ms 60000 (1 min) topic" in tab.rows()
    tab.click("Edit")
    cluster.run("topic", "put", "made", "--config", "segment.ms=600000")
    refused(tab, "Save", "partitions", "cannot shrink", partitions="1")
    tab.submit("Save", partitions="3", configs="max.message.bytes=2000")
    topic = cluster.http("GET", "v1/topics/made")
    assert (len(topic["partitions"]), topic["configs"]) == (3, {"max.message.bytes": "2000", "segment.ms": "600000"})
    tab.click("As manifest")
    cluster.run("check", "-f", "-", stdin=tab.text("pre"))
    tab.go("publish", kind="topic", name="made")
    refused(tab, "Publish", "body", "max.message.bytes", body="x" * 3000)
    tab.submit("Publish", body="small")
    tab.go("delete", kind="topic", name="made")
    assert "This deletes 1 record." in tab.text()
    refused(tab, "Delete the topic", "confirm", "does not match", confirm="mad")
    tab.submit("Delete the topic", confirm="made")
    assert "no topic" in cluster.fails("topic", "show", "made")


def test_a_queue_an_exchange_and_a_policy(cluster, tab):
    tab.go("queue-new")
    refused(tab, "Create the queue", "arguments", "x-message-ttl", name="inbox", arguments="x-message-ttl=long")
    tab.submit("Create the queue", arguments="x-message-ttl=600000")
    tab.click("Edit")
    tab.submit("Save", arguments="x-delivery-limit=4")
    tab.go("policy")
    refused(tab, "Save", "pattern", "regular expression", name="short", pattern="(", definition="max-length=9")
    tab.submit("Save", pattern="^inbox$")
    tab.go("queue", name="inbox")
    assert {"x-delivery-limit 4 argument", "x-max-length 9 policy short", "x-message-ttl no limit default"} <= set(tab.rows())
    tab.go("policy-delete", name="short")
    tab.submit("Delete the policy", confirm="short")
    assert cluster.json("policy", "list") == []

    tab.go("exchange-new")
    tab.submit("Create the exchange", name="post", type="topic")
    tab.click("Add a binding")
    refused(tab, "Bind", "destination", "no queue", destination="outbox", key="a/%.#", arguments="n=1")
    tab.submit("Bind", destination="inbox")
    tab.click("Publish")
    refused(tab, "Publish", "properties", "0 to 255", properties="priority=999")
    refused(tab, "Publish", "key", "No queue took", key="b", body="one\ntwo", headers="n=1", properties="message_id=7")
    tab.submit("Publish", key="a/%")
    channel = cluster.channel()
    _, properties, body = channel.basic_get("inbox", auto_ack=True)
    assert (body, properties.headers["n"], properties.message_id, properties.delivery_mode) == (b"one\ntwo", 1, "7", 2)
    tab.click("Unbind")
    tab.submit("Unbind")
    assert cluster.http("GET", "v1/vhosts/%2F/exchanges/post")["bindings"] == []
    channel.basic_publish("", "inbox", "x")
    channel.exchange_declare("later", "x-delayed-message", arguments={"x-delayed-type": "fanout"})
    channel.queue_bind("inbox", "later")
    channel.basic_publish("later", "", "x", pika.BasicProperties(headers={"x-delay": 500_000}))
    tab.go("queue-purge", name="inbox")
    assert "This deletes 2 messages" in tab.text()
    tab.submit("Purge the queue", confirm="inbox")
    assert scene.ready(cluster, "inbox") == 0
    for kind, name in (("queue", "inbox"), ("exchange", "post")):
        tab.go("delete", kind=kind, name=name)
        tab.submit(f"Delete the {kind}", confirm=name)
        assert tab.go(kind, name=name).status == 404
    assert "not lost" in Session(cluster).log_in().request("publish?kind=queue&name=inbox", {"body": "not lost"}).text


def test_a_reset_shows_old_and_new_offsets_first(cluster, tab):
    cluster.run("topic", "put", "read")
    cluster.run("topic", "produce", "read", stdin="x\n" * 10)
    consumer = Consumer({"bootstrap.servers": cluster.kafka, "group.id": "readers"})
    consumer.commit(offsets=[TopicPartition("read", 0, 8)], asynchronous=False)
    until("the group", lambda: tab.go("group-reset", name="readers").ok)
    tab.submit("Show the plan", to="shift", at="-5")
    assert tab.rows() == ["read 0 8 3 -5"]
    assert consumer.committed([TopicPartition("read", 0)])[0].offset == 8
    tab.submit("Reset the offsets", confirm="readers")
    assert consumer.committed([TopicPartition("read", 0)])[0].offset == 3
    consumer.close()
    for verb, is_paused in (("Pause", True), ("Resume", False)):
        tab.click(verb)
        tab.submit(verb)
        assert cluster.http("GET", "v1/groups/readers/settings")["paused"] == is_paused


def test_a_user_and_its_connection(cluster, tab):
    tab.go("user-edit")
    tab.submit("Save", name="app", password="secret")
    tab.click("Grant")
    refused(tab, "Save", "read", "regular expression", configure="^app", read="[")
    tab.submit("Save", read=".*")
    tab.click("Edit")
    tab.submit("Save", tags="monitoring")
    connection = pika.BlockingConnection(pika.URLParameters(cluster.amqp.replace("guest:guest", "app:secret")))
    tab.go("connections", q="app")
    tab.click(tab.text("tbody a"))
    tab.submit("Close the connection")
    with pytest.raises(pika.exceptions.ConnectionClosedByBroker):
        connection.sleep(60)
    session = Session(cluster).log_in("app", "secret")
    tab.go("user-delete", name="app")
    tab.submit("Delete the user", confirm="app")
    assert session.request("").status == 303


def test_definitions_are_imported_from_a_utf_16_file(cluster, tab, tmp_path):
    tab.go("definitions")
    refused(tab, "Import", "definitions", "line 1 column 12", definitions='{"queues": ]')
    (tmp_path / "saved.json").write_text(json.dumps({"queues": [{"vhost": "/", "name": "importé", "durable": True}]}), encoding="utf-16")
    tab.page.locator("input[type=file]").set_input_files(tmp_path / "saved.json")
    until("the file", lambda: "durable" in tab.page.locator("textarea").input_value())
    tab.submit("Import")
    assert "importé" in [queue["name"] for queue in json.loads(Session(cluster).log_in().request("definitions-export").text)["queues"]]


def test_a_long_list_is_sorted_and_cut_and_the_map_folds_it(cluster, tab):
    queues = [{"vhost": "/", "name": f"many.{number:03}", "durable": True} for number in range(230)]
    assert Session(cluster).log_in().request("definitions", {"definitions": json.dumps({"queues": queues})}).status == 303
    cluster.run("publish", "--queue", "many.200", "--body", "x")
    assert len(tab.go("queues", q="MANY").body()) < 100_000
    tab.click("Next")
    assert [row.split()[0] for row in tab.rows()] == [f"many.{number}" for number in range(100, 200)]
    tab.click("Ready")
    until("the fullest queue", lambda: tab.rows()[0].startswith("many.200 classic 1"))
    tab.go("map")
    assert tab.page.locator(".node").filter(has_text="many.*").locator(".detail").text_content() == "230 queues"


def test_a_drain(cluster, tab):
    tab.go("brokers")
    for link, button, is_draining in (("Drain", "Drain broker 0", True), ("End drain", "End the drain of broker 0", False)):
        tab.click(link)
        tab.submit(button)
        assert cluster.http("GET", "v1/cluster")["brokers"][0]["draining"] == is_draining
