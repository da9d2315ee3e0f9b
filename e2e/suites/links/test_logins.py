"""A link logs in to a real Kafka with each mechanism, and names the fix when it cannot."""

import base64
import contextlib
import json
import select
import socket
import threading
import time
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from lib.links import Link
from lib.ports import free_port
from lib.servers.peers import Kafka
from lib.wait import until
from link_case import LinkCase, certificate

PASSWORD, CLIENT_SECRET = "pw-of ann=1", "secret+of%the client"
SECURITY = "org.apache.kafka.common.security"
SESSION_MS = 3000
EXTENSIONS = "logicalCluster=lkc-1,identityPoolId=pool-2"
ANN = {"username": "ann", "password": PASSWORD}
WITHOUT_TLS = {"security.protocol": "SASL_PLAINTEXT"}


class Provider(BaseHTTPRequestHandler):
    """A token endpoint. Its tokens have no signature, as Kafka's default validator expects.

    At /strict it decodes the Basic header, as Keycloak does, and demands an audience, as Auth0 does."""

    def do_POST(self):
        form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        login = base64.b64decode(self.headers["Authorization"].removeprefix("Basic ")).decode()
        if self.path == "/strict":
            is_known = urllib.parse.unquote_plus(login) == f"link:{CLIENT_SECRET}" and form.get("audience") == ["kafka"]
        else:
            is_known = login == f"link:{CLIENT_SECRET}"
        parts = ({"alg": "none"}, {"sub": "link", "iat": int(time.time()) - 1, "exp": int(time.time()) + 600, "scope": form.get("scope", [])})
        token = "".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") + "." for part in parts)
        (self.server.issued if is_known else self.server.refused).append(time.monotonic())
        self.send_response(200 if is_known and form["grant_type"] == ["client_credentials"] else 401)
        self.end_headers()
        self.wfile.write(json.dumps({"access_token": token, "expires_in": 2}).encode())

    def log_message(self, *_):
        pass


def relay(listener, port, sent):
    """Passes one connection on to `port`, and keeps what the client has sent."""
    with contextlib.suppress(OSError), listener.accept()[0] as client, socket.create_connection(("127.0.0.1", port)) as server:
        listener.close()
        while data := (ready := select.select([client, server], [], [])[0][0]).recv(1 << 16):
            if ready is client:
                sent.append(data)
            (server if ready is client else client).sendall(data)


def clients_of(port):
    """The local addresses of the established connections to a port."""
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return {row[1] for row in rows if row[2].endswith(f":{port:04X}") and row[3] == "01"}


class Logins(LinkCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.source = source = Kafka()
        cls.addClassCleanup(source.close)
        cls.ca, _ = certificate(source.folder, "ca")
        cls.other_ca, _ = certificate(source.folder, "other")
        cls.identity = dict(zip(("tls.crt", "tls.key"), certificate(source.folder, "link", "ca"), strict=True))
        (source.folder / "server.pem").write_text("".join(certificate(source.folder, "server", "ca")))
        protocols = {"SASL": "SASL_PLAINTEXT", "BOTH": "SASL_SSL", "MUTUAL": "SSL"}
        cls.ports = {name: free_port() for name in protocols} | {"PLAINTEXT": source.port}
        source.settings["listeners"] += "".join(f",{name}://127.0.0.1:{cls.ports[name]}" for name in protocols)
        source.settings["listener.security.protocol.map"] += "".join(f",{name}:{protocol}" for name, protocol in protocols.items())
        modules = {
            "both.plain": f'plain.PlainLoginModule required user_ann="{PASSWORD}"',
            "both.scram-sha-512": "scram.ScramLoginModule required",
            "sasl.scram-sha-256": "scram.ScramLoginModule required",
            "sasl.oauthbearer": 'oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="kafka" unsecuredValidatorRequiredScope="read"',
        }
        source.settings |= {f"listener.name.{name}.sasl.jaas.config": f"{SECURITY}.{module};" for name, module in modules.items()} | {
            "listener.name.both.sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
            "listener.name.sasl.sasl.enabled.mechanisms": "SCRAM-SHA-256,OAUTHBEARER",
            "listener.name.mutual.ssl.client.auth": "required",
            "connections.max.reauth.ms": SESSION_MS,
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": source.folder / "server.pem",
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": source.folder / "ca.crt",
        }
        source.start([word for bits in (256, 512) for word in ("--add-scram", f"SCRAM-SHA-{bits}=[name=ann,password=scram-of-ann]")])
        cls.provider = ThreadingHTTPServer(("127.0.0.1", 0), Provider)
        cls.provider.issued, cls.provider.refused = [], []
        threading.Thread(target=cls.provider.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.provider.shutdown)
        url = f"http://127.0.0.1:{cls.provider.server_port}/token"
        cls.oauth = WITHOUT_TLS | {"oauth.token.url": url, "oauth.client.id": "link", "oauth.client.secret": CLIENT_SECRET, "oauth.scope": "read"}
        cls.strict_oauth = cls.oauth | {"oauth.token.url": url.replace("/token", "/strict")}

    def link(self, target, name, listener, credentials):
        """A link that forwards, for the topic of its own name."""
        spec = {"bootstrap": [f"127.0.0.1:{self.ports[listener]}"], "topics": {"include": [name]}, "writes": "forward"}
        return Link(target, name, {"kafka": spec}, credentials)

    def test_each_login_copies_and_forwards(self):
        target, trust, scram = self.target(), {"ca.crt": self.ca}, {"username": "ann", "password": "scram-of-ann"}
        for name, listener, credentials in (
            ("plain", "BOTH", ANN | trust),
            ("scram-512", "BOTH", scram | trust | {"sasl.mechanism": "SCRAM-SHA-512"}),
            ("scram-256", "SASL", scram | WITHOUT_TLS | {"sasl.mechanism": "SCRAM-SHA-256"}),
            ("certificate", "MUTUAL", self.identity | trust),
            ("oauth", "SASL", self.oauth),
            ("strict-oauth", "SASL", self.strict_oauth | {"oauth.audience": "kafka", "oauth.extensions": EXTENSIONS}),
        ):
            with self.subTest(name):
                self.source.topic(name)
                self.source.produce(name, [b"copied"])
                link = self.link(target, name, listener, credentials).put()
                link.await_status("the mirror", lambda status: status["members"] and status["state"] == "following")
                target.produce(name, [b"forwarded"])
                until("the copy", lambda name=name: target.values(name) == [b"copied", b"forwarded"])
        shown = json.dumps(target.admin("GET", "links")) + target.brokers[0].log.read_text()
        for secret in (PASSWORD, CLIENT_SECRET, "scram-of-ann", "PRIVATE KEY"):
            self.assertNotIn(secret, shown)

    def test_a_failed_login_names_its_fix(self):
        target, trust = self.target(), {"ca.crt": self.ca}
        for listener, credentials, fix in (
            ("BOTH", ANN | trust | {"password": "wrong-password"}, "check username and password"),
            ("SASL", ANN | WITHOUT_TLS | {"sasl.mechanism": "SCRAM-SHA-256"}, "check username and password"),
            ("SASL", ANN | WITHOUT_TLS, "does not offer PLAIN; set sasl.mechanism"),
            ("SASL", {}, "if the source requires a login"),
            ("PLAINTEXT", ANN | WITHOUT_TLS, "takes no SASL login"),
            ("BOTH", ANN | WITHOUT_TLS, "security.protocol is SSL or SASL_SSL"),
            ("BOTH", ANN | {"ca.crt": self.other_ca}, "check ca.crt"),
            ("MUTUAL", trust, "check tls.crt and tls.key"),
            ("SASL", self.oauth | {"oauth.client.secret": "wrong-password"}, "check oauth.client.id"),
            ("SASL", self.strict_oauth, "oauth.audience"),
            ("SASL", self.oauth | {"oauth.scope": "other"}, "the scope of the token"),
            ("SASL", self.oauth | {"oauth.token.url": f"http://127.0.0.2:{self.provider.server_port}/"}, "is not allowed"),
        ):
            with self.subTest(fix, listener=listener):
                report = self.link(target, "refused", listener, credentials).check()
                self.assertFalse(report["is_ok"])
                self.assertIn(fix, json.dumps(report))
                self.assertNotIn("wrong-password", json.dumps(report))

    def test_the_extensions_follow_the_token_in_the_first_message(self):
        target, messages = self.target(), []
        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=relay, args=(listener, self.ports["SASL"], messages), daemon=True).start()
            spec = {"bootstrap": [f"127.0.0.1:{listener.getsockname()[1]}"], "topics": {"include": ["*"]}}
            Link(target, "relayed", {"kafka": spec}, self.oauth | {"oauth.extensions": EXTENSIONS}).check()
        self.assertRegex(b"".join(messages), rb"n,,\x01auth=Bearer [\w.-]+\x01logicalCluster=lkc-1\x01identityPoolId=pool-2\x01\x01")

    def test_a_session_is_renewed_on_its_connection(self):
        target = self.target()
        self.source.topic("renewed")
        self.link(target, "renewed", "SASL", self.oauth).put().await_status("the mirror", lambda status: status["members"])
        producer, sent = target.producer({"retry.backoff.ms": 10}), []

        def forwards_until(moment):
            sent.append(b"%d" % len(sent))
            producer.produce("renewed", sent[-1], partition=0)
            producer.flush()
            return self.provider.issued[-1] > moment

        until("the first copy", lambda: forwards_until(0) and target.values("renewed"))
        connections, later = clients_of(self.ports["SASL"]), time.monotonic() + 2 * SESSION_MS / 1000
        refused = len(self.provider.refused)
        until("a login after two sessions", lambda: forwards_until(later))
        # The provider takes only the secret that is not encoded, and the link remembers that.
        self.assertEqual(len(self.provider.refused), refused)
        # Kafka closes a connection at the first request after its session has expired.
        self.assertEqual(connections - clients_of(self.ports["SASL"]), set())
        until("the copy", lambda: target.values("renewed") == sent)
