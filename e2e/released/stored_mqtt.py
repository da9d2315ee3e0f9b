"""What level 10 stores for MQTT: lasting sessions with their messages, retained messages, and wills that wait."""

import contextlib
import queue
from collections.abc import Iterator
from typing import Any

from contents import Contents, shown
from local_cluster import DEADLINE_S, MQTT_PORT, management
from paho.mqtt.client import Client, MQTTv5
from paho.mqtt.enums import CallbackAPIVersion
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from paho.mqtt.reasoncodes import ReasonCode
from paho.mqtt.subscribeoptions import SubscribeOptions

VHOST = "devices"
FOR_EVER_S = (1 << 32) - 1
CONFIG = {"millrace.mqtt.vhost": VHOST, "millrace.mqtt.session.expiry.max.s": FOR_EVER_S, "millrace.mqtt.state.topic.partitions": 2}
EVERY_PROPERTY = {"ContentType": "text/plain", "PayloadFormatIndicator": 1, "ResponseTopic": "answers", "CorrelationData": b"\x00\xff",
                  "UserProperty": [("unit", "bar"), ("unit", "again")]}


def properties(packet: int, **values: Any) -> Properties:
    made = Properties(packet)
    for name, value in values.items():
        setattr(made, name, value)
    return made


class Device:
    def __init__(self, name: str, will_delay_s: int | None, is_clean: bool) -> None:
        self.answers: queue.Queue[Any] = queue.Queue()
        self.messages: queue.Queue[Any] = queue.Queue()
        self.client = Client(CallbackAPIVersion.VERSION2, name, protocol=MQTTv5, reconnect_on_failure=False)
        self.client.on_connect = self.client.on_subscribe = lambda _client, _data, *answer: self.answers.put(answer)
        self.client.on_message = lambda _client, _data, message: self.messages.put(message)
        self.client.username_pw_set("guest", "guest")
        if will_delay_s is not None:
            self.client.will_set(f"wills/{name}", f"will of {name}", 1, True, properties(PacketTypes.WILLMESSAGE, WillDelayInterval=will_delay_s))
        self.client.connect("127.0.0.1", MQTT_PORT, clean_start=is_clean, properties=properties(PacketTypes.CONNECT, SessionExpiryInterval=FOR_EVER_S))
        self.client.loop_start()
        flags, reason, _ = self.answers.get(timeout=DEADLINE_S)
        assert not reason.is_failure, reason
        self.is_resumed: bool = flags.session_present

    def subscribe(self, topics: str, qos: int, **more: Any) -> None:
        self.client.subscribe(topics, options=SubscribeOptions(qos), properties=properties(PacketTypes.SUBSCRIBE, **more))
        assert self.answers.get(timeout=DEADLINE_S)[1] == [qos]

    def publish(self, topic: str, payload: str, qos: int = 1, retain: bool = False) -> None:
        sent = self.client.publish(topic, payload, qos, retain, properties(PacketTypes.PUBLISH, **EVERY_PROPERTY))
        sent.wait_for_publish(DEADLINE_S)
        assert sent.is_published()

    def receive_until(self, topic: str) -> list[Any]:
        """Publishes to that topic, and returns the messages that come before that one, in no particular order."""
        self.publish(topic, "end", 2)
        found = []
        while (message := self.messages.get(timeout=DEADLINE_S)).topic != topic:
            found.append(described(message))
        return sorted(found, key=str)


def described(message: Any) -> Any:
    return shown({"topic": message.topic, "payload": message.payload, "qos": message.qos, "retain": message.retain,
                  **{name: getattr(message.properties, name, None) for name in (*EVERY_PROPERTY, "SubscriptionIdentifier")}})


@contextlib.contextmanager
def connected(name: str, will_delay_s: int | None = None, is_clean: bool = False) -> Iterator[Device]:
    """The will stays when the block ends."""
    device = Device(name, will_delay_s, is_clean)
    try:
        yield device
    finally:
        device.client.disconnect(None if will_delay_s is None else ReasonCode(PacketTypes.DISCONNECT, "Disconnect with will message"))
        device.client.loop_stop()


def write() -> None:
    management(f"vhosts/{VHOST}", "PUT", {})
    with connected("sleeper") as device:
        device.subscribe("sensors/+/pressure", 1, SubscriptionIdentifier=7)
        device.subscribe("orders/#", 2)
    with connected("mourner") as device:
        device.subscribe("wills/#", 1)
    with connected("sensor", FOR_EVER_S - 1) as device:
        device.publish("sensors/1/pressure", "at least once")
        device.publish("orders/1", "exactly once", 2)
        for topic, payload in (("kept", "replaced"), ("kept", "retained"), ("cleared", "retained"), ("cleared", "")):
            device.publish(f"state/{topic}", payload, retain=True)


def write_last(wait_ms: int) -> None:
    """A will that becomes due while the cluster is stopped."""
    with connected("dying", wait_ms // 1000):
        pass


def read() -> Contents:
    with connected("mourner") as device:
        due = described(device.messages.get(timeout=DEADLINE_S))
        found: Contents = {"will that was due": due}
        # The end of its session ends the delay of a will.
        with connected("sensor", is_clean=True):
            # A will is sent again if the coordinator of its session changes meanwhile, as it does at each start.
            while (waited := described(device.messages.get(timeout=DEADLINE_S))) == due:
                pass
            found["will that waited"] = waited
    with connected("sleeper") as device:
        found["session of sleeper"] = {"resumed": device.is_resumed, "messages": device.receive_until("orders/end")}
    with connected("newcomer") as device:
        device.subscribe("state/#", 1)
        found["retained messages"] = device.receive_until("state/end")
    return found
