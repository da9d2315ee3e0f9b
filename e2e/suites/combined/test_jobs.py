"""Moves, replays and drops of a queue's messages beside a ledger, a group key, a crash and a conversion."""

import json

import pika
from cases import Case
from lib.api import GUEST, Refused
from lib.clients import event
from lib.wait import until

PERSISTENT, QUORUM = pika.BasicProperties(delivery_mode=2), {"x-queue-type": "quorum"}


class OneBroker(Case):
    def setUp(self):
        super().setUp()
        self.broker = self.start()
        self.channel = self.broker.channel()

    def shown(self, name):
        return self.broker.admin("GET", f"vhosts/%2F/queues/{name}")

    def declare(self, name, arguments=None, count=0):
        self.channel.queue_declare(name, durable=True, arguments=arguments)
        for number in range(count):
            self.channel.basic_publish("", name, str(number), PERSISTENT)

    def dead_letter(self, source, to, bodies):
        count = self.shown(to)["ready"] + len(bodies)
        self.declare(source, {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": to})
        for body in bodies:
            self.channel.basic_publish("", source, str(body) if isinstance(body, int) else body, PERSISTENT)
            self.channel.basic_reject(self.channel.basic_get(source)[0].delivery_tag, requeue=False)
        until("the letters", lambda: self.shown(to)["ready"] == count)

    def numbers(self, name):
        return [int(body) for body in iter(lambda: self.channel.basic_get(name, auto_ack=True)[2], None)]

    def ended_job(self, name):
        def ended():
            try:
                (job,) = json.loads(self.broker.millrace("dlq", "jobs", name, "--queue", "-o", "json"))
            except Refused:
                return None
            return job["state"] not in ("waiting", "running") and job

        return until("the end of the job", ended)


class Jobs(OneBroker):
    def test_no_replay_or_drop_takes_the_messages_of_a_ledger(self):
        for name, is_external in ("outer", True), ("inner", False):
            self.declare(name, QUORUM)
            self.broker.admin("PUT", f"contracts/{name}", {"consumers": [{"name": name, "accepts": [1], "queue": name, "external": is_external}]})
            self.dead_letter(f"{name}.source", name, [event(1), event(2)])
            before = self.broker.millrace("ledger", "show", f"{name}@1")
            commands = [f"dlq drop {name} --all", f"dlq replay {name}", f"dlq replay {name} --dry-run", f"queue replay {name}"]
            for command in commands + [f"queue replay {name} --dry-run"] * is_external:
                with self.subTest(command), self.assertRaisesRegex(Refused, "has a ledger.*millrace ledger replay"):
                    self.broker.millrace(*command.split())
            self.assertEqual((self.shown(name)["ready"], self.broker.millrace("ledger", "show", f"{name}@1")), (2, before))
        report = self.broker.admin("POST", "vhosts/%2F/queues/inner/replay", {"dry_run": True})
        self.assertEqual((report["examined"], report["replayed"], report["refused"]), (2, 0, 2))

    def test_refused_events_can_be_dropped_as_any_consumer_could(self):
        self.declare("q", QUORUM)
        self.broker.admin("PUT", "contracts/q", {"consumers": [{"name": "q", "accepts": [2], "queue": "q", "external": True}]})
        self.declare("source", {"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q"})
        self.channel.basic_publish("", "source", event(1))
        until("the refused event", lambda: self.shown("q%401.refused")["ready"] == 1)
        before = self.broker.millrace("ledger", "show", "q@1")
        self.broker.millrace("dlq", "drop", "q@1.refused", "--all")
        self.assertEqual((self.shown("q%401.refused")["ready"], self.broker.millrace("ledger", "show", "q@1")), (0, before))

    def test_a_drop_keeps_its_limit_across_crashes(self):
        self.declare("dead", QUORUM)
        self.dead_letter("source", "dead", range(120))
        self.broker.millrace("dlq", "drop", "dead", "--all", "--limit", "80", "--rate", "40", "--detach")
        for left in (105, 70):
            until("some drops", lambda left=left: self.shown("dead")["ready"] <= left)
            self.broker.restart(is_killed=True)
            until("the queue", lambda: self.shown("dead")["ready"] is not None)
        job, self.channel = self.ended_job("dead"), self.broker.channel()
        until("the end of the deliveries", lambda: self.shown("dead")["unacked"] == 0)
        left = self.numbers("dead")
        self.assertEqual((job["state"], left), ("done", list(range(120 - len(left), 120))))
        self.assertTrue(40 <= job["done"] <= 120 - len(left) <= 80, (job, len(left)))
        self.assertIn(f"up to {80 - job['done']} more", job["message"] or "up to 0 more")

    def test_a_drop_without_a_failure_takes_exactly_its_limit(self):
        self.declare("dead", QUORUM)
        self.dead_letter("source", "dead", range(75))
        job = json.loads(self.broker.millrace("dlq", "drop", "dead", "--all", "--limit", "70", "-o", "json"))
        self.assertEqual((job["done"], job["message"], self.numbers("dead")), (70, None, list(range(70, 75))))

    def test_a_letter_behind_another_of_its_key_fails_the_job(self):
        self.declare("dead", QUORUM | {"x-group-key": "routing-key"})
        self.dead_letter("first", "dead", [0, 1])
        self.dead_letter("second", "dead", [2, 3, 4])
        with self.assertRaisesRegex(Refused, "3 of the selected messages wait behind"):
            self.broker.millrace("dlq", "replay", "dead", "--from", "second")
        self.broker.millrace("dlq", "replay", "dead", "--from", "first")
        self.broker.millrace("queue", "move", "dead", "--to", "first")
        self.assertEqual(self.numbers("first"), list(range(5)))


class Conversions(OneBroker):
    def convert(self, name):
        self.broker.millrace("queue", "convert", name)

    def begin(self, name):
        self.broker.admin("PUT", f"vhosts/%2F/queues/{name}/conversion")

    def test_a_conversion_waits_for_a_move_and_says_so(self):
        self.declare("from", count=200)
        self.declare("to")
        self.broker.millrace("queue", "move", "from", "--to", "to", "--rate", "60", "--detach")
        until("the move", lambda: self.shown("to")["ready"])
        self.begin("from")
        until("the cause", lambda: "millrace dlq cancel" in self.shown("from").get("conversion_failure", ""))
        self.assertEqual(self.ended_job("from")["done"], 200)
        self.convert("from")
        self.assertEqual((self.numbers("from"), self.numbers("to")), ([], list(range(200))))

    def test_a_replay_that_begins_during_the_copy_keeps_the_order_of_the_rest(self):
        self.broker = self.start({"millrace.rebalance.bytes.per.second": 100_000})
        self.channel = self.broker.channel()
        self.declare("dead")
        self.dead_letter("stays", "dead", [str(number).ljust(20_000) for number in range(15)])
        self.dead_letter("returns", "dead", range(15, 45))
        self.begin("dead")
        self.broker.millrace("dlq", "replay", "dead", "--from", "returns", "--rate", "5")
        self.convert("dead")
        self.assertEqual((self.numbers("dead"), self.numbers("returns")), (list(range(15)), list(range(15, 45))))

    def test_a_converted_queue_with_a_single_active_consumer_can_still_be_polled(self):
        self.declare("q", {"x-single-active-consumer": True}, count=3)
        self.declare("to")
        self.convert("q")
        self.broker.millrace("queue", "move", "q", "--to", "to", "--limit", "1")
        self.assertEqual((self.numbers("to"), self.numbers("q")), ([0], [1, 2]))

    def test_a_key_of_a_policy_for_quorum_queues_alone_refuses_the_conversion(self):
        for key in ("delivery-limit", "consumer-timeout"):
            self.declare(key, {"x-queue-mode": "lazy"})
            path, policy = f"/api/policies/%2F/{key}", {"pattern": f"^{key}$", "definition": {key: 5000}}
            self.broker.http("MANAGEMENT", "PUT", path, policy | {"apply-to": "quorum_queues"}, GUEST)
            with self.assertRaisesRegex(Refused, f"another 'x-{key}'"):
                self.convert(key)
            self.broker.http("MANAGEMENT", "PUT", path, policy | {"apply-to": "queues"}, GUEST)
            self.convert(key)

    def test_a_commit_with_an_ack_from_before_the_conversion_fails_as_a_whole(self):
        self.declare("in", count=2)
        self.declare("out")

        def transaction():
            channel = self.channel.connection.channel()
            channel.tx_select()
            delivery, _, body = channel.basic_get("in")
            channel.basic_ack(delivery.delivery_tag)
            channel.basic_publish("", "out", body)
            return channel

        across = transaction()
        self.convert("in")
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "406.*nothing is committed"):
            across.tx_commit()
        transaction().tx_commit()
        self.assertEqual((self.numbers("in"), self.numbers("out")), ([1], [0]))
