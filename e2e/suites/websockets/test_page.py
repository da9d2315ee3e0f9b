"""A page from another origin than the broker's uses the browser builds of MQTT.js and stompjs, unmodified."""

import functools
import http.server
import os
import shutil
import threading
from pathlib import Path

import pytest
from lib import targets
from lib.ports import HOST
from lib.targets import fresh
from lib.wire import mqtt as raw
from lib.wire.packets import Will
from playwright.sync_api import Error, expect, sync_playwright

expect.set_options(timeout=30_000)
# Several reads and WebSocket frames carry this one.
LARGE = "0123456789" * 30_000


@pytest.fixture(scope="module")
def target(tmp_path_factory):
    with targets.started(tmp_path_factory.mktemp(targets.NAME), brokers=1) as target:
        yield target


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder, modules = tmp_path_factory.mktemp("site"), Path(os.environ["NODE_PACKAGES"]) / "node_modules"
    shutil.copy(Path(__file__).with_name("page.html"), folder)
    shutil.copy(modules / "mqtt/dist/mqtt.min.js", folder / "mqtt.js")
    shutil.copy(modules / "@stomp/stompjs/bundles/stomp.umd.min.js", folder / "stomp.js")
    with http.server.ThreadingHTTPServer((HOST, 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=folder)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://{HOST}:{server.server_port}/page.html"
        server.shutdown()


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        flags = ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync"]
        yield playwright.chromium.launch(executable_path=shutil.which("chromium") or "chromium", args=flags).new_context()


@pytest.fixture
def page(browser, site):
    page, errors = browser.new_page(), []
    page.on("pageerror", lambda error: errors.append(error))
    page.goto(site)
    yield page
    page.close()
    assert errors == []


@pytest.fixture
def topic():
    return fresh("t")


def call(page, function, argument):
    """Playwright has no deadline for a promise."""
    deadline = "new Promise((_, reject) => setTimeout(reject, 30000, new Error('no answer')))"
    return page.evaluate(f"(argument) => Promise.race([({function})(argument), {deadline}])", argument)


def open_mqtt(page, target, filter, **options):
    options = {"username": target.mqtt_user, "password": "guest", "protocolVersion": 5, **options}
    call(page, "openMqtt", {"url": f"ws://{HOST}:{target.port('mqtt-ws')}/ws", "options": options, "filter": filter})


def open_stomp(page, target, destination, version="1.2", passcode="guest"):
    headers = {"host": target.vhost, "login": "guest", "passcode": passcode}
    return call(page, "openStomp", {"url": f"ws://{HOST}:{target.port('stomp-ws')}/ws", "version": version, "headers": headers, "destination": destination})


def send_mqtt(page, topic, text):
    call(page, "async ([topic, text]) => { await mqttClient.publishAsync(topic, text, { qos: 1 }) }", [topic, text])


def send_stomp(page, destination, text):
    call(page, "(message) => stompClient.publish(message)", {"destination": destination, "body": text})


def assert_shown(page, lines):
    expect(page.locator("li")).to_have_count(len(lines))
    assert page.locator("li").all_text_contents() == lines


@pytest.mark.parametrize("version", [4, 5])
def test_the_page_sends_and_receives_by_mqtt(page, target, topic, version):
    open_mqtt(page, target, f"{topic}/+", protocolVersion=version)
    for text in ("grüße", LARGE):
        send_mqtt(page, f"{topic}/a", text)
    assert_shown(page, [f"mqtt {topic}/a grüße", f"mqtt {topic}/a {LARGE}"])


@pytest.mark.parametrize("version", ["1.0", "1.1", "1.2"])
def test_the_page_sends_and_receives_by_stomp(page, target, topic, version):
    assert open_stomp(page, target, f"/queue/{topic}", version) == [version, f"v{version.replace('.', '')}.stomp"]
    for text in ("grüße", LARGE):
        send_stomp(page, f"/queue/{topic}", text)
    assert_shown(page, [f"stomp /queue/{topic} grüße", f"stomp /queue/{topic} {LARGE}"])


def test_mqtt_and_stomp_reach_each_other(page, target, topic):
    open_mqtt(page, target, f"{topic}/down")
    open_stomp(page, target, f"/topic/{topic}.up")
    send_mqtt(page, f"{topic}/up", "from MQTT")
    assert_shown(page, [f"stomp /topic/{topic}.up from MQTT"])
    send_stomp(page, f"/topic/{topic}.down", "from STOMP")
    assert_shown(page, [f"stomp /topic/{topic}.up from MQTT", f"mqtt {topic}/down from STOMP"])


def test_the_page_and_a_device_see_each_other_leave(page, target, topic):
    open_mqtt(page, target, f"{topic}/device", will={"topic": f"{topic}/page", "payload": "closed", "qos": 1})
    device, watcher = raw.Client(target.port("mqtt")), raw.Client(target.port("mqtt"))
    assert device.connect(fresh("c"), target.mqtt_user, "guest", will=Will(f"{topic}/device")) == 0
    assert watcher.connect(fresh("c"), target.mqtt_user, "guest") == 0
    watcher.subscribe(f"{topic}/page")
    device.drop()
    assert_shown(page, [f"mqtt {topic}/device gone"])
    page.close()
    assert watcher.message().payload == b"closed"
    watcher.disconnect()


def test_the_page_is_told_of_a_wrong_password(page, target, topic):
    with pytest.raises(Error, match="Bad User Name or Password"):
        open_mqtt(page, target, topic, password="wrong")
    with pytest.raises(Error, match="ERROR "):
        open_stomp(page, target, f"/queue/{topic}", passcode="wrong")
