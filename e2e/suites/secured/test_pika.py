"""pika. It has no AMQPLAIN."""

import os
import pathlib
import ssl
import subprocess

import pika
import pytest
from pika.credentials import ExternalCredentials, PlainCredentials
from pika.exceptions import AMQPConnectionError, AuthenticationError, ChannelClosedByBroker, ConnectionClosedByBroker

CREDENTIALS = pathlib.Path(os.environ["CREDENTIALS"])
MESSAGES = [b"%d" % i + b"x" * i * 2000 for i in range(20)]
PATIENCE_S = 90

pytestmark = pytest.mark.skipif("AMQPS" not in os.environ, reason="no AMQP listener")


def connect(credentials, certificate=None):
    host, port = os.environ["AMQPS"].split(":")
    context = ssl.create_default_context(cafile=CREDENTIALS / "ca.crt")
    if certificate:
        context.load_cert_chain(CREDENTIALS / f"{certificate}.pem")
    return pika.BlockingConnection(pika.ConnectionParameters(
        host, int(port), credentials=credentials, ssl_options=pika.SSLOptions(context, host), stack_timeout=PATIENCE_S))


def text(name):
    return (CREDENTIALS / name).read_text()


def round_trip(connection, queue):
    channel = connection.channel()
    channel.queue_declare(queue, durable=True)
    channel.confirm_delivery()
    for body in MESSAGES:
        channel.basic_publish("", queue, body, mandatory=True)
    deliveries = channel.consume(queue, auto_ack=True, inactivity_timeout=PATIENCE_S)
    assert [next(deliveries)[2] for _ in MESSAGES] == MESSAGES
    with pytest.raises(ChannelClosedByBroker, match="403"):
        connection.channel().queue_declare("denied", durable=True)


@pytest.mark.parametrize(("name", "right", "wrong"), [("password", "app-secret", "wrong"), ("token", text("right.jwt"), text("wrong.jwt"))],
                         ids=["password", "token"])
def test_plain(name, right, wrong):
    with connect(PlainCredentials("app", right)) as connection:
        round_trip(connection, f"allowed-pika-{name}")
    with pytest.raises(AMQPConnectionError, match="403"):
        connect(PlainCredentials("app", wrong))


def test_external():
    with connect(ExternalCredentials(), "client") as connection:
        round_trip(connection, "allowed-pika-external")
    # Without a certificate the broker does not offer the mechanism.
    with pytest.raises(AuthenticationError):
        connect(ExternalCredentials())
    with pytest.raises((AMQPConnectionError, ssl.SSLError)):
        connect(ExternalCredentials(), "expired")


def test_update_secret():
    short = PlainCredentials("app", subprocess.check_output([os.environ["TOKEN"], "5"], text=True))
    updated = connect(short)
    updated.update_secret(text("right.jwt"), "renewal")
    expiring = connect(short)
    with pytest.raises(ConnectionClosedByBroker):
        expiring.sleep(PATIENCE_S)
    round_trip(updated, "allowed-pika-updated")
    with pytest.raises(ConnectionClosedByBroker):
        updated.update_secret(text("wrong.jwt"), "forgery")
