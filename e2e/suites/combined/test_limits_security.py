"""The limits of ACLs, users, tokens and logins, under the memory cap."""

import select
import ssl
import struct
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from capped import KIB, MIB, Capped, slow
from cases import metric
from lib.api import Refused
from lib.wait import DEADLINE_S
from lib.wire.pipelined import CLOSED, Amqp, Connection, Kafka, array, code, compact_string, frame, string

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
SASL = {"listener.security.protocol.map": "KAFKA:SASL_PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN"}
PATIENT = {"millrace.login.timeout.ms": 600_000, "millrace.amqp.handshake.timeout.ms": 600_000}


def create_acls(kafka, numbers, size=64):
    """Each ACL has its own topic, and `size` bytes of name, principal and host."""
    acls = (b"\2" + string(f"{n:0{size - 21}}") + b"\3" + string(f"User:{n % 10_000:015}") + string("*") + b"\3\3" for n in numbers)
    answer = kafka.call(30, 1, array(acls))
    if code(answer, 8):
        raise Refused(code(answer, 8), answer[12:200])


def log_in(kafka):
    kafka.call(17, 1, string("PLAIN"))
    secret = b"\0ann\0secret"
    return code(kafka.call(36, 0, struct.pack(">i", len(secret)) + secret), 0)


class Security(Capped):
    def with_ann(self, settings):
        broker = self.start(SASL | settings)
        broker.admin("PUT", "users/ann", {"password": "secret"})
        return broker

    def with_tls(self):
        """Settings for SASL on the Kafka listener, and TLS on the AMQP listener."""
        pem = Path(self.enterContext(tempfile.TemporaryDirectory()), "broker.pem")
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout -"
        pem.write_bytes(subprocess.run(request.split(), capture_output=True, check=True).stdout)
        return SASL | {"listener.security.protocol.map": "KAFKA:SASL_PLAINTEXT,AMQP:SSL", "ssl.keystore.type": "PEM", "ssl.keystore.location": pem}

    def handshake(self, broker, protocols=()):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.set_alpn_protocols(protocols)
        return self.enterContext(context.wrap_socket(Amqp(broker).socket))

    def test_64_mib_of_acls(self):
        broker = self.start(AUTHORIZER)
        kafka, count = self.enterContext(Kafka(broker)), 64 * MIB // (448 + 64)
        for first in range(0, count, 8192):
            create_acls(kafka, range(first, first + 8192))
        with self.refused("more than 64 MiB"):
            create_acls(kafka, [count])
        self.assertEqual(kafka.call(29, 1, b"\1\xff\xff\1" + b"\xff" * 4 + b"\1\1")[8:12], struct.pack(">i", count))
        self.assertEqual(len(broker.admin("GET", "acls")), count)

    @slow
    def test_500000_acls_under_a_cap_of_2_gib(self):
        (self.cgroup / "memory.limit_in_bytes").write_text(str(2048 * MIB))
        kafka = self.enterContext(Kafka(self.start(AUTHORIZER)))
        for first in range(0, 500_000, 10_000):
            create_acls(kafka, range(first, first + 10_000))
        with self.refused("at most 500000 ACLs"):
            create_acls(kafka, [500_000])

    def test_10000_acls_of_1024_bytes_in_a_request(self):
        kafka = self.enterContext(Kafka(self.start(AUTHORIZER)))
        create_acls(kafka, range(10_000), KIB)
        with self.refused("10000"):
            create_acls(kafka, range(10_001), KIB)
        with self.refused("1024 bytes"):
            create_acls(kafka, [0], KIB + 1)

    def test_250_acls_in_a_request_of_the_admin_api(self):
        broker = self.start(AUTHORIZER)
        acls = [{"principal": "User:ann", "acl": {"resource": "topic", "name": f"t{n}", "operation": "read"}} for n in range(251)]
        broker.admin("POST", "acls", acls[:-1])
        with self.refused("250"):
            broker.admin("POST", "acls", acls)

    def test_1024_operations_and_1024_bytes_of_a_password_of_a_user(self):
        def put(operations, size):
            acls = [{"resource": "topic", "name": f"{n:0249}", "operation": "read"} for n in range(operations)]
            broker.admin("PUT", "users/ann", {"password": "x" * size, "grants": {"acls": acls}})

        broker = self.start(AUTHORIZER)
        put(1024, 1024)
        for operations, size in ((1025, 1024), (1024, 1025)):
            with self.refused("1024"):
                put(operations, size)

    @slow
    def test_10000_delegation_tokens(self):
        broker = self.with_ann({"delegation.token.secret.key": "key"})
        clients = [self.enterContext(Kafka(broker)) for _ in range(20)]
        self.assertEqual({log_in(kafka) for kafka in clients}, {0})
        request = array([string("User") + string("renewer")]) + struct.pack(">q", -1)
        with ThreadPoolExecutor(len(clients)) as pool:
            codes = pool.map(lambda kafka: {code(answer, 0) for answer in kafka.calls(38, 1, [request] * 500, window=10)}, clients)
            self.assertEqual(set().union(*codes), {0})
        self.assertNotEqual(code(clients[0].call(38, 1, request), 0), 0)
        self.assertEqual(clients[0].call(41, 1, b"\xff" * 4)[:6], struct.pack(">hi", 0, 10_000))

    def test_7_days_of_a_delegation_token(self):
        kafka, most_ms = self.enterContext(Kafka(self.with_ann({"delegation.token.secret.key": "key"}))), 7 * 86_400_000
        self.assertEqual(log_in(kafka), 0)
        for asked_ms in (most_ms - 1, most_ms, most_ms + 1):
            answer = kafka.call(38, 1, array([]) + struct.pack(">q", asked_ms))
            issued_ms, _, last_ms = struct.unpack_from(">qqq", answer, 2 + len(string("User") + string("ann")))
            self.assertEqual(last_ms - issued_ms, min(asked_ms, most_ms))

    def test_a_silent_connection_is_closed_before_its_login(self):
        broker = self.start(self.with_tls() | {"millrace.proxy.listeners": "MANAGEMENT", "millrace.proxy.sources": "127.0.0.2"})
        silent = [Kafka(broker), Amqp(broker), Connection(broker, "MANAGEMENT", "127.0.0.2")]
        self.assertEqual([self.enterContext(connection).reader.read() for connection in silent], [b""] * 3)

    def test_4096_bytes_of_a_proxy_header(self):
        def versions(size):
            # An extension of type NOOP fills the header.
            addresses = bytes([192, 0, 2, 7, 192, 0, 2, 1]) + struct.pack(">HHBH", 4711, 9092, 4, size - 31)
            with Kafka(broker, "127.0.0.2") as kafka:
                kafka.write((b"\r\n\r\n\0\r\nQUIT\n\x21\x11" + struct.pack(">H", size - 16) + addresses).ljust(size, b"\0"))
                return code(kafka.call(18, 0, b""), 0)

        broker = self.start({"millrace.proxy.listeners": "KAFKA", "millrace.proxy.sources": "127.0.0.2"})
        self.assertEqual(versions(4096), 0)
        with self.refused(CLOSED):
            versions(4097)

    def test_16_kib_of_a_kafka_request_before_the_login(self):
        def versions(size):
            # The client's name fills the request. Its length takes two bytes.
            with Kafka(broker) as kafka:
                kafka.call(18, 3, b"\0" + compact_string("x" * (size - 16)) + compact_string("1") + b"\0")

        broker = self.start(SASL)
        versions(16 * KIB)
        with self.refused(CLOSED):
            versions(16 * KIB + 1)

    def test_8_kib_of_an_amqp_frame_before_the_login(self):
        broker = self.start()
        self.enterContext(Amqp(broker)).log_in(8 * KIB)
        with self.refused(f"501|{CLOSED}"):
            self.enterContext(Amqp(broker)).log_in(8 * KIB + 1)

    def test_24_kib_of_a_tls_handshake(self):
        broker = self.start(self.with_tls())
        # Each name takes 256 bytes. The rest of the handshake takes up to 2 KiB, depending on the version of OpenSSL.
        self.handshake(broker, ["x" * 255] * 88).sendall(b"AMQP\0\0\x09\x01")
        with self.assertRaises((ssl.SSLError, ConnectionError)):
            self.handshake(broker, ["x" * 255] * 96)

    def test_512_pending_logins_of_each_protocol_take_less_than_64_mib(self):
        def kafka():
            pending = self.enterContext(Kafka(broker))
            pending.call(18, 0, b"")
            pending.write((16 * KIB).to_bytes(4, "big") + b"\0\x12\0\0" + bytes(16 * KIB - 5))
            return pending.socket

        def amqp():
            pending = self.handshake(broker)
            pending.sendall(b"AMQP\0\0\x09\x01")
            pending.recv(16 * KIB)
            pending.sendall(frame(1, 0, bytes(8 * KIB))[:-1])
            return pending

        broker = self.start(self.with_tls() | PATIENT, cost_max=64 * MIB)
        for connect in (kafka, amqp):
            ended = select.poll()
            for _ in range(512):
                ended.register(connect(), select.POLLIN)
            self.assertEqual(ended.poll(0), [])
            connect()
            self.assertEqual(len(ended.poll(DEADLINE_S * 1000)), 1)
        self.assertEqual(metric(broker, 'millrace_logins_evicted_total{stage="pending"}'), 2)
