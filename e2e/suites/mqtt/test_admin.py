"""Retained messages and sessions in the admin API and on the command line."""

import base64
import json
from urllib.parse import quote, urlencode

import pytest
from lib.api import Refused
from lib.cluster import LISTENERS, Standalone
from lib.targets import fresh
from lib.wait import START_DEADLINE_S, eventually, until
from lib.wire.mqtt import Client
from lib.wire.packets import Will

pytestmark = pytest.mark.only("millrace")
SESSION_TAKEN_OVER = 0x8E


def call(broker, vhost, method, noun, name=None, **query):
    path = f"vhosts/{quote(vhost, safe='')}/mqtt/{noun}" + ("" if name is None else "/" + quote(name, safe=""))
    return broker.admin(method, f"{path}?{urlencode(query)}")


@pytest.fixture
def vhost(target):
    with target.new_vhost() as name:
        yield name


@pytest.fixture
def admin(target, vhost):
    return lambda *words, broker=0, **query: call(target.cluster.brokers[broker], vhost, *words, **query)


@pytest.fixture
def command(target, vhost):
    return lambda *words: target.millrace("mqtt", "--vhost", vhost, *words, broker=1)


@pytest.fixture
def device(connect, vhost):
    return lambda *client_id, **options: connect(*client_id, user=f"{vhost}:guest", **options)


def topics(page):
    return [message["topic"] for message in page["messages"]]


def test_every_broker_lists_retained_messages_by_filter_and_in_pages(admin, command, connect, device):
    publisher, every = device(), ["$own", "a", "a/1/state", "a/2/state", "a/2/x", "b.c d"]
    for topic in every:
        publisher.publish(topic, b"12345", qos=2, retain=True)
    connect().publish("a/of-another-vhost", retain=True)
    for broker in range(3):
        eventually(lambda: topics(admin("GET", "retained", broker=broker)) == every)  # noqa: B023
    assert admin("GET", "retained", filter="a") == {"messages": [{"topic": "a", "bytes": 5, "qos": 2, "expires_at_ms": None}], "next": None}
    assert topics(admin("GET", "retained", filter="+/+/state")) == ["a/1/state", "a/2/state"]
    assert topics(admin("GET", "retained", filter="a/2/#", after="$")) == ["a/2/state", "a/2/x"]
    first = admin("GET", "retained", limit=3)
    second = admin("GET", "retained", limit=3, after=first["next"])
    assert (topics(first) + topics(second), second["next"]) == (every, None)
    assert [line.split() for line in command("retained", "list", "a/+/x").splitlines()] == [["TOPIC", "BYTES", "QOS", "EXPIRES"], ["a/2/x", "5", "2", "never"]]


def test_a_payload_is_shown_as_text_or_in_base64(admin, command, device):
    publisher, large = device(), "é" * 50_000
    publisher.publish("text", b"\x1b[2Jon", retain=True, message_expiry=3600, content_type="text/plain", user=[("unit", "C")])
    publisher.publish("binary", b"\xff\x00", retain=True)
    publisher.publish("large", large.encode(), retain=True)
    text = admin("GET", "retained", "text")
    assert (text["payload"], text["content_type"], text["user_properties"], text["cut"]) == ({"text": "\x1b[2Jon"}, "text/plain", [["unit", "C"]], False)
    assert text["expires_at_ms"]
    assert admin("GET", "retained", "binary")["payload"] == {"base64": base64.b64encode(b"\xff\x00").decode()}
    cut = admin("GET", "retained", "large", bytes_max=5)
    assert (cut["payload"], cut["bytes"], cut["cut"]) == ({"text": "éé"}, 100_000, True)
    assert json.loads(eventually(lambda: command("retained", "show", "large", "-o", "json")))["payload"] == {"text": large}
    assert command("retained", "show", "text").endswith("\n\\u001b[2Jon\n")


def test_a_deleted_retained_message_reaches_no_subscriber(admin, command, device):
    publisher = device()
    for topic in "d/1", "d/2":
        publisher.publish(topic, topic.encode(), retain=True)
    present = device().subscribe("d/#")
    present.payloads(2)
    assert "its payload of 3 bytes" in eventually(lambda: command("retained", "delete", "d/1", "--dry-run"))
    assert topics(admin("GET", "retained")) == ["d/1", "d/2"]
    command("retained", "delete", "d/1", "--yes")
    later = device(broker=2).subscribe("d/#")
    assert later.payloads(1) == [b"d/2"]
    publisher.publish("d/end", b"end")
    assert present.until(b"end") == later.until(b"end") == []
    with pytest.raises(Refused, match="no retained message for the topic 'd/1'"):
        command("retained", "delete", "d/1", "--yes")


def test_every_broker_lists_the_sessions_of_all_coordinators(admin, command, connect, device):
    every = [f"d{number:02}" for number in range(14)]
    for number, client_id in enumerate(every):
        device(client_id, broker=number)
    device("ended").disconnect()
    connect("d-of-another-vhost")
    until("the end of the clean session", lambda: not admin("GET", "sessions", prefix="e")["sessions"])
    for broker in range(3):
        listed, page = [], {"next": ""}
        while page["next"] is not None:
            page = admin("GET", "sessions", broker=broker, limit=5, after=page["next"])
            listed += page["sessions"]
        assert [(one["client_id"], one["broker"]) for one in listed] == [(client_id, number % 3) for number, client_id in enumerate(every)]
    assert listed[0] == {"client_id": "d00", "user": "guest", "broker": 0, "expiry_s": 0, "expires_at_ms": None, "subscription_count": None, "messages": 0}
    assert [line.split()[0] for line in command("session", "list", "d1", "--after", "d11").splitlines()[1:]] == ["d12", "d13"]


def test_a_subscription_is_shown_as_suspended_while_its_user_lacks_the_right(target, vhost, admin, command, connect):
    user = fresh("u")
    target.api("PUT", f"users/{user}", {"password": "guest", "tags": ""})
    target.permit(vhost, user)

    def permit_topics(read):
        target.api("PUT", f"topic-permissions/{vhost}/{user}", {"exchange": "amq.topic", "write": ".*", "read": read})

    def resume():
        return connect("d", user=f"{vhost}:{user}", clean=False, session_expiry=300)

    def suspended():
        return [one["filter"] for one in admin("GET", "sessions", "d", broker=2)["subscriptions"] if one["is_suspended"]]

    resume().subscribe("a").subscribe("b").disconnect()
    permit_topics("^a$")
    device = resume()
    assert suspended() == ["b"]
    rows = [" ".join(line.split()) for line in command("session", "show", "d").splitlines()]
    assert {"a 1 active", "b 1 suspended: its user lacks the right"} <= set(rows)
    permit_topics(".*")
    until("the end of the suspension", lambda: not suspended())
    device.disconnect()

    permit_topics("^b$")
    device = resume()
    assert suspended() == ["a"]
    device.disconnect()
    permit_topics(".*")
    until("a session that is away to show no suspension", lambda: not suspended())
    resume()
    assert suspended() == []


def test_a_deleted_session_loses_its_subscriptions_and_its_messages(target, vhost, admin, command, device):
    device("a/b", clean=False, session_expiry=300).subscribe("jobs/#").subscribe("$share/g/x", 2).disconnect()
    publisher = device()
    for _ in range(3):
        publisher.publish("jobs/1")
    until("the waiting messages", lambda: [(one["broker"], one["messages"]) for one in admin("GET", "sessions", prefix="a/")["sessions"]] == [(None, 3)])
    shown = admin("GET", "sessions", "a/b", broker=2)
    assert shown["subscriptions"] == [{"filter": "jobs/#", "qos": 1, "is_suspended": False}, {"filter": "$share/g/x", "qos": 2, "is_suspended": False}]
    assert (shown["subscription_count"], shown["expiry_s"], shown["has_will"], bool(shown["expires_at_ms"])) == (2, 300, False, True)
    eventually(lambda: "2 subscriptions and 3 waiting messages" in command("session", "delete", "a/b", "--dry-run"))
    command("session", "delete", "a/b", "--yes")
    assert "mqtt-subscription-a/bqos1" not in [queue["name"] for queue in target.cluster.brokers[1].admin("GET", f"vhosts/{vhost}/queues")]
    for words in ("show", "a/b"), ("delete", "a/b", "--yes"):
        with pytest.raises(Refused, match="no MQTT session 'a/b'"):
            command("session", *words)
    assert not device("a/b", clean=False, session_expiry=300).connack.session_present


@pytest.mark.parametrize("expiry", [0, 300])
def test_a_deletion_closes_the_connection_and_sends_the_will(admin, device, expiry):
    watcher = device().subscribe("gone")
    client = device("d", broker=1, session_expiry=expiry, will=Will("gone", properties={"will_delay": 300})).subscribe("jobs")
    assert admin("GET", "sessions", "d")["has_will"]
    admin("DELETE", "sessions", "d", broker=2)
    assert client.ending() == SESSION_TAKEN_OVER
    assert watcher.message().payload == b"gone"
    assert not device("d", clean=False, session_expiry=300).connack.session_present


@pytest.mark.parametrize(
    ("words", "query", "refusal"),
    [
        (("GET", "retained"), {"filter": "a/#/b"}, "400.*last level"),
        (("GET", "retained"), {"filter": "$share/g/a"}, "400.*shared subscription"),
        (("GET", "retained"), {"limit": 0}, "400.*1 to 1000"),
        (("GET", "sessions"), {"limit": 1001}, "400.*1 to 1000"),
        (("GET", "retained", "#"), {}, "400.*must not contain"),
        (("DELETE", "retained", "a/+"), {}, "400.*must not contain"),
        (("DELETE", "sessions", "a\0b"), {}, "400.*must not contain"),
    ],
)
def test_bad_input_is_refused(admin, words, query, refusal):
    with pytest.raises(Refused, match=refusal):
        admin(*words, **query)


def test_an_unknown_virtual_host_is_named(target):
    with pytest.raises(Refused, match="no virtual host 'none'"):
        target.millrace("mqtt", "session", "list", "--vhost", "none")


@pytest.mark.slow
def test_before_the_first_client_and_without_a_coordinator():
    settings = {"millrace.mqtt.state.topic.partitions": 1, "millrace.mqtt.state.topic.replication.factor": 1}
    with Standalone(3, settings, (*LISTENERS, "MQTT")) as cluster:
        first = cluster.brokers[0]
        assert eventually(lambda: call(first, "/", "GET", "retained")) == {"messages": [], "next": None}
        assert call(first, "/", "GET", "sessions") == {"sessions": [], "next": None}
        call(first, "/", "DELETE", "retained", "a")
        with pytest.raises(Refused, match="404.*no MQTT session"):
            call(first, "/", "DELETE", "sessions", "d")
        assert [topic for topic in first.admin("GET", "topics") if "mqtt" in topic["name"]] == []

        client = Client(first.ports["MQTT"])
        assert client.connect("d", "guest", "guest", session_expiry=3600) == 0
        client.publish("a", retain=True)
        client.disconnect()
        for noun, rows in ("retained", "messages"), ("sessions", "sessions"):
            topic = f"__millrace_mqtt_{noun}"
            leader = first.admin("GET", f"topics/{topic}")["partitions"][0]["leader"]
            other = cluster.brokers[(leader + 1) % 3]

            def refusal():
                with pytest.raises(Refused, match="503") as refused:
                    call(other, "/", "GET", noun)  # noqa: B023
                return str(refused.value)

            with cluster.killed(leader):
                until("the name of the topic", lambda: f"a leader of the topic {topic} has not answered" in refusal(), START_DEADLINE_S)  # noqa: B023
            assert len(eventually(lambda: call(other, "/", "GET", noun), START_DEADLINE_S)[rows]) == 1  # noqa: B023
