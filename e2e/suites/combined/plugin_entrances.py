"""The table of entrances, continued: the packets and frames of MQTT, AMQP 1.0 and STOMP.

A request is a talk: a list of steps, each a method of a client in talks.py. The user has all rights up to the step NARROW, if there is one.
Beside the objects of entrances.py there are the client id C, the MQTT topic M and the user's token A. In `amq.topic`, the key M leads to Q, and the key S to Q and S.
A name that ends with three dots stands for the names that the broker makes with that prefix. One row may cover several entrances, joined by a plus.
"""

from collections.abc import Callable
from typing import Any

from entrances import DEAD_LETTERS, DEFAULT, QUORUM, STREAM, Effect, Row, console, consume, create_topic, declare, delete_records, fetch, produce, publish, with_acls

Step = tuple[str, tuple[Any, ...], dict[str, Any]]


class Steps:
    def __getattr__(self, method: str) -> Callable[..., Step]:
        return lambda *arguments, **named: (method, arguments, named)


def by_key(action: str, key: str) -> Effect:
    """A topic permission of `amq.topic`."""
    return frozenset({("key", action, key)})


def send_to(key: str) -> Effect:
    effect: Effect = publish("amq.topic") | by_key("write", key)
    return effect


def listen(queue: str, key: str = "M") -> Effect:
    effect: Effect = consume(queue) | consume("amq.topic") | by_key("read", key)
    return effect


def own(queue: str) -> Effect:
    """A queue is declared, bound and consumed."""
    effect: Effect = declare(queue) | publish(queue) | consume(queue)
    return effect


def talk(door: str, entrance: str, needs: Effect, steps: tuple[Step, ...], log_in: Step) -> Row:
    has_login = steps and steps[0][0] == "log_in"
    return Row(door, entrance, steps if has_login else (log_in, *steps), needs)


def mqtt(entrance: str, needs: Effect, *steps: Step) -> Row:
    return talk("mqtt", entrance, needs, steps, do.log_in("{C}"))


def amqp10(entrance: str, needs: Effect, *steps: Step) -> Row:
    return talk("amqp10", entrance, needs, steps, do.log_in())


def request(entrance: str, path: str, needs: Effect, body: Any = None) -> Row:
    return amqp10(entrance, needs, do.manage(entrance.split()[0], path, body))


def stomp(entrance: str, needs: Effect, *steps: Step) -> Row:
    return talk("stomp", entrance, needs, steps, do.log_in())


def will(needs: Effect, leaving: Step, topic: str = "{M}", **fields: Any) -> Row:
    return mqtt("CONNECT", needs, do.log_in("{C}", will={"topic": topic} | fields), NARROW, leaving, do.await_will("{Q}"))


do = Steps()
NARROW = do.narrow()
NOTHING: Effect = frozenset()
ENTER: Effect = frozenset({("vhost", "enter", "/")})
SEE_Q: Effect = frozenset({("amqp", "any", "Q")})
INTO_S, OUT_OF_S, OUT_OF_F = with_acls(produce("S")), consume("S") | with_acls(fetch("S")), consume("F") | with_acls(fetch("T"))

SESSION, FAN_OUT, SHARE, SHARED_FILTER = "mqtt-subscription-{C}qos1", "mqtt-subscription-{C}qos0", "mqtt-share-{C}/{M}", "$share/{C}/{M}"
LASTING = do.log_in("{C}", clean=False, session_expiry=300)
LEFT = LASTING, do.subscribe("{M}"), do.leave(), NARROW

MQTT = [
    *(mqtt("CONNECT", ENTER, do.log_in("{C}", version=version)) for version in (3, 4, 5)),
    mqtt("CONNECT", ENTER, do.log_in("{C}", token="{A}")),
    mqtt("CONNECT", consume(SESSION), *LEFT, do.resume("{C}")),
    mqtt("CONNECT", listen(SESSION), *LEFT, do.resume("{C}"), do.check_delivers("{M}")),
    mqtt("CONNECT", consume(SESSION) | declare(SESSION), *LEFT, do.resume("{C}", session_expiry=600)),
    mqtt("CONNECT", consume(SESSION) | declare(SESSION), *LEFT, do.resume("{C}", session_expiry=0), do.leave(), do.check_expiry(0)),
    mqtt("CONNECT", declare(SESSION), *LEFT, do.log_in("{C}")),
    mqtt("CONNECT", listen(SHARE), LASTING, do.subscribe(SHARED_FILTER), do.leave(), NARROW, do.resume("{C}"), do.check_consumes(SHARE)),
    will(send_to("M"), do.close()),
    will(send_to("M"), do.close(), retain=True),
    will(send_to("S") | INTO_S, do.close(), "{S}"),
    *(mqtt("PUBLISH", send_to("M"), do.publish("{M}", qos=qos)) for qos in (0, 1, 2)),
    mqtt("PUBLISH", send_to("M"), do.log_in("{C}", version=4), do.publish("{M}")),
    mqtt("PUBLISH", send_to("M"), do.publish("{M}", retain=True)),
    mqtt("PUBLISH", send_to("M"), do.publish("{M}", b"", retain=True)),
    mqtt("PUBLISH", send_to("{M}.1/5"), do.publish("{M}/1.5")),
    mqtt("PUBLISH", send_to("S") | INTO_S, do.publish("{S}")),
    mqtt("PUBLISH", send_to("S") | INTO_S, do.publish("{S}", topic_alias=1), NARROW, do.publish("", topic_alias=1)),
    mqtt("PUBREL", NOTHING, do.offer("{M}"), NARROW, do.release(999)),
    mqtt("SUBSCRIBE + Source::FanOut", own(FAN_OUT) | listen(FAN_OUT), do.subscribe("{M}", 0)),
    mqtt("SUBSCRIBE + Source::SessionQueue", own(SESSION) | listen(SESSION), do.subscribe("{M}")),
    mqtt("SUBSCRIBE", own(SESSION) | listen(SESSION), do.log_in("{C}", version=4), do.subscribe("{M}")),
    mqtt("SUBSCRIBE", own(SESSION) | listen(SESSION), LASTING, do.subscribe("{M}", 0)),
    mqtt("SUBSCRIBE", own(SESSION) | listen(SESSION, "{M}.*.#"), do.subscribe("{M}/+/#")),
    mqtt("SUBSCRIBE", own(FAN_OUT) | listen(FAN_OUT), do.publish("{M}", retain=True), NARROW, do.subscribe("{M}", 0), do.receive()),
    mqtt("SUBSCRIBE + Source::GroupQueue", own(SHARE) | listen(SHARE), do.subscribe(SHARED_FILTER)),
    mqtt("SUBSCRIBE", own(SHARE) | listen(SHARE), LASTING, do.subscribe(SHARED_FILTER), do.leave(), NARROW, do.log_in("other-{C}"), do.subscribe(SHARED_FILTER)),
    mqtt("UNSUBSCRIBE", listen(SESSION) | publish(SESSION), do.subscribe("{M}"), NARROW, do.unsubscribe("{M}")),
    mqtt("UNSUBSCRIBE", listen(FAN_OUT), do.subscribe("{M}", 0), NARROW, do.unsubscribe("{M}")),
    mqtt("UNSUBSCRIBE", listen(SHARE), do.subscribe(SHARED_FILTER), NARROW, do.unsubscribe(SHARED_FILTER)),
    mqtt("PUBACK", listen(SESSION), do.subscribe("{M}"), do.publish("{M}"), do.receive(), NARROW, do.settle()),
    mqtt("PUBREC + PUBCOMP", listen(SESSION), do.subscribe("{M}", 2), do.publish("{M}", qos=2), do.receive(), NARROW, do.settle()),
    mqtt("PINGREQ", NOTHING, do.ping()),
    mqtt("AUTH", listen(SESSION), do.log_in("{C}", token="{A}"), do.subscribe("{M}"), NARROW, do.renew("{A}")),
    mqtt("DISCONNECT", NOTHING, do.leave()),
    will(send_to("M"), do.leave(0x04)),
    *(
        mqtt("DISCONNECT", listen(SESSION) | declare(SESSION), LASTING, do.subscribe("{M}"), NARROW, do.leave(session_expiry=seconds), do.check_expiry(seconds))
        for seconds in (0, 600)
    ),
]

TEMPORARY, GENERATED = "amq.dyn-...", "amq.gen-..."
STREAM_FILTERS = {"rabbitmq:stream-offset-spec": ("string", "first"), "amqp:sql-filter": ("string", "TRUE")}
TO_Q, TO_Y = {"source": "{Y}", "destination_queue": "{Q}", "binding_key": "k"}, {"source": "{X}", "destination_exchange": "{Y}", "binding_key": "k"}

AMQP10 = [
    amqp10("sasl-init + open + begin", ENTER),
    amqp10("sasl-response", ENTER, do.log_in(awaits_challenge=True)),
    amqp10("attach + Node::Target + Target::Queue + Address::Queue", DEFAULT, do.target("/queues/{Q}")),
    amqp10("Target::Exchange + Address::Exchange", publish("X"), do.target("/exchanges/{X}/k")),
    amqp10("Address::Exchange", publish("X"), do.target("/exchanges/{X}"), do.transfer()),
    amqp10("transfer", send_to("M"), do.target("/exchanges/amq.topic/{M}"), do.transfer()),
    amqp10("transfer", send_to("M"), do.target("/exchanges/amq.topic/{M}"), do.transfer(is_settled=True)),
    amqp10("transfer", DEFAULT | INTO_S, do.target("/queues/{S}"), do.transfer()),
    amqp10("transfer", send_to("S") | INTO_S, do.target("/exchanges/amq.topic/{S}"), do.transfer(), NARROW, do.transfer()),
    amqp10("Target::Anonymous", DEFAULT | INTO_S, do.target(), do.transfer(to="/queues/{S}")),
    amqp10("Target::Anonymous", send_to("S") | INTO_S, do.target(), do.transfer(to="/exchanges/amq.topic/{S}"), NARROW, do.transfer(to="/exchanges/amq.topic/{S}")),
    amqp10("Node::Source", consume("Q"), do.source("/queues/{Q}")),
    amqp10("Node::Source", OUT_OF_F, do.source("/queues/{F}")),
    amqp10("Node::Source", OUT_OF_S, do.source("/queues/{S}", filters=STREAM_FILTERS)),
    amqp10("Node::Temporary", declare(TEMPORARY) | consume(TEMPORARY), do.source(capability="temporary-queue")),
    amqp10("Node::Temporary", declare(TEMPORARY) | DEFAULT, do.target(capability="temporary-queue"), do.transfer()),
    amqp10("Node::DirectReplies", consume("amq.rabbitmq.reply-to..."), do.source(capability="rabbitmq:volatile-queue")),
    amqp10("Node::Management + Target::Management", NOTHING, do.target("/management"), do.source("/management")),
    amqp10("Legacy::Exchange + /exchange/*", send_to("M"), do.target("/exchange/amq.topic"), do.transfer(subject="{M}")),
    amqp10("/exchange/*/*", publish("X"), do.target("/exchange/{X}/k"), do.transfer()),
    amqp10("/exchange/*/*", own(GENERATED) | consume("X"), do.source("/exchange/{X}/k")),
    amqp10("/topic/*", send_to("M"), do.target("/topic/{M}"), do.transfer()),
    amqp10("/topic/*", own(GENERATED) | listen(GENERATED), do.source("/topic/{M}")),
    amqp10("/queue", DEFAULT | INTO_S, do.target("/queue"), do.transfer(subject="{S}")),
    amqp10("Legacy::NewQueue + /queue/*", declare("N") | DEFAULT, do.target("/queue/{N}"), do.transfer()),
    amqp10("/queue/*", declare("S") | OUT_OF_S, do.source("/queue/{S}")),
    amqp10("Legacy::NewQueue", declare("N") | consume("N"), do.source("{N}")),
    amqp10("Legacy::Queue + /amq/queue/*", DEFAULT, do.target("/amq/queue/{Q}"), do.transfer()),
    amqp10("/amq/queue/*", OUT_OF_F, do.source("/amq/queue/{F}")),
    amqp10("flow", OUT_OF_F, do.source("/queues/{F}"), NARROW, do.receive()),
    amqp10("flow", OUT_OF_S, do.source("/queues/{S}"), NARROW, do.flow()),
    *(
        amqp10(f"disposition + {state}", consume("Q"), do.target(), do.transfer(to="/queues/{Q}"), do.source("/queues/{Q}"), do.receive(), NARROW, do.settle(state))
        for state in ("received", "accepted", "rejected", "released", "modified")
    ),
    amqp10("detach", consume("Q"), do.source("/queues/{Q}"), NARROW, do.detach()),
    amqp10("end + close", NOTHING, do.leave()),
    request("GET /queues/*", "/queues/{Q}", SEE_Q),
    request("PUT /queues/*", "/queues/{N}", declare("N"), {}),
    request("PUT /queues/*", "/queues/{N}", declare("N") | DEAD_LETTERS, {"arguments": {"x-dead-letter-exchange": "{X}"}}),
    request("PUT /queues/*", "/queues/{N}", declare("N") | fetch("T"), {"arguments": QUORUM | {"x-source-topic": "{T}"}}),
    request("PUT /queues/*", "/queues/{N}", declare("N") | fetch("T") | produce("T"), {"arguments": STREAM | {"x-topic": "{T}"}}),
    request("PUT /queues/*", "/queues/{N}", declare("N") | with_acls(create_topic("N")), {"arguments": STREAM}),
    request("DELETE /queues/*", "/queues/{Q}", declare("Q")),
    request("DELETE /queues/*", "/queues/{S}", declare("S") | with_acls(delete_records("S"))),
    request("DELETE /queues/*/messages", "/queues/{Q}/messages", consume("Q")),
    request("PUT /exchanges/*", "/exchanges/{N}", declare("N") | DEAD_LETTERS, {"arguments": {"alternate-exchange": "{X}"}}),
    request("DELETE /exchanges/*", "/exchanges/{Y}", declare("Y")),
    request("POST /bindings", "/bindings", consume("Y") | publish("Q"), TO_Q),
    request("POST /bindings", "/bindings", consume("X") | publish("Y"), TO_Y),
    request("POST /bindings", "/bindings", consume("amq.topic") | by_key("read", "M") | publish("S") | INTO_S, {"source": "amq.topic", "destination_queue": "{S}", "binding_key": "{M}"}),
    request("GET /bindings", "/bindings?src=amq.topic&dstq={Q}&key={M}", consume("amq.topic") | by_key("read", "M") | publish("Q")),
    request("DELETE /bindings/*", "/bindings/src=amq.topic;dstq={Q};key={M};args=", consume("amq.topic") | by_key("read", "M") | publish("Q")),
    amqp10("PUT /auth/tokens", consume("Q"), do.log_in(token="{A}"), do.source("/queues/{Q}"), NARROW, do.manage("PUT", "/auth/tokens", "{A}")),
]

SUBSCRIPTION = "stomp-subscription-..."
DURABLE = {"id": "0", "durable": "true", "auto_delete": "false"}
WINDOWED = {"id": "0", "ack": "client", "prefetch_count": "1"}
TAKEN = do.frame("SEND", "/queue/{N}"), do.take("{N}"), NARROW
BEGUN = do.frame("BEGIN", transaction="t"), do.frame("SEND", "/topic/{S}", transaction="t")

STOMP = [
    *(stomp(f"{command} + login + passcode + host", ENTER, do.log_in(command=command)) for command in ("CONNECT", "STOMP")),
    stomp("SEND + destination + Destination::Queue + /queue", declare("N") | DEFAULT, do.frame("SEND", "/queue/{N}")),
    stomp("Destination::Queue", declare("N") | DEFAULT, do.frame("SEND", "{N}")),
    stomp("Destination::Existing + /amq/queue", DEFAULT | INTO_S, do.frame("SEND", "/amq/queue/{S}")),
    stomp("/reply-queue", DEFAULT | INTO_S, do.frame("SEND", "/reply-queue/{S}")),
    stomp("Destination::Topic + /topic", send_to("S") | INTO_S, do.frame("SEND", "/topic/{S}"), NARROW, do.frame("SEND", "/topic/{S}")),
    stomp("Destination::Exchange + /exchange", publish("X"), do.frame("SEND", "/exchange/{X}/k")),
    stomp("/exchange", send_to("M"), do.frame("SEND", "/exchange/amq.topic/{M}")),
    stomp("Destination::TempQueue + /temp-queue + reply-to", publish("X") | declare(GENERATED) | consume(GENERATED), do.frame("SEND", "/exchange/{X}/k", reply_to="/temp-queue/r")),
    stomp("x-dead-letter-exchange", declare("N") | DEFAULT | DEAD_LETTERS, do.frame("SEND", "/queue/{N}", x_dead_letter_exchange="{X}")),
    stomp("x-queue-type", declare("N") | DEFAULT | with_acls(create_topic("N") | produce("N")), do.frame("SEND", "/queue/{N}", x_queue_type="stream")),
    stomp("SUBSCRIBE", declare("N") | consume("N"), do.frame("SUBSCRIBE", "/queue/{N}", id="0")),
    stomp("SUBSCRIBE", consume("Q"), do.frame("SUBSCRIBE", "/amq/queue/{Q}", id="0")),
    stomp("SUBSCRIBE", consume("Q"), do.frame("SUBSCRIBE", "/reply-queue/{Q}", id="0")),
    stomp("SUBSCRIBE", OUT_OF_S, do.frame("SUBSCRIBE", "/amq/queue/{S}", **WINDOWED)),
    stomp("SUBSCRIBE", OUT_OF_F, do.take("{F}")),
    stomp("SUBSCRIBE", own(SUBSCRIPTION) | listen(SUBSCRIPTION), do.frame("SUBSCRIBE", "/topic/{M}", id="0")),
    stomp("SUBSCRIBE", own(SUBSCRIPTION) | consume("X"), do.frame("SUBSCRIBE", "/exchange/{X}/k", id="0")),
    stomp("durable + auto-delete", own(SUBSCRIPTION) | listen(SUBSCRIPTION), do.frame("SUBSCRIBE", "/topic/{M}", **DURABLE)),
    stomp("x-queue-name", own("N") | listen("N"), do.frame("SUBSCRIBE", "/topic/{M}", id="0", x_queue_name="{N}")),
    stomp("x-queue-name", own("S") | listen("S") | OUT_OF_S | INTO_S, do.frame("SUBSCRIBE", "/topic/{M}", x_queue_name="{S}", x_queue_type="stream", **DURABLE | WINDOWED)),
    stomp("UNSUBSCRIBE", consume("Q"), do.frame("SUBSCRIBE", "/amq/queue/{Q}", id="0"), NARROW, do.frame("UNSUBSCRIBE", id="0")),
    *(
        stomp(f"UNSUBSCRIBE + {flag}", consume("N") | declare("N"), do.frame("SUBSCRIBE", "/topic/{M}", x_queue_name="{N}", **DURABLE), NARROW, do.frame("UNSUBSCRIBE", id="0", **{flag: "true"}))
        for flag in ("durable", "persistent")
    ),
    stomp("ACK", consume("N"), *TAKEN, do.settle("ACK")),
    stomp("NACK + requeue", consume("N"), *TAKEN, do.settle("NACK", requeue="false")),
    stomp("BEGIN", NOTHING, do.frame("BEGIN", transaction="t")),
    stomp("COMMIT + transaction", send_to("S") | INTO_S, *BEGUN, NARROW, do.frame("COMMIT", transaction="t")),
    stomp("ABORT", NOTHING, *BEGUN, do.frame("ABORT", transaction="t")),
    stomp("DISCONNECT", NOTHING, do.frame("DISCONNECT")),
]

# Pages of the console. M has a retained message, and C a session.
MQTT_PAGES = [
    *(console(f"{page}?name={{M}}", consume("amq.topic") | by_key("read", "M")) for page in ("retained-message", "retained-download")),
    console("retained-delete?name={M}", send_to("M"), {"confirm": "{M}"}),
    console("mqtt-session?name={C}", consume(SESSION)),
    console("mqtt-session-delete?name={C}", declare(SESSION), {"confirm": "{C}"}),
]

ROWS = MQTT + AMQP10 + STOMP

WITHOUT_EFFECT = {
    # Only a server sends these. From a client they end the connection.
    "mqtt": ["CONNACK", "SUBACK", "UNSUBACK", "PINGRESP"],
    "amqp10": [],
    # These headers concern only the frame's own queue or subscription.
    "stomp": """
        accept-version ack exclusive heart-beat id prefetch-count receipt x-dead-letter-routing-key x-expires x-max-age x-max-length x-max-length-bytes
        x-max-priority x-message-ttl x-priority x-stream-filter x-stream-filter-size-bytes x-stream-match-unfiltered x-stream-max-segment-size-bytes x-stream-offset
    """.split(),
}
