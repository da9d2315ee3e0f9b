"""What level 10 stores in queues: converted queues, messages from AMQP 1.0 and STOMP, annotations, and policies with PCRE patterns."""

import plugin_clients as wire
from contents import Contents
from local_cluster import admin, amqp, eventually, management
from plugin_clients import amqp10, composite, compound, described, stomp, text
from stored_amqp import EVERY_PROPERTY, QUORUM, STREAM, drain, open_channel, publish
from stored_kafka import assert_equal

VHOST = "protocols"
KINDS = {"classic": {}, "quorum": QUORUM}
CONVERTED = {"x-max-length": 10}
# AMQP 0-9-1 has no place for the subject, the type of the id, and a body that is a list.
BARE_MESSAGE = (composite(wire.PROPERTIES, b"\x53\x07", wire.NULL, wire.NULL, text("subject"))
                + described(wire.APPLICATION_PROPERTIES, compound(wire.MAP, text("unit"), text("bar", wire.SYMBOL)))
                + composite(wire.VALUE, text("reading"), wire.uint(1000)))
ANNOTATION = (text("x-opt-tried", wire.SYMBOL), text("by the first consumer"))


def declare() -> None:
    management(f"vhosts/{VHOST}", "PUT", {})


def write(part: str) -> None:
    with amqp(0, VHOST) as connection:
        channel = open_channel(connection)
        for kind, arguments in KINDS.items():
            for protocol in ("amqp10", "stomp"):
                channel.queue_declare(f"{part}-{protocol}-{kind}", durable=True, arguments=arguments)
        channel.queue_declare(f"{part}-amqp10-stream", durable=True, arguments=STREAM)
        channel.queue_declare(f"{part}-{part}", durable=True)
        channel.queue_declare(f"{part}-converted", durable=True, arguments=CONVERTED)
        publish(channel, f"{part}-converted", "before the conversion", **EVERY_PROPERTY)
        admin(f"vhosts/{VHOST}/queues/{part}-converted/conversion", "PUT", {})
        eventually(lambda: assert_equal(admin(f"vhosts/{VHOST}/queues/{part}-converted")["kind"], "quorum"))
        publish(channel, f"{part}-converted", "after the conversion")
    management(f"policies/{VHOST}/{part}-pcre", "PUT", {"pattern": rf"^({part})-\1$", "definition": {"max-length": 5}})
    for kind in (*KINDS, "stream"):
        with amqp10(VHOST, f"{part}-amqp10-{kind}", is_receiver=False) as link:
            link.publish(BARE_MESSAGE)
    with amqp10(VHOST, f"{part}-amqp10-quorum", is_receiver=True) as link:
        link.receive(composite(wire.MODIFIED, wire.TRUE, wire.FALSE, compound(wire.MAP, *ANNOTATION)))
    for kind in KINDS:
        headers = {"destination": f"/amq/queue/{part}-stomp-{kind}", "persistent": "true", "content-type": "text/plain", "unit": "bar"}
        assert_equal(stomp(VHOST, "SEND", headers | {"receipt": "1"}, "from STOMP")[0], "RECEIPT")


def without_converted(found: Contents) -> Contents:
    """The definitions of a converted queue changed after 0.3.0. `read` shows that it is declared as before."""
    return {name: value for name, value in found.items() if not (name.startswith(f"queues {VHOST} ") and name.endswith("-converted"))}


def read(parts: tuple[str, ...]) -> Contents:
    found: Contents = {}
    for part in parts:
        with amqp(1, VHOST) as connection:
            connection.channel().queue_declare(f"{part}-converted", durable=True, arguments=CONVERTED)
            found |= drain(connection, f"{part}-converted", 2)
        found[f"kind of {part}-converted"] = admin(f"vhosts/{VHOST}/queues/{part}-converted")["kind"]
        found[f"policy of {part}-{part}"] = management(f"queues/{VHOST}/{part}-{part}")["policy"]
        for kind in KINDS:
            with amqp10(VHOST, f"{part}-amqp10-{kind}", is_receiver=True) as link:
                frame = link.receive(composite(wire.ACCEPTED))
            found[f"delivery of {part}-amqp10-{kind}"] = {"is whole": frame.endswith(BARE_MESSAGE), "is annotated": b"".join(ANNOTATION) in frame}
            command, headers, body = stomp(VHOST, "SUBSCRIBE", {"id": "0", "destination": f"/amq/queue/{part}-stomp-{kind}"})
            stable = {name: value for name, value in headers.items() if name not in ("message-id", "redelivered")}
            found[f"delivery of {part}-stomp-{kind}"] = [command, stable, body]
    return found
