"""A deletion on conditions races a client. Exactly one of them may win."""

import base64
import contextlib
import os
import signal
import time
import urllib.error
import urllib.request
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait

import pika
import pytest
from confluent_kafka import Producer
from kafka_clients import send, settings
from lib.wait import DEADLINE_S, until

KINDS = ["classic", "quorum", "stream"]
TRIES = 20


def connect(cluster, broker):
    return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", 5672 + cluster.offset + broker))


def confirming(connection):
    channel = connection.channel()
    channel.confirm_delivery()
    return channel


def status(method, port, path):
    headers = {"Authorization": "Basic " + base64.b64encode(b"guest:guest").decode()} if path.startswith("api/") else {}
    try:
        with urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{port}/{path}", None, headers, method=method), timeout=DEADLINE_S) as response:
            return response.status
    except urllib.error.HTTPError as error:
        return error.code


def admin_path(kind, name):
    return f"v1/topics/{name}" if kind == "topic" else f"v1/vhosts/%2F/queues/{name}"


def delete_by_admin(cluster, kind, name, broker=0, condition="if_empty"):
    method, suffix = ("POST", "/delete") if kind == "topic" else ("DELETE", "")
    return status(method, 9644 + cluster.offset + broker, f"{admin_path(kind, name)}{suffix}?{condition}=true")


def is_done(code, refusal):
    assert code in (204, refusal)
    return code == 204


def delete_by_amqp(channel, name, **condition):
    try:
        channel.queue_delete(name, **condition)
    except pika.exceptions.ChannelClosedByBroker as closed:
        assert closed.reply_code == 406
        return False
    return True


def publish(channel, name):
    try:
        channel.basic_publish("", name, b"m", pika.BasicProperties(delivery_mode=2), mandatory=True)
    except (pika.exceptions.NackError, pika.exceptions.UnroutableError):
        return False
    return True


def create_topic(cluster, name):
    cluster.http("PUT", f"v1/topics/{name}", {"partitions": 3})


def producer_of(cluster):
    return Producer(settings(cluster, enable_idempotence=True, linger_ms=0, allow_auto_create_topics=False))


class Race:
    """Starts the client later after it has won, and earlier after it has lost. So the tries gather where it is close."""

    def __init__(self):
        self.delay_s = 0.002

    def run(self, delete, client):
        with ThreadPoolExecutor(1) as pool:
            deletion = pool.submit(delete)
            time.sleep(self.delay_s)
            outcome = client()
            is_deleted = deletion.result()
        self.delay_s *= 0.7 if is_deleted else 1.6
        return is_deleted, outcome


def test_a_topic_is_deleted_or_takes_the_record(cluster, name):
    race = Race()
    for number in range(TRIES):
        topic, errors, producer = f"{name}-{number}", [], producer_of(cluster)
        create_topic(cluster, topic)
        # The producer is connected and has its id after this record.
        create_topic(cluster, name)
        producer.produce(name, "m", partition=0)
        producer.list_topics(topic, DEADLINE_S)
        assert producer.flush(DEADLINE_S) == 0
        is_deleted, _ = race.run(
            lambda topic=topic: is_done(delete_by_admin(cluster, "topic", topic), 409),
            lambda topic=topic, errors=errors, producer=producer: producer.produce(topic, "m", partition=1, on_delivery=lambda error, _: errors.append(error)),
        )
        producer.flush(0.05 if is_deleted else DEADLINE_S)
        assert (errors == [None]) != is_deleted, (number, errors)
        producer.purge()


@pytest.mark.parametrize("entrance", ["amqp", "admin", "management"])
@pytest.mark.parametrize("kind", KINDS)
def test_a_queue_is_deleted_or_takes_the_message(cluster, name, kind, entrance):
    race = Race()
    with connect(cluster, 0) as deleting, connect(cluster, 1) as publishing:
        publisher = confirming(publishing)
        for number in range(TRIES):
            queue, channel = f"{name}-{number}", deleting.channel()
            (channel if number % 2 else publisher).queue_declare(queue, durable=True, arguments={"x-queue-type": kind})
            delete = {
                "amqp": lambda channel=channel, queue=queue: delete_by_amqp(channel, queue, if_empty=True),
                "admin": lambda queue=queue: is_done(delete_by_admin(cluster, kind, queue), 409),
                "management": lambda queue=queue: is_done(status("DELETE", 15672 + cluster.offset, f"api/queues/%2F/{queue}?if-empty=true"), 400),
            }[entrance]
            is_deleted, is_confirmed = race.run(delete, lambda queue=queue: publish(publisher, queue))
            assert is_deleted != is_confirmed, number
            if not is_deleted:
                assert publish(publisher, queue)
                assert publisher.queue_delete(queue).method.message_count == 2


@pytest.mark.parametrize("kind", KINDS)
def test_a_queue_is_deleted_or_takes_the_consumer(cluster, name, kind):
    def consume(channel, queue):
        try:
            channel.basic_consume(queue, print)
        except pika.exceptions.ChannelClosedByBroker as closed:
            assert closed.reply_code == 404
            return False
        return True

    race = Race()
    with connect(cluster, 0) as deleting, connect(cluster, 1) as consuming:
        for number in range(TRIES):
            queue, channel, consumer = f"{name}-{number}", deleting.channel(), consuming.channel()
            consumer.basic_qos(prefetch_count=1)
            channel.queue_declare(queue, durable=True, arguments={"x-queue-type": kind})
            is_deleted, is_consuming = race.run(
                lambda channel=channel, queue=queue: delete_by_amqp(channel, queue, if_unused=True),
                lambda consumer=consumer, queue=queue: consume(consumer, queue),
            )
            assert is_deleted != is_consuming, number


def test_deletions_that_a_crash_interrupts_take_no_message_and_block_no_writes(private_cluster):
    cluster = private_cluster(3)
    objects = [(kind, f"{kind}-{number}") for number in range(12) for kind in ["topic", *KINDS]]
    producer, acknowledged = producer_of(cluster), set()

    def exists(kind, name):
        return status("GET", 9644 + cluster.offset + 1, admin_path(kind, name)) != 404

    def write(channel, kind, name):
        if kind == "topic":
            producer.produce(name, "m", partition=0, on_delivery=lambda error, _: error or acknowledged.add(name))
            producer.poll(0)
        elif publish(channel, name):
            acknowledged.add(name)

    def delete(number, kind, name):
        # Broker 0 dies. It runs half of the deletions, and hosts or leads a part of the others.
        with contextlib.suppress(OSError):
            delete_by_admin(cluster, kind, name, broker=number // 4 % 2)

    with connect(cluster, 1) as connection:
        channel = confirming(connection)
        for kind, name in objects:
            if kind == "topic":
                create_topic(cluster, name)
            else:
                channel.queue_declare(name, durable=True, arguments={"x-queue-type": kind, "x-queue-leader-locator": "balanced"})
        producer.list_topics(timeout=DEADLINE_S)
        victim = cluster.pid(0)
        with ThreadPoolExecutor(len(objects)) as pool:
            deletions = [pool.submit(delete, number, *one) for number, one in enumerate(objects)]
            wait(deletions, return_when=FIRST_COMPLETED)
            os.kill(victim, signal.SIGKILL)
            for one in objects:
                write(channel, *one)

        def is_settled(kind, name):
            if name not in acknowledged and exists(kind, name):
                write(channel, kind, name)
                return False
            return True

        for one in objects:
            until(f"{one} to be deleted or to take a message", lambda one=one: is_settled(*one))
    producer.purge()
    assert [name for kind, name in objects if name in acknowledged and not exists(kind, name)] == []


def test_a_misspelt_or_misplaced_condition_deletes_nothing(private_cluster):
    cluster = private_cluster(1)
    cluster.run("topic", "put", "full", "--partitions", 1)
    assert send(cluster, "full", range(1)) == []
    channel = cluster.channel()
    channel.queue_declare("full", durable=True)
    channel.basic_publish("", "full", b"kept")
    channel.exchange_declare("bound")
    channel.queue_bind("full", "bound")
    topic, queue, exchange = "v1/topics/full", "v1/vhosts/%2F/queues/full", "v1/vhosts/%2F/exchanges/bound"
    for method, path, body, code in [
        ("DELETE", f"{topic}?if_empty=true", None, 409),
        ("DELETE", f"{topic}?if-empty=true", None, 400),
        ("POST", f"{topic}/delete?ifEmpty=true", None, 400),
        ("POST", f"{topic}/delete", {"if_empty": True}, 400),
        ("DELETE", f"{queue}?if-empty=true", None, 400),
        ("DELETE", queue, {"if_empty": True}, 400),
        ("DELETE", f"{exchange}?if-unused=true", None, 400),
    ]:
        with pytest.raises(urllib.error.HTTPError) as refusal:
            cluster.http(method, path, body)
        assert refusal.value.code == code, (method, path)
    assert channel.basic_get("full")[2] == b"kept"
