"""The backup on a real S3 server and on Azure's emulator, behind a proxy that misbehaves."""

import itertools
import random
import ssl
import subprocess
import time

import pika
from lib.case import Case
from lib.program import millrace
from lib.servers import object_stores, proxy
from lib.tiers import Topic
from lib.wait import DEADLINE_S, IS_SLOW, until
from lib.wire import kafka as wire

OUTAGE_S = 600
LOAD_PAUSE_S = 0.2
TIERED = {"remote.storage.enable": "true", "local.retention.ms": 1, "segment.ms": 10_000 if IS_SLOW else 500}


def records(count, size):
    source = random.Random(count)
    return [source.randbytes(size) for _ in range(count)]


class Refusals:
    """The cases that every kind of remote store has."""

    scheme: str
    wrong_key: dict[str, str]

    def check_problem(self, store, pattern, settings=None):
        """The status has the problem as one sentence, and clients go on."""
        cluster = self.backed_up(store, settings=settings)
        status = cluster.await_status("the problem", lambda status: status["state"] == "failing")
        self.assertRegex(status["problem"], pattern)
        self.assertNotRegex(status["problem"], r"\n|\. ")
        self.assertIn(status["problem"], cluster.millrace("backup", "status"))
        cluster.topic("orders")
        cluster.produce("orders", [b"meanwhile"])
        cluster.publish("mail", [b"meanwhile"])
        self.assertEqual((cluster.values("orders"), cluster.drain("mail")), ([b"meanwhile"], [b"meanwhile"]))
        for secret in (*self.wrong_key.values(), list(store.keys.values())[-1]):
            self.assertNotIn(secret, status["problem"] + cluster.brokers[0].log.read_text())
        return cluster

    def check_recovery(self, cluster, store):
        cluster.await_point()
        cluster.await_status("the end of the problem", lambda status: (status["state"], status["problem"]) == ("current", None))
        cluster.kill()
        self.assertEqual(self.restored(store).values("orders"), [b"meanwhile"])

    def test_wrong_keys_are_reported_until_the_secret_is_corrected(self):
        store = self.remote(self.scheme)
        store.write_keys(self.wrong_key)
        cluster = self.check_problem(store, r"refuses the keys \(403")
        self.assertIn("refuses the keys", store.command("list").stderr)
        store.write_keys(store.keys)
        self.check_recovery(cluster, store)

    def test_a_missing_bucket_is_reported(self):
        store = self.remote(self.scheme)
        store.location["url"] = f"{self.scheme}://absent/path"
        self.check_problem(store, "has no such bucket")
        self.assertIn("has no such bucket", store.command("verify").stderr)

    def test_a_backup_through_a_faulty_proxy_is_whole(self):
        store = self.remote(self.scheme)
        store.proxy.rates = dict.fromkeys(proxy.FAULTS, 0.06)
        cluster = self.backed_up(store, 3)
        cluster.topic("orders", 3)
        expected = {partition: [] for partition in range(3)}
        # One round is so large that its parcel goes up in parts.
        for number in itertools.count():
            values = records(60, 500_000) if number == 1 else records(100 + number, 100)
            cluster.produce("orders", values, number % 3)
            expected[number % 3] += values
            cluster.await_point()
            if number >= 3 and all(store.proxy.counts[fault] >= 3 for fault in proxy.FAULTS):
                break
        messages = records(20, 1000)
        for kind in ("classic", "quorum"):
            cluster.publish(kind, messages, kind)
        cluster.await_point()
        cluster.kill()

        self.assertGreater(store.verify()["bytes_read"], 30_000_000)
        restored = self.restored(store)
        self.assertTrue({partition: restored.values("orders", partition) for partition in expected} == expected)
        self.assertTrue(restored.drain("classic") == restored.drain("quorum") == messages)

    def test_a_log_that_was_there_before_the_backup_goes_up_in_parts(self):
        store = self.remote(self.scheme)
        store.proxy.rates = dict.fromkeys(proxy.FAULTS, 0.1)
        cluster = self.backed_up(store, settings={"millrace.backup.enable": "false"})
        values = records(60, 500_000)
        cluster.topic("orders")
        cluster.produce("orders", values)
        cluster.brokers[0].stop()
        cluster.settings["millrace.backup.enable"] = "true"
        cluster.start()
        cluster.await_point()
        cluster.kill()
        store.verify()
        self.assertTrue(self.restored(store).values("orders") == values)


class S3(Refusals, Case):
    scheme = "s3"
    wrong_key = {"AWS_SECRET_ACCESS_KEY": "a-wrong-secret"}

    def test_a_store_that_ignores_create_if_absent_gets_no_point(self):
        store = self.remote()
        store.proxy.ignores_conditions = True
        cluster = self.check_problem(store, "ignores create-if-absent")
        self.assertIn("has no backup", store.command("list").stderr)
        store.proxy.ignores_conditions = False
        self.check_recovery(cluster, store)

    def test_a_secret_without_keys_causes_no_request(self):
        store = self.remote()
        for name in store.keys:
            (store.secret / name).unlink()
        cluster = self.check_problem(store, "the Secret has no keys.*AWS_ACCESS_KEY_ID")
        self.assertFalse(store.proxy.counts)
        store.write_keys(store.keys)
        self.check_recovery(cluster, store)

    def test_a_kms_key_that_the_store_does_not_use_gets_no_point(self):
        store = self.remote()
        self.check_problem(store, "the KMS key", {"millrace.object.store.kms.key": "alias/absent"})
        self.assertIn("has no backup", store.command("list").stderr)

    def check_parts(self, cluster, store):
        values = records(40, 500_000)
        cluster.topic("large")
        cluster.brokers[0].stop()
        cluster.settings["millrace.backup.enable"] = "false"
        cluster.start()
        cluster.produce("large", values)
        cluster.brokers[0].stop()
        cluster.settings["millrace.backup.enable"] = "true"
        cluster.start()
        cluster.await_point()
        cluster.kill()
        self.assertGreaterEqual(store.proxy.counts["part"], 3)
        self.assertTrue(self.restored(store).values("large") == values)

    def test_a_kms_key_must_be_confirmed_for_a_put_but_not_for_a_multipart_upload(self):
        store = self.remote()
        store.proxy.kms_secret = store.keys["AWS_SECRET_ACCESS_KEY"]
        cluster = self.check_problem(store, "ignores the KMS key", {"millrace.object.store.kms.key": "alias/backups"})
        store.proxy.confirms_kms = ("PUT",)
        self.check_parts(cluster, store)

    def test_uploads_get_a_checksum_once_a_locked_bucket_asks_for_it(self):
        store = self.remote()
        cluster = self.backed_up(store)
        cluster.await_point()
        self.assertEqual(store.proxy.counts["checksum"], 0)
        store.proxy.is_locked = True
        cluster.await_point()
        self.check_parts(cluster, store)

    def test_the_command_line_takes_the_usual_variables(self):
        store = self.remote()
        cluster = self.backed_up(store)
        cluster.await_point()
        listing, endpoint = ("backup", "list", store.location["url"]), {"AWS_ENDPOINT_URL": store.proxy.endpoint}
        self.assertIn(cluster.status()["timeline"], millrace(*listing, env=endpoint | object_stores.S3_KEYS).stdout)
        self.assertIn("the environment has no keys", millrace(*listing, env=endpoint).stderr)

    def test_a_private_ca_is_needed_and_is_enough(self):
        folder = self.scratch()

        def certificate(name, *options):
            new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}"]
            subprocess.run([*new, "-keyout", f"{name}.key", "-out", f"{name}.pem", *options], cwd=folder, capture_output=True, check=True)

        certificate("ca")
        certificate("other")
        certificate("store", "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "store.pem", folder / "store.key")
        store = self.remote(tls=tls)
        self.assertIn("certificate that is not trusted", store.command("list").stderr)

        store.location["ca.file"] = str(folder / "other.pem")
        cluster = self.check_problem(store, "certificate that is not trusted")
        self.assertFalse(store.proxy.counts)
        (folder / "ca.pem").replace(folder / "other.pem")
        self.check_recovery(cluster, store)
        store.verify()

    def test_no_write_fails_while_the_store_is_away_and_the_backup_catches_up(self):
        store = self.remote()
        cluster = self.backed_up(store, 3, {"log.retention.check.interval.ms": 500})
        cluster.topic("orders")
        cluster.topic("history", configs=TIERED)
        channel, producer = cluster.channel(), cluster.producer({"message.send.max.retries": 1})
        for kind in ("classic", "quorum"):
            channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
        before = cluster.await_point()
        values, messages, reports = [], [], []

        def local_start():
            return Topic(cluster, "history").offset(wire.EARLIEST_LOCAL)

        def write():
            for _ in range(50):
                values.append(b"%0100d" % len(values))
                for topic in ("orders", "history"):
                    producer.produce(topic, values[-1], on_delivery=lambda error, _: reports.append(error))
            messages.append(values[-1])
            for kind in ("classic", "quorum"):
                channel.basic_publish("", kind, messages[-1], pika.BasicProperties(delivery_mode=2), mandatory=True)
            self.assertEqual(producer.flush(DEADLINE_S), 0)

        until("records that only the store has", lambda: write() or local_start() > 0)
        store.proxy.is_away = True
        written = len(values)
        end = time.monotonic() + (OUTAGE_S if IS_SLOW else 0)
        while time.monotonic() < end:
            write()
            time.sleep(LOAD_PAUSE_S)
        status = cluster.await_status("the outage", lambda status: write() or status["state"] == "failing")
        self.assertIn("cannot be reached", status["problem"])
        self.assertLessEqual(local_start(), written, "a replica has deleted records that the store lacks")
        store.proxy.is_away, written = False, len(values)
        until("the tiering of the outage's records", lambda: write() or local_start() >= written)
        cluster.await_status("a new point", lambda now: write() or now["newest"]["number"] > status["newest"]["number"] + 1)
        self.assertEqual(reports, [None] * 2 * len(values))

        cluster.await_point()
        status = cluster.await_status("the end of the problem", lambda status: status["state"] == "current" and not status["tiering"]["problem"])
        self.assertTrue(cluster.values("history") == values)
        self.assertLessEqual(status["oldest"]["number"], before["number"])
        self.assertTrue(status["gaps"] or not IS_SLOW)
        cluster.kill()
        store.verify()
        restored = self.restored(store)
        self.assertTrue(restored.values("orders") == restored.values("history") == values)
        self.assertTrue(restored.drain("classic") == restored.drain("quorum") == messages)


class Azure(Refusals, Case):
    scheme = "az"
    wrong_key = {"AZURE_STORAGE_ACCOUNT_KEY": "YS13cm9uZy1zZWNyZXQ="}
