"""The pairs that RabbitMQ has too."""

from pathlib import Path

import pytest
import recording
from lib.targets import NAME
from lib.wire import amqp10
from messages import AMQP10, LONG
from routes import CASES, CLIENTS, KEY, ROUTES, carry, names_on

RECORDED = recording.read()
ABSENT = "absent"


def read_known():
    lines = Path(__file__).with_name("known").read_text().splitlines() if NAME == "millrace" else []
    rows = [line.split("\t") for line in lines if not line.startswith("#")]
    assert all(len(row) == 5 and row[4] and row[1] in RECORDED[row[0]] for row in rows), "each line of `known` needs a case and a reason"
    return {tuple(row[:4]) for row in rows}


KNOWN = read_known()


def sampled(publisher, route, consumer):
    """The sample has every pair through a classic queue, and every route between equals."""
    return pytest.param(publisher, route, consumer, marks=[] if route == "classic" or publisher == consumer else pytest.mark.slow)


@pytest.mark.parametrize(("publisher", "route", "consumer"), [sampled(*case) for case in CASES])
def test_the_consumer_gets_what_rabbitmq_delivers(scene, publisher, route, consumer):
    answers, _ = carry(scene, publisher, route, consumer, names_on(publisher, route))
    faults = []
    for name, answer in answers.items():
        case = f"{publisher}/{name}>{consumer}"
        expected = RECORDED[case][route]
        differences = {(case, route, field, answer.get(field, ABSENT)) for field in expected | answer if answer.get(field) != expected.get(field)}
        faults += ["\t".join(line) + f"\t(RabbitMQ: {expected.get(line[2], ABSENT)})" for line in differences - KNOWN]
        faults += ["no longer applies: " + "\t".join(line) for line in KNOWN - differences if line[:2] == (case, route)]
    if faults:
        pytest.fail("\n" + "\n".join(sorted(faults)), pytrace=False)


@pytest.mark.parametrize("route", ROUTES)
def test_a_bare_message_keeps_its_bytes(scene, route):
    _, consumer = carry(scene, "amqp10", route, "amqp10", list(AMQP10))
    changed = [name for (name, sent), got in zip(AMQP10.items(), consumer.received, strict=True) if amqp10.bare(got) != amqp10.bare(sent)]
    assert changed == []


@pytest.mark.skipif(NAME != "millrace", reason="RabbitMQ 4.2.5 closes the connection of a consumer of AMQP 0-9-1")
@pytest.mark.parametrize("consumer", CLIENTS)
def test_a_content_type_that_is_no_short_string_fails_no_consumer(scene, consumer):
    receiver = scene.consumer(consumer, "classic", KEY)
    scene.client("mqtt", 0).publish(KEY, {"content_type": LONG})
    fields = receiver.receive()
    assert any("content" in name and "type" in name for name in fields) == (consumer in ("mqtt", "amqp10"))
