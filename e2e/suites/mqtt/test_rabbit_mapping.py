"""What MQTT has of RabbitMQ: virtual hosts, permissions, the exchange and the queues of sessions."""

import contextlib
import urllib.error
import urllib.parse

import pika
import pytest
from lib.api import Refused
from lib.ports import HOST
from lib.targets import NAME, fresh
from lib.wait import eventually
from lib.wire import packets
from lib.wire.packets import DISCONNECT, SUBACK, Will

pytestmark = pytest.mark.only("millrace", "rabbitmq")


@pytest.fixture
def channel(target):
    with pika.BlockingConnection(pika.ConnectionParameters(HOST, target.port("amqp"), target.vhost)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        yield channel


@pytest.fixture
def user(target):
    """A user without permissions, whose password is that of guest."""
    user = fresh("u")
    target.api("PUT", f"users/{user}", {"password": "guest", "tags": ""})
    yield user
    with contextlib.suppress(Refused):
        target.api("DELETE", f"users/{user}")


@pytest.fixture
def device(target, user, connect, name):
    """Connects a client that may use only the topics below its own id."""
    target.permit(target.vhost, user)
    own = r"^devices\.{client_id}\."
    target.api("PUT", f"topic-permissions/{target.vhost}/{user}", {"exchange": "amq.topic", "write": own, "read": own})
    return lambda **options: connect(name, user=f"{target.vhost}:{user}", **options)


def assert_subscribe_is_denied(client, filter):
    client.send(packets.subscribe(5, 1, [(filter, 1)]))
    answer = client.expect(SUBACK, DISCONNECT)
    assert answer.reasons == [0x87] or answer.reason == 0x87


def test_virtual_hosts_share_nothing(connect, target, topic, name):
    with target.new_vhost() as other:
        here, there = connect(name), connect(name, user=f"{other}:guest")
        here.publish(topic, b"retained here", retain=True)
        there.subscribe(topic)
        here.publish(topic, b"live here")
        there.publish(topic, b"end")
        assert there.until(b"end") == []


def test_a_plain_name_logs_in_to_the_default_virtual_host(connect, topic):
    subscriber = connect(user="/:guest").subscribe(topic)
    connect(user="guest").publish(topic)
    assert subscriber.message().topic == topic


def test_an_unknown_virtual_host_is_refused(dial, name):
    assert dial().connect(name, "no-such:guest", "guest") in (0x86, 0x87)


@pytest.mark.parametrize(("version", "reason"), [(4, 5), (5, 0x87)])
def test_a_user_without_permissions_is_refused(dial, target, user, name, version, reason):
    assert dial(version).connect(name, f"{target.vhost}:{user}", "guest") == reason


@pytest.mark.only("millrace")
def test_a_port_can_choose_the_virtual_host(connect, target, topic):
    subscriber = connect().subscribe(topic)
    target.api("PUT", "global-parameters/mqtt_port_to_vhost_mapping", {"value": {str(target.port("mqtt")): target.vhost}})
    try:
        connect(user="guest").publish(topic)
    finally:
        target.api("DELETE", "global-parameters/mqtt_port_to_vhost_mapping")
    assert subscriber.message().topic == topic


def test_topic_permissions_expand_the_client_id(device, name):
    client = device().subscribe(f"devices/{name}/#")
    client.publish(f"devices/{name}/state")
    assert client.message().topic == f"devices/{name}/state"


@pytest.mark.parametrize("filter", ["devices/other/#", "devices/+/state", "#", "$share/g/devices/other/#"])
def test_a_device_cannot_subscribe_to_others(device, filter):
    assert_subscribe_is_denied(device(), filter)


@pytest.mark.parametrize("qos", [0, 1])
def test_a_denied_publish_disconnects_and_leaves_nothing(device, connect, topic, qos):
    watcher, client = connect().subscribe(topic), device()
    client.send(packets.publish(5, topic, b"denied", qos, retain=True))
    assert client.ending() == 0x87
    watcher.subscribe(topic).publish(topic, b"end")
    assert watcher.until(b"end") == []


def test_a_denied_will_is_not_sent(device, connect, topic, name):
    watcher = connect().subscribe(topic)
    # A broker may refuse the CONNECT instead.
    with contextlib.suppress(AssertionError):
        device(will=Will(topic)).disconnect(0x04)
    connect(name, will=Will(topic, b"end")).drop()
    assert watcher.until(b"end") == []


def test_publishing_needs_write_on_the_exchange(connect, target, user, topic):
    target.permit(target.vhost, user, write="^mqtt-subscription-")
    client = connect(user=f"{target.vhost}:{user}").subscribe(topic)
    client.send(packets.publish(5, topic, qos=1))
    assert client.ending() == 0x87


@pytest.mark.parametrize("lacking", ["configure", "write", "read"])
def test_subscribing_needs_every_permission(connect, target, user, topic, lacking):
    target.permit(target.vhost, user, **{lacking: "^$"})
    assert_subscribe_is_denied(connect(user=f"{target.vhost}:{user}"), topic)


def test_deleting_a_user_ends_its_connections(device, target, user):
    client = device()
    target.api("DELETE", f"users/{user}")
    assert client.ending() >= 0x80


def test_the_connection_limit_of_a_virtual_host_applies(connect, dial, target, name):
    with target.new_vhost() as vhost:
        target.api("PUT", f"vhost-limits/{vhost}/max-connections", {"value": 0})
        assert dial().connect(name, f"{vhost}:guest", "guest") == 0x97


def test_a_lasting_session_has_a_queue_with_a_binding_for_each_filter(resume, connect, target, topic, name):
    resume().subscribe(f"{topic}/+/a").subscribe(f"{topic}/b/#")
    path = f"queues/{target.vhost}/mqtt-subscription-{name}qos1"
    queue = target.api("GET", path)
    assert (queue["durable"], queue["type"], queue["arguments"]["x-expires"]) == (True, "quorum" if NAME == "millrace" else "classic", 300_000)
    bindings = target.api("GET", f"{path}/bindings")
    assert sorted(b["routing_key"] for b in bindings if b["source"] == "amq.topic") == [f"{topic}.*.a", f"{topic}.b.#"]
    connect(name)
    eventually(lambda: all(name not in queue["name"] for queue in target.api("GET", f"queues/{target.vhost}")))


@pytest.mark.only("millrace")
def test_a_clean_session_with_qos_0_has_no_queue(connect, target, topic, name):
    connect(name).subscribe(topic, 0)
    assert [queue["name"] for queue in target.api("GET", f"queues/{target.vhost}") if name in queue["name"]] == []


@pytest.mark.parametrize(("levels", "words"), [("a/b", "a.b"), ("1.5", "1/5")], ids=["slash", "dot"])
def test_a_topic_is_a_routing_key(connect, channel, topic, levels, words):
    queue = channel.queue_declare("", exclusive=True).method.queue
    channel.queue_bind(queue, "amq.topic", f"{topic}.#")
    client = connect()
    client.publish(f"{topic}/{levels}")
    assert channel.basic_get(queue)[0].routing_key == f"{topic}.{words}"
    client.subscribe(f"{topic}/#", 0)
    channel.basic_publish("amq.topic", f"{topic}.{words}", b"x")
    assert client.message().topic == f"{topic}/{levels}"


def test_a_full_queue_gets_no_successful_puback(connect, target, topic, name):
    target.declare(name, topic, {"x-max-length": 1, "x-overflow": "reject-publish"})
    client = connect()
    client.publish(topic)
    client.send(packets.publish(5, topic, qos=1, id=2))
    assert client.expect(packets.PUBACK, DISCONNECT).reason >= 0x80


@pytest.mark.slow
def test_the_management_api_lists_and_closes_a_connection(connect, target, name):
    client = connect(name)
    (listed,) = eventually(lambda: [c for c in target.api("GET", "connections") if c.get("client_properties", {}).get("client_id") == name], 30)
    assert (listed["protocol"], listed["user"], listed["vhost"]) == ("MQTT 5-0", "guest", target.vhost)
    target.api("DELETE", "connections/" + urllib.parse.quote(listed["name"], safe=""))
    assert client.ending() == 0x98
