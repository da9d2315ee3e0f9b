"""HAProxy stands before Kafka, AMQP and the management API. Logins, ACLs and limits see the client's address."""

import base64
import contextlib
import socket
import ssl
import struct
import subprocess

import pika
from confluent_kafka import Producer
from lib.api import Refused
from lib.clients import send
from lib.cluster import Standalone
from lib.ports import free_port
from lib.wait import DEADLINE_S, until
from test_cases_logins import Audited

# Clients reach HAProxy from 127.0.0.1, and HAProxy reaches the broker from PROXY.
PROXY, OTHER_CLIENT = "127.0.0.9", "127.0.0.7"
LISTENERS = ("KAFKA", "AMQP", "MANAGEMENT")
API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)


def connect(port, source):
    return socket.create_connection(("127.0.0.1", port), DEADLINE_S, (source, 0))


def is_answered(connection, request=API_VERSIONS):
    with contextlib.suppress(ConnectionError):
        connection.sendall(request)
        return bool(connection.recv(1))
    return False


class Proxied(Audited):
    def start_behind(self, sends, settings=None):
        """Returns the broker and HAProxy's ports."""
        fronts = {name: free_port() for name in LISTENERS}
        proxied = {"millrace.proxy.listeners": ",".join(LISTENERS), "millrace.proxy.sources": "10.0.8.0/24, 127.0.0.8/30"}
        broker = self.start(proxied | {"advertised.listeners": f"KAFKA://127.0.0.1:{fronts['KAFKA']}"} | (settings or {}))
        text = "defaults\n mode tcp\n timeout connect 1m\n timeout client 1m\n timeout server 1m\n" + "".join(
            f"listen {name}\n bind 127.0.0.1:{port}\n server broker 127.0.0.1:{broker.ports[name]} source {PROXY} {sends} check\n"
            for name, port in fronts.items())
        haproxy = self.enterContext(subprocess.Popen(["haproxy", "-db", "-q", "-n", "100", "-f", self.write("haproxy.cfg", text)]))
        self.addCleanup(haproxy.kill)

        def listens(port):
            with contextlib.suppress(ConnectionError), connect(port, "127.0.0.6"):
                return True

        until("HAProxy", lambda: all(map(listens, fronts.values())))
        return broker, fronts

    def sasl_ssl(self):
        self.authority("ca")
        self.certificate("broker", "ca")
        return {"listener.security.protocol.map": "KAFKA:SASL_SSL", "sasl.enabled.mechanisms": "PLAIN", "ssl.keystore.type": "PEM",
                "ssl.keystore.location": self.folder / "broker.crt", "millrace.ssl.key.location": self.folder / "broker.key"}

    def hosts(self, mechanism):
        return {(line["listener"], line["audit"], line["address"].split(":")[0]) for line in self.audit(mechanism)}

    def test_the_audit_log_and_an_acl_have_the_clients_address_with_tls_after_either_version(self):
        secured = self.sasl_ssl() | {"authorizer.class.name": "StandardAuthorizer"}
        for sends in "send-proxy", "send-proxy-v2":
            with self.subTest(sends):
                broker, fronts = self.start_behind(sends, secured)
                acls = []
                for topic, host in ("for-client", "127.0.0.1"), ("for-proxy", PROXY):
                    broker.topic(topic)
                    acls.append({"resource": "topic", "name": topic, "operation": "write", "host": host})
                acls.append({"resource": "topic", "name": "*", "operation": "describe"})
                permissions = {"/": dict.fromkeys(("configure", "write", "read"), ".*")}
                broker.admin("PUT", "users/ann", {"password": "secret", "grants": {"acls": acls, "permissions": permissions}})
                producer = Producer({
                    "bootstrap.servers": f"127.0.0.1:{fronts['KAFKA']}", "log_level": 0, "security.protocol": "SASL_SSL",
                    "ssl.ca.location": str(self.folder / "ca.crt"), "ssl.endpoint.identification.algorithm": "none",
                    "sasl.mechanism": "PLAIN", "sasl.username": "ann", "sasl.password": "secret"})
                self.assertEqual(send(producer, "for-client", b"record"), 0)
                with self.assertRaisesRegex(Refused, "TOPIC_AUTHORIZATION_FAILED"):
                    send(producer, "for-proxy", b"record")
                producer.close()
                login = pika.ConnectionParameters("127.0.0.1", fronts["AMQP"], credentials=pika.PlainCredentials("ann", "secret"))
                pika.BlockingConnection(login).close()
                with connect(fronts["MANAGEMENT"], OTHER_CLIENT) as http:
                    http.sendall(b"GET /api/whoami HTTP/1.1\r\nHost: a\r\nAuthorization: Basic " + base64.b64encode(b"ann:wrong") + b"\r\n\r\n")
                    self.assertEqual(http.recv(12), b"HTTP/1.1 401")
                until("the failed login's line", lambda: any(listener == "MANAGEMENT" for listener, _, _ in self.hosts("password")))
                expected = {("KAFKA", "login", "127.0.0.1"), ("AMQP", "login", "127.0.0.1"), ("MANAGEMENT", "login_failed", OTHER_CLIENT)}
                self.assertEqual(self.hosts("password"), expected)
                self.assertNotIn("PROXY header", broker.log.read_text())

    def test_the_limit_of_an_address_counts_clients_and_not_the_proxy(self):
        _, fronts = self.start_behind("send-proxy-v2", {"max.connections.per.ip": 1, "max.connections.per.ip.overrides": f"{PROXY}:100"})
        sources = OTHER_CLIENT, OTHER_CLIENT, "127.0.0.5"
        self.assertEqual([is_answered(self.enterContext(connect(fronts["KAFKA"], source))) for source in sources], [True, False, True])

    def test_only_a_source_can_send_a_header_and_it_must(self):
        broker, _ = self.start_behind("send-proxy-v2")
        header = b"PROXY TCP4 192.0.2.7 192.0.2.1 4711 9092\r\n"
        for source, prefix, is_served in (PROXY, header, True), (PROXY, b"", False), (OTHER_CLIENT, header, False), (OTHER_CLIENT, b"", True):
            with self.subTest(source=source, prefix=prefix), connect(broker.ports["KAFKA"], source) as connection:
                self.assertEqual(is_answered(connection, prefix + API_VERSIONS), is_served)
        until("the warning", lambda: "no valid PROXY header" in broker.log.read_text())

    def test_the_address_survives_routing_by_sni_between_brokers_that_are_sources_too(self):
        settings = self.sasl_ssl() | {"millrace.sni.listeners": "KAFKA", "millrace.proxy.listeners": "KAFKA", "millrace.proxy.sources": "127.0.0.0/8"}
        cluster = Standalone(2, settings | {"default.replication.factor": 1})
        cluster.settings |= {"controller.quorum.voters": cluster.peers(1), "millrace.cluster.brokers": cluster.peers(2)}
        members = cluster.brokers
        for n, member in enumerate(members):
            member.settings = {"millrace.audit.log": self.write("audit" if n else "other", ""), "advertised.listeners": f"KAFKA://b{n}.localhost:9092"}
        self.addCleanup(cluster.close)
        cluster.start()
        context = ssl.create_default_context(cafile=self.folder / "ca.crt")
        context.check_hostname = False

        def has_reached_the_second_broker():
            """The first broker serves the connection itself until it knows the other's address."""
            with connect(members[0].ports["KAFKA"], PROXY) as plain:
                plain.sendall(b"PROXY TCP4 192.0.2.7 192.0.2.1 4711 9092\r\n")
                with context.wrap_socket(plain, server_hostname="b1.localhost") as connection:
                    # SaslHandshake 0, and then a bare token.
                    connection.sendall(struct.pack(">ihhihh5si10s", 17, 17, 0, 1, -1, 5, b"PLAIN", 10, b"\0ann\0wrong"))
                    with contextlib.suppress(OSError):
                        while connection.recv(1024):
                            pass
            return self.hosts("password")

        self.assertEqual(until("a login at the second broker", has_reached_the_second_broker), {("KAFKA", "login_failed", "192.0.2.7")})
