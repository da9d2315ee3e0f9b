"""CONNECT, client ids, takeover and keep-alive."""

import time

import pytest
from lib.wire import packets
from lib.wire.packets import CONNACK, PUBLISH, SUBACK, Will


def test_connack_offers_every_feature(connect):
    offered = connect().connack.properties
    assert offered.get("maximum_qos", 2) == 2
    for feature in ("retain_available", "wildcards_available", "subscription_ids_available", "shared_available"):
        assert offered.get(feature, 1) == 1, feature


@pytest.mark.only("millrace", "rabbitmq")
def test_connack_states_the_default_limits(connect):
    offered = connect(session_expiry=0xFFFFFFFF).connack.properties
    assert (offered["topic_alias_maximum"], offered["maximum_packet_size"], offered["session_expiry"]) == (16, 16 << 20, 86400)


def test_an_empty_client_id_gets_one_that_names_its_session(connect):
    first, other = connect("", session_expiry=300), connect("")
    assigned = first.connack.properties["assigned_client_id"]
    assert assigned and assigned != other.connack.properties["assigned_client_id"]
    first.subscribe(assigned.replace("+", "").replace("#", "")).disconnect()
    again = connect(assigned, clean=False)
    assert again.connack.session_present and "assigned_client_id" not in again.connack.properties


def test_clean_clients_of_3_1_1_need_no_id(connect):
    first, second = connect("", 4), connect("", 4)
    first.ping()
    second.ping()


def test_a_lasting_session_of_3_1_1_needs_an_id(dial, target):
    client = dial(4)
    assert client.connect("", target.mqtt_user, "guest", clean=False) == 2
    client.ending()


@pytest.mark.parametrize("version", [3, 4, 5])
def test_a_wrong_password_is_refused(dial, target, name, version):
    client = dial(version)
    assert client.connect(name, target.mqtt_user, "wrong") in ((0x86, 0x87) if version == 5 else (4, 5))
    client.ending()


@pytest.mark.only("millrace", "mosquitto")
@pytest.mark.parametrize("version", [4, 5])
def test_a_client_without_a_login_is_refused(dial, name, version):
    assert dial(version).connect(name, None, None) in ((0x86, 0x87) if version == 5 else (4, 5))


def test_an_unknown_authentication_method_is_refused(dial, target, name):
    assert dial().connect(name, target.mqtt_user, "guest", authentication_method="NO-SUCH") == 0x8C


def test_packets_may_follow_connect_at_once(dial, target, topic, name):
    client = dial()
    client.send(packets.connect(5, name, target.mqtt_user, "guest") + packets.subscribe(5, 1, [(topic, 1)]) + packets.publish(5, topic, b"early", 1, 2))
    assert client.read().kind == CONNACK
    assert client.expect(SUBACK).reasons == [1]
    assert client.expect(PUBLISH).payload == b"early"


def test_packets_may_arrive_byte_by_byte(dial, target, topic, name):
    client = dial()
    for byte in packets.connect(5, name, target.mqtt_user, "guest") + packets.subscribe(5, 1, [(topic, 1)]) + packets.publish(5, topic, b"x" * 200):
        client.send(bytes([byte]))
    assert client.message().payload == b"x" * 200


@pytest.mark.parametrize("version", [4, 5])
def test_a_second_connection_takes_over(connect, name, version):
    first = connect(name, version)
    second = connect(name, version)
    assert first.ending() == (0x8E if version == 5 else None)
    second.ping()


def test_a_refused_login_takes_nothing_over(connect, dial, target, topic, name):
    owner = connect(name).subscribe(topic)
    assert dial().connect(name, target.mqtt_user, "wrong") != 0
    connect().publish(topic, b"still mine")
    assert owner.message().payload == b"still mine"


@pytest.mark.slow
def test_a_silent_client_is_dropped_and_its_will_is_sent(connect, topic):
    watcher = connect().subscribe(topic)
    silent = connect(keep_alive=1, will=Will(topic))
    silent.socket.settimeout(30)
    assert silent.ending() == 0x8D
    assert watcher.message().payload == b"gone"


@pytest.mark.slow
def test_any_packet_keeps_a_connection_alive(connect, topic):
    pinging, publishing, unwatched = connect(keep_alive=2), connect(keep_alive=2), connect(keep_alive=0)
    for _ in range(10):
        time.sleep(0.5)
        pinging.ping()
        publishing.publish(topic, qos=0)
    publishing.ping()
    unwatched.ping()
