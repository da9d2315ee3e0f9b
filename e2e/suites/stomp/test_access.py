"""Rights, limits of users, and the management API."""

import urllib.parse

import pytest
from lib.targets import NAME
from lib.wait import eventually

differs = pytest.mark.differs


@pytest.fixture
def user(target, name):
    target.api("PUT", f"users/{name}", {"password": "secret", "tags": ""})
    target.permit(target.vhost, name)
    yield {"login": name, "passcode": "secret"}
    if name in [user["name"] for user in target.api("GET", "users")]:
        target.api("DELETE", f"users/{name}")


@pytest.mark.parametrize(("lacks", "command", "destination", "what"), [
    ("write", "SEND", "/topic/a", "exchange 'amq.topic'"),
    ("configure", "SEND", "/queue/guarded", "queue 'guarded'"),
    ("read", "SUBSCRIBE", "/queue/guarded", "queue 'guarded'"),
    ("write", "SUBSCRIBE", "/topic/a", "queue 'stomp-subscription-"),
    ("configure", "SUBSCRIBE", "/exchange/amq.direct/a", "queue 'stomp-subscription-"),
])
def test_each_right_is_needed(target, connect, user, lacks, command, destination, what):
    target.permit(target.vhost, user["login"], **{lacks: "^$"})
    client = connect(**user)
    client.send(command, id=1, destination=destination)
    message, detail = client.error()
    assert message == "access_refused" and f"{lacks} access to {what}" in detail, detail
    client.assert_closed()


@pytest.mark.parametrize("command", ["SEND", "SUBSCRIBE"])
def test_topic_permissions_hold(target, connect, user, command):
    rule = {"exchange": "amq.topic", "read": "^{username}$", "write": "^{username}$"}
    target.api("PUT", f"topic-permissions/{target.vhost}/{user['login']}", rule)
    client = connect(**user)
    client.ask(command, id=1, destination=f"/topic/{user['login']}")
    client.send(command, id=2, destination="/topic/other")
    message, detail = client.error()
    assert message == "access_refused" and "topic 'other'" in detail


@differs("a consumer keeps its queue")
def test_a_subscriber_loses_its_connection_with_its_right(target, connect, user, queue):
    client = connect(**user)
    client.ask("SUBSCRIBE", id=1, destination=queue)
    target.permit(target.vhost, user["login"], read="^$")
    assert client.error()[0] == "access_refused"


@differs("a channel remembers its last permissions")
def test_a_commit_needs_the_right_at_its_time(target, connect, user):
    client = connect(**user)
    client.ask("SEND", destination="/topic/a")
    client.ask("BEGIN", transaction="t")
    client.send("SEND", destination="/topic/a", transaction="t")
    client.ask("BEGIN", transaction="after the send")
    target.permit(target.vhost, user["login"], write="^$")
    client.send("COMMIT", transaction="t", receipt="r")
    assert client.error()[0] == "access_refused"


@pytest.mark.own
def test_a_deleted_user_is_closed(target, connect, user):
    client = connect(**user)
    target.api("DELETE", f"users/{user['login']}")
    assert client.error() == ("connection_forced", f"CONNECTION_FORCED - user '{user['login']}' is deleted")
    client.assert_closed()


@pytest.mark.own
@pytest.mark.parametrize("limit", ["max-connections", "max-channels"])
def test_the_limits_of_a_user_hold(target, connect, dial, user, limit):
    target.api("PUT", f"user-limits/{user['login']}/{limit}", {"value": 1})
    first = connect(1, **user)
    refusal = dial().log_in(host=target.vhost, **user)
    assert refusal["message"] == "Bad CONNECT" and b"(1)" in refusal.body
    first.ask("DISCONNECT")
    connect(**user)


def test_a_connection_is_listed_and_can_be_closed(target, connect, user):
    client = connect(1, accept_version="1.1", **user)
    (listed,) = eventually(lambda: [c for c in target.api("GET", "connections") if c.get("user") == user["login"]], 30)
    # RabbitMQ's later releases write the hyphen too.
    assert (listed["protocol"], listed["vhost"]) == ("STOMP 1-1" if NAME == "millrace" else "STOMP 1.1", target.vhost)
    target.api("DELETE", "connections/" + urllib.parse.quote(listed["name"]))
    assert b"connection_forced" in client.input.read() or NAME != "millrace"
