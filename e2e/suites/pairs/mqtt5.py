"""The raw MQTT client, with the methods of the other clients of this suite."""

from collections.abc import Mapping
from typing import Any

from lib.targets import Target, fresh
from lib.wire import mqtt as raw


class Client:
    def __init__(self, target: Target, broker: int, is_lasting: bool = False) -> None:
        self.raw = raw.Client(target.port("mqtt", broker))
        assert self.raw.connect(fresh("c"), target.mqtt_user, "guest", session_expiry=60 * is_lasting) == 0

    def publish(self, key: str, message: Mapping[str, Any]) -> None:
        options = dict(message)
        self.raw.publish(key.replace(".", "/"), options.pop("body", b"x"), **options)

    def receive(self) -> Mapping[str, Any]:
        message = self.raw.message()
        fields: dict[str, Any] = {"topic": message.topic, "qos": message.qos, "retain": message.retain, "dup": message.dup, "body": message.payload}
        for name, value in message.properties.pop("user", []):
            fields.setdefault(f"user:{name}", []).append(value)
        # What is left of the expiry depends on the time in the queue.
        if "message_expiry" in message.properties:
            fields["message_expiry_hours"] = round(message.properties.pop("message_expiry") / 3600)
        return fields | dict(message.properties)

    def close(self) -> None:
        self.raw.drop()
