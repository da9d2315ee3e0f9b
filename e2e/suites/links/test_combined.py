"""Links together with other features, on a secured cluster, and with two faults at once."""

import contextlib
import shutil
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka.admin import AdminClient
from lib.api import Refused
from lib.case import BACKUP
from lib.links import ALLOW, Link, kafka_spec
from lib.shovelling import QUORUM, Side
from lib.tiers import PROMPT
from lib.wait import DEADLINE_S, until
from link_case import LinkCase
from moving import await_stop, numbered, reasons


class Secured(LinkCase):
    def setUp(self):
        self.source = self.target()
        self.main = self.secured(self.folder().settings("millrace.object.store.") | ALLOW | PROMPT | BACKUP)
        self.main.add_user("app", ["orders"])
        self.source.topic("orders", 3)

    def controller(self):
        return self.main.brokers[self.main.answer("cluster")["controller"]]

    def await_action(self, link, action):
        def succeeds():
            with contextlib.suppress(OSError, Refused):
                return link.act(action)["is_ok"]

        until(action, succeeds)

    @contextlib.contextmanager
    def load(self):
        """Gives the answers so far. Record n goes to partition n % 3."""
        producer, has_ended, errors = self.main.producer(), threading.Event(), []

        def write():
            number = 0
            while not has_ended.wait(0.03):
                producer.produce("orders", b"%d" % number, partition=number % 3, on_delivery=lambda error, _: errors.append(error))
                producer.poll(0)
                number += 1
            self.assertEqual(producer.flush(DEADLINE_S), 0)

        with ThreadPoolExecutor() as pool:
            writing = pool.submit(write)
            try:
                yield errors
            finally:
                has_ended.set()
            writing.result()

    def test_a_promotion_loses_the_disk_of_its_controller_while_the_source_hangs(self):
        link = Link(self.main, "old", kafka_spec(self.source, writes="forward")).put()
        link.await_state("following")
        controller, source = self.controller(), self.source.running().process
        asked = next(broker for broker in self.main.brokers if broker is not controller)
        with self.load() as errors, ThreadPoolExecutor() as pool:
            until("forwarded writes", lambda: len(errors) > 20)
            promoting = pool.submit(asked.http, "ADMIN", "POST", f"/v1/{link.path}/promote", {})
            link.await_state("promoting")
            source.send_signal(signal.SIGSTOP)
            controller.kill()
            shutil.rmtree(controller.data)
            self.assertFalse(promoting.result()["is_ok"])
            source.send_signal(signal.SIGCONT)
            controller.start()
            self.await_action(link, "promote")
            before = len(errors)
            until("local writes", lambda: len(errors) > before + 20)
        self.assertEqual(set(errors), {None})
        for partition in range(3):
            self.assertEqual(self.main.values("orders", partition), numbered(0, len(errors))[partition::3])

    def test_a_fail_over_aborts_a_transaction_while_a_broker_is_down(self):
        link = Link(self.main, "old", kafka_spec(self.source, writes="forward")).put()
        producer = self.source.producer({"transactional.id": "open"})
        producer.init_transactions(DEADLINE_S)
        for value in (b"committed", b"open"):
            producer.begin_transaction()
            for partition in range(3):
                producer.produce("orders", value, partition=partition)
            self.assertEqual(producer.flush(DEADLINE_S), 0)
            if value == b"committed":
                producer.commit_transaction(DEADLINE_S)
        link.await_status("the copy", lambda status: status["copied"] == 9)
        controller = self.controller()
        self.source.kill()
        controller.kill()
        self.await_action(link, "fail-over")
        for partition in range(3):
            self.main.produce("orders", [b"here"], partition)
        controller.start()
        until("all replicas", lambda: all(len(of["isr"]) == 3 for of in self.main.answer("topics/orders")["partitions"]))
        next(broker for broker in self.main.brokers if broker is not controller).kill()
        for partition in range(3):
            self.assertEqual(self.main.values("orders", partition), [b"committed", b"here"])
        link.await_state("promoted")


class Queues(LinkCase):
    def test_a_resync_feeds_a_queue_again_and_deletes_no_stream(self):
        source, cluster = self.target(), self.target()
        source.topic("orders")
        source.produce("orders", numbered(0, 10))
        link, here = Link(cluster, "old", kafka_spec(source)).put(), Side(cluster)
        link.await_state("following")
        here.declare("fed", QUORUM | {"x-source-topic": "orders", "x-source-offset": "first"})
        here.declare("view", {"x-queue-type": "stream", "x-topic": "orders"})
        self.assertEqual(here.bodies("fed", 10), numbered(0, 10))
        link.act("pause")
        admin = AdminClient(source.kafka)
        admin.delete_topics(["orders"])["orders"].result(DEADLINE_S)
        source.topic("orders")
        source.produce("orders", numbered(100, 105))
        link.act("resume")
        self.assertEqual(await_stop(link, "orders"), "Recreated")

        self.assertEqual(reasons(link.act("resync"), True), {"HasStreams"})
        self.assertEqual(cluster.values("orders"), numbered(0, 10))
        here.http("DELETE", "queues/%2F/view")
        self.assertTrue(link.act("resync")["is_ok"])
        self.assertEqual(here.bodies("fed", 5), numbered(100, 105))
