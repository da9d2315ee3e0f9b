"""The fields `objectStore`, `backup` and `restore` of a BrokerCluster, in local mode and in `millrace check`."""

import http.server
import json
import os
import subprocess
import threading
from pathlib import Path

import yaml
from lib.case import Case
from lib.cluster import launch
from lib.manifests import resource
from lib.ports import free_offset
from lib.program import binary, environment, millrace
from lib.wait import DEADLINE_S, until

FOLDER = {"url": "file://the store"}
BACKUP = {"objectStore": FOLDER, "backup": {"interval": "250ms"}, "config": {"millrace.backup.hold.ms": 250}}


def manifests(**spec):
    reference = {"clusterRef": {"name": "shop"}}
    return [
        resource("BrokerCluster", "shop", **{"replicas": 1, "storage": {"size": "1Gi"}} | spec),
        resource("Topic", "orders", partitions=2, **reference),
        resource("Queue", "invoices", **reference),
    ]


class Manifests(Case):
    def setUp(self):
        self.home, self.offsets = self.scratch(), {}

    def write(self, documents):
        file = self.home / "manifests.yaml"
        file.write_text(yaml.safe_dump_all(documents))
        return file

    def launch(self, name, documents):
        offset = self.offsets.get(name) or self.offsets.setdefault(name, self.enterContext(free_offset()))
        local = launch(binary(), Path(name), "-f", self.write(documents), "--port-offset", offset, "--no-registry", cwd=self.home)
        self.addCleanup(local.kill)
        return local

    def start(self, name, documents):
        local = self.launch(name, documents)
        local.await_ready()
        return local

    def ask(self, local, *words, text=None):
        login = local.data / "users/admin"
        access = ["--credentials", str(login)] if login.exists() else ["--admin", local.addresses()["admin"]]
        command = [os.environ["MILLRACE"], *words, *access]
        done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=DEADLINE_S, check=False, env=environment())
        self.assertEqual(done.returncode, 0, done.stderr + local.tails())
        return done.stdout

    def back_up(self, **spec):
        local = self.start("first", manifests(**BACKUP, **spec))
        self.ask(local, "topic", "produce", "orders", text="an order\n")
        self.ask(local, "publish", "--queue", "invoices", "--body", "an invoice")
        self.ask(local, "backup", "create", "friday", "--wait")
        self.ask(local, "topic", "produce", "orders", text="too late\n")
        self.ask(local, "backup", "create", "saturday", "--wait")
        local.kill()

    def assert_restored(self, local):
        self.assertEqual(self.ask(local, "topic", "consume", "orders", "--raw"), "an order\n")
        self.assertIn("an invoice", self.ask(local, "queue", "browse", "invoices"))

    def test_a_second_manifest_restores_the_first_and_may_stay(self):
        self.back_up()
        self.assertTrue((self.home / "the store").is_dir())

        wrong = self.launch("second", manifests(replicas=2, restore={"from": FOLDER, "backup": "sunday"}))
        until("the cause", lambda: "sunday" in wrong.log.read_text() or wrong.process.poll() is not None)
        self.assertRegex(wrong.log.read_text(), "preparing the restore from .*; .*sunday")
        self.assertFalse(wrong.ready.exists())
        wrong.stop()

        corrected = manifests(replicas=2, restore={"from": FOLDER, "backup": "friday"}, **BACKUP)
        corrected.append(resource("Topic", "refunds", clusterRef={"name": "shop"}))
        local = self.start("second", corrected)
        self.assert_restored(local)
        for line in ("is held", "Topic +orders +(unchanged|altered)", "Queue +invoices +unchanged", "Topic +refunds +created"):
            self.assertRegex(local.log.read_text(), line)
        self.ask(local, "restore", "finish")
        self.ask(local, "topic", "produce", "refunds", text="a refund\n")
        local.stop()

        local = self.start("second", corrected)
        self.assertNotIn("is held", local.log.read_text())
        self.assertEqual(self.ask(local, "topic", "consume", "refunds", "--raw"), "a refund\n")

    def test_a_restore_runs_once_and_its_objects_are_adopted(self):
        self.back_up()
        reference = {"clusterRef": {"name": "shop"}}
        documents = [
            *manifests(**BACKUP),
            resource("Backup", "friday", keep="24h", **reference),
            resource("Restore", "topic", topic={"name": "orders", "as": "orders-old"}, backup="friday", **reference),
            resource("Restore", "queue", queue={"name": "invoices", "as": "invoices-old"}, backup="friday", **reference),
            resource("Restore", "plan", topic={"name": "orders", "as": "never"}, backup="friday", dryRun=True, **reference),
            resource("Queue", "invoices-old", **reference),
        ]
        local = self.start("first", documents)
        for line in ("Restore +topic +restored", "Restore +plan +planned", "Queue +invoices-old +unchanged", "Backup +friday +altered"):
            self.assertRegex(local.log.read_text(), line)
        self.assertEqual(self.ask(local, "topic", "consume", "orders-old", "--raw"), "an order\n")
        self.assertIn("an invoice", self.ask(local, "queue", "browse", "invoices-old"))
        self.ask(local, "topic", "delete", "orders-old", "--yes")
        local.stop()

        local = self.start("first", documents)
        self.assertRegex(local.log.read_text(), "Restore +topic +unchanged")
        self.assertNotRegex(self.ask(local, "topic", "list"), "orders-old|never")

    def test_the_new_administrator_gets_into_a_restored_secured_cluster(self):
        self.back_up(security={})
        local = self.start("second", manifests(security={}, restore={"from": FOLDER, "backup": "friday"}))
        first, second = ((self.home / name / "users/admin/password").read_text() for name in ("first", "second"))
        self.assertNotEqual(first, second)
        self.assert_restored(local)

    def test_the_keys_come_from_a_secret_of_the_manifests(self):
        logins = []

        class Refusing(http.server.BaseHTTPRequestHandler):
            def refuse(self):
                logins.append(self.headers.get("Authorization", ""))
                self.send_error(403)

            do_GET = do_PUT = do_HEAD = do_POST = do_DELETE = refuse

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Refusing))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        store = {"url": "s3://acme/main", "endpoint": f"http://127.0.0.1:{server.server_port}", "region": "eu-test-1", "secretName": "s3"}
        documents = manifests(objectStore=store, backup={})

        lacking = self.launch("first", documents)
        self.assertEqual(lacking.process.wait(DEADLINE_S), 1)
        self.assertIn("spec.objectStore.secretName: the manifests have no Secret 's3'", lacking.log.read_text())

        keys = {"AWS_ACCESS_KEY_ID": "the-id", "AWS_SECRET_ACCESS_KEY": "the-key"}
        local = self.start("first", [*documents, {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s3"}, "stringData": keys}])
        until("the refusal", lambda: json.loads(self.ask(local, "backup", "status", "-o", "json"))["state"] == "failing")
        self.assertRegex(logins[0], "Credential=the-id/[0-9]+/eu-test-1/")
        self.assertNotIn("skipped", local.log.read_text())

    def test_check_names_the_field(self):
        for spec, code, expected in [
            ({"objectStore": {"url": "s3://acme/main", "workloadIdentity": True}, "backup": {}}, 0, "3 resources are right"),
            (BACKUP, 0, "spec.objectStore.url: a folder works only with `millrace local`"),
            ({"backup": {}}, 1, "backup needs objectStore"),
            ({"objectStore": {"url": "s3://id:hunter2@acme"}}, 1, "keys belong in the Secret"),
            ({"restore": {"from": FOLDER, "time": "friday"}}, 1, "spec.restore.time"),
            (BACKUP | {"config": {"millrace.backup.window.ms": 5000}}, 1, "would compete with spec.backup"),
        ]:
            with self.subTest(spec):
                done = millrace("check", "-f", self.write(manifests(**spec)))
                self.assertIn(expected, done.stdout + done.stderr)
                self.assertNotIn("hunter2", done.stdout + done.stderr)
                self.assertEqual(done.returncode, code)
