"""The limits of the admin API and the management API, under the memory cap."""

import itertools

from capped import KIB, MIB, Capped, compact
from lib.api import GUEST
from lib.clients import send
from lib.limits import filled
from lib.wait import until
from lib.wire.pipelined import in_parallel, varint


def search(broker, topic, **fields):
    return broker.admin("POST", f"topics/{topic}/search", fields)


class AdminApi(Capped):
    def test_1_mib_of_a_body(self):
        broker = self.start()
        for listener, path, body, login in (("ADMIN", "/v1/topics/orders", b'{"partitions":1}', None), ("MANAGEMENT", "/api/queues/%2F/orders", b'{"durable":true}', GUEST)):
            broker.http(listener, "PUT", path, body.ljust(MIB), login)
            with self.refused("length limit|too large"):
                broker.http(listener, "PUT", path, body.ljust(MIB + 1), login)

    def test_10000_records_320000_headers_and_16_mib_of_a_request_that_produces(self):
        broker = self.start()
        broker.topic("orders")
        body = compact({"records": [{"headers": [["", None]] * 32}] * 10_000}).encode()
        self.assertEqual(len(broker.admin("POST", "topics/orders/records", body.ljust(16 * MIB))["records"]), 10_000)
        with self.refused("length limit"):
            broker.admin("POST", "topics/orders/records", body.ljust(16 * MIB + 1))
        with self.refused("at most 10000 records"):
            broker.admin("POST", "topics/orders/records", {"records": [{}] * 10_001})
        for headers in 320_001, 1_600_000:
            with self.refused("320000 headers"):
                broker.admin("POST", "topics/orders/records", compact({"records": [{"headers": [["", None]] * headers}]}).encode())

    def test_1000_messages_and_4_mib_of_a_page_and_64_mib_of_a_search(self):
        broker = self.start()
        broker.topic("small")
        broker.admin("POST", "topics/small/records", {"records": [{"body": {"text": "x"}}] * 1001})
        self.assertEqual(len(search(broker, "small", limit=1000)["messages"]), 1000)
        with self.refused("1000"):
            search(broker, "small", limit=1001)
        broker.topic("large")
        producer = broker.producer()
        for _ in range(160):
            send(producer, "large", b"\1" * 512 * KIB)
        self.assertIn(len(search(broker, "large", limit=1000)["messages"]), (7, 8))
        page = search(broker, "large", filter={"text": "absent"})
        self.assertFalse(page["at_end"])
        self.assertLessEqual(page["examined_bytes"], 65 * MIB)

    def test_4_mib_of_a_decoded_body_in_4_searches_at_once(self):
        broker = self.start()
        broker.topic("orders", configs={"max.message.bytes": 5 * MIB})
        for size in (4 * MIB, 4 * MIB + 1):
            send(broker.producer({"message.max.bytes": 5 * MIB}), "orders", filled(size, "[", itertools.repeat('{"":0}'), "]").encode())
        in_parallel(broker, "ADMIN", 4, lambda _: ("POST", "/v1/topics/orders/search", {"decode": True, "filter": {"fields": {"a": "1"}}}), connections=4)
        pages = [search(broker, "orders", decode=True, limit=1, **{"from": {"offset": n}}) for n in (0, 1)]
        self.assertEqual([page["messages"][0]["decoded"]["format"] for page in pages], ["json", "text"])

    def test_256_kib_and_64_levels_of_a_decoded_protobuf_body(self):
        def nested(depth):
            inner = nested(depth - 1) if depth > 1 else None
            return b"" if inner is None else b"\x0a" + varint(len(inner)) + inner

        broker = self.start()
        broker.topic("orders")
        frame = broker.schema("orders-value", 'syntax="proto3";message M{repeated M m=1;int32 n=2;}', "PROTOBUF") + b"\0"
        for payload in (b"\x0a\0" * 128 * KIB, b"\x0a\0" * (128 * KIB - 1) + b"\x10\x80\1", nested(64), nested(65)):
            send(broker.producer(), "orders", frame + payload)
        self.assertEqual([one["decoded"]["format"] == "protobuf" for one in search(broker, "orders", decode=True)["messages"]], [True, False] * 2)

    def test_5000_moves_and_10000_partitions_of_a_reset(self):
        broker = self.start()
        broker.admin("PUT", "topics/wide", {"partitions": 10_000})
        broker.topic("further")
        moves = [{"topic": "wide", "partition": n, "replicas": [0]} for n in range(5001)]
        broker.admin("POST", "partitions/moves", {"moves": moves[:-1]})
        with self.refused("5000"):
            broker.admin("POST", "partitions/moves", {"moves": moves})
        plan = broker.admin("POST", "groups/g/reset", {"request_id": "a", "to": "earliest", "topics": ["wide"]})
        self.assertEqual(len(plan["partitions"]), 10_000)
        with self.refused("at most 10000 partitions"):
            broker.admin("POST", "groups/g/reset", {"request_id": "b", "to": "earliest", "topics": ["wide", "further"]})

    def test_100_request_ids_of_resets(self):
        def reset(number):
            return broker.admin("POST", "groups/g/reset", {"request_id": f"r{number}", "to": "earliest", "topics": ["orders"]})["phase"]

        broker = self.start()
        broker.topic("orders")
        (applied,) = {reset(n) for n in range(100)}
        self.assertNotEqual(reset(0), applied)
        self.assertEqual([reset(100), reset(0)], [applied] * 2)

    def test_1000000_held_records_of_a_policy(self):
        broker = self.start()
        broker.topic("orders")
        policy = {"topics": ["orders"], "topic_prefix": "g", "dead_letter_topic": "g.dlq", "max_attempts": 2}
        broker.admin("PUT", "groups/g/failures", policy | {"max_held_records": 1_000_000})
        with self.refused("1000000"):
            broker.admin("PUT", "groups/g/failures", policy | {"max_held_records": 1_000_001})

    def test_10_unfinished_and_100_remembered_jobs(self):
        def put(number, **fields):
            broker.admin("PUT", f"dead-letters/q/jobs/j{number}?vhost=%2F", {"action": "drop"} | fields)

        def jobs():
            return broker.admin("GET", "dead-letters/q/jobs?vhost=%2F")

        broker = self.start()
        channel = broker.channel()
        channel.queue_declare("q", durable=True, arguments={"x-queue-type": "quorum"})
        for n in range(101):
            put(n)
            until("the end of the job", lambda: all(job["state"] == "done" for job in jobs()))
        self.assertEqual({job["id"] for job in jobs()}, {f"j{n}" for n in range(1, 101)})
        channel.queue_declare("source", durable=True, arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q"})
        for _ in range(20):
            channel.basic_publish("", "source", b"")
        until("the dead letters", lambda: channel.queue_declare("q", passive=True).method.message_count == 20)
        for n in range(101, 111):
            put(n, rate=0.01)
        with self.refused("10 jobs"):
            put(111)

    def test_64_kib_of_a_manifest_and_32_mib_of_all(self):
        def keep(name, size):
            topic = {"kind": "topic", "name": name}
            broker.admin("POST", "owners", {"object": topic, "owner": {"installation": "i", "namespace": "n", "name": name, "uid": name}})
            return broker.admin("PUT", "applied", {"object": topic, "uid": name, "manifest": compact({"a": "x" * (size - 8)})})

        broker = self.start()
        with self.refused("more than 65536 bytes"):
            keep("large", 64 * KIB + 1)
        self.assertEqual({keep(f"t{n}", 64 * KIB) for n in range(512)}, {True})
        self.assertFalse(keep("further", 8))

    def test_200_bindings_that_do_not_match_in_a_route(self):
        broker = self.start()
        channel = broker.channel()
        channel.queue_declare("q", durable=True)
        for n, omitted in ((range(200), 0), ([200], 1)):
            for key in n:
                channel.queue_bind("q", "amq.direct", str(key))
            trace = broker.admin("POST", "vhosts/%2F/route", {"exchange": "amq.direct", "routing_key": "other"})
            self.assertEqual((len(trace["steps"]), trace["omitted"]), (200, omitted))

    def test_256_mib_of_parsed_definitions(self):
        broker = self.start()
        # Steps of 5 % find the largest admitted document of this shape.
        with self.refused("413.*256 MiB of memory"):
            for step in range(200):
                broker.http("MANAGEMENT", "POST", "/api/definitions", compact({"unknown": [{"": 0}] * int(200_000 * 1.05**step)}).encode(), GUEST)
