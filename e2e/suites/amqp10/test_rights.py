"""Logins, permissions, limits, and their withdrawal from an open connection."""

import urllib.parse
import urllib.request

import pytest
from lib.ports import HOST
from lib.targets import fresh
from lib.wait import eventually
from lib.wire.amqp10 import CLOSE, DETACH, END
from lib.wire.amqp10_links import ACCEPTED, Ended, message

DENIED = END, "amqp:unauthorized-access"


@pytest.fixture
def user(target):
    name = fresh("u")
    target.api("PUT", f"users/{name}", {"password": "guest", "tags": ""})
    yield name
    if any(known["name"] == name for known in target.api("GET", "users")):
        target.api("DELETE", f"users/{name}")


def ended(action):
    with pytest.raises(Ended) as raised:
        action()
    return raised.value.what


def test_a_wrong_password_gets_the_outcome_and_the_close(target, dial):
    connection = dial(target)
    assert connection.log_in(password="wrong") == 1
    assert connection.is_closed()


@pytest.mark.own
@pytest.mark.parametrize("mechanism", ["ANONYMOUS", "EXTERNAL"])
def test_a_mechanism_that_is_not_offered_is_refused(target, dial, mechanism):
    connection = dial(target)
    assert (connection.log_in(mechanism=mechanism), connection.mechanisms) == (1, ["PLAIN"])


@pytest.mark.own
def test_a_user_enters_only_its_virtual_hosts(target, dial, user):
    for vhost in (target.vhost, "missing"):
        connection = dial(target)
        assert connection.log_in(user) == 0
        connection.open(vhost)
        assert connection.ending().what == (CLOSE, "amqp:unauthorized-access")


def test_each_action_needs_its_permission(target, connect, declare, user):
    queue, new = declare(), f"/queues/{fresh('q')}"
    name = queue.removeprefix("/queues/")
    binding = {"source": "amq.direct", "destination_queue": name, "binding_key": "", "arguments": {}}
    location = f"/bindings/src=amq.direct;dstq={name};key=;args="
    actions = [
        ("write", lambda session: session.sender(queue)),
        ("write", lambda session: session.sender("/exchanges/amq.direct")),
        ("write", lambda session: session.sender(None).publish(message(to=queue))),
        ("read", lambda session: session.receiver(queue)),
        ("read", lambda session: session.dynamic_receiver("rabbitmq:volatile-queue", settled=True)),
        ("configure read", lambda session: session.dynamic_receiver("temporary-queue")),
        ("read", lambda session: session.manage("DELETE", f"{queue}/messages")),
        ("configure", lambda session: session.manage("PUT", new, {})),
        ("configure", lambda session: session.manage("DELETE", new)),
        ("configure", lambda session: session.manage("PUT", f"/exchanges/{name}", {})),
        ("configure", lambda session: session.manage("DELETE", f"/exchanges/{name}")),
        ("read write", lambda session: session.manage("POST", "/bindings", binding)),
        ("read write", lambda session: session.manage("DELETE", location)),
    ]
    for lacking in ("configure", "write", "read"):
        target.permit(target.vhost, user, **{lacking: "^$"})
        connection = connect(user=user)
        for number, (needed, action) in enumerate(actions):
            if lacking in needed:
                assert (number, ended(lambda: action(connection.session()))) == (number, DENIED)  # noqa: B023
            else:
                action(connection.session())


@pytest.mark.own
def test_looking_needs_a_permission(target, connect, declare, user):
    queue = declare()
    target.permit(target.vhost, user, "^$", "^$", "^$")
    for path in (queue, "/queues/missing", "/bindings?src=amq.direct&dstq=q&key="):
        assert ended(lambda: connect(user=user).session().manage("GET", path)) == DENIED  # noqa: B023


def test_topic_permissions_apply_to_each_key(target, connect, user):
    target.permit(target.vhost, user)
    target.api("PUT", f"topic-permissions/{target.vhost}/{user}", {"exchange": "amq.topic", "write": "^mine", "read": ".*"})
    sender = connect(user=user).session().sender(None)
    sender.publish(message(to="/exchanges/amq.topic/mine"))
    assert ended(lambda: sender.publish(message(to="/exchanges/amq.topic/other"))) == DENIED


@pytest.mark.parametrize("claimed", [b"guest", b"\xff", b"a" * 300])
def test_a_publisher_cannot_name_another_user(target, connect, declare, user, claimed):
    target.permit(target.vhost, user)
    sender = connect(user=user).session().sender(declare())
    assert sender.publish(message(user_id=user.encode()))[0] == ACCEPTED
    assert ended(lambda: sender.publish(message(user_id=claimed))) == (DETACH, "amqp:unauthorized-access")


@pytest.mark.own
def test_a_lost_permission_ends_the_sessions_that_need_it(target, connect, declare, user):
    queue = declare()
    target.permit(target.vhost, user)
    connection = connect(1, user)
    receiver, sender, anonymous = connection.session().receiver(queue), connection.session().sender(queue), connection.session().sender(None)
    anonymous.fill([message(to=queue)])
    target.permit(target.vhost, user, read="^$")
    assert receiver.ending().what == DENIED
    sender.fill([message()])
    target.permit(target.vhost, user, write="^$")
    assert sender.ending().what == DENIED
    assert ended(lambda: anonymous.publish(message(to=queue))) == DENIED
    target.api("DELETE", f"users/{user}")
    assert connection.ending(channel=9).what[0] == CLOSE


@pytest.mark.own
def test_the_limits_of_a_user_count_sessions_and_connections(target, connect, user):
    target.permit(target.vhost, user)
    for limit in ("max-connections", "max-channels"):
        target.api("PUT", f"user-limits/{user}/{limit}", {"value": 1})
    connection = connect(user=user)
    connection.session().sender(None)
    assert ended(lambda: connection.session().sender(None)) == (END, "amqp:resource-limit-exceeded")
    assert connect(user=user).ending().what == (CLOSE, "amqp:resource-limit-exceeded")


def test_an_administrator_sees_and_closes_a_connection(target, connect):
    container = fresh("container")
    connection = connect(1, container=container)
    (shown,) = eventually(lambda: [of for of in target.api("GET", "connections") if of.get("container_id") == container], 30)
    assert (shown["protocol"], shown["vhost"], shown["auth_mechanism"]) == ("AMQP 1-0", target.vhost, "PLAIN")
    target.api("DELETE", f"connections/{urllib.parse.quote(shown['name'])}")
    assert "Connection forced" in connection.ending().description


@pytest.mark.own
def test_the_console_names_a_connection_by_its_container(target, connect):
    container, site = fresh("container"), f"http://{HOST}:{target.port('management')}"
    connect(1, container=container)
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
    browser.open(urllib.request.Request(f"{site}/console/login", b"user=guest&password=guest", {"Origin": site}))
    eventually(lambda: container in browser.open(f"{site}/console/connections").read().decode())
