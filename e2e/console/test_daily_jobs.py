"""The daily jobs in the browser. e2e/suites/verbs/test_daily_jobs.py does them in the terminal."""

import json
import time

import pytest
import scene
import yaml
from clients import Session, Tab, origin
from confluent_kafka import Producer
from lib.wait import DEADLINE_S, until
from playwright.sync_api import expect


def register(cluster, subject, schema):
    """Returns the prefix of a payload of this schema."""
    spec = {"format": "AVRO", "compatibility": "NONE", "versions": [{"text": json.dumps(schema)}]}
    return b"\0" + cluster.http("PUT", f"v1/schemas/{subject}", spec)["object"]["versions"][0]["id"].to_bytes(4, "big")


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


def send(cluster, topic, *records):
    producer = Producer({"bootstrap.servers": cluster.kafka})
    for fields in records:
        producer.produce(topic, **fields)
    assert producer.flush(DEADLINE_S) == 0


def raw(cluster, topic, offset):
    return cluster.run("topic", "consume", topic, "--from", offset, "-n", 1, "--raw", "--format", "%k|%v", binary=True).stdout


def bodies(cluster, queue):
    return "".join(message["body"]["text"] for message in cluster.json("queue", "browse", queue))


def click_in_row(tab, text, link):
    row = tab.page.locator("tbody tr").filter(has=tab.page.get_by_text(text, exact=True))
    with tab.page.expect_navigation():
        row.get_by_role("link", name=link, exact=True).first.click()


def test_a_verdict_says_what_becomes_unavailable(cluster, tab):
    cluster.run("topic", "put", "0-alone", "--partitions", 1)
    cluster.run("queue", "put", "0-classic", "--type", "classic")
    tab.go("brokers")
    verdict = tab.rows()[0]
    assert "0-alone-0" in verdict and "would go offline" in verdict
    assert "unavailable until it is back" in verdict and "0-classic" in verdict


def test_keys_are_decoded_searched_and_copied_and_json_is_encoded(cluster, tab):
    cluster.run("topic", "put", "keyed", "--partitions", 1)
    key, body = register(cluster, "keyed-key", record("Key", id="long")), register(cluster, "keyed-value", record("Order", count=["int", "long"]))
    # The bodies use the second branch of the union, which an encoding of their JSON would not choose.
    send(cluster, "keyed", *({"key": key + bytes([2 * number]), "value": body + b"\2\6"} for number in (1, 2)), {"key": b"\xff\0", "value": "x"})
    tab.go("messages", kind="topic", name="keyed")
    for search in ({"key": '{"id": 2}'}, {"key": "", "key_field": "id=2"}):
        tab.submit("Search", **search)
        assert [row.split("UTC ")[1] for row in tab.rows()] == ['{"id":2} {"count":3} 7 B']
    tab.click("0:1")
    tab.click("Publish one like this")
    assert tab.page.locator("#field-key").input_value() == '{"id":2}' and "no exact copy" not in tab.text()
    tab.submit("Publish")
    tab.click("Publish one like this")
    tab.submit("Publish", key='{"id": 5}', body='{"cuont": 4}')
    assert "/cuont: the schema has no such field" in tab.error("body")
    tab.submit("Publish", body='{"count": 4}')
    tab.go("publish", kind="topic", name="keyed", offset=2)
    tab.submit("Publish")
    tab.go("publish", kind="topic", name="keyed")
    tab.submit("Publish", body='{"count": 1}', encoding="schema")
    expected = [key + b"\4|" + body + b"\2\6", key + b"\x0a|" + body + b"\0\x08", b"\xff\0|x", b"|" + body + b"\0\2"]
    assert [raw(cluster, "keyed", offset) for offset in range(3, 7)] == expected


@pytest.mark.parametrize(("name", "flags"), [("consuming", []), ("sharing", ["--share"])])
def test_chosen_partitions_are_reset(cluster, tab, tmp_path, name, flags):
    cluster.run("topic", "put", name, "--partitions", 2, "--config", "retention.ms=-1")
    send(cluster, name, *({"value": "x", "partition": number % 2, "timestamp": 1_609_388_940_000 + 60_000 * (number // 2)} for number in range(10)))
    cluster.run("group", "seek", name, "--topic", name, "--to", "earliest", "--create", "--execute", *flags)

    def confirm():
        tab.submit("Reset the offsets", confirm=name)
        assert "The group has its new offsets." in tab.text()
        return [one["offset"] for one in cluster.http("GET", f"v1/groups/{name}/offsets")["offsets"]]

    until("the partitions", lambda: tab.go("group", name=name).ok and tab.page.get_by_role("link", name="Reset", exact=True).count() == 2)
    tab.click("Reset")
    tab.submit("Show the plan", to="shift", at="1")
    assert tab.rows() == [f"{name} 0 0 1 +1"] and tab.text("#command code").endswith(f"--topic {name} --partition 0 --shift 1")
    assert confirm() == [1, 0]
    tab.click("Reset offsets")
    tab.submit("Show the plan", to="offset", at="9", partitions="1")
    assert "has no offset 9" in tab.text()
    tab.submit("Show the plan", to="time", at="2020-12-31 04:31")
    assert tab.rows() == [f"{name} 1 0 2 +2"]
    tab.submit("Show the plan", to="offset", at="4")
    assert confirm() == [1, 4]
    tab.click("Reset offsets")
    tab.submit("Show the plan", to="list")
    (tmp_path / "offsets.csv").write_text(f"{name},0,5\n{name},1,2\n")
    tab.page.locator("input[type=file]").set_input_files(tmp_path / "offsets.csv")
    until("the file", tab.page.locator("textarea").input_value)
    tab.submit("Show the plan")
    assert confirm() == [5, 2]


def test_the_pages_name_the_commands_that_show_the_same(cluster, tab):
    cluster.run("topic", "put", "shown")
    cluster.run("group", "seek", "shown", "--topic", "shown", "--to", "earliest", "--create", "--execute")
    cluster.run("queue", "put", "shown")
    for kind in ("topic", "group", "queue"):
        until(f"the {kind}", lambda kind=kind: tab.go(kind, name="shown").ok)
        assert tab.text("#command code") == f"millrace {kind} show shown"
    cluster.run("publish", "--queue", "shown", "--header", "k=v", "--body", "a")
    cluster.run("publish", "--queue", "shown", "--body", "b")
    tab.click("Messages")
    tab.submit("Search", header="k=v")
    assert tab.rows() == ["0 shown a 1 B"]
    assert [row["BODY"] for row in cluster.table(*tab.text("#command code").split()[1:])] == ["a"]


def test_chosen_dead_letters_are_replayed_dropped_and_moved(cluster, tab):
    channel = cluster.channel()
    scene.declare_with_dead_letters(channel, "work", "work.dead")
    channel.queue_declare("aside", durable=True)
    for body in "abcde":
        channel.basic_publish("", "work", body)
    scene.poison(channel, "work", 5)
    until("the dead letters", lambda: scene.ready(cluster, "work.dead") == 5)

    def await_job(left):
        expect(tab.page.locator("#heading .badge")).to_have_text("done")
        until(f"{left} to stay", lambda: bodies(cluster, "work.dead") == left)
        tab.click("Back to the dead letters")

    tab.go("dead-letters")
    tab.click("work.dead")
    click_in_row(tab, "c", "Dry run")
    # The positions shift between the dry run and the job.
    channel.basic_get("work.dead", auto_ack=True)
    tab.submit("Replay 1 letter")
    await_job("bde")
    click_in_row(tab, "b", "Choose")
    click_in_row(tab, "e", "Choose")
    tab.click("Move")
    tab.submit("Count again", to="absent")
    assert "absent" in tab.error("to")
    tab.submit("Count again", to="aside")
    tab.submit("Move 2 letters")
    await_job("d")
    click_in_row(tab, "d", "Choose")
    tab.click("Drop")
    tab.submit("Drop 1 letter", confirm="work.dead")
    await_job("")
    assert (bodies(cluster, "work"), bodies(cluster, "aside")) == ("c", "be")
    channel.connection.close()


def test_a_choice_of_letters_that_are_gone_takes_no_other_letter(cluster, tab):
    channel = cluster.channel()
    scene.declare_with_dead_letters(channel, "stale", "stale.dead")
    for body in "abc":
        channel.basic_publish("", "stale", body)
    scene.poison(channel, "stale", 3)
    until("the dead letters", lambda: scene.ready(cluster, "stale.dead") == 3)
    tab.go("dead-letters")
    tab.click("stale.dead")
    click_in_row(tab, "a", "Choose")
    channel.basic_get("stale.dead", auto_ack=True)
    until("the chosen letter to go", lambda: bodies(cluster, "stale.dead") == "bc")
    tab.page.reload()
    assert "takes only the 0 chosen letters" in tab.text(".notice")
    tab.click("Drop")
    expect(tab.tile("Selected")).to_have_text("0")
    assert "Start the drop" not in tab.text()
    channel.connection.close()


def test_common_arguments_are_fields_and_an_unknown_one_gets_a_warning(cluster, tab):
    tab.go("queue-new")
    fields = {"message-ttl": "5000", "max-length": "9", "overflow": "reject-publish", "dead-letter-routing-key": "failed"}
    tab.submit("Create the queue", name="typo", arguments="x-max-length=1", **fields)
    assert "keep one of them" in tab.error("max-length")
    tab.submit("Create the queue", arguments="x-mesage-ttl=5000")
    assert "the nearest known one is 'x-message-ttl'" in tab.text(".notice")
    assert {"x-mesage-ttl 5000 unknown", "x-message-ttl 5000 (5 s) argument"} <= set(tab.rows())
    expected = {"x-message-ttl": 5000, "x-max-length": 9, "x-overflow": "reject-publish", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "failed"}
    assert cluster.json("queue", "show", "typo")["arguments"] == expected | {"x-mesage-ttl": 5000}


def test_the_map_marks_trouble_and_names_fit_their_boxes(cluster, tab):
    topic = "mapped-" + "W" * 15
    cluster.run("topic", "put", topic, "--partitions", 1)
    send(cluster, topic, {"value": "x", "timestamp": int(time.time() - 600) * 1000})
    for group, to in (("mapped-stuck", "earliest"), ("mapped-well", "latest")):
        cluster.run("group", "seek", group, "--topic", topic, "--to", to, "--create", "--execute")
    tab.go("map", q="mapped")
    stuck, well = (tab.page.locator(".node").filter(has_text=name) for name in ("mapped-stuck", "mapped-well"))
    expect(stuck.locator(".trouble")).to_have_text("has no members")
    expect(well.locator(".trouble")).to_have_text("")
    assert len({node.locator("rect").evaluate("box => getComputedStyle(box).stroke") for node in (stuck, well)}) == 2
    labels = tab.page.eval_on_selector_all(".node .label", "all => all.map(one => [one.textContent, one.getBBox().x + one.getBBox().width])")
    assert max(end for _, end in labels) <= 176 and {"mapped-stuck", "mapped-well"} < {text for text, _ in labels}
    cluster.run("group", "seek", "mapped-well", "--to", "earliest", "--execute")
    expect(well.locator(".trouble")).to_have_text("has no members")
    tab.go("group", name="mapped-stuck")
    assert "behind and has no members" in tab.text(".notice")


def test_a_card_says_who_may_read(start, browser):
    def resource(kind, name, spec):
        return {"apiVersion": "millrace.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}

    main = resource("BrokerCluster", "main", {"replicas": 1, "storage": {"size": "2Gi"}, "config": {"super.users": "User:root"}})
    ann = resource("User", "ann", {"clusterRef": {"name": "main"}, "tags": ["management"], "acls": [{"resource": "Topic", "name": "*", "operations": ["All"]}]})
    cluster = start(1, "--tls", manifests=yaml.safe_dump_all([main, ann]))
    cluster.env |= {"MILLRACE_CREDENTIALS": str(cluster.data / "users/admin")}
    cluster.run("topic", "put", "shop.orders")
    cluster.run("acl", "add", "--principal", "User:*", "--topic", "shop.", "--pattern", "prefixed", "--operation", "read")
    cluster.run("acl", "add", "--principal", "bob", "--topic", "shop.orders", "--operation", "read", "--deny")
    passwords = {user: (cluster.data / "users" / user / "password").read_text() for user in ("admin", "ann")}
    assert "Who may" not in Session(cluster).log_in("ann", passwords["ann"]).request("topic?name=shop.orders").text

    tab = Tab(browser, f"{origin(cluster)}/console/")
    tab.go("")
    tab.submit("Log in", user="admin", password=passwords["admin"])
    tab.go("topic", name="shop.orders")
    assert {
        "User:* allowed allow Read on the prefix shop.",
        "User:ann allowed allow All on *; allow User:* Read on the prefix shop.",
        "User:bob denied deny Read on shop.orders; allow User:* Read on the prefix shop.",
        "User:root allowed super user",
    } <= set(tab.rows())
    tab.click("Write")
    assert [row.split()[0] for row in tab.rows() if row.startswith("User:")] == ["User:admin", "User:ann", "User:root"]
    assert tab.faults == []
    tab.page.close()
