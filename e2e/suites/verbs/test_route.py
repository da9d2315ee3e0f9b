"""`millrace route`, held against real publishes."""

import http.client
import json
import random
import urllib.request

import pika
import pytest
from lib.terminal import rows
from lib.wait import DEADLINE_S


@pytest.fixture
def channel(cluster, name):
    """In a virtual host of its own."""
    cluster.run("amqpctl", "add_vhost", name)
    cluster.run("amqpctl", "set_permissions", "-p", name, "guest", ".*", ".*", ".*")
    opened = cluster.channel(name)
    yield opened
    opened.connection.close()
    cluster.run("amqpctl", "delete_vhost", name)


def bind(channel, exchange, queue, key="", arguments=None):
    channel.queue_declare(queue, exclusive=True)
    channel.queue_bind(queue, exchange, key, arguments)
    return queue


def test_the_tester_agrees_with_1000_publishes(cluster, name, channel):
    draw = random.Random(7)

    def key():
        return ".".join(draw.choices(["a", "b", "c", ""], k=draw.randrange(4)))

    exchanges = {
        "topic": ("topic", {"alternate-exchange": "fanout"}, ["a.*", "*.b.#", "#.c", "a.#.a"]),
        "direct": ("direct", {}, ["a", "a.b", ""]),
        "fanout": ("fanout", {}, ["x"]),
        "headers": ("headers", {"alternate-exchange": "missing"}, []),
        "by-key": ("x-consistent-hash", {}, ["1", "2"]),
        "by-header": ("x-consistent-hash", {"hash-header": "n"}, ["1", "2"]),
        "by-id": ("x-consistent-hash", {"hash-property": "message_id"}, ["1", "2"]),
        "modulus": ("x-modulus-hash", {}, ["x", "y"]),
        "history": ("x-recent-history", {}, [""]),
        "delayed": ("x-delayed-message", {"x-delayed-type": "topic"}, ["a.#"]),
        "random": ("x-random", {}, [""]),
        "local": ("x-local-random", {}, [""]),
    }
    queues = [bind(channel, "amq.direct", "a")]
    for exchange, (kind, arguments, keys) in exchanges.items():
        channel.exchange_declare(exchange, kind, arguments=arguments)
        queues += [bind(channel, exchange, f"{exchange}:{one}", one) for one in keys]
    queues += [bind(channel, "headers", mode, "", {"x-match": mode, "n": 1, "colour": "red"}) for mode in ("all", "any")]
    for source, destination, one in [("topic", "direct", "b.#"), ("direct", "topic", "b"), ("topic", "delayed", "*.a"), ("fanout", "headers", "")]:
        channel.exchange_bind(destination, source, one)
    cluster.run("amqpctl", "set_policy", "-p", name, "--apply-to", "exchanges", "rest", "^direct$", '{"alternate-exchange":"by-key"}')

    admin = http.client.HTTPConnection(cluster.admin.removeprefix("http://"), timeout=DEADLINE_S)
    predicted, delivered, publisher = set(), set(), channel.connection.channel()
    for number in map(str, range(1000)):
        exchange, routing_key = draw.choice(["", *exchanges, *["topic"] * 6]), key()
        headers = {"n": draw.choice([1, 1, "1", draw.randrange(99)]), "colour": "red", "CC": [key()], "BCC": [key(), 5], "x-delay": 1}
        headers = dict(draw.sample(sorted(headers.items()), draw.randrange(4)))
        test = {"exchange": exchange, "routing_key": routing_key, "headers": headers, "message_id": number}
        admin.request("POST", f"/v1/vhosts/{name}/route", json.dumps(test), {"Content-Type": "application/json"})
        trace = json.load(admin.getresponse())
        assert {step["destination"].get("queue") for step in trace["steps"] if step["matched"]} - {None} == set(trace["queues"])
        assert trace["is_random"] == (exchange in ("random", "local"))
        predicted |= {(queue, number) for queue in trace["queues"]}
        publisher.basic_publish(exchange, routing_key, number, pika.BasicProperties(headers=headers, message_id=number))
    for queue in queues:
        exchange, routing_key = ("delayed", "a") if queue.startswith("delayed") else ("", queue)
        publisher.basic_publish(exchange, routing_key, "end", pika.BasicProperties(headers={"x-delay": 20}))
        for _, _, body in channel.consume(queue, auto_ack=True, inactivity_timeout=DEADLINE_S):
            if body == b"end":
                break
            delivered.add((queue, body.decode()))
        channel.cancel()
    assert delivered == predicted
    assert {queue for queue, _ in delivered} == set(queues)


def test_each_binding_has_a_reason(cluster, name, channel):
    channel.exchange_declare("orders", "topic", arguments={"alternate-exchange": "amq.headers"})
    for pattern in ("us.*", "*", "#.paid"):
        bind(channel, "orders", "q", pattern)
    for arguments in ({"n": "1"}, {"m": 1}, {"n": 1}):
        bind(channel, "amq.headers", "\x1b[2J", "", arguments)
    text = cluster.run("route", "orders", "--vhost", name, "--key", "eu.new", "--header", "n=1").stdout
    assert [(row["MATCH"], row["REASON"]) for row in rows(text)] == [
        ("no", "word 1 of the routing key is 'eu', and the pattern needs 'us'"),
        ("no", "the routing key has 2 words, and the pattern needs 1"),
        ("no", "the routing key does not match the words after the pattern's #"),
        ("yes", "no binding matched, so the alternate exchange gets the message"),
        ("no", "the header 'n' is the integer 1, and the binding needs the string '1'"),
        ("no", "the header 'm' is missing"),
        ("yes", "all of the binding's headers match"),
    ]
    assert text.endswith("the message would reach '\\u001b[2J'\n")


def test_refusals_random_choices_and_many_bindings(cluster, name, channel):
    route = ("route", "--vhost", name)
    channel.exchange_declare("inner", "fanout", internal=True)
    assert "refused: the exchange is internal" in cluster.run(*route, "inner").stdout
    assert "CC must be an array" in cluster.json(*route, "", "--header", "CC=a")["refusal"]
    assert "no exchange 'nothing'" in cluster.fails(*route, "nothing")
    assert "routing_key: " in cluster.fails(*route, "", "--key", "k" * 256)
    channel.exchange_declare("random", "x-random")
    queues = [bind(channel, "random", queue) for queue in "abc"]
    for _ in range(20):
        trace = cluster.http("POST", f"v1/vhosts/{name}/route", {"exchange": "random"})
        assert [step["matched"] for step in trace["steps"]] == [[queue] == trace["queues"] for queue in queues]
    trace = cluster.json(*route, "", "--key", "a", "--header", "CC=" + json.dumps([str(number) for number in range(205)]))
    assert (len(trace["steps"]), trace["omitted"], trace["steps"][-1]["matched"]) == (201, 5, True)


def test_checks_give_verdicts_and_count_nothing(cluster, name, channel):
    channel.exchange_declare(name, "fanout", arguments={"x-schema-check": "id", "x-schema-mode": "observe"})
    bind(channel, name, name)
    cluster.http("PUT", f"v1/contracts/{name}", {"vhost": name, "queues": [name]})
    event = {"id": "1", "source": "/s", "type": "t", "subject": "s", "contractVersion": "1", "occurredAt": "2026-01-01T00:00:00Z", "data": {"schemaVersion": 1}}

    def verdicts(*words, **options):
        return [(check["rule"], check["enforced"], check["passed"]) for check in cluster.json("route", name, "--vhost", name, *words, **options)["checks"]]

    def is_counted():
        with urllib.request.urlopen(f"{cluster.admin}/metrics") as page:
            return any("checks_failed" in line and name in line for line in page.read().decode().splitlines())

    subject, contract = f"subject '{name}-value'", f"contract '{name}'"
    assert verdicts() == [(subject, False, None), (contract, True, None)]
    assert verdicts("--file", "-", stdin=json.dumps(event)) == [(subject, False, False), (contract, True, True)]
    text = cluster.run("route", name, "--vhost", name, "--body", "{}").stdout
    assert "missing-id" in text and text.endswith(f"refused: it fails the {contract}\n")
    assert not is_counted()
    channel.basic_publish(name, "", json.dumps(event))
    with pytest.raises(pika.exceptions.ChannelClosedByBroker, match="missing-id"):
        channel.basic_publish(name, "", "{}")
    assert is_counted()
    cluster.http("DELETE", f"v1/contracts/{name}")
