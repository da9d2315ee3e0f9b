"""The message browser, the routing tester and dead letters."""

import json
import os
import random
import re

import pika
import scene
from clients import Session, Tab
from lib.wait import until
from playwright.sync_api import expect


def test_a_new_user_needs_only_the_binary(cluster, browser):
    cluster.run("topic", "create", "hello")
    cluster.run("topic", "produce", "hello", stdin="by kafka\n")
    assert "by kafka" in cluster.run("topic", "consume", "hello", "--from", "first", "-n", 1).stdout
    cluster.run("queue", "create", "failed")
    cluster.run("queue", "create", "work", "--argument", "x-dead-letter-exchange=", "--argument", "x-dead-letter-routing-key=failed")
    cluster.run("publish", "--queue", "work", stdin="by amqp\n")
    assert "by amqp" in cluster.run("queue", "get", "work", "--reject", "--yes").stdout
    tab = Tab(browser, re.search(r"http://\S+/console/", cluster.log.read_text())[0])
    tab.go("")
    tab.submit("Log in", user="guest", password="guest")
    tab.click("Inspect and replay")
    tab.click("Dry run of a replay")
    tab.submit("Replay 1 letter")
    until("the replay", lambda: "by amqp" in cluster.run("queue", "get", "work").stdout)
    assert tab.faults == []
    tab.page.close()


def poisoned(cluster, queue, count):
    channel = cluster.channel()
    scene.declare_with_dead_letters(channel, queue, f"{queue}.dead")
    before = scene.ready(cluster, f"{queue}.dead")
    for number in range(count):
        channel.basic_publish("", queue, str(number))
    scene.poison(channel, queue, count)
    until("the dead letters", lambda: scene.ready(cluster, f"{queue}.dead") == before + count)
    return channel


def test_37_poisoned_messages_are_found_and_replayed(cluster, tab):
    channel = poisoned(cluster, "jobs", 37)
    tab.go("dead-letters")
    tab.click("jobs.dead")
    assert tab.rows()[0].startswith("jobs rejected 37")
    tab.click("0")
    assert tab.rows()[0].endswith("UTC jobs rejected amq.default jobs 1")
    tab.page.go_back()
    tab.click("Dry run")
    assert tab.rows() == ["move queue jobs 37"]
    assert (scene.ready(cluster, "jobs"), scene.ready(cluster, "jobs.dead")) == (0, 37)
    tab.submit("Replay 37 letters", rate="fast")
    assert "whole number" in tab.error("rate")
    tab.submit("Replay 37 letters", rate="")
    expect(tab.tile("Replayed")).to_have_text("37")
    assert scene.ready(cluster, "jobs.dead") == 0
    assert [int(channel.basic_get("jobs", auto_ack=True)[2]) for _ in range(37)] == list(range(37))


def test_a_job_takes_no_more_than_its_dry_run_and_can_be_stopped(cluster, tab):
    poisoned(cluster, "late", 3)
    tab.go("replay", kind="queue", name="late.dead", drop=1)
    channel = poisoned(cluster, "late", 100)
    tab.submit("Drop 3 letters", confirm="late.dead")
    expect(tab.page.locator("#heading .badge")).to_have_text("done")
    assert scene.ready(cluster, "late.dead") == 100
    tab.go("replay", kind="queue", name="late.dead")
    tab.submit("Replay 100 letters", rate="1")
    tab.submit("Stop")
    expect(tab.page.locator("#heading .badge")).to_have_text("cancelled")
    until("the rest to stay", lambda: scene.ready(cluster, "late.dead") + scene.ready(cluster, "late") == 100)
    channel.queue_delete("late")
    tab.go("replay", kind="queue", name="late.dead")
    assert tab.rows()[0].startswith("stay the queue 'late' does not exist")


def test_parked_keys_are_released_skipped_and_discarded(cluster, tab):
    channel = cluster.channel()
    scene.declare_with_dead_letters(channel, "keyed", "keyed.dead", parks=True)
    for customer in "abcabc":
        channel.basic_publish("", "keyed", customer, pika.BasicProperties(headers={"customer": customer}))
    scene.poison(channel, "keyed", 3)
    until("the parked keys", lambda: not channel.basic_get("keyed")[0] and cluster.json("queue", "parked", "keyed")["messages"] == 6)
    tab.go("parked", kind="queue", name="keyed")
    for verb, fields, dead in (("Release", {}, 0), ("Skip", {"confirm": "keyed"}, 1), ("Discard", {"confirm": "keyed"}, 3)):
        tab.click(verb)
        tab.submit(verb, **fields)
        until(verb, lambda dead=dead: scene.ready(cluster, "keyed.dead") == dead)
    assert "No key is parked." in tab.text()


def test_the_tester_agrees_with_real_publishes(cluster):
    draw, channel, session = random.Random(29), cluster.channel(), Session(cluster).log_in()
    channel.exchange_declare("drawn.rest", "fanout")
    channel.exchange_declare("drawn", "topic", arguments={"alternate-exchange": "drawn.rest"})
    channel.exchange_declare("drawn.inner", "topic")
    channel.exchange_bind("drawn.inner", "drawn", "a.#")
    queues = [f"drawn-{number}" for number in range(9)]
    for queue, exchange in zip(queues, ["drawn.rest"] + ["drawn", "drawn.inner"] * 4, strict=True):
        channel.queue_declare(queue, exclusive=True)
        channel.queue_bind(queue, exchange, ".".join(draw.choices(["a", "b", "*", "#"], k=draw.randint(2, 3))))
    keys = [".".join(draw.choices(["a", "b", "c", ""], k=draw.randint(1, 4))) for _ in range(1000 if os.environ.get("EVERYTHING") else 200)]
    told = [set(re.findall(r">(drawn-\d)<", re.search("The message would reach.*", session.request(f"route?name=drawn&key={key}").text)[0])) for key in keys]
    arrived = [set() for _ in keys]
    for number, key in enumerate(keys):
        channel.basic_publish("drawn", key, str(number))
    for queue in queues:
        while (body := channel.basic_get(queue, auto_ack=True)[2]) is not None:
            arrived[int(body)].add(queue)
    assert told == arrived
    assert len({frozenset(reached) for reached in arrived}) > 5


def test_browsing_leaves_order_and_delivery_counts_alone(cluster, tab):
    channel = cluster.channel()
    for kind in ("classic", "quorum"):
        channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
        for number in range(55):
            channel.basic_publish("", kind, str(number))
        tab.go("messages", kind="queue", name=kind)
        tab.click("Go on")
        assert [row.split()[0] for row in tab.rows()] == ["50", "51", "52", "53", "54"]
        tab.click("52")
        assert tab.text("pre") == "52"
        got = [channel.basic_get(kind, auto_ack=True) for _ in range(55)]
        assert [(int(body), method.redelivered, (properties.headers or {}).get("x-delivery-count", 0)) for method, properties, body in got] == [(n, False, 0) for n in range(55)]


def test_a_record_is_found_shown_exactly_downloaded_and_copied(cluster, tab):
    cluster.run("topic", "put", "records")
    lines = [json.dumps({"customer": {"id": number}, "big": 2**64 - 1 - number}) for number in range(60)]
    cluster.run("topic", "produce", "records", "--key", "k", "--header", "h=v", stdin="\n".join([*lines, "x" * 100_000]))
    tab.go("messages", kind="topic", name="records")
    tab.click("Go on")
    assert [row.split()[0] for row in tab.rows()] == [f"0:{offset}" for offset in range(10, -1, -1)]
    tab.submit("Search", at="soon")
    assert "Write an age" in tab.error("at")
    tab.submit("Search", at="1h", field="customer.id=7", header="h=v", key="k")
    assert len(tab.rows()) == 1 and "field=customer.id%3D7" in tab.page.url
    tab.click("0:7")
    assert '"big": 18446744073709551608' in tab.text("pre")
    tab.click("Publish one like this")
    tab.submit("Publish")
    original, copy = cluster.json_lines("topic", "consume", "records", "--field", "customer.id=7")
    assert all(copy[part] == original[part] for part in ("key", "headers", "body"))
    tab.go("message", kind="topic", name="records", offset=60)
    assert len(tab.text("pre")) == 65_536
    download = Session(cluster).log_in().request("download?kind=topic&name=records&offset=60")
    assert (len(download.text), download.headers["Content-Type"]) == (100_000, "application/octet-stream")
    assert download.headers["Content-Disposition"] == 'attachment; filename="records-0-60.bin"'


def test_a_copy_keeps_the_types_of_headers(cluster, tab):
    channel, headers = cluster.channel(), {"version": "1.10", "flag": "true", "count": 3}
    channel.queue_declare("typed", durable=True)
    channel.basic_publish("", "typed", b"\xff\r", pika.BasicProperties(headers=headers, message_id="007"))
    tab.go("publish", kind="queue", name="typed", offset=0)
    tab.submit("Publish")
    got = [channel.basic_get("typed", auto_ack=True) for _ in range(2)]
    assert [(body, properties.headers, properties.message_id) for _, properties, body in got] == [(b"\xff\r", headers, "007")] * 2
