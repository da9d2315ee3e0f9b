"""The pages of links, and a link on the map. Local mode creates the link from a manifest."""

import re

import pytest
import yaml
from playwright.sync_api import expect
from test_backups import broker_cluster, inspect


@pytest.fixture(scope="module")
def source(start):
    source = start(1)
    source.run("topic", "put", "orders")
    source.run("topic", "produce", "orders", stdin="a\nb\nc\n")
    return source


@pytest.fixture(scope="module")
def cluster(start, source):
    spec = {"clusterRef": {"name": "main"}, "kafka": {"bootstrap": [source.kafka], "topics": {"include": ["*"]}}}
    link = {"apiVersion": "millrace.dev/v1", "kind": "Link", "metadata": {"name": "old"}, "spec": spec}
    return start(1, manifests=broker_cluster(links={"allow": ["127.0.0.1", "localhost"]}) + "---\n" + yaml.safe_dump(link))


def test_a_link_shows_its_lag_and_its_trouble(source, cluster, tab):
    tab.go("links")
    expect(tab.page.locator("tbody tr")).to_have_text(re.compile(r"old.*following\s*[\d.]+ s", re.DOTALL))
    inspect(tab, "links")
    tab.click("old")
    expect(tab.tile("Copied")).to_have_text("3")
    assert tab.rows()[0].startswith("orders following")

    tab.go("map")
    expect(tab.page.locator(".node.link .detail")).to_have_text(re.compile(r"lag [\d.]+ s"))
    expect(tab.page.locator(".edge.link")).to_have_count(1)
    inspect(tab, "map-with-link")

    cluster.run("topic", "put", "audit")
    source.run("topic", "put", "audit")
    tab.go("link", name="old")
    expect(tab.page.locator("main")).to_contain_text("Conflict")
    inspect(tab, "link")

    source.stop()
    tab.go("map")
    expect(tab.page.locator(".node.link.bad .trouble")).to_have_text("unreachable")
    tab.go("")
    expect(tab.page.locator("main")).to_contain_text("The link old has the state unreachable.")
