"""Links from a real RabbitMQ. The tests of a class share one source, and each has its own virtual host."""

import contextlib
import itertools
import os
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pika
from lib.api import Refused
from lib.links import ALLOW, Link
from lib.program import millrace
from lib.servers.peers import Rabbit
from lib.shovelling import Side
from lib.wait import DEADLINE_S, IS_SLOW, until
from link_case import LinkCase
from moving import await_finding, numbered, reasons

sys.path.append(str(Path(__file__).resolve().parents[2] / "docs"))
import pages

EVERY_RIGHT = {"configure": ".*", "write": ".*", "read": ".*"}
LOGIN = {"username": "mover", "password": "moving-secret"}
PERSISTENT = pika.BasicProperties(delivery_mode=2)
QUORUM, STREAM = {"x-queue-type": "quorum"}, {"x-queue-type": "stream"}


def ready(channel: Any, queue: str) -> int:
    return channel.queue_declare(queue, passive=True).method.message_count


def publish(channel: Any, queue: str, bodies: Iterable[bytes]) -> None:
    for body in bodies:
        channel.basic_publish("", queue, body, PERSISTENT)


def take(channel: Any, queue: str, count: int, arguments: dict[str, Any] | None = None) -> list[Any]:
    """Consumes and acknowledges `count` messages, each as its method, its properties and its body."""
    channel.basic_qos(prefetch_count=500)
    taken = []
    for message in channel.consume(queue, arguments=arguments, inactivity_timeout=DEADLINE_S):
        assert message[0], f"waited in vain for message {len(taken)} of {queue}"
        channel.basic_ack(message[0].delivery_tag)
        taken.append(message)
        if len(taken) == count:
            break
    channel.cancel()
    return taken


def bodies(channel: Any, queue: str, count: int, arguments: dict[str, Any] | None = None) -> list[bytes]:
    return [body for _, _, body in take(channel, queue, count, arguments)]


def close(channel: Any) -> None:
    with contextlib.suppress(pika.exceptions.AMQPError):
        channel.connection.close()


class RabbitCase(LinkCase):
    source: Rabbit

    @classmethod
    def setUpClass(cls) -> None:
        # With RabbitMQ's default interval, the statistics of 1,000 queues and channels leave time for messages.
        cls.source = Rabbit({"collect_statistics_interval": 5000} if IS_SLOW else None, ["rabbitmq_shovel", "rabbitmq_jms_topic_exchange"])
        cls.addClassCleanup(cls.source.close)
        cls.source.start()

    def vhost(self, name: str) -> Any:
        """Creates the virtual host of the test at the source, and returns a channel of its application."""
        self.name, self.user = (name, {"virtual_host": name, "credentials": pika.PlainCredentials(f"{name}-app", "app-secret")})
        self.source.http("PUT", f"vhosts/{name}", {})
        self.addCleanup(self.delete_vhost)
        self.source.http("PUT", "users/mover", {"password": LOGIN["password"], "tags": "administrator"})
        self.source.http("PUT", f"users/{name}-app", {"password": "app-secret", "tags": ""})
        for user in ("mover", f"{name}-app"):
            self.source.http("PUT", f"permissions/{name}/{user}", EVERY_RIGHT)
        return self.channel(self.source)

    def delete_vhost(self) -> None:
        with contextlib.suppress(Refused):
            self.source.http("DELETE", f"vhosts/{self.name}")

    def channel(self, server: Any, *node: int) -> Any:
        channel = server.channel(*node, **self.user)
        self.addCleanup(close, channel)
        return channel

    def link(self, cluster: Any, messages: str = "on_demand") -> Link:
        spec = {"url": self.source.url, "management": self.source.management, "vhosts": [self.name], "messages": messages}
        return Link(cluster, "old", {"rabbitmq": spec}, LOGIN)

    def assert_ok(self, report: Any) -> None:
        self.assertTrue(report["is_ok"], report)


class Moving(RabbitCase):
    def test_a_blue_green_move_on_demand_keeps_every_part_of_a_message(self) -> None:
        old, cluster = self.vhost("shop"), self.target()
        old.exchange_declare("events", "topic", durable=True)
        for queue, arguments in {"orders": QUORUM, "idle": {}, "log": STREAM}.items():
            old.queue_declare(queue, durable=True, arguments=arguments)
            old.queue_bind(queue, "events", "order.*")
        properties = pika.BasicProperties(
            content_type="text/plain", headers={"flat": 3, "nested": {"a": [1, "b"]}}, delivery_mode=2, message_id="m", timestamp=7, user_id="shop-app", reply_to="r"
        )
        for body in numbered(0, 50):
            old.basic_publish("events", "order.eu", body, properties)
        link = self.link(cluster)
        checked = link.check()
        self.assert_ok(checked)
        self.assertEqual((checked["members"], checked["source"][:10], cluster.admin("GET", "links")), (["shop"], "RabbitMQ 4", []))

        link.put().await_status("the backlog", lambda status: (status["state"], status["remaining"], status["copied"]) == ("following", 100, 50))
        new = self.channel(cluster)
        self.assertEqual((ready(new, "orders"), ready(old, "orders")), (0, 50))
        for queue, arguments in {"orders": None, "log": {"x-stream-offset": "first"}}.items():
            taken = take(new, queue, 50, arguments)
            self.assertEqual([body for _, _, body in taken], numbered(0, 50))
            method, got, _ = taken[-1]
            self.assertEqual((method.exchange, method.routing_key, got.headers["flat"]), ("events", "order.eu", 3))
            # RabbitMQ stores no nested header in a stream.
            self.assertEqual(got.headers.get("nested"), None if arguments else {"a": [1, "b"]})
            self.assertEqual(vars(got) | {"headers": None}, vars(properties) | {"headers": None})
        self.assertEqual(got.headers["x-link-offset"], 49)
        self.assertEqual((ready(old, "idle"), reasons(link.act("verify"), True) - {"Unacknowledged"}), (50, {"NotCaughtUp"}))

        new.basic_publish("events", "order.us", b"new", PERSISTENT)
        self.assert_ok(link.act("promote"))
        self.assertEqual((link.status()["state"], ready(old, "idle")), ("promoted", 0))
        self.assertEqual(bodies(new, "idle", 51), [b"new", *numbered(0, 50)])
        self.assertEqual(ready(new, "idle"), 0)
        self.assert_ok(link.act("promote"))
        publish(old, "idle", [b"stray"])
        self.assertIn("'idle'", await_finding(link, "StrayWrites")["subject"])
        self.assertEqual(ready(old, "idle"), 1)

    def test_a_drain_waits_at_a_full_queue_and_while_it_is_paused(self) -> None:
        old, cluster = self.vhost("full"), self.target()
        old.queue_declare("jobs", durable=True, arguments=QUORUM)
        publish(old, "jobs", numbered(0, 100))
        Side(cluster).http("PUT", "vhosts/full", {})
        Side(cluster).http("PUT", "queues/full/jobs", {"durable": True, "arguments": {"x-max-length": 10, "x-overflow": "reject-publish"}})
        link = self.link(cluster, "drain").put()
        await_finding(link, "Refused")
        link.await_status("the backlog", lambda status: status["remaining"] >= 89)
        self.assertLessEqual({"NotCaughtUp", "Refused"}, reasons(link.act("promote"), True))
        new = self.channel(cluster)
        self.assertEqual(bodies(new, "jobs", 100), numbered(0, 100))
        link.await_status("no backlog", lambda status: (status["state"], status["remaining"], status["copied"]) == ("following", 0, 100))
        until("the metric", lambda: b'millrace_link_lag_seconds{link="old"}' in cluster.running().http("ADMIN", "GET", "/metrics"))

        link.act("pause")
        until("the end of the link's consumer", lambda: old.queue_declare("jobs", passive=True).method.consumer_count == 0)
        publish(old, "jobs", [b"late"])
        self.assertEqual((reasons(link.act("promote"), True), ready(old, "jobs")), ({"Paused"}, 1))
        link.act("resume")
        self.assertEqual(bodies(new, "jobs", 1), [b"late"])

    def test_a_promotion_names_a_consumer_a_held_message_and_a_publisher(self) -> None:
        old, cluster = self.vhost("busy"), self.target()
        old.queue_declare("jobs", durable=True)
        old.queue_declare("mail", durable=True, arguments=QUORUM)
        publish(old, "jobs", numbered(0, 10))
        link = self.link(cluster).put()
        link.await_state("following")
        new = self.channel(cluster)

        tag = old.basic_consume("mail", lambda *_: None)
        own = self.channel(self.source)
        own.queue_declare("own", exclusive=True)
        self.assertEqual(reasons(link.act("promote"), True), {"OtherConsumers", "ExclusiveQueue"})
        self.assertEqual(ready(old, "jobs"), 10)
        old.basic_cancel(tag)
        own.queue_delete("own")

        held = old.basic_get("jobs")[0]
        self.assertEqual(reasons(link.act("promote"), True), {"Unacknowledged"})
        old.basic_nack(held.delivery_tag)

        sent: list[bytes] = []
        with ThreadPoolExecutor() as pool:
            promoting = pool.submit(link.act, "promote")
            while not promoting.done():
                sent.append(b"%d" % len(sent))
                publish(old, "mail", sent[-1:])
                old.connection.process_data_events(0.2)
        self.assertEqual(reasons(promoting.result(), True), {"SourceIsWritten"})
        self.assertEqual(link.status()["state"], "following")

        self.assert_ok(link.act("promote"))
        self.assertEqual((ready(new, "jobs"), ready(new, "mail")), (10, len(sent)))
        self.assertEqual(bodies(new, "mail", len(sent)), sent)

    def test_definitions_follow_and_local_differences_stay(self) -> None:
        old, cluster, there = self.vhost("defs"), self.target(), self.source.http
        there("PUT", "users/outsider", {"password": "x", "tags": ""})
        policy = {"pattern": "^ttl$", "apply-to": "queues", "definition": {"message-ttl": 60000}}
        there("PUT", "policies/defs/short", policy)
        uri = f"amqp://mover:{LOGIN['password']}@127.0.0.1:{self.source.port}/defs"
        there("PUT", "parameters/shovel/defs/out", {"value": {"src-uri": uri, "src-queue": "from", "dest-uri": uri, "dest-queue": "to"}})
        old.exchange_declare("odd", "x-jms-topic", durable=True)
        old.queue_declare("brief", durable=True, auto_delete=True)
        publish(old, "brief", [b"kept"])
        link = self.link(cluster, "drain")
        self.assertLessEqual({"UnsupportedType", "AutoDeleteQueue", "TtlRestarts", "ImportedPaused"}, reasons(link.check(), False))

        link.put()
        self.assertIn("exchange 'odd'", await_finding(link, "LeftOut")["subject"])
        exported = Side(cluster).http("GET", "definitions")
        self.assertEqual({of["name"] for of in exported["users"]}, {"guest", "mover", "defs-app"})
        self.assertEqual([of["value"]["paused"] for of in exported["parameters"]], [True])
        self.assertNotIn(LOGIN["password"], f"{exported}{link.status()}{cluster.running().log.read_text()}")
        self.assertLessEqual({"LeftOut", "LeftBehind"}, reasons(link.act("promote"), True))

        Side(cluster, "defs").http("PUT", "policies/defs/short", policy | {"priority": 5})
        there("PUT", "policies/defs/short", policy | {"priority": 9})
        there("PUT", "users/defs-app", {"password": "changed", "tags": ""})
        there("DELETE", "parameters/shovel/defs/out")
        there("DELETE", "queues/defs/to")
        self.assertEqual(reasons(link.act("verify"), True), {"LeftOut", "NotCaughtUp"})
        self.assertIn("priority", await_finding(link, "Differs")["message"])
        self.assertEqual(Side(cluster).http("GET", "policies/defs/short")["priority"], 5)
        self.user["credentials"] = pika.PlainCredentials("defs-app", "changed")
        new = self.channel(cluster)
        self.assertEqual(ready(new, "to"), 0)

        new.exchange_declare("odd", "topic", durable=True)
        self.assertEqual(old.basic_get("brief", auto_ack=True)[2], b"kept")
        self.assert_ok(link.act("promote"))

    def test_bad_input_is_refused_with_its_cause(self) -> None:
        self.vhost("bad")
        link = self.link(self.target())
        spec = link.request["spec"]["rabbitmq"]
        for fields, credentials, reason in [
            ({}, LOGIN | {"password": "wrong"}, "MissingRight"),
            ({}, {"username": "bad-app", "password": "app-secret"}, "MissingRight"),
            ({"vhosts": ["absent"]}, LOGIN, "NoMatch"),
            ({"vhosts": ["/"]}, LOGIN, "SourceUnavailable"),
            ({"management": f"{self.source.management}/elsewhere"}, LOGIN, "SourceUnavailable"),
        ]:
            self.assertEqual(reasons(Link(link.cluster, "old", {"rabbitmq": spec | fields}, credentials).check(), True), {reason}, fields)
        with self.assertRaisesRegex(Refused, "rabbitmq.vhosts"):
            Link(link.cluster, "old", {"rabbitmq": spec | {"url": f"{self.source.url}/bad"}}, LOGIN).put()
        closed = self.link(self.target(settings={"millrace.links.allow": ""})).put()
        self.assertIn("is not allowed", closed.await_state("unreachable")["message"])
        link.put().await_state("following")
        self.assertEqual(reasons(link.act("promote", "absent"), True), {"NoMatch"})

    def test_a_large_message_and_a_recreated_stream_stop_only_their_queue(self) -> None:
        old, cluster = (self.vhost("stuck"), self.target(settings={"millrace.amqp.message.max.bytes": 100_000}))
        old.queue_declare("large", durable=True)
        old.queue_declare("log", durable=True, arguments=STREAM)
        publish(old, "large", [b"before", bytes(200_000), b"after"])
        publish(old, "log", numbered(0, 20))
        link = self.link(cluster, "drain").put()
        self.assertIn("'large'", await_finding(link, "Stuck")["subject"])
        self.assertEqual(link.status()["state"], "stopped")
        new = self.channel(cluster)
        self.assertEqual(bodies(new, "log", 20, {"x-stream-offset": "first"}), numbered(0, 20))
        self.assertEqual(len(until("the returned message", lambda: old.basic_get("large", auto_ack=True)[2])), 200_000)
        self.assert_ok(link.act("resync"))
        self.assertEqual(bodies(new, "large", 2), [b"before", b"after"])
        link.await_state("following")

        old.queue_delete("log")
        old.queue_declare("log", durable=True, arguments=STREAM)
        publish(old, "log", [b"anew"])
        self.assertIn("created again", await_finding(link, "Stuck")["message"])
        new.queue_delete("log")
        link.await_status("the new stream", lambda status: (status["state"], status["remaining"]) == ("following", 0) and "ImportedAgain" in reasons(status, False))
        self.assertEqual(bodies(new, "log", 1, {"x-stream-offset": "first"}), [b"anew"])

    def test_a_recreated_stream_that_is_longer_stops_too(self) -> None:
        old, cluster = self.vhost("longer"), self.target()
        old.queue_declare("log", durable=True, arguments=STREAM)
        publish(old, "log", numbered(0, 5))
        link = self.link(cluster, "drain").put()
        link.await_status("the copy", lambda status: (status["state"], status["copied"]) == ("following", 5))
        cluster.kill()
        old.queue_delete("log")
        old.queue_declare("log", durable=True, arguments=STREAM)
        publish(old, "log", numbered(100, 110))
        cluster.start()
        self.assertIn("another message at the offset 4", await_finding(link, "Stuck")["message"])
        self.assertIn("Stuck", reasons(link.act("promote"), True))
        new = self.channel(cluster)
        publish(new, "log", [b"end"])
        self.assertEqual(bodies(new, "log", 6, {"x-stream-offset": "first"}), [*numbered(0, 5), b"end"])

    def test_a_message_that_a_check_refuses_stays_at_the_source(self) -> None:
        old, cluster = self.vhost("checked"), self.target()
        schema = '{"type": "object", "properties": {"id": {"type": "string"}}}'
        cluster.admin("PUT", "schemas/objects", {"format": "JSON", "compatibility": "NONE", "versions": [{"text": schema}]})
        here, check = Side(cluster, "checked"), {"x-schema-check": "payload", "x-schema-subject": "objects"}
        here.http("PUT", "queues/checked/own", {"durable": True, "arguments": check})
        here.http("PUT", "exchanges/checked/events", {"type": "fanout", "durable": True, "arguments": check})
        first, bad, last = b'{"id": "a"}', b'{"id": 1}', b'{"id": "b"}'
        old.exchange_declare("events", "fanout", durable=True)
        old.queue_declare("own", durable=True)
        old.queue_declare("bound", durable=True)
        old.queue_bind("bound", "events")
        for body in (first, bad, last):
            publish(old, "own", [body])
            old.basic_publish("events", "", body, PERSISTENT)
        link = self.link(cluster, "drain").put()
        for place in ("(queue 'own')", "(exchange 'events')"):
            link.await_status(place, lambda status, place=place: any(of["reason"] == "Stuck" and place in of["message"] for of in status["findings"]["first"]))
        new = self.channel(cluster)
        for queue in ("own", "bound"):
            until("the returned messages", lambda queue=queue: ready(old, queue) == 2)
            self.assertEqual((ready(new, queue), old.basic_get(queue, auto_ack=True)[2]), (1, bad))
        self.assert_ok(link.act("resync"))
        self.assertEqual([bodies(new, queue, 2) for queue in ("own", "bound")], [[first, last]] * 2)

    def test_a_local_user_gets_no_permission_of_its_namesake(self) -> None:
        self.vhost("twins")
        cluster = self.target()
        here = Side(cluster)
        here.http("PUT", "users/twins-app", {"password": "local-secret", "tags": ""})

        def permitted() -> set[str]:
            """The built-in `guest` is listed for every virtual host."""
            return {of["user"] for of in here.http("GET", "permissions") if of["vhost"] == "twins"} - {"guest"}

        link = self.link(cluster)
        self.assertIn("OtherUser", reasons(link.check(), False))
        link.put().await_state("following")
        self.assertEqual((permitted(), "OtherUser" in reasons(link.status(), False)), ({"mover"}, True))
        here.http("DELETE", "users/twins-app")
        until("the source's user", lambda: permitted() == {"mover", "twins-app"})
        until("the end of the warning", lambda: "OtherUser" not in reasons(link.status(), False))
        self.channel(cluster)

    def test_the_walk_through_of_the_manual(self) -> None:
        old, cluster, folder = self.vhost("shop"), self.target(), self.scratch()
        old.queue_declare("orders", durable=True)
        publish(old, "orders", numbered(0, 10))
        (folder / "millrace").symlink_to(os.environ["MILLRACE"])
        (folder / "old-rabbit").mkdir()
        for key, value in LOGIN.items():
            (folder / "old-rabbit" / key).write_text(value)
        env = os.environ | {"PATH": f"{folder}:{os.environ['PATH']}", "MILLRACE_ADMIN": f"127.0.0.1:{cluster.running().ports['ADMIN']}"}
        for block in [of for of in pages.read(pages.ROOT / "docs/from-rabbitmq.md").blocks if "e2e/suites/links" in of.argument]:
            script = block.text.replace("amqps://rabbit.example.com", self.source.url).replace("https://rabbit.example.com:15671", self.source.management)
            ended = subprocess.run(["bash", "-euo", "pipefail", "-c", script], cwd=folder, env=env, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
            self.assertEqual(ended.returncode, 0, f"{block.place}\n{ended.stdout}{ended.stderr}")
        self.assertEqual((bodies(self.channel(cluster), "orders", 10), cluster.admin("GET", "links")), (numbered(0, 10), []))


class Load(RabbitCase):
    def delete_vhost(self) -> None:
        """It would take long, and no other test has this source."""

    def test_many_queues_move_under_load_without_a_loss_or_a_repeat(self) -> None:
        count, each = (1000, 1000) if IS_SLOW else (int(os.environ.get("QUEUES", "60")), 50)
        old, cluster = self.vhost("many"), self.target()
        queues = [f"q{number}" for number in range(count)]
        old.exchange_declare("all", "fanout", durable=True)
        for number, queue in enumerate(queues):
            old.queue_declare(queue, durable=True, arguments={} if number % 10 else QUORUM)
            old.queue_bind(queue, "all")
        # Each confirm waits for the disk of every queue, so only the last message asks for one.
        filling, backlog = old.connection.channel(), numbered(0, each)
        for body in backlog[:-1]:
            filling.basic_publish("all", "", body, PERSISTENT)
        filling.confirm_delivery()
        filling.basic_publish("all", "", backlog[-1], PERSISTENT)
        link = self.link(cluster).put()
        link.await_state("following")

        sent: dict[str, list[bytes]] = {queue: list(backlog) for queue in queues}
        got: dict[str, list[bytes]] = {queue: [] for queue in queues}
        new, has_moved = self.channel(cluster), threading.Event()
        # The promotion drains the queues that have no consumer here.
        early, late = queues[: count // 2], queues[count // 2 :]

        def keep_publishing() -> None:
            for queue in itertools.cycle(queues):
                if has_moved.is_set():
                    return
                sent[queue].append(b"%d" % len(sent[queue]))
                publish(old, queue, sent[queue][-1:])

        def consume(chosen: list[str]) -> None:
            for queue in chosen:
                new.basic_consume(queue, lambda _, method, __, body: got[method.consumer_tag].append(body), auto_ack=True, consumer_tag=queue)

        def await_messages(chosen: list[str], wanted: Callable[[str], int]) -> None:
            """Each queue has its own deadline. A pause between two reads would be most of the time."""
            for queue in chosen:
                deadline = time.monotonic() + DEADLINE_S
                while len(got[queue]) < wanted(queue):
                    self.assertLess(time.monotonic(), deadline, f"{queue} has {len(got[queue])} of {wanted(queue)} messages")
                    new.connection.process_data_events(0.2)

        with ThreadPoolExecutor() as pool:
            publishing = pool.submit(keep_publishing)
            try:
                consume(early)
                await_messages(early, lambda _: each + 1)
            finally:
                has_moved.set()
            publishing.result()
        connections = self.source.http("GET", "vhosts/many/connections")
        self.assertLessEqual(sum(of["user"] == "mover" for of in connections), count // 250 + 2)
        # The drain may take longer than a request of `Link` waits.
        ended = millrace("link", "promote", "old", "--admin", f"127.0.0.1:{cluster.running().ports['ADMIN']}")
        self.assertEqual(ended.returncode, 0, ended.stdout + ended.stderr)
        consume(late)
        await_messages(queues, lambda queue: len(sent[queue]))
        self.assertEqual([queue for queue in queues if got[queue] != sent[queue] or ready(new, queue) or ready(old, queue)], [])


class Faults(RabbitCase):
    def test_kills_of_either_side_lose_nothing_and_repeat_nothing_of_a_stream(self) -> None:
        old, cluster = self.vhost("kills"), self.target()
        kinds = {"classic": {}, "quorum": QUORUM, "log": STREAM}
        old.exchange_declare("all", "fanout", durable=True)
        for queue, arguments in kinds.items():
            old.queue_declare(queue, durable=True, arguments=arguments)
            old.queue_bind(queue, "all")
        link, count = self.link(cluster, "drain").put(), 0
        for victim in [cluster, self.source, cluster] * (2 if IS_SLOW else 1):
            # After a start of the source, a queue without a leader would fail the transaction.
            link.await_status("working pumps", lambda status: status["state"] == "following" and not reasons(status, True))
            old = self.channel(self.source)
            # A transaction releases the messages at once, so the kill meets some on their way.
            burst = old.connection.channel()
            burst.tx_select()
            for body in numbered(count, count := count + 2000):
                burst.basic_publish("all", "", body, PERSISTENT)
            burst.tx_commit()
            victim.kill()
            if victim is self.source:
                lag = link.await_state("unreachable")["lag_seconds"]
                link.await_status("a growing lag", lambda status, lag=lag: status["lag_seconds"] > lag)
                self.assertEqual(reasons(link.act("promote"), True), {"SourceUnavailable"})
            victim.start()
        link.await_status("no backlog", lambda status: (status["state"], status["remaining"]) == ("following", 0))
        self.assert_ok(link.act("promote"))
        new = self.channel(cluster)
        for queue in ("classic", "quorum"):
            self.assertEqual(list(Counter(bodies(new, queue, ready(new, queue)))), numbered(0, count), queue)
        publish(new, "log", [b"end"])
        self.assertEqual(bodies(new, "log", count + 1, {"x-stream-offset": "first"}), [*numbered(0, count), b"end"])

    def test_a_handover_waits_for_the_pumps(self) -> None:
        old, cluster = self.vhost("handed"), self.backed_up(self.folder(), 1, ALLOW)
        old.queue_declare("jobs", durable=True)
        self.link(cluster, "drain").put()

        def consumers() -> int:
            return old.queue_declare("jobs", passive=True).method.consumer_count

        until("the link's consumer", consumers)
        cluster.millrace("restore", "hand-over")
        self.assertEqual(consumers(), 0)
        publish(old, "jobs", [b"late"])
        cluster.millrace("restore", "hand-over", "--cancel")
        self.assertEqual(bodies(self.channel(cluster), "jobs", 1), [b"late"])

    def test_the_next_controller_ends_a_promotion(self) -> None:
        old, cluster = self.vhost("three"), self.target(3)
        queues = [f"q{number}" for number in range(6)]
        for queue in queues:
            old.queue_declare(queue, durable=True, arguments=QUORUM)
            publish(old, queue, numbered(0, 20))
        link = self.link(cluster).put()
        link.await_state("following")
        for node in range(3):
            self.assertEqual(bodies(self.channel(cluster, node), queues[node], 20), numbered(0, 20))
        controller = cluster.brokers[cluster.admin("GET", "cluster")["controller"]]
        with ThreadPoolExecutor() as pool:
            lost = pool.submit(controller.http, "ADMIN", "POST", f"/v1/{link.path}/promote", {})
            link.await_state("promoting")
            controller.kill()
        self.assertIsNotNone(lost.exception())
        link.await_state("promoted")
        new = self.channel(cluster)
        for queue in queues[3:]:
            self.assertEqual((ready(old, queue), list(Counter(bodies(new, queue, ready(new, queue))))), (0, numbered(0, 20)))

    def test_another_cluster_stops_the_link_until_a_resync_and_a_fail_over_needs_no_source(self) -> None:
        old, cluster = self.vhost("pinned"), self.target()
        old.queue_declare("jobs", durable=True)
        old.queue_declare("log", durable=True, arguments=STREAM)
        publish(old, "log", [b"first"])
        link = self.link(cluster, "drain").put()
        pinned = link.await_status("the stream's copy", lambda status: (status["state"], status["copied"]) == ("following", 1))["source_id"]
        self.source.kill()
        (self.source.folder / "data").rename(self.source.folder / "first")
        self.source.start()
        old = self.vhost("pinned")
        old.queue_declare("jobs", durable=True)
        old.queue_declare("foreign", durable=True)
        old.queue_declare("log", durable=True, arguments=STREAM)
        publish(old, "jobs", [b"foreign"])
        publish(old, "log", numbered(0, 3))
        self.assertEqual(link.await_state("stopped")["members"][0]["problem"]["reason"], "OtherCluster")
        self.assertEqual((reasons(link.act("promote"), True), ready(old, "jobs")), ({"OtherCluster"}, 1))
        self.assertEqual({of["name"] for of in Side(cluster, "pinned").http("GET", "queues/pinned")}, {"jobs", "log"})
        for verb, text in {"resync": "another cluster", "fail-over": "stay at the source", "delete": "stay at the source"}.items():
            self.assertIn(text, cluster.millrace("link", verb, "old", "--dry-run", "-o", "json"))

        self.assert_ok(link.act("resync"))
        self.assertNotEqual(link.await_state("following")["source_id"], pinned)
        self.assertEqual(bodies(self.channel(cluster), "jobs", 1), [b"foreign"])
        self.assertEqual(bodies(self.channel(cluster), "log", 4, {"x-stream-offset": "first"}), [b"first", *numbered(0, 3)])

        self.source.kill()
        self.addCleanup(self.source.start)
        link.await_state("unreachable")
        report = link.act("fail-over")
        self.assertEqual((report["is_ok"], "LastLag" in reasons(report, False), link.status()["state"]), (True, True, "promoted"))
