"""The limits of the audit log, of keys, of pending logins on the admin and peer listeners, of searches and of the restart permit, under the memory cap."""

import contextlib
import itertools
import json
import os
import select
import ssl
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from capped import KIB, MIB, Capped
from cases import metric
from lib.api import Refused
from lib.clients import send
from lib.limits import filled
from lib.ports import free_port
from lib.wait import DEADLINE_S, until
from lib.wire.pipelined import Amqp, Connection, Kafka, array, code, string

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


class InFolder(Capped):
    def setUp(self):
        super().setUp()
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))


class AuditLog(InFolder):
    def start_audited(self):
        self.path = self.folder / "audit"
        return self.start(AUTHORIZER | {"millrace.audit.log": self.path})

    def deny(self, kafka, *names):
        """Asks for the configs of topics, which no ACL allows."""
        for answer in kafka.calls(32, 1, (array([b"\2" + string(name) + b"\xff" * 4]) + b"\0" for name in names)):
            self.assertEqual(code(answer, 8), 29)

    def resources(self, last):
        """The resources of all denials, once the line with `last` is written."""
        until("the line", lambda: self.path.exists() and f'{last}"' in self.path.read_text())
        return [line["resource"] for line in map(json.loads, self.path.read_text().splitlines()) if line["audit"] == "denied"]

    def test_256_characters_of_a_name(self):
        kafka = self.enterContext(Kafka(self.start_audited()))
        self.deny(kafka, "a" * 250, "b" * 251, "c" * 32_000, "last")
        self.assertEqual(self.resources("last"), [f"Topic:{name}" for name in ("a" * 250, "b" * 250, "c" * 250, "last")])

    def test_64_remembered_denials_of_a_connection(self):
        broker = self.start_audited()
        kafka, names = self.enterContext(Kafka(broker)), [f"t{n}" for n in range(64)]
        self.deny(kafka, *names, *names, "t64")
        self.assertEqual(len(self.resources("t64")), 65)
        self.deny(kafka, *names, "t64", "last")
        self.assertGreater(len(self.resources("last")), 66)
        self.assertEqual(metric(broker, "millrace_access_denied_total"), 3 * 64 + 3)

    def test_64_mib_of_the_file(self):
        path, older = self.folder / "audit", self.folder / "audit.1"
        older.write_text("replaced")
        with path.open("wb") as file:
            file.truncate(64 * MIB - 1)
        kafka = self.enterContext(Kafka(self.start_audited()))
        self.deny(kafka, "first", "second")
        until("the new file", lambda: older.stat().st_size > 64 * MIB)
        self.assertEqual(self.resources("second"), ["Topic:second"])
        self.assertEqual(json.loads(older.read_bytes()[64 * MIB - 1 :])["resource"], "Topic:first")

    def test_a_log_that_takes_nothing_drops_denials_before_changes(self):
        os.mkfifo(self.folder / "audit")
        pipe = self.enterContext(open(os.open(self.folder / "audit", os.O_RDONLY | os.O_NONBLOCK), "rb"))
        broker = self.start_audited()
        self.deny(self.enterContext(Kafka(broker)), *(f"{n:0249}" for n in range(20_000)))
        dropped = metric(broker, "millrace_audit_events_dropped_total")
        self.assertGreater(dropped, 0)
        broker.topic("orders")
        self.assertEqual(metric(broker, "millrace_audit_events_dropped_total"), dropped)
        os.set_blocking(pipe.fileno(), True)
        self.assertEqual(sum(1 for _ in itertools.takewhile(lambda line: b"orders" not in line, pipe)), 20_000 - dropped)


class Tls(InFolder):
    def keystore(self, key):
        request = f"openssl req -x509 -newkey {key} -nodes -subj /CN=localhost -keyout -"
        (pem := self.folder / "broker.pem").write_bytes(subprocess.run(request.split(), capture_output=True, check=True).stdout)
        return {"ssl.keystore.type": "PEM", "ssl.keystore.location": pem}

    def handshake(self, connection):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return self.enterContext(context.wrap_socket(connection.socket))

    def test_4096_bits_of_an_rsa_key(self):
        broker = self.start(self.keystore("rsa:4096") | {"listener.security.protocol.map": "AMQP:SSL"})
        self.handshake(Amqp(broker))
        self.keystore("rsa:4104")
        # The last line of a key counts.
        (config := self.folder / "second").write_text(broker.config.read_text() + f"log.dirs={self.folder}/data\nlisteners=AMQP://127.0.0.1:{free_port()},PEER://127.0.0.1:{free_port()}\n")
        ended = subprocess.run([os.environ["MILLRACE"], "broker", "--config", config], capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual(ended.returncode, 1)
        self.assertRegex(ended.stderr, "4,?096")

    def test_10_audit_lines_a_second_for_failed_handshakes(self):
        audit, began = self.folder / "audit", time.monotonic()
        broker = self.start(self.keystore("ec -pkeyopt ec_paramgen_curve:P-256") | {"listener.security.protocol.map": "AMQP:SSL", "millrace.audit.log": audit})
        for _ in range(500):
            with Amqp(broker) as plain, contextlib.suppress(ssl.SSLCertVerificationError):
                # This client trusts no certificate.
                ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_socket(plain.socket, server_hostname="localhost")
        until("the count", lambda: metric(broker, "millrace_logins_failed_total") == 500)
        seconds = int(time.monotonic() - began) + 1
        broker.topic("last")
        until("the line", lambda: "last" in audit.read_text())
        self.assertIn(audit.read_text().count('"TLS"'), range(10, 10 * seconds + 1))

    def test_256_pending_logins_of_the_admin_listener(self):
        settings = {"listener.security.protocol.map": "ADMIN:SSL", "millrace.admin.plaintext": "probes", "millrace.login.timeout.ms": 600_000}
        broker, ended = self.start(self.keystore("ec -pkeyopt ec_paramgen_curve:P-256") | settings, cost_max=64 * MIB), select.poll()
        for _ in range(256):
            pending = self.handshake(Connection(broker, "ADMIN"))
            pending.sendall(b"GET /v1/cluster HTTP/1.1\r\nPadding: " + b"x" * 60 * KIB)
            ended.register(pending, select.POLLRDHUP)
        self.assertEqual(ended.poll(0), [])
        self.handshake(Connection(broker, "ADMIN"))
        self.assertEqual(len(ended.poll(DEADLINE_S * 1000)), 1)

    def test_256_pending_logins_of_the_peer_listener(self):
        # The broker also closes a silent peer after 2 s. Only an eviction passes over an older connection.
        def first_closed(count):
            with contextlib.ExitStack() as stack:
                ended, sources = select.poll(), {}
                for source in ["127.0.0.2"] + ["127.0.0.3"] * (count - 1):
                    pending = stack.enter_context(Connection(broker, "PEER", source)).socket
                    ended.register(pending, select.POLLRDHUP)
                    sources[pending.fileno()] = source
                    if len(sources) == 1:
                        # These requests put a distance between the oldest connection and the others.
                        for _ in range(20):
                            broker.is_ready()
                first = {sources[number] for number, _ in ended.poll(DEADLINE_S * 1000)}
                until("the end of all", lambda: len(ended.poll(0)) == count)
                return first

        broker = self.start(cost_max=64 * MIB)
        until("no eviction", lambda: "127.0.0.2" in first_closed(256))
        until("an eviction", lambda: first_closed(257) == {"127.0.0.3"})


class AdminApi(Capped):
    def test_searches_beyond_4_wait_for_8_seconds(self):
        def search(_):
            try:
                return len(broker.admin("POST", "topics/orders/search", {"decode": True, "filter": {"fields": {"a": "1"}}})["messages"])
            except Refused as refusal:
                return refusal.args[0]

        broker = self.start()
        broker.topic("orders", configs={"max.message.bytes": 5 * MIB})
        producer, body = broker.producer({"message.max.bytes": 5 * MIB}), filled(4 * MIB, "[", itertools.repeat('{"":0}'), "]").encode()
        for _ in range(16):
            send(producer, "orders", body)
        with ThreadPoolExecutor(500) as pool:
            self.assertEqual(set(pool.map(search, range(500))), {0, 503})

    def test_30_minutes_and_one_holder_of_the_restart_permit(self):
        def take(holder, ttl_ms):
            return broker.admin("POST", "restart-permit", {"broker": 0, "holder": holder, "ttl_ms": ttl_ms})["expires_at_ms"]

        broker = self.start()
        for ttl_ms in (1_800_000, 1_800_001, 2**64 - 1):
            before_ms, granted_ms, after_ms = time.time_ns() // 10**6, take("first", ttl_ms) - 1_800_000, time.time_ns() // 10**6
            self.assertTrue(before_ms <= granted_ms <= after_ms, (before_ms, granted_ms, after_ms))
        with self.refused("409"):
            take("second", 1)
