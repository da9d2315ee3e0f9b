"""Wills and their delay."""

import time

import pytest
from lib.wire import packets
from lib.wire.packets import Will


@pytest.fixture
def watcher(connect, topic):
    return connect().subscribe(topic)


def assert_no_will(watcher, topic):
    watcher.publish(topic, b"end")
    assert watcher.until(b"end") == []


@pytest.mark.parametrize("qos", [0, 1, 2])
@pytest.mark.parametrize("version", [3, 4, 5])
def test_a_lost_connection_sends_its_will_once(connect, watcher, topic, version, qos):
    connect(version=version, will=Will(topic, b"\x00\xff", qos)).drop()
    will = watcher.message()
    assert (will.payload, will.qos, will.retain) == (b"\x00\xff", min(qos, 1), False)
    assert_no_will(watcher, topic)


@pytest.mark.parametrize("version", [4, 5])
def test_disconnect_discards_the_will(connect, watcher, topic, name, version):
    connect(name, version, will=Will(topic)).disconnect()
    # The next connection waits for the end of the former one, and its will comes later.
    connect(name, version, will=Will(topic, b"end")).drop()
    assert watcher.until(b"end") == []


def test_disconnect_can_ask_for_the_will(connect, watcher, topic):
    connect(will=Will(topic)).disconnect(0x04)
    assert watcher.message().payload == b"gone"


def test_a_protocol_error_sends_the_will(connect, watcher, topic):
    connect(will=Will(topic)).send(packets.frame(0))
    assert watcher.message().payload == b"gone"


def test_a_will_has_its_properties(connect, watcher, topic):
    properties = {"payload_format": 1, "content_type": "text/plain", "response_topic": "a/b", "correlation_data": b"\x01", "user": [("b", "1"), ("a", "2")]}
    connect(will=Will(topic, properties={**properties, "will_delay": 0})).drop()
    assert watcher.message().properties == properties


def test_a_will_can_be_retained(connect, watcher, topic):
    connect(will=Will(topic, retain=True)).drop()
    watcher.message()
    will = connect().subscribe(topic).message()
    assert (will.payload, will.retain) == (b"gone", True)


def test_a_delayed_will_is_sent(resume, watcher, topic):
    resume(will=Will(topic, properties={"will_delay": 1})).drop()
    assert watcher.message().payload == b"gone"


@pytest.mark.parametrize("expiry", [0, 1])
def test_the_end_of_the_session_ends_the_delay(resume, watcher, topic, expiry):
    resume(session_expiry=expiry, will=Will(topic, properties={"will_delay": 3600})).drop()
    assert watcher.message().payload == b"gone"


@pytest.mark.slow
@pytest.mark.parametrize("leaves", ["dropped", "taken-over"])
def test_a_return_within_the_delay_discards_the_will(resume, watcher, topic, leaves):
    first = resume(will=Will(topic, properties={"will_delay": 3})).subscribe(f"{topic}/other")
    if leaves == "dropped":
        first.drop()
    resume()
    time.sleep(4.5)
    assert_no_will(watcher, topic)
