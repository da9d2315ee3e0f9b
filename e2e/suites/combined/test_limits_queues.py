"""The limits of queues and of failed records, under the memory cap."""

import struct

import pika
from capped import KIB, MIB, Capped
from lib.clients import send
from lib.wait import until
from lib.wire.pipelined import Amqp, open_channel, publish, qos, short

QUORUM = {"x-queue-type": "quorum"}


def fill(broker, channel, name, count, properties=b"\0\0"):
    with Amqp(broker) as amqp:
        amqp.log_in().calls([open_channel(1), publish(name, 0, properties=properties) * count + qos()])
        until("the messages", lambda: channel.queue_declare(name, passive=True).method.message_count >= count)


class Queues(Capped):
    def test_a_backlog_of_twice_the_cap(self):
        broker = self.start()
        channel = broker.channel()
        for name, arguments in (("classic", {}), ("quorum", QUORUM)):
            channel.queue_declare(name, durable=True, arguments=arguments)
            for _ in range(512):
                channel.basic_publish("", name, bytes(MIB))
            self.assertEqual(channel.queue_declare(name, passive=True).method.message_count, 512)

    def test_1000000_messages_before_a_browsed_page(self):
        broker = self.start()
        channel = broker.channel()
        channel.queue_declare("q", durable=True)
        fill(broker, channel, "q", 1_000_002)
        self.assertEqual(len(broker.admin("POST", "vhosts/%2F/queues/q/browse", {"from": {"ready": 1_000_000}, "limit": 1})), 1)
        with self.refused("1000000"):
            broker.admin("POST", "vhosts/%2F/queues/q/browse", {"from": {"ready": 1_000_001}, "limit": 1})

    def test_2000_messages_of_a_fed_queue_and_255_bytes_of_their_keys(self):
        broker = self.start()
        broker.topic("orders")
        broker.admin("POST", "topics/orders/records", {"records": [{"key": {"text": "k" * size}} for size in (255, 256)] + [{}] * 1999})
        channel = broker.channel()
        channel.queue_declare("q", durable=True, arguments=QUORUM | {"x-source-topic": "orders", "x-source-offset": "first"})
        until("a full queue", lambda: channel.queue_declare("q", passive=True).method.message_count >= 2000)
        self.assertEqual(channel.queue_declare("q", passive=True).method.message_count, 2000)
        self.assertEqual([channel.basic_get("q", auto_ack=True)[0].routing_key for _ in range(2)], ["k" * 255, ""])

    def test_10000_messages_are_searched_for_a_free_key(self):
        broker = self.start()
        channel = broker.channel()
        for count in (9_999, 10_000):
            channel.queue_declare(name := f"q{count}", durable=True, arguments=QUORUM | {"x-group-key": "key"})
            fill(broker, channel, name, count + 1, b"\x20\0" + struct.pack(">I", 10) + short("key") + b"S" + struct.pack(">I", 1) + b"a")
            channel.basic_publish("", name, b"free", pika.BasicProperties(headers={"key": "b"}))
            self.assertEqual([channel.basic_get(name)[2] for _ in range(2)], [b"", b"free" if count < 10_000 else None])

    def test_32_mib_of_a_retained_message(self):
        broker = self.start({"millrace.amqp.message.max.bytes": 33 * MIB, "millrace.wal.file.bytes": 68 * MIB})
        channel = broker.channel()
        channel.queue_declare("q", durable=True, arguments=QUORUM | {"x-retain": "1h", "x-retain-bytes": 100 * MIB})
        # A segment also holds the message's properties and the batch's header.
        for size in (32 * MIB - KIB, 32 * MIB + 1, 1):
            channel.basic_publish("", "q", bytes(size))
            channel.basic_ack(channel.basic_get("q")[0].delivery_tag)
        (topic,) = (name for name in broker.producer().list_topics().topics if name.startswith("retained-"))
        sizes = until("the last message", lambda: (read := [len(one.value()) for one in broker.read(topic)])[-1:] == [1] and read)
        self.assertEqual(sizes, [32 * MIB - KIB, 1])

    def test_255_priorities_of_a_classic_queue_and_32_of_a_quorum_queue(self):
        channel = self.start().channel()
        for name, arguments, order in (("classic", {"x-max-priority": 255}, [255, 254, 32, 31, 30]), ("quorum", QUORUM, [31, 32, 254, 255, 30])):
            channel.queue_declare(name, durable=True, arguments=arguments)
            for priority in sorted(order):
                channel.basic_publish("", name, b"", pika.BasicProperties(priority=priority))
            self.assertEqual([channel.basic_get(name, auto_ack=True)[1].priority for _ in order], order)
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "x-max-priority"):
            channel.queue_declare("further", durable=True, arguments={"x-max-priority": 256})

    def test_100_percent_of_jitter(self):
        channel = self.start().channel()
        retry = QUORUM | {"x-delayed-retry-type": "all", "x-delayed-retry-min": 1000}
        channel.queue_declare("a", durable=True, arguments=retry | {"x-delayed-retry-jitter": 100})
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "jitter"):
            channel.queue_declare("b", durable=True, arguments=retry | {"x-delayed-retry-jitter": 101})

    def test_4096_bytes_of_the_error_of_a_failed_record(self):
        broker = self.start()
        broker.topic("orders")
        broker.admin("PUT", "groups/g/failures", {"topics": ["orders"], "topic_prefix": "g", "dead_letter_topic": "g.dlq", "max_attempts": 1, "max_held_records": 9})
        for size in (4096, 4097):
            offset = send(broker.producer(), "orders", b"")
            send(broker.producer(), "g.failed", b"", headers={"millrace-source": f"orders:0:{offset}", "millrace-error": "~" * size})
        letters = until("the dead letters", lambda: len(read := broker.read("g.dlq")) == 2 and read)
        self.assertEqual([max(value.count(b"~") for _, value in letter.headers()) for letter in letters], [4096, 4096])
