"""The two topics of MQTT's state hold the messages and wills of all virtual hosts. No entrance opens them by accident, and none writes to them."""

import contextlib
import unittest

import plugin_entrances
from entrances import ROWS, console
from lib.api import GUEST, Refused
from lib.wait import DEADLINE_S
from talks import Mqtt
from test_entrances import DENIED, Scene, plugin_broker

TOPICS = ("__millrace_mqtt_sessions", "__millrace_mqtt_retained")
EVERYTHING = dict.fromkeys(("configure", "write", "read"), ".*")
LOGIN = {"user": "far:guest", "password": "guest"}
# Each row that names the topic T. The registry knows only the topic's name.
NAMING = [row for row in ROWS + plugin_entrances.ROWS if "{T}" in repr(row.request).replace("{T}-value", "") and row.door != "registry"]
KAFKA = [row for row in ROWS if row.door == "kafka" and any(name == "T" for *_, name in row.needs)]
WRITING = [
    *(row for row in KAFKA + NAMING if ("topic", "write", "T") in row.needs and "group=" not in repr(row.request)),
    console("replay?kind=topic&name={D}&to={T}", frozenset(), {"id": "job", "counted": "1", "confirm": "{D}"}),
]


class State(unittest.TestCase):
    def start(self, has_acls):
        self.broker = plugin_broker(has_acls)
        self.addCleanup(self.broker.close)
        self.broker.http("MANAGEMENT", "PUT", "/api/vhosts/far", {}, GUEST)
        self.broker.http("MANAGEMENT", "PUT", "/api/permissions/far/guest", EVERYTHING, GUEST)
        return Scene(self.broker, has_acls)

    def fill(self):
        with contextlib.closing(Mqtt(self.broker)) as client:
            client.log_in("device", **LOGIN, clean=False, session_expiry=300, will={"topic": "gone", "properties": {"will_delay": 300}})
            client.subscribe("orders").publish("secret", b"secret", retain=True)
            client.leave(0x04)

    def check_intact(self):
        self.broker.restart(is_killed=False)
        with contextlib.closing(Mqtt(self.broker)) as client:
            self.assertEqual(client.resume("device", **LOGIN).subscribe("secret").payloads(1), [b"secret"])

    def refusals(self, scene, rows, is_denied=False):
        """By topic and request. `ann` has all rights, or all but one ACL that the row needs on the topic."""
        refusals = {}
        for row in rows:
            scene.grant(None)
            scene.prepare(row)
            own, denied = scene.names["T"], min(right for right in row.needs if right[2] == "T") if is_denied else None
            for scene.names["T"] in TOPICS:
                refusals[scene.names["T"], repr(row.request)] = scene.refusal(row, None, denied)
            scene.names["T"] = own
        return refusals

    def check_refused(self, refusals, pattern):
        for case, refusal in refusals.items():
            with self.subTest(case):
                self.assertRegex(str(refusal), pattern)

    def test_without_an_authorizer_no_permission_opens_them(self):
        """The Kafka listener then asks for no right at all."""
        scene = self.start(False)
        self.check_refused(self.refusals(scene, [row for row in NAMING if row.door != "console"]), DENIED)
        self.fill()
        self.check_refused(self.refusals(scene, NAMING), DENIED)
        self.check_intact()

    def test_with_an_authorizer_each_entrance_asks_their_acls(self):
        scene = self.start(True)
        self.fill()
        self.check_refused(self.refusals(scene, KAFKA + NAMING, is_denied=True), DENIED)
        self.check_intact()

    def test_no_acl_and_no_role_writes_to_them(self):
        scene = self.start(True)
        self.fill()
        self.check_refused(self.refusals(scene, WRITING), r"TOPIC_EXCEPTION|^\(40[06]")
        for topic in TOPICS:
            with self.subTest(topic), self.assertRaisesRegex(Refused, r"^\(4"):
                self.broker.admin("POST", f"topics/{topic}/records", {"records": [{"body": {"text": "x"}}]})
        self.check_intact()

    def test_a_request_for_their_metadata_does_not_create_them_as_plain_topics(self):
        self.start(True)
        producer = self.broker.producer()
        for topic in TOPICS:
            producer.list_topics(topic, DEADLINE_S)
        self.fill()
        for topic in TOPICS:
            self.assertEqual(self.broker.admin("GET", f"topics/{topic}")["configs"].get("cleanup.policy"), "compact")

    def test_no_role_but_administrator_reads_them(self):
        scene = self.start(False)
        self.fill()
        for tag, is_open in {"monitoring": False, "policymaker": False, "editor": False, "administrator": True}.items():
            self.broker.admin("PUT", "users/ann", {"password": "secret", "grants": {"tags": ["management", tag], "permissions": {"/": EVERYTHING}}})
            for topic in TOPICS:
                with self.subTest(tag, topic=topic), contextlib.nullcontext() if is_open else self.assertRaisesRegex(Refused, DENIED):
                    scene.console(f"messages?kind=topic&name={topic}")

    def test_nobody_creates_them_before_the_broker(self):
        scene = self.start(True)
        for scene.names["N"] in TOPICS:
            with self.subTest(scene.names["N"]), self.assertRaises(Refused):
                self.broker.topic(scene.names["N"])
            for row in (row for row in ROWS if any(right[1:] == ("create", "N") for right in row.needs)):
                with self.subTest(scene.names["N"], request=row.request):
                    self.assertIsNotNone(scene.refusal(row, None))
