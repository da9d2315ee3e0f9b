"""The backup's pages, on clusters that back up into a folder."""

import os
import re
from pathlib import Path

import pika
import pytest
import yaml
from clients import Session, Tab, origin
from lib.wait import until
from playwright.sync_api import expect

SCREENSHOTS = os.environ.get("SCREENSHOTS")
AXE = (Path(os.environ["NODE_PACKAGES"]) / "node_modules/axe-core/axe.min.js").read_text()
MARKUP = "<img id=injected src=x>"


def broker_cluster(store=None, config=None, **spec):
    """On a busy machine a short hold would void most attempts."""
    config = {"millrace.backup.hold.ms": 250, "log.retention.check.interval.ms": 250} | (config or {})
    backup = {"objectStore": {"url": f"file://{store}"}, "backup": {"interval": "250ms"}} if store else {}
    spec = {"replicas": 1, "storage": {"size": "2Gi"}, "config": config} | backup | spec
    return yaml.safe_dump({"apiVersion": "millrace.dev/v1", "kind": "BrokerCluster", "metadata": {"name": "main"}, "spec": spec})


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """A link, so that a test can exchange the store in one step."""
    link = tmp_path_factory.mktemp("store") / "link"
    link.with_name("folder").mkdir()
    link.symlink_to("folder")
    return link


@pytest.fixture(scope="module")
def cluster(start, store):
    return start(1, manifests=broker_cluster(store))


def await_point(cluster):
    """A whole point that has everything before the call. The first one may have been cut before it."""

    def later_than(time_ms):
        return until("a point", lambda: (at := cluster.http("GET", "v1/backup")["newest_whole"]) and at["time_ms"] > time_ms and at["time_ms"])

    later_than(later_than(cluster.http("GET", "v1/backup")["now_ms"]))


def inspect(tab, name):
    """The checks that the other pages get in a crawl."""
    assert tab.page.locator("#injected").count() == 0
    tab.page.evaluate(AXE)
    found = tab.page.evaluate("axe.run({resultTypes: ['violations'], preload: false}).then(result => result.violations)")
    assert [one["id"] for one in found if one["impact"] in ("serious", "critical")] == [], name
    if SCREENSHOTS:
        tab.page.screenshot(path=f"{SCREENSHOTS}/light/{name}.png", full_page=True)


def await_done(tab):
    expect(tab.page.locator("main .badge").first).to_have_text("done")


def test_a_named_backup_brings_a_deleted_topic_back(cluster, store, tab):
    cluster.run("topic", "put", "orders", "--config", "retention.ms=86400000")
    cluster.run("topic", "produce", "orders", stdin="first\n")
    await_point(cluster)
    tab.go("backups")
    assert f"file://{store}" in tab.text()
    for label in ("Newest point", "Oldest point"):
        expect(tab.tile(label)).to_contain_text("ago")
    tab.click("Name a backup")
    tab.submit("Name the next point", backup="before", keep="long")
    assert "such as 90d" in tab.error("keep")
    tab.submit("Name the next point", backup="a b", keep="90d")
    assert "letters, digits" in tab.error("backup")
    inspect(tab, "backup-new")
    tab.submit("Name the next point", backup="before")
    row = tab.page.locator("tbody tr").filter(has_text="before")
    expect(row).to_contain_text("ready")
    assert cluster.http("GET", "v1/backups/before")["keep_ms"] == 90 * 86_400_000
    assert "has this name" in Session(cluster).log_in().request("backup-new", {"backup": "before"}).text
    cluster.run("topic", "delete", "orders", "--yes")
    await_point(cluster)

    tab.go("restore", kind="topic", name="orders", **{"as": "again"})
    assert "has no topic 'orders'" in tab.text()
    tab.submit("Dry run", time="1h", backup="before")
    assert "not both" in tab.error("time")
    tab.submit("Dry run", time="")
    assert "retention.ms" in tab.text("dl") and cluster.http("GET", "v1/restores") == []
    inspect(tab, "restore")
    assert cluster.run(*tab.text("#command code").split()[1:], "--dry-run")
    tab.submit("Start the restore")
    await_done(tab)
    inspect(tab, "restore-job")
    assert "first" in cluster.run("topic", "consume", "again", "--from", "first", "-n", 1).stdout
    log = (cluster.data / "broker-0.log").read_text().splitlines()
    assert len([line for line in log if "guest" in line and "/v1/restores/" in line]) == 1, "only the start is a change"

    tab.go("backups")
    assert any("topic orders again" in row and row.endswith("done 100 %") for row in tab.rows())
    inspect(tab, "backups")
    tab.click("Delete")
    inspect(tab, "backup-delete")
    tab.submit("Delete the backup", confirm="before")
    assert cluster.http("GET", "v1/backup")["backups"] == []


def test_a_queue_comes_back_as_of_its_dry_run_and_once(cluster, tab):
    channel = cluster.channel()
    channel.queue_declare(MARKUP, durable=True)
    channel.confirm_delivery()
    channel.basic_publish("", MARKUP, "early", pika.BasicProperties(delivery_mode=2))
    await_point(cluster)
    tab.go("restore")
    tab.submit("Dry run", kind="queue", name=MARKUP, **{"as": MARKUP})
    assert "overwrites nothing; choose another name" in tab.text()
    tab.submit("Dry run", **{"as": f"new{MARKUP}"})
    address, sent = tab.page.url.removeprefix(tab.base), {name: tab.page.locator(f"[name={name}]").input_value() for name in ("id", "planned")}
    channel.basic_publish("", MARKUP, "late", pika.BasicProperties(delivery_mode=2))
    await_point(cluster)
    tab.submit("Start the restore")
    await_done(tab)
    assert f"new{MARKUP}" in tab.text() and tab.page.locator("#injected").count() == 0
    assert Session(cluster).log_in().request(address, sent).status == 303
    assert [channel.basic_get(f"new{MARKUP}", auto_ack=True)[2] for _ in range(2)] == [b"early", None]


def test_a_restore_needs_the_right_to_read_and_its_names_stay_hidden(cluster):
    cluster.run("queue", "put", "secret")
    for user, tag in (("watcher", "monitoring"), ("chief", "administrator")):
        cluster.run("amqpctl", "add_user", user, "pw")
        cluster.run("amqpctl", "set_user_tags", user, tag)
    cluster.run("amqpctl", "set_permissions", "chief", ".*", ".*", "^copy$")
    await_point(cluster)
    guest, watcher, chief = Session(cluster).log_in(), Session(cluster).log_in("watcher", "pw"), Session(cluster).log_in("chief", "pw")
    address = "restore?kind=queue&name=secret&as=copy"
    for answer in (chief.request(address), chief.request(address, {"id": "hidden"})):
        assert answer.status == 403 and "read the queue 'secret'" in answer.text
    assert guest.request(address, {"id": "hidden"}).status == 303
    assert ["secret" in one.request("backups").text for one in (guest, watcher)] == [True, False]
    assert [one.request("restore-job?id=hidden").status for one in (guest, watcher)] == [200, 404]
    assert "backup-new" not in watcher.request("backups").text


def test_a_tiered_topic_shows_its_part_in_the_store(cluster, tab):
    configs = ("remote.storage.enable=true", "local.retention.ms=1", "segment.bytes=1048576")
    cluster.run("topic", "put", "history", "--partitions", 1, *(f"--config={config}" for config in configs))
    cluster.run("topic", "produce", "history", stdin=("x" * 9999 + "\n") * 300)
    tab.go("topic", name="history")
    expect(tab.tile("Tiered")).to_contain_text("MiB")
    assert "tiered" in tab.text(".badge") and "Tiered up to" in tab.page.locator("th").all_text_contents()
    inspect(tab, "topic-tiered")
    tab.go("backups")
    expect(tab.tile("Tiered")).to_contain_text("MiB")


def test_a_restored_cluster_is_held_until_its_form_is_sent(cluster, store, start, browser):
    cluster.run("topic", "put", "kept")
    await_point(cluster)
    restored = start(1, manifests=broker_cluster(restore={"from": {"url": f"file://{store}"}}))
    tab = Tab(browser, f"{origin(restored)}/console/")
    tab.go("")
    tab.submit("Log in", user="guest", password="guest")
    assert "restored and held" in tab.text("#notices")
    tab.go("backups")
    assert "has no object store" in tab.text() and cluster.http("GET", "v1/backup")["timeline"] in tab.text("dl")
    inspect(tab, "backups-held")
    tab.click("Finish the restore")
    tab.submit("Finish the restore", confirm="no")
    assert restored.http("GET", "v1/restore")["phase"] == "held"
    inspect(tab, "restore-finish")
    tab.submit("Finish the restore", confirm="finish")
    assert (restored.http("GET", "v1/restore")["phase"], tab.faults) == ("finished", [])
    assert "held" not in tab.text()
    tab.page.close()
    restored.stop()


def test_a_read_only_console_has_only_the_dry_run(start, tmp_path):
    cluster = start(1, manifests=broker_cluster(tmp_path, {"millrace.console": "read-only"}))
    cluster.run("topic", "put", "kept")
    await_point(cluster)
    session, address = Session(cluster).log_in(), "restore?kind=topic&name=kept&as=copy"
    assert "backup-new" not in session.request("backups").text
    assert re.findall("Size in the store|Start the restore", session.request(address).text) == ["Size in the store"]
    for path in (address, "backup-new", "restore-finish"):
        answer = session.request(path, {"id": "job", "backup": "new", "confirm": "finish"})
        assert answer.status == 403 and "millrace.console is read-only" in answer.text, path
    assert (cluster.http("GET", "v1/restores"), cluster.http("GET", "v1/backup")["backups"]) == ([], [])
    cluster.stop()


def test_a_store_that_fails_is_told_on_the_overview(cluster, store, tab):
    store.with_name("file").write_text("a file in place of the folder")
    store.with_name("next").symlink_to("file")
    store.with_name("next").replace(store)
    tab.go("")
    expect(tab.page.locator("#notices")).to_contain_text("The backup is failing")
    tab.click("Backups")
    assert cluster.http("GET", "v1/backup")["problem"][1:40] in tab.text("#notices")
    inspect(tab, "backups-failing")
    store.with_name("next").symlink_to("folder")
    store.with_name("next").replace(store)
    expect(tab.page.locator("main .badge").first).to_have_text("current")
    assert "failing" not in tab.text()
