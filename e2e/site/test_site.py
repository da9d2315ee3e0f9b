"""The built site: its pages and links, and its navigation and search in Chromium."""

import functools
import http.server
import os
import re
import shutil
import subprocess
import threading
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

import pytest
from contents import INDEX, RUNBOOKS, entries
from pages import ROOT
from playwright.sync_api import expect, sync_playwright

BUILD = Path(__file__).with_name("build")
DEADLINE_MS = 120_000
expect.set_options(timeout=DEADLINE_MS)


class Document(HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.ids, self.targets = set(), []
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag, attributes):
        for name, value in attributes:
            if name == "id":
                self.ids.add(value)
            elif name in ("href", "src") and tag != "base":
                self.targets.append(value)


def built(path):
    return re.sub(r"README\.html$", "index.html", str(path.relative_to(INDEX.parent).with_suffix(".html")))


def dead_links(site):
    documents = {path: Document(path) for path in site.rglob("*.html")}
    for path, document in documents.items():
        for target in document.targets:
            url = urlsplit(target)
            file = (path.parent / unquote(url.path)).resolve() if url.path else path
            if url.scheme or url.netloc:
                continue
            if not file.is_relative_to(site) or not file.is_file():
                yield f"{path.relative_to(site)}: {target}: no such file"
            elif url.fragment and file in documents and unquote(url.fragment) not in documents[file].ids:
                yield f"{path.relative_to(site)}: {target}: no such anchor"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("host").resolve() / "manual"
    subprocess.run([BUILD, folder], check=True)
    return folder


@pytest.fixture(scope="module")
def address(site):
    """The site is served below a path, as on a project's web pages."""
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=site.parent)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/{site.name}"
        server.shutdown()


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        flags = ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync"]
        yield playwright.chromium.launch(executable_path=shutil.which("chromium") or "chromium", args=flags)


@pytest.fixture
def page(browser, address):
    page, faults = browser.new_page(viewport={"width": 1400, "height": 1000}), []
    page.set_default_timeout(DEADLINE_MS)
    page.on("pageerror", lambda error: faults.append(str(error)))
    page.on("response", lambda response: response.ok or response.status == 304 or faults.append(f"{response.status} {response.url}"))
    page.on("request", lambda request: request.url.startswith(address) or faults.append(f"{request.url} is outside the site"))
    yield page
    page.close()
    assert faults == []


def test_every_page_is_there_with_its_title(site):
    for path in INDEX.parent.rglob("*.md"):
        assert "<h1 id=" in (site / built(path)).read_text(encoding="utf-8"), path


def test_every_link_anchor_and_image_resolves(site):
    assert "\n".join(dead_links(site)) == ""


def test_the_check_finds_dead_links(tmp_path):
    (tmp_path / "a.html").write_text('<h1 id="b"></h1><a href="#b"></a><a href="#c"></a><a href="README.html"></a><img src="d.png">')
    assert [problem.split(": ")[1] for problem in dead_links(tmp_path.resolve())] == ["#c", "README.html", "d.png"]


def test_a_folder_with_other_files_is_refused(tmp_path):
    (tmp_path / "notes.txt").write_text("mine")
    result = subprocess.run([BUILD, tmp_path], capture_output=True, text=True, check=False)
    assert result.returncode == 1 and "has other files" in result.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["notes.txt"]


def test_the_navigation_has_the_order_of_the_indexes(site):
    expected = [INDEX]
    for entry in entries(INDEX):
        expected += [entry.path, *(runbook.path for runbook in entries(RUNBOOKS) if entry.path == RUNBOOKS)]
    shown = [target for target in Document(site / "toc.html").targets if target.endswith(".html") and not target.startswith("repository/")]
    assert shown == [built(path) for path in expected if path.is_relative_to(INDEX.parent)]


def test_the_sidebar_leads_to_a_runbook(page, address):
    page.goto(f"{address}/index.html")
    page.locator("#mdbook-sidebar").get_by_role("link", name="Runbooks").click()
    expect(page).to_have_url(f"{address}/runbooks/index.html")
    first = entries(RUNBOOKS)[0]
    page.locator("main").get_by_role("link", name=first.title).click()
    expect(page.locator("#mdbook-sidebar a.active")).to_have_text(first.title)


def test_a_link_to_a_source_file_shows_it(page, address):
    page.goto(f"{address}/reference/admin-api.html")
    page.get_by_role("link", name="TopicSpec").first.click()
    expect(page.locator("pre")).to_have_text((ROOT / page.locator("h1").inner_text()).read_text(encoding="utf-8"))
    expect(page.locator("pre")).to_contain_text("pub struct TopicSpec")


@pytest.mark.parametrize(("query", "expected"), [
    ("delayed delivery", "delayed-delivery.html"),
    ("MillraceDiskFilling", "runbooks/disk-filling.html"),
    ("TooFewVoters", "reference/conditions.html"),
])
def test_a_search_finds_the_page(page, address, query, expected):
    page.goto(f"{address}/reference/metrics.html")
    page.locator("#mdbook-search-toggle").click()
    page.locator("#mdbook-searchbar").press_sequentially(query)
    expect(page.locator("#mdbook-searchresults-header")).to_contain_text(f"for '{query}'")
    page.locator("#mdbook-searchresults li:nth-child(-n+5)").locator(f'a[href^="../{expected}"]').first.click()
    expect(page).to_have_url(re.compile(re.escape(f"{address}/{expected}")))


@pytest.mark.parametrize("name", ["index", "concepts", "reference/admin-api", "reference/conditions"])
def test_a_page_loads_with_its_images(page, address, name):
    page.goto(f"{address}/{name}.html")
    assert page.evaluate("[...document.images].filter(image => !image.naturalWidth).map(image => image.src)") == []
    if folder := os.environ.get("SCREENSHOTS"):
        page.screenshot(path=Path(folder, f"{Path(name).name}.png"))
