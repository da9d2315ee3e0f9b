"""Declarations, confirmed publishes and a consumer with pika, on a classic and on a quorum queue."""

import itertools
import os
import sys

import pika

MESSAGES = 50


def round_trip(name: str, kind: str) -> None:
    connection = pika.BlockingConnection(pika.URLParameters(os.environ["AMQP"]))
    channel = connection.channel()
    channel.exchange_declare(name, "topic")
    channel.queue_declare(name, durable=True, arguments={"x-queue-type": kind})
    channel.queue_bind(name, name, "orders.#")
    channel.confirm_delivery()
    for i in range(MESSAGES):
        properties = pika.BasicProperties(delivery_mode=2, headers={"number": i})
        channel.basic_publish(name, "orders.new", b"body-%d" % i, properties, mandatory=True)
    channel.basic_qos(prefetch_count=10)
    for i, (method, properties, body) in enumerate(itertools.islice(channel.consume(name), MESSAGES)):
        assert (body, properties.headers["number"]) == (b"body-%d" % i, i), (i, body, properties)
        channel.basic_ack(method.delivery_tag)
    channel.cancel()
    assert channel.queue_delete(name).method.message_count == 0
    channel.exchange_delete(name)
    channel.close()
    # Raises unless the broker completes the closing handshake.
    connection.close()


if __name__ == "__main__":
    for queue_type in ("classic", "quorum"):
        round_trip(f"{sys.argv[1]}-{queue_type}", queue_type)
