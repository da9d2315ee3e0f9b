"""The allow list, and the secrecy of a link's credentials. Every address is a socket of the test itself."""

import base64
import http.server
import json
import select
import shutil
import socket
import threading

from lib.api import Refused
from lib.case import BACKUP
from lib.links import ALLOW, Link, kafka_spec
from lib.program import millrace
from lib.wait import until
from link_case import LinkCase

PASSWORD = "correct-horse-battery-staple"
LOGIN = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "username": "link", "password": PASSWORD}
SASL = {"listener.security.protocol.map": "KAFKA:SASL_PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN"}


def forms(secret):
    """The bytes themselves, as a JSON array, and in Base64 at each alignment."""
    encoded = [base64.b64encode(bytes(shift) + secret)[4:-4] for shift in range(3)]
    return [secret, ",".join(map(str, secret)).encode(), *encoded]


def keys(broker):
    return {file.name: file.read_bytes() for file in broker.data.glob("keys/*-*")}


def address(cluster):
    return cluster.kafka["bootstrap.servers"]


class Bystander:
    """A socket that no broker may connect to."""

    def __init__(self, case):
        self.socket = case.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.port = self.socket.getsockname()[1]
        self.address = f"127.0.0.1:{self.port}"

    def was_contacted(self):
        return bool(select.select([self.socket], [], [], 0)[0])


class Guards(LinkCase):
    def source(self, settings=None):
        source = self.cluster(1, settings or {})
        source.start()
        source.topic("orders")
        return source

    def secured_source(self):
        source = self.source(SASL)
        source.admin("PUT", "users/link", {"password": PASSWORD})
        source.kafka |= {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "link", "sasl.password": PASSWORD}
        return source

    def allow(self, cluster, *entries):
        cluster.admin("PATCH", "configs", {"configs": {"millrace.links.allow": ",".join(entries)}})

    def assert_refuses(self, link, bystander):
        """A check names the address and the fix."""
        report = json.dumps(link.check())
        self.assertRegex(report, rf":{bystander.port}\b[^\"]* is not allowed[^\"]*links\.allow")
        self.assertFalse(bystander.was_contacted())

    def await_copy(self, source, target, value):
        source.produce("orders", [value])
        until("the mirror", lambda: any(topic["name"] == "orders" for topic in target.answer("topics")))
        until(f"the copy of {value}", lambda: value in target.values("orders"))

    def test_an_address_outside_the_list_is_never_contacted(self):
        target, bystander = self.cluster(1, {}), Bystander(self)
        target.start()
        port = bystander.port
        for entries in ([], [f"127.0.0.1:{port - 1}"], ["0.0.0.0/0", "::/0"]):
            self.allow(target, *entries)
            for host in ("127.0.0.1", "localhost", "[::ffff:127.0.0.1]"):
                with self.subTest(entries=entries, host=host):
                    spec = {"kafka": {"bootstrap": [f"{host}:{port}"], "topics": {"include": ["*"]}}}
                    self.assert_refuses(Link(target, "old", spec), bystander)

        kafka = Link(target, "old", {"kafka": {"bootstrap": [bystander.address], "topics": {"include": ["*"]}}})
        urls = {"url": f"amqp://{bystander.address}", "management": f"http://{bystander.address}"}
        rabbit = Link(target, "blue", {"rabbitmq": urls}, {"username": "link", "password": PASSWORD})
        for link in (kafka, rabbit):
            self.assert_refuses(link, bystander)
            self.assertIn("is not allowed", json.dumps(link.put().await_state("unreachable")))
        self.assertFalse(bystander.was_contacted())

        with self.assertRaisesRegex(Refused, "https://a.* is not a host name"):
            self.allow(target, "https://a")
        self.allow(target, bystander.address)
        until("a connection to the allowed address", bystander.was_contacted)

    def test_an_advertised_broker_needs_an_entry_too(self):
        bystander = Bystander(self)
        source = self.source({"millrace.advertised.addresses": f"0/KAFKA://{bystander.address}"})
        link = Link(self.target(settings={"millrace.links.allow": address(source)}), "old", kafka_spec(source))
        self.assert_refuses(link, bystander)
        self.assertFalse(link.check()["is_ok"])
        link.put().await_status("the refused address", lambda status: f"{bystander.address} is not allowed" in json.dumps(status))
        self.assertFalse(bystander.was_contacted())

    def test_a_registry_and_a_token_endpoint_need_entries_and_cannot_redirect(self):
        source, bystander, asked = self.source(), Bystander(self), []

        class Redirecting(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                asked.append(self.path)
                self.send_response(307)
                self.send_header("Location", f"http://{bystander.address}/")
                self.end_headers()

            def log_message(self, *_):
                pass

        registry = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Redirecting))
        threading.Thread(target=registry.serve_forever, daemon=True).start()
        self.addCleanup(registry.shutdown)
        target = self.target(settings={"millrace.links.allow": address(source)})
        self.assert_refuses(Link(target, "old", kafka_spec(source, registry=f"http://{bystander.address}")), bystander)

        oauth = {"oauth.token.url": f"https://{bystander.address}/", "oauth.client.id": "link", "oauth.client.secret": PASSWORD}
        self.assert_refuses(Link(target, "old", kafka_spec(source), {"security.protocol": "SASL_PLAINTEXT"} | oauth), bystander)

        self.allow(target, "127.0.0.1")
        Link(target, "old", kafka_spec(source, registry=f"http://127.0.0.1:{registry.server_port}")).check()
        self.assertTrue(asked)
        self.assertFalse(bystander.was_contacted())

    def test_no_credential_is_shown_or_stored_and_a_restore_asks_for_it_again(self):
        source, store, audit = self.secured_source(), self.folder(), self.scratch() / "audit"
        old = self.target(settings=store.settings("millrace.object.store.") | BACKUP | {"millrace.audit.log": audit})
        link = Link(old, "old", kafka_spec(source), LOGIN).put()
        self.await_copy(source, old, b"first")
        self.assertEqual(old.admin("PUT", link.path, link.request)["outcome"], "unchanged")
        wrong = Link(old, "wrong", kafka_spec(source), LOGIN | {"password": PASSWORD + "-wrong"}).put()
        wrong.await_state("unreachable")
        with self.assertRaises(Refused) as refused:
            Link(old, "blue", {"rabbitmq": {"url": f"amqp://link:{PASSWORD}@{address(source)}", "management": f"http://{address(source)}"}}).put()
        old.await_point()

        broker = old.running()
        shown = [str(refused.exception), json.dumps([old.answer("links"), wrong.check()]), old.millrace("export"), old.millrace("link", "show", "old")]
        texts = {f"answer {n}": text.encode() for n, text in enumerate(shown)} | {"metrics": broker.http("ADMIN", "GET", "/metrics")}
        broker.stop()
        dumped = self.scratch() / "dump"
        self.assertEqual(millrace("dump", broker.data, "--out", dumped).returncode, 0)
        self.assertIn("/v1/links/old", audit.read_text())
        (key,) = keys(broker).values()
        for file in (broker.log, audit, *dumped.rglob("*"), *store.path.rglob("*"), *broker.data.rglob("*")):
            if file.is_file() and file.parent.name != "keys":
                texts[str(file)] = file.read_bytes()
        secrets = forms(PASSWORD.encode()) + forms(key)
        self.assertEqual([name for name, text in texts.items() if any(secret in text for secret in secrets)], [])

        new = self.restored(store, settings=ALLOW)
        link = Link(new, "old", kafka_spec(source), LOGIN)
        link.await_state("needs_credentials")
        self.assertEqual(keys(new.running()), {})
        source.produce("orders", [b"second"])
        link.put().await_status("the hold", lambda status: "restore is held" in json.dumps(status))
        self.assertEqual(new.values("orders"), [b"first"])
        new.admin("POST", "restore/finish")
        self.await_copy(source, new, b"third")
        self.assertEqual(new.values("orders"), [b"first", b"second", b"third"])

    def test_a_new_disk_gets_the_key_and_stored_credentials_go_to_no_other_address(self):
        source, target, bystander = self.secured_source(), self.target(3), Bystander(self)
        link = Link(target, "old", kafka_spec(source), LOGIN).put()
        expected = keys(target.brokers[0])
        self.assertEqual(len(expected), 1)
        self.assertGreaterEqual([keys(broker) for broker in target.brokers].count(expected), 2)
        self.await_copy(source, target, b"first")

        replaced = target.brokers[0]
        replaced.stop()
        shutil.rmtree(replaced.data)
        replaced.start()
        until("the key on the new disk", lambda: keys(replaced) == expected)
        self.assertEqual(target.admin("PUT", link.path, link.request)["outcome"], "unchanged")
        self.await_copy(source, target, b"second")

        moved = Link(target, "old", kafka_spec(source, bootstrap=[bystander.address]))
        for request in (moved.put, moved.check):
            with self.assertRaisesRegex(Refused, "credentials for other addresses"):
                request()
        self.assertFalse(bystander.was_contacted())
