"""The limits on connections, under the memory cap."""

from capped import KIB, Capped
from lib.wire.pipelined import CLOSED, Amqp, Http, Kafka


def address(number):
    """A loopback address of a client."""
    return f"127.0.0.{number + 2}"


class Connections(Capped):
    def fill(self, count, each_address, connect):
        """Opens `count` connections. One more from a full address, and one more from a new address, must be closed."""
        for n in range(count):
            if n == each_address:
                with self.refused(CLOSED):
                    connect(address(0))
            connect(address(n // each_address))
        with self.refused(CLOSED):
            connect(address(200))

    def test_10000_kafka_connections_that_each_hold_16_kib(self):
        broker = self.start({"millrace.kafka.frame.stall.ms": 600_000, "millrace.kafka.full.stall.ms": 600_000})

        def connect(source):
            kafka = self.enterContext(Kafka(broker, source))
            kafka.call(18, 0, b"")
            kafka.write((16 * KIB).to_bytes(4, "big") + b"\0\3\0\1" + bytes(16 * KIB - 5))

        self.fill(10_000, 10_000, connect)

    def test_10000_amqp_connections_and_1024_from_one_address(self):
        broker = self.start()
        self.fill(10_000, 1024, lambda source: self.enterContext(Amqp(broker, source)).log_in())

    def test_256_management_connections_and_128_from_one_address(self):
        broker = self.start()
        self.fill(256, 128, lambda source: self.enterContext(Http(broker, "MANAGEMENT", source)).calls([("GET", "/", None)]))

    def test_1024_registry_connections_and_512_from_one_address(self):
        broker = self.start()
        self.fill(1024, 512, lambda source: self.enterContext(Http(broker, "REGISTRY", source)).calls([("GET", "/subjects", None)]))
