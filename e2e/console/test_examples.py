"""Three brokers with the flights and the orders running. The last two tests stop the consumer and kill a broker."""

import json
import os
import re
import signal
import subprocess
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest
import scene
import yaml
from clients import ROOT, Session, origin
from lib.wait import DEADLINE_S, until
from playwright.sync_api import expect

EXAMPLES = ROOT / "e2e/examples"
SCREENSHOTS = os.environ.get("SCREENSHOTS")
AXE = (Path(os.environ["NODE_PACKAGES"]) / "node_modules/axe-core/axe.min.js").read_text()
SAMPLE = {"overview", "map", "group", "queues", "messages-topic", "schema", "route"}
STARTS = [
    "",
    "search?q=flight",
    "topic?name=flights",
    "group?name=flight-book",
    "queue?name=mail",
    "exchange?name=shop",
    "messages?kind=topic&name=flights",
    "message?kind=queue&name=shop.failed&offset=0",
    "letters?kind=queue&name=shop.failed",
    "group-reset?name=flight-book&to=shift&at=-50",
    "route?name=shop&key=order.shipped",
    "schema?name=orders-value",
    "contract?name=orders",
    "user?name=shop",
    "policy?name=bounded",
]


@pytest.fixture(scope="module")
def cluster(start):
    orders = (EXAMPLES / "orders/manifests.yaml").read_text().replace("name: shop", "name: flights")
    cluster = start(3, manifests=(EXAMPLES / "flights/manifests.yaml").read_text() + "---\n" + orders)
    env = os.environ | {"KAFKA": cluster.kafka, "AMQP": cluster.amqp, "PYTHONPATH": str(EXAMPLES / "flights")}
    for words in (["traffic.py"], [EXAMPLES / "flights/consume.py", os.devnull], [EXAMPLES / "orders/main.py"]):
        cluster.spawned.append(subprocess.Popen([os.environ["EXAMPLES_PYTHON"], "-B", *words], env=env))
    _, cluster.consumer, orders = cluster.spawned
    cluster.open_channel = scene.fill(cluster)
    assert orders.wait(DEADLINE_S) == 0
    session = Session(cluster).log_in()
    until("the dead flights", lambda: "flights.dlq" in session.request("").text and "flight-book" in session.request("groups").text)
    return cluster


def test_the_overview_tells_each_trouble(tab):
    tab.go("")
    for sentence in ("topic flights.dlq holds", "queue shop.failed holds 5 dead letters", "queue billing has 1 parked message", "payout@1 has 1 uncertain effect"):
        expect(tab.page.locator("#notices")).to_contain_text(sentence)


def test_the_map_joins_both_protocols(tab):
    tab.go("map", view="table")
    for edge in (
        "topic flights read by group flight-book",
        "group flight-book dead letters topic flights.dlq",
        "exchange flights.events binding queue flights.cancelled",
        "topic orders feed queue projection",
        "queue mail dead letters queue shop.failed",
    ):
        assert any(row.startswith(edge) for row in tab.rows()), edge
    tab.go("map", kind="queue", name="shop.failed")
    assert sorted(tab.page.locator(".node .label").all_text_contents()) == ["billing", "mail", "shop", "shop.failed"]


def test_every_page_is_accessible_and_fits_a_narrow_window(cluster, tab):
    is_whole, faults = SCREENSHOTS or os.environ.get("EVERYTHING"), []
    if SCREENSHOTS:
        until("a minute of history", lambda: sum(point is not None for point in cluster.json("history", "cluster")["series"]["produce_rate"]) > 6)

    def visit(name):
        if name not in SAMPLE and not is_whole:
            return
        tab.page.evaluate(AXE)
        for look, theme, width in (("dark", "dark", 1360), ("narrow", "light", 390), ("light", "light", 1360)):
            tab.page.emulate_media(color_scheme=theme)
            tab.page.set_viewport_size({"width": width, "height": 860})
            expect(tab.page.locator("html")).to_have_attribute("data-theme", theme)
            if tab.page.evaluate("document.documentElement.scrollWidth") > width:
                faults.append(f"{name} is wider than {width} pixels")
            if look == "light" or (look == "dark" and is_whole):
                found = tab.page.evaluate("axe.run({resultTypes: ['violations'], preload: false}).then(result => result.violations)")
                faults.extend(f"{name} {look}: {one['id']} {one['nodes'][0]['html'][:200]}" for one in found if one["impact"] in ("serious", "critical"))
            if SCREENSHOTS:
                tab.page.screenshot(path=f"{SCREENSHOTS}/{look}/{name}.png", full_page=True, caret="initial")

    def variant(url):
        return parse_qs(urlsplit(url).query).get("kind", [""])[0] if re.search(r"/(messages?|letters|replay)\?", url) else ""

    scene.crawl(tab, STARTS, visit, variant)
    assert not faults, "\n".join(faults)


def test_an_update_keeps_focus_and_input_and_the_slash_searches(tab):
    tab.go("topics")
    tab.page.locator("#field-q").fill("half a wo")
    row = tab.page.locator("tbody tr").filter(has=tab.page.get_by_role("link", name="flights", exact=True))
    row.get_by_role("link").focus()
    expect(row).not_to_have_text(row.text_content())
    expect(row.get_by_role("link")).to_be_focused()
    expect(tab.page.locator("#field-q")).to_have_value("half a wo")
    with tab.page.expect_navigation():
        tab.page.keyboard.type("/cancelled\n")
    assert [row.split()[0] for row in tab.rows()] == ["flights.cancelled"]


def test_the_tail_follows_a_topic(tab):
    tab.go("messages", kind="topic", name="flights", partition=0)
    tab.click("Tail")
    newest = tab.page.locator("tbody a").first
    expect(newest).not_to_have_text(newest.text_content())


def test_an_edit_of_an_owned_object_gives_yaml_and_changes_nothing(cluster, tab, tmp_path):
    before = cluster.run("export").stdout
    tab.go("topic", name="flights")
    assert "owned by Topic flights" in tab.text("#heading")
    assert "retention.ms 604800000 (7 d) manifest" in tab.rows()
    tab.click("Edit")
    tab.submit("Show the YAML", partitions="24", configs="min.insync.replicas=2\nretention.ms=3600000")
    assert "partitions: 12" in tab.text("del") and "partitions: 24" in tab.text("ins")
    manifests = [tab.text("pre")]
    for page, name, fields in (
        ("queue-edit", "flights.cancelled", {"arguments": "x-delivery-limit=3"}),
        ("bind", "flights.events", {"destination": "flights.cancelled", "key": "diverted.*"}),
        ("group-pause", "flight-book", {}),
    ):
        tab.go(page, name=name)
        tab.submit("Show the YAML", **fields)
        manifests.append(tab.text("pre"))
    topic, queue, exchange, group = (yaml.safe_load(text)["spec"] for text in manifests)
    assert (topic["partitions"], topic["retention"], queue["deliveryLimit"], group["paused"]) == (24, {"time": "1h"}, 3, True)
    assert [binding["routingKey"] for binding in exchange["bindings"]] == ["cancelled.*", "diverted.*"]
    (tmp_path / "edited.yaml").write_text("\n---\n".join(manifests))
    cluster.run("check", "-f", tmp_path / "edited.yaml")

    session = Session(cluster).log_in()
    for kind, name in (("topic", "flights"), ("topic", "flight-book.inbox"), ("queue", "projection"), ("exchange", "flights.events"), ("group", "flight-book")):
        assert session.request(f"delete?kind={kind}&name={name}", {"confirm": name}).status == 409
    binding = {"vhost": "/", "source": "flights.events", "destination": "mail", "destination_type": "queue", "routing_key": "#"}
    assert "Exchange flights.events owns it" in session.request("definitions", {"definitions": json.dumps({"bindings": [binding]})}).text
    assert cluster.run("export").stdout == before


def test_schemas_are_compared_and_a_receipt_is_found(cluster, tab):
    tab.go("schema", name="orders-value")
    assert "paymentReference" in tab.text("del") and "currency" in tab.text("ins")
    tab.click("Try a new version")
    tab.submit("Check")
    assert "The schema is compatible." in tab.text()
    tab.submit("Check", schema='{"type": "string"}')
    assert tab.error("schema").startswith("Not compatible")
    tab.go("ledger", name="payout@1")
    tab.click("Resolve")
    tab.submit("Resolve", happened="yes")
    tab.submit("Find", source="shop", id="evt-7")
    assert "effect-recorded" in tab.text("dl")
    tab.submit("Find", id="evt-8")
    assert "has no receipt" in tab.error("id")


def test_a_dead_flight_is_replayed_to_its_group(cluster, tab):
    tab.go("letters", kind="topic", name="flights.dlq")
    tab.submit("Filter", error="air_time")
    tab.click("Dry run of a replay")
    tab.page.locator("#field-first").fill("2")
    expect(tab.page.locator("main form[method=post] button")).to_be_disabled()
    tab.submit("Count again")
    assert tab.rows() == ["move topic flight-book.inbox 2"]
    tab.submit("Replay 2 letters")
    expect(tab.page.locator("#heading .badge")).to_have_text("done")
    assert len(cluster.json_lines("topic", "consume", "flight-book.inbox")) == 2


def seconds(shown):
    return sum(float(number) * {"s": 1, "min": 60}[unit] for number, unit in re.findall(r"([\d.]+) (s|min)", shown.text_content()))


def test_lag_rises_on_the_map_and_on_the_chart_when_the_consumer_stops(cluster, tab):
    tab.go("map")
    node = tab.page.locator(".node.group").filter(has_text="flight-book")
    place = node.get_attribute("transform")
    before = seconds(node.locator(".detail"))
    cluster.consumer.terminate()
    until("more lag on the map", lambda: seconds(node.locator(".detail")) > before + 3)
    assert node.get_attribute("transform") == place
    node.click()
    worst = tab.page.locator(".u-series").filter(has_text="Worst").locator(".u-value")
    before = seconds(worst)
    until("more lag on the chart", lambda: seconds(worst) > before + 1)
    expect(tab.tile("Time to catch up")).to_have_text("not catching up")
    assert tab.text("figcaption") == "Objective: 5 min · Retention: 7 d"


def test_with_a_broker_killed_verdicts_turn_and_the_login_holds(cluster, tab):
    tab.go("brokers")
    verdicts = tab.page.locator(".card").filter(has_text="May it restart?").locator(".badge")
    expect(verdicts).to_have_text(["yes", "yes", "yes"])
    cluster.open_channel.queue_declare("on-broker-0", durable=True)
    # Local mode would start the broker again.
    cluster.server.send_signal(signal.SIGSTOP)
    try:
        os.kill(cluster.pid(0), signal.SIGKILL)
        expect(tab.page.locator("#stale")).to_contain_text("Broker 0, which served this page, does not answer")
        tab.page.goto("about:blank")
        tab.base = f"{origin(cluster, 1)}/console/"
        tab.go("brokers")
        expect(verdicts).to_have_text(["down", "not now", "not now"])
        expect(tab.page.locator("main")).to_contain_text("would fall below 2 in sync")
        if SCREENSHOTS:
            tab.page.screenshot(path=f"{SCREENSHOTS}/light/brokers-one-down.png", full_page=True, caret="initial")
        tab.go("queues", q="on-broker-0")
        assert "Broker 0 does not answer" in tab.text("#alerts")
        assert tab.rows() == ["on-broker-0 classic – – – – – –"]
        os.kill(cluster.pid(2), signal.SIGKILL)
        tab.go("")
        expect(tab.page.locator("#notices")).to_contain_text("reaches no metadata quorum")
        health = cluster.run("cluster", "health", "--admin", f"localhost:{9645 + cluster.offset}", "-o", "json", check=False)
        assert (health.returncode, json.loads(health.stdout)["brokers_down"]["first"]) == (1, [0, 2])
    finally:
        cluster.server.send_signal(signal.SIGCONT)
