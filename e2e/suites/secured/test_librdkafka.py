"""librdkafka, as confluent-kafka bundles it. It has no login by delegation token."""

import json
import os
import pathlib
import time

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from lib import wait

CREDENTIALS = pathlib.Path(os.environ["CREDENTIALS"])
MESSAGES = [b"%d" % i + b"x" * i * 2000 for i in range(20)]
PATIENCE_S = 90


def by_sasl(mechanism, listener="SASL_SSL", **more):
    return {"bootstrap.servers": os.environ[listener], "security.protocol": "SASL_SSL", "sasl.mechanism": mechanism,
            "ssl.ca.location": str(CREDENTIALS / "ca.crt"), **more}


def by_password(mechanism, user, password, listener="SASL_SSL"):
    return by_sasl(mechanism, listener, **{"sasl.username": user, "sasl.password": password})


def by_token(name):
    return by_sasl("OAUTHBEARER", oauth_cb=lambda _: ((CREDENTIALS / name).read_text(), time.time() + 1800))


def by_certificate(name):
    return {"bootstrap.servers": os.environ["SSL"], "security.protocol": "SSL", "ssl.ca.location": str(CREDENTIALS / "ca.crt"),
            "ssl.certificate.location": str(CREDENTIALS / f"{name}.crt"), "ssl.key.location": str(CREDENTIALS / f"{name}.key")}


LOGINS = {
    "certificate": (by_certificate("client"), by_certificate("expired")),
    "OAUTHBEARER": (by_token("right.jwt"), by_token("wrong.jwt")),
    **{mechanism: (by_password(mechanism, user, f"{user}-secret"), by_password(mechanism, user, "wrong"))
       for mechanism, user in (("PLAIN", "plain"), ("SCRAM-SHA-256", "app"), ("SCRAM-SHA-512", "app"))},
}


def until(holds, step):
    def holds_or_steps():
        if holds():
            return True
        step()

    wait.until("the clients", holds_or_steps, PATIENCE_S)


def send(producer, topic, values):
    """The error of each record, or None."""
    errors = []
    for value in values:
        try:
            producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
        except KafkaException as refused:  # The topic's error was known already.
            errors.append(refused.args[0])
    until(lambda: len(errors) == len(values), lambda: producer.poll(0.02))
    return errors


@pytest.mark.parametrize("login", LOGINS)
def test_records_come_back(login):
    config, name = LOGINS[login][0], f"allowed-librdkafka-{login}"
    producer = Producer(config)
    assert send(producer, name, MESSAGES) == [None] * len(MESSAGES)
    assert send(producer, "denied", [b""])[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
    consumer = Consumer({**config, "group.id": name, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 50})
    consumer.subscribe([name])
    received = []
    until(lambda: len(received) >= len(MESSAGES), lambda: received.extend(consumer.consume(len(MESSAGES), 0.05)))
    assert [(record.error(), record.value()) for record in received] == [(None, value) for value in MESSAGES]
    consumer.commit(asynchronous=False)
    consumer.close()


def test_wrong_credentials_are_refused():
    """All at once, because the broker delays each refusal."""
    errors = {login: [] for login in LOGINS}
    producers = [Producer({**wrong, "error_cb": errors[login].append, "log_level": 0}) for login, (_, wrong) in LOGINS.items()]

    def is_refused(login):
        if login == "certificate":
            return any("alert" in error.str() for error in errors[login])
        return any(error.code() == KafkaError._AUTHENTICATION for error in errors[login])

    until(lambda: all(map(is_refused, LOGINS)), lambda: [producer.poll(0.01) for producer in producers])


def test_reauthentication():
    """Two more logins on one connection, with records in between."""
    renewals = 0
    connects = None

    def count(statistics):
        nonlocal renewals, connects
        broker = next((b for b in json.loads(statistics)["brokers"].values() if b["nodeid"] == 1), None)
        if broker and broker["state"] == "UP":
            if connects is None or connects[0] != broker["connects"]:
                connects = broker["connects"], broker["req"]["SaslHandshake"]
            renewals = broker["req"]["SaslHandshake"] - connects[1]

    producer = Producer({**by_password("SCRAM-SHA-256", "app", "app-secret", "SHORT_SESSIONS"),
                         "statistics.interval.ms": 100, "stats_cb": count})

    def step():
        assert send(producer, "allowed-librdkafka-again", [b"x"]) == [None]

    until(lambda: renewals >= 2, step)
    step()
