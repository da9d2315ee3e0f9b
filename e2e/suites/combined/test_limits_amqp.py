"""The limits of an AMQP connection, under the memory cap."""

import struct

from capped import KIB, MIB, Capped
from lib.api import GUEST
from lib.wait import until
from lib.wire.pipelined import BODY_FRAME_BYTES, CLOSED, Amqp, consume, declare, frame, method, open_channel, publish, qos, short


class AmqpLimits(Capped):
    def connect(self, broker):
        amqp = self.enterContext(Amqp(broker)).log_in()
        amqp.calls([open_channel(1), declare("q")])
        return amqp

    def test_128_kib_of_a_frame(self):
        amqp = self.connect(self.start())
        # The broker does not count the 8 bytes around the payload.
        amqp.call(publish("q", 128 * KIB, each=MIB) + qos())
        with self.refused("501"):
            amqp.call(publish("q", 128 * KIB + 1, each=MIB) + qos())

    def test_2047_channels(self):
        amqp = self.connect(self.start())
        amqp.calls(map(open_channel, range(2, 2048)))
        with self.refused("530"):
            amqp.call(open_channel(2048))

    def test_10000_consumers(self):
        amqp = self.connect(self.start())
        amqp.calls(consume("q", f"{n:0255}") for n in range(10_000))
        with self.refused("10000"):
            amqp.call(consume("q", "further"))

    def test_64_mib_of_a_transaction(self):
        amqp = self.connect(self.start())
        # A message counts with its overhead.
        messages = publish("q", 16 * MIB - KIB) * 4
        amqp.calls([method(1, 90, 10), messages + method(1, 90, 20)])
        with self.refused("larger than the limit"):
            amqp.call(messages + publish("q", 4 * KIB) + qos())

    def test_full_transactions_on_12_channels_do_not_end_the_broker(self):
        broker = self.start()
        amqp = self.connect(broker)
        with self.refused("transaction"):
            for channel in range(2, 14):
                amqp.calls([open_channel(channel), method(channel, 90, 10), publish("q", MIB, channel) * 63 + qos(channel)])

    def test_unfinished_messages_on_40_channels_do_not_end_the_broker(self):
        amqp = self.connect(self.start())
        with self.refused(CLOSED):
            for channel in range(2, 42):
                amqp.calls([open_channel(channel), publish("q", 16 * MIB, channel)[: -len(frame(3, 0, bytes(16 * MIB % BODY_FRAME_BYTES)))] + qos()])

    def test_16_mib_of_direct_replies_wait_for_a_connection(self):
        broker = self.start()
        asking, answering = self.connect(broker), self.connect(broker)
        asking.calls([consume("amq.rabbitmq.reply-to", "replies", no_ack=True), publish("q", 0, properties=b"\2\0" + short("amq.rabbitmq.reply-to")) + qos()])
        until("the request", lambda: answering.call(method(1, 60, 70, b"\0\0" + short("q") + b"\1"))[:4] == struct.pack(">HH", 60, 71))
        reply = publish(answering.answer()[15:].decode(), MIB)
        answering.calls(reply + qos() for _ in range(600))
        asking.write(qos())
        received = 0
        while (payload := asking.answer()) != struct.pack(">HH", 60, 11):
            received += payload[:4] == struct.pack(">HH", 60, 60)
        self.assertTrue(0 < received < 64, received)

    def test_the_limits_of_a_virtual_host_and_a_user(self):
        broker = self.start()
        broker.admin("PUT", "users/guest", {"password": "guest", "grants": {"tags": ["administrator"], "permissions": {"/": dict.fromkeys(("configure", "write", "read"), ".*")}}})
        for owner, limit in (("vhost-limits/%2F", "max-queues"), ("vhost-limits/%2F", "max-connections"), ("user-limits/guest", "max-channels")):
            broker.http("MANAGEMENT", "PUT", f"/api/{owner}/{limit}", {"value": 2}, GUEST)
        first, second = self.connect(broker), self.connect(broker)
        first.call(declare("second"))
        for cause, act in (("connection limit", lambda: self.connect(broker)), ("channels", lambda: second.call(open_channel(2))), ("queue limit", lambda: first.call(declare("third")))):
            with self.refused(cause):
                act()
