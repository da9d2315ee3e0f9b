"""The pages of retained messages and of MQTT sessions."""

import pytest
from clients import Session
from lib.wait import until
from lib.wire.mqtt import Client
from test_backups import inspect

MARKUP = "\"'><img id=injected src=x>"


@pytest.fixture(scope="module")
def cluster(start):
    return start(1, has_plugins=True)


def connect(cluster, client_id, **options):
    client = Client(cluster.local.brokers[0].ports["MQTT"])
    assert client.connect(client_id, "guest", "guest", **options) == 0
    return client


def test_a_retained_message_is_found_read_and_deleted(cluster, tab):
    publisher, topic = connect(cluster, "publisher"), f"devices/{MARKUP}/state"
    publisher.publish(topic, f"on{MARKUP}\x1b".encode(), retain=True, user=[("unit", MARKUP)])
    publisher.publish("devices/d2/image", b"\xff\x00", retain=True)
    publisher.disconnect()
    tab.go("messages", kind="topic", name="__millrace_mqtt_retained")
    tab.click("Retained messages")
    assert tab.rows() == [f"{topic} 29 B 1 never", "devices/d2/image 2 B 1 never"]
    inspect(tab, "retained")
    tab.click("devices/d2/image")
    assert "ff 00" in tab.text("pre")

    tab.go("retained")
    tab.submit("Filter", filter="devices/#/state")
    assert "last level" in tab.error("filter")
    tab.submit("Filter", filter="devices/+/state")
    tab.click(topic)
    assert (tab.text("pre"), tab.rows()) == (f"on{MARKUP}\\u001b", [f"unit {MARKUP}"])
    inspect(tab, "retained-message")
    download = tab.page.get_by_role("link", name="Download the payload").get_attribute("href")
    assert Session(cluster).log_in().request(download).html == f"on{MARKUP}\x1b"
    tab.click("Delete")
    inspect(tab, "retained-delete")
    tab.submit("Delete the retained message", confirm="devices")
    assert "does not match" in tab.error("confirm")
    tab.submit("Delete the retained message", confirm=topic)
    assert tab.rows() == ["devices/d2/image 2 B 1 never"]


def test_a_session_is_found_read_and_deleted(cluster, tab):
    client_id = f"d{MARKUP}"
    device = connect(cluster, client_id, session_expiry=300).subscribe(f"jobs/{MARKUP}")
    device.publish(f"jobs/{MARKUP}")
    row = f"{client_id} guest to broker 0 5 min after its connection 1 1"
    until("the waiting message", lambda: tab.go("mqtt-sessions", prefix="d") and tab.rows() == [row])
    inspect(tab, "mqtt-sessions")
    tab.click(client_id)
    assert tab.rows() == [f"jobs/{MARKUP} 1 active"]
    inspect(tab, "mqtt-session")
    tab.click("Delete")
    inspect(tab, "mqtt-session-delete")
    tab.submit("Delete the session", confirm=client_id)
    assert device.ending() == 0x8E
    assert "Deleted." in tab.text("body") and client_id not in tab.text()


def test_a_list_has_only_the_rows_that_the_user_may_read_and_goes_on(cluster, tab):
    publisher = connect(cluster, "hidden", session_expiry=300)
    for number in range(1100):
        publisher.publish(f"many/hidden/{number}", qos=0, retain=True)
    for number in range(101):
        publisher.publish(f"many/own/{number:03}", qos=number // 100, retain=True)
    connect(cluster, "own", session_expiry=300).disconnect()
    rights = {"configure": "", "write": "", "read": r"^(amq\.topic|mqtt-subscription-ownqos1)$"}
    keys = [{"vhost": "/", "exchange": "amq.topic", "write": "", "read": r"^many\.own\."}]
    cluster.http("PUT", "v1/users/ann", {"password": "secret", "grants": {"tags": ["management"], "permissions": {"/": rights}, "topic_permissions": keys}})
    ann = Session(cluster).log_in("ann", "secret")
    first, second, sessions = (ann.request(path).text for path in ("retained", "retained?cursor=many/own/099", "mqtt-sessions"))
    assert ["many/own/099" in first, "many/own/100" in first, "cursor=many%2Fown%2F099" in first] == [True, False, True]
    assert "many/own/100" in second and "name=own" in sessions
    assert "many/hidden" not in first + second and "name=hidden" not in sessions

    tab.go("retained", filter="many/own/+")
    tab.click("Next")
    assert [row.split()[0] for row in tab.rows()] == ["many/own/100"]
