"""A session whose user loses a right, and a session that another user asks for."""

import re
from pathlib import Path

import pika
import pytest
from lib.ports import HOST
from lib.targets import fresh
from lib.wait import eventually
from lib.wire.packets import PUBLISH, Will

pytestmark = pytest.mark.only("millrace")
NOT_AUTHORIZED = 0x87


class User:
    """It begins with all rights."""

    def __init__(self, target):
        self.target, self.name = target, fresh("u")
        self.login = f"{target.vhost}:{self.name}"
        target.api("PUT", f"users/{self.name}", {"password": "guest", "tags": ""})
        self.permit()

    def permit(self, **patterns):
        self.target.permit(self.target.vhost, self.name, **patterns)

    def permit_topics(self, read, write=".*"):
        self.target.api("PUT", f"topic-permissions/{self.target.vhost}/{self.name}", {"exchange": "amq.topic", "write": write, "read": read})


@pytest.fixture
def user(target):
    return User(target)


@pytest.fixture(params=["", "$share/g/"], ids=["plain", "shared"])
def prefix(request):
    return request.param


@pytest.mark.parametrize("version", [4, 5])
def test_a_narrowed_right_leaves_the_other_subscriptions(connect, resume, user, topic, prefix, version):
    resume(version, user=user.login).subscribe(f"{topic}/a").subscribe(f"{prefix}{topic}/b").disconnect()
    publisher = connect()
    publisher.publish(f"{topic}/b", b"before")
    user.permit_topics(rf"^{topic}\.a$")
    publisher.publish(f"{topic}/b", b"away")
    publisher.publish(f"{topic}/a", b"kept")
    device = resume(version, user=user.login)
    assert device.connack.session_present
    publisher.publish(f"{topic}/b", b"live")
    publisher.publish(f"{topic}/a", b"end")
    assert [message.payload for message in device.until(b"end")] == [b"kept"]


def test_a_device_without_any_right_connects_and_unsubscribes(resume, target, user, topic, name):
    resume(user=user.login).subscribe(topic).disconnect()
    user.permit_topics("^$")
    assert resume(user=user.login).unsubscribe(topic) == [0]
    bindings = target.api("GET", f"queues/{target.vhost}/mqtt-subscription-{name}qos1/bindings")
    assert [binding for binding in bindings if binding["source"]] == []


def test_a_subscription_delivers_again_when_its_right_returns(connect, resume, user, topic, prefix):
    resume(user=user.login).subscribe(prefix + topic).disconnect()
    user.permit_topics("^$")
    device, publisher = resume(user=user.login), connect()
    user.permit_topics(".*")
    publisher.publish(topic, b"again")
    assert device.payloads(1) == [b"again"]


def assert_untouched(owner, watcher, topic):
    owner.publish(f"{topic}/will", b"end")
    assert watcher.until(b"end") == []


@pytest.mark.parametrize("readable", ["^$", "public"], ids=["none", "some"])
def test_a_user_without_the_topics_leaves_the_owner_alone(connect, resume, dial, user, topic, name, prefix, readable):
    watcher = connect().subscribe(f"{topic}/will")
    owner = resume(will=Will(f"{topic}/will")).subscribe(f"{prefix}{topic}/pay/#").subscribe(f"{topic}/public")
    user.permit_topics(readable)
    assert dial().connect(name, user.login, "guest", clean=False, session_expiry=300) == NOT_AUTHORIZED
    assert_untouched(owner, watcher, topic)
    watcher.publish(f"{topic}/pay/1", b"paid")
    assert owner.payloads(1) == [b"paid"]


def test_a_user_who_may_not_change_the_expiry_leaves_the_owner_alone(connect, resume, dial, user, topic, name, prefix):
    watcher = connect().subscribe(f"{topic}/will")
    owner = resume(will=Will(f"{topic}/will")).subscribe(prefix + topic)
    user.permit(configure="^$")
    assert dial().connect(name, user.login, "guest", clean=False, session_expiry=600) == NOT_AUTHORIZED
    assert_untouched(owner, watcher, topic)


@pytest.mark.parametrize("clean", [True, False])
def test_a_session_without_a_queue_is_guarded_by_the_name_of_its_queue(connect, dial, user, topic, name, clean):
    watcher, owner = connect().subscribe(f"{topic}/will"), connect(name, will=Will(f"{topic}/will"))
    user.permit(configure="^$", read="^$")
    assert dial().connect(name, user.login, "guest", clean=clean) == NOT_AUTHORIZED
    assert_untouched(owner, watcher, topic)
    owner.disconnect()
    eventually(lambda: connect(name, user=user.login, clean=clean))


@pytest.mark.parametrize(("client_id", "filter"), [("#", "#"), ("*", "+"), ("*", "*"), ("site/#", "site/#"), ("*/a", "+/a")])
def test_a_client_id_that_is_a_wildcard_widens_no_topic_permission(connect, user, client_id, filter):
    user.permit_topics(r"^(public|commands\.{client_id})$")
    client = connect(client_id, user=user.login).subscribe("public")
    assert client.try_subscribe([(f"commands/{filter}", 1)]) == [NOT_AUTHORIZED]
    client.ending()
    eventually(lambda: connect(client_id)).disconnect()


def test_the_device_of_the_manual_reaches_only_its_own(connect, resume, dial, target, user, topic, name):
    page = (Path(__file__).parents[3] / "docs/mqtt.md").read_text()
    names, topics = (dict(re.findall(r"(\w+): '([^']*)'", line)) for line in page.splitlines() if "- {vhost: /," in line)
    user.permit(**names)
    user.permit_topics(**topics)
    resume().subscribe(topic).disconnect()
    connect().publish(topic, b"paid")
    credentials = pika.PlainCredentials(user.name, "guest")
    with pika.BlockingConnection(pika.ConnectionParameters(HOST, target.port("amqp"), target.vhost, credentials)) as connection:
        with pytest.raises(pika.exceptions.ChannelClosedByBroker, match="ACCESS_REFUSED"):
            connection.channel().basic_get(f"mqtt-subscription-{name}qos1")
    for clean in True, False:
        assert dial().connect(name, user.login, "guest", clean=clean) == NOT_AUTHORIZED
    assert resume().payloads(1) == [b"paid"]
    for qos, expiry in (0, 0), (1, 0), (1, 300):
        device = connect("d1", user=user.login, session_expiry=expiry).subscribe("commands/d1", qos)
        device.publish("devices/d1/temperature")
        connect().publish("commands/d1", b"on")
        assert device.payloads(1) == [b"on"]


def test_a_retained_message_is_not_resent_without_the_right(connect, resume, user, topic):
    connect().publish(f"{topic}/b", retain=True)
    first = resume(user=user.login).subscribe(f"{topic}/a").subscribe(f"{topic}/b")
    first.expect(PUBLISH)
    first.disconnect()
    user.permit_topics(rf"^{topic}\.a$")
    connect().publish(f"{topic}/a", b"end")
    assert resume(user=user.login).until(b"end") == []
