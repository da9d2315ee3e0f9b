"""A real Mosquitto bridges to the broker in both directions."""

import pytest
from lib import targets
from lib.ports import HOST, free_port
from lib.targets import fresh
from lib.wire.mqtt import Client

pytestmark = [pytest.mark.only("millrace", "mosquitto"), pytest.mark.slow]


def retained(client, topic):
    client.subscribe(f"{topic}/#").subscribe(f"end{topic}").publish(f"end{topic}", b"end")
    return {message.topic.removeprefix(f"{topic}/"): message.payload for message in client.until(b"end") if message.retain}


@pytest.mark.parametrize(("qos", "is_clean"), [(0, True), (1, True), (1, False), (2, False)])
@pytest.mark.parametrize("version", ["mqttv31", "mqttv311", "mqttv50"])
def test_a_bridge_carries_each_message_once_and_keeps_it_retained(connect, target, tmp_path, request, topic, name, version, qos, is_clean):
    central = connect()
    central.publish(f"{topic}/early", b"early", retain=True)
    central.subscribe(f"{topic}/#", 2).message()
    bridge = ["connection up", f"address {HOST}:{target.port('mqtt')}", f"remote_clientid {name}", f"remote_username {target.mqtt_user}", "remote_password guest"]
    bridge += [f"bridge_protocol_version {version}", f"cleansession {str(is_clean).lower()}", f"topic {topic}/# both {qos}"]
    with targets.mosquitto(tmp_path, free_port(), bridge) as site:

        def connect_at_site():
            client = Client(site.port("mqtt"))
            request.addfinalizer(client.drop)
            assert client.connect(fresh("c"), "guest", "guest") == 0
            return client

        local = connect_at_site().subscribe(f"{topic}/#", 2)
        assert local.payloads(1) == [b"early"]
        # An echo would come before the next message from the other side.
        steps = [(local, "up", b"up"), (central, "down", b"down"), (local, "gone", b"x"), (central, "gone", b""), (local, "last", b"last"), (central, "last", b"")]
        for sender, level, payload in steps:
            sender.publish(f"{topic}/{level}", payload, 2, retain=True)
            messages = [client.message() for client in (local, central)]
            assert [(message.topic, message.payload) for message in messages] == [(f"{topic}/{level}", payload)] * 2
        expected = {"early": b"early", "up": b"up", "down": b"down"}
        assert [retained(client, topic) for client in (connect_at_site(), connect())] == [expected] * 2
