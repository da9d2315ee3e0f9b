"""One log, two doors: kafka-python and pika on the same topic."""

import os
import subprocess
import time
import uuid

import pika
from kafka import KafkaConsumer, KafkaProducer
from kafka.admin import KafkaAdminClient, NewTopic

SERVERS = os.environ["KAFKA"].split(",")
RECORDS = 300


def name(kind):
    return f"{kind}-{uuid.uuid4().hex[:8]}"


def connect():
    return pika.BlockingConnection(pika.URLParameters(os.environ["AMQP"]))


def stream(channel, queue, **arguments):
    channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "stream", **arguments})


def read(channel, queue, count, start="first"):
    """Bodies, in order, each acknowledged."""
    channel.basic_qos(prefetch_count=50)
    got = []
    for method, properties, body in channel.consume(queue, inactivity_timeout=30, arguments={"x-stream-offset": start}):
        assert method is not None, "no delivery in 30 s"
        assert not method.redelivered
        got.append((properties.headers["x-stream-offset"], body))
        channel.basic_ack(method.delivery_tag)
        if len(got) == count:
            break
    channel.cancel()
    return got


def group(topic, count):
    consumer = KafkaConsumer(topic, bootstrap_servers=SERVERS, group_id=name("g"), auto_offset_reset="earliest",
                             consumer_timeout_ms=30000)
    got = []
    for record in consumer:
        got.append(record)
        if len(got) == count:
            break
    consumer.close()
    return got


def test_a_kafka_group_and_two_amqp_consumers_read_what_both_have_written():
    topic = name("orders")
    admin = KafkaAdminClient(bootstrap_servers=SERVERS)
    admin.create_topics([NewTopic(topic, 1, 3)])
    producer = KafkaProducer(bootstrap_servers=SERVERS, acks="all", compression_type="gzip")
    for i in range(RECORDS):
        producer.send(topic, key=b"k%d" % i, value=b"%d" % i)
    producer.flush(60)
    first, second = connect(), connect()
    channel = first.channel()
    stream(channel, topic, **{"x-topic": topic})
    exchange = name("shop")
    channel.exchange_declare(exchange, "topic", auto_delete=True)
    channel.queue_bind(topic, exchange, "eu.#")
    channel.confirm_delivery()
    for i in range(RECORDS, 2 * RECORDS):
        properties = pika.BasicProperties(headers={"n": i}, message_id=str(i))
        channel.basic_publish(exchange, "eu.new", b"%d" % i, properties, mandatory=True)
    expected = [(i, b"%d" % i) for i in range(2 * RECORDS)]
    assert read(first.channel(), topic, 2 * RECORDS) == expected
    assert read(second.channel(), topic, 2 * RECORDS) == expected
    records = group(topic, 2 * RECORDS)
    assert [(record.offset, record.value) for record in records] == expected
    assert records[-1].key == b"eu.new"
    assert dict(records[-1].headers)["n"] == b"%d" % (2 * RECORDS - 1)
    channel.queue_delete(topic)
    assert topic in admin.list_topics(), "the queue only showed it"
    admin.delete_topics([topic])
    first.close()
    second.close()


def test_a_stream_of_rabbitmqs_clients_is_a_topic():
    queue = name("events")
    connection = connect()
    channel = connection.channel()
    stream(channel, queue, **{"x-max-age": "1h", "x-max-length-bytes": 1 << 30})
    channel.confirm_delivery()
    for i in range(10):
        channel.basic_publish("", queue, b"%d" % i)
    assert [record.value for record in group(queue, 10)] == [b"%d" % i for i in range(10)]
    assert read(connection.channel(), queue, 3, start=7) == [(i, b"%d" % i) for i in (7, 8, 9)]
    channel.queue_delete(queue)
    assert queue not in KafkaAdminClient(bootstrap_servers=SERVERS).list_topics()
    connection.close()


def test_two_workers_share_a_topic_and_a_kafka_group_reads_it_whole():
    topic, queue = name("tasks"), name("work")
    admin = KafkaAdminClient(bootstrap_servers=SERVERS)
    admin.create_topics([NewTopic(topic, 3, 3)])
    connection = connect()
    channel = connection.channel()
    arguments = {"x-queue-type": "quorum", "x-source-topic": topic, "x-source-offset": "first"}
    channel.queue_declare(queue, durable=True, arguments=arguments)
    producer = KafkaProducer(bootstrap_servers=SERVERS, acks="all")
    for i in range(RECORDS):
        producer.send(topic, key=b"k%d" % (i % 7), value=b"%d" % i)
    producer.flush(60)
    # Every tenth task fails the first time, and is done by whoever gets it then.
    done, failed = [], set()
    for worker in (connection.channel(), connection.channel()):
        worker.basic_qos(prefetch_count=5)

        def work(worker, method, properties, body):
            if int(body) % 10 == 0 and body not in failed:
                failed.add(body)
                worker.basic_reject(method.delivery_tag, requeue=True)
                return
            done.append((worker.channel_number, body))
            worker.basic_ack(method.delivery_tag)

        worker.basic_consume(queue, work)
    heard = time.monotonic()
    while len(done) < RECORDS:
        before = len(done) + len(failed)
        # Comes back now and then with nothing.
        connection.process_data_events(time_limit=30)
        if len(done) + len(failed) > before:
            heard = time.monotonic()
        assert time.monotonic() - heard < 30, "no delivery in 30 s"
    assert sorted(int(body) for _, body in done) == list(range(RECORDS)), "each once"
    assert len({number for number, _ in done}) == 2, "both have worked"
    assert len(group(topic, RECORDS)) == RECORDS
    channel.queue_delete(queue)
    admin.delete_topics([topic])
    connection.close()


def test_a_queue_whose_topic_is_missing_says_so():
    def complaints(*words):
        command = [os.environ["MILLRACE"], *words, "--admin", os.environ["ADMIN"]]
        return subprocess.run(command, check=True, capture_output=True, text=True).stderr

    queue, topic = name("q"), name("t")
    assert f"topic '{topic}' does not exist" in complaints("queue", "put", queue, "--argument", f"x-source-topic={topic}")
    with connect() as connection:
        stream(connection.channel(), topic)
    assert complaints("queue", "show", queue) == ""
