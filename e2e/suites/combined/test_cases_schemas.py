"""Ordinary schema files and patterns register and are checked as their authors mean them. Hostile ones cost little memory."""

import contextlib
import itertools
import json
import os
import random
import re
import resource
import select
import struct
from pathlib import Path
from unittest import mock

import pika
from cases import Case, SharedBroker
from lib.api import Refused
from lib.wire.pipelined import Amqp, frame, method, open_channel, qos, short

MIB = 1 << 20
_numbers = itertools.count()


class Registry(SharedBroker):
    def setUp(self):
        super().setUp()
        self.topic = f"topic-{next(_numbers)}"
        self.subject = f"{self.topic}-value"

    def schema(self, *words):
        return self.millrace("schema", *words, "--registry", f"http://127.0.0.1:{self.broker.ports['REGISTRY']}")

    def accepts(self, *words):
        code, output = self.schema(*words)
        self.assertEqual(code, 0, output)

    def register(self, name, text, *words, subject=None):
        self.accepts("register", subject or self.subject, self.write(name, text), *words)

    def refusal(self, name, text):
        code, output = self.schema("register", self.subject, self.write(name, text))
        self.assertEqual(code, 1, output)
        return output.replace(name, "")

    def verdicts(self, *values):
        """Turns the payload check on. Returns "stored" or the broker's reason for each value."""
        self.broker.topic(self.topic, configs={"millrace.schema.check": "payload"})

        def verdict(value):
            try:
                self.broker.admin("POST", f"topics/{self.topic}/records", {"records": [{"body": {"text": json.dumps(value)}}]})
            except Refused as refusal:
                return str(refusal)
            return "stored"

        return [verdict(value) for value in values]


class Patterns(Registry):
    def check(self, pattern, good, bad):
        self.register("schema.json", json.dumps({"type": "string", "pattern": pattern}))
        stored, refused = self.verdicts(good, bad)
        self.assertEqual(stored, "stored")
        self.assertIn("invalid-payload", refused)
        self.assertNotIn("cannot be checked", refused)

    def check_each(self, *rows):
        for row in rows:
            with self.subTest(row[0]):
                self.setUp()
                self.check(*row)

    def test_a_class_with_a_large_count(self):
        self.check_each(
            ("^.{1,255}$", "a@b", "a" * 256),
            ("^.{1,140}$", "a", ""),
            ("^.{1,128}$", "a", "a" * 129),
            (r"^\S{1,128}$", "a", "a b"),
            ("^[^<>]{0,200}$", "a", "<"),
            (r"^\p{L}{1,20}$", "a", "1"),
        )

    def test_classes_have_the_syntax_of_javascript(self):
        self.check_each(("^[a-z[]+$", "a[", "]"), ("^[a&&b]$", "a", "c"), (r"^[\w-.]+@[\w-.]+$", "a-b@c.d", "a"))

    def test_the_empty_negated_class_matches_everything(self):
        self.check("^[^]*$", "a\n", 7)

    def test_look_ahead(self):
        self.check("^(?!test-).+$", "a@b", "test-a")


class Files(Registry):
    def test_a_reference_resolves_by_the_schema_that_holds_it(self):
        for part, kind in ("buyer", "string"), ("parcel", "integer"):
            self.register("id.json", json.dumps({"type": kind}), subject=f"{part}-id")
            self.register("main.json", '{"$ref": "id.json"}', "--reference", f"id.json={part}-id:1", subject=part)
        order = {"type": "object", "properties": {part: {"$ref": f"{part}/main.json"} for part in ("buyer", "parcel")}}
        self.register("order.json", json.dumps(order), "--reference", "buyer/main.json=buyer:1", "--reference", "parcel/main.json=parcel:1")
        verdicts = self.verdicts({"buyer": "ann", "parcel": 7}, {"buyer": 7, "parcel": 7})
        self.assertEqual([verdict == "stored" for verdict in verdicts], [True, False], verdicts)

    def test_a_new_required_property_with_a_default_is_compatible(self):
        first = {"type": "object", "additionalProperties": False, "properties": {"id": {"type": "string"}}}
        second = first | {"required": ["currency"], "properties": first["properties"] | {"currency": {"type": "string", "default": "EUR"}}}
        for policy in "STRICT", "LENIENT":
            with self.subTest(policy):
                self.register("first.json", json.dumps(first), subject=policy)
                self.accepts("config", policy, "--policy", policy)
                self.register("second.json", json.dumps(second), subject=policy)

    def test_avro_may_have_comments(self):
        self.register("order.avsc", '{"type": "record", "name": "Order", "fields": [\n  {"name": "id", "type": "string"} // set by the shop\n]}\n')

    def test_an_import_takes_an_undefined_option(self):
        text = 'syntax = "proto3";\noption (shop.owner) = "billing";\nmessage Order { string id = 1; }\n'
        self.assertIn("shop.owner", self.refusal("order.proto", text))
        self.broker.http("REGISTRY", "PUT", f"/mode/{self.subject}", {"mode": "IMPORT"})
        self.broker.http("REGISTRY", "POST", f"/subjects/{self.subject}/versions", {"schemaType": "PROTOBUF", "schema": text, "id": 9000, "version": 1})
        self.assertIn("shop.owner", self.broker.http("REGISTRY", "GET", "/schemas/ids/9000")["schema"])

    def test_a_reference_may_name_a_generic_type(self):
        self.register("page.json", '{"definitions": {"Page<Order>": {"type": "object"}}, "$ref": "#/definitions/Page<Order>"}')
        self.assertEqual([verdict == "stored" for verdict in self.verdicts({}, 7)], [True, False])

    def test_proto2_fields_may_share_a_json_name(self):
        self.register("order.proto", 'syntax = "proto2";\nmessage Order {\n  optional string user_id = 1;\n  optional string userId = 2;\n}\n')

    def test_a_policy_refuses_the_reuse_of_a_reserved_number(self):
        def version(rest):
            return f'syntax = "proto3"; message Order {{ string id = 1; {rest} }}'

        self.register("order.proto", version("string status = 2;"))
        self.accepts("config", self.subject, "--compatibility", "FULL_TRANSITIVE")
        self.schema("config", self.subject, "--policy", "NO_REUSE")
        self.register("order.proto", version("reserved 2;"))
        self.assertIn("reserved", self.refusal("order.proto", version("string note = 2;")).lower())

    def test_a_folder_in_place_of_a_file_names_the_option_for_folders(self):
        self.assertIn("--root", self.schema("register", self.subject, str(self.folder))[1])

    def test_avro_in_a_json_file_names_the_option_for_its_type(self):
        self.assertIn("--type avro", self.refusal("order.json", '{"type": "record", "name": "Order", "fields": []}'))

    def test_an_edition_is_named_as_unsupported(self):
        self.assertRegex(self.refusal("order.proto", 'edition = "2023";\nmessage Order { string id = 1; }\n'), "editions are not supported")

    def test_a_file_is_read_up_to_a_bound(self):
        path = self.write("large.json", "")
        with open(path, "wb") as file:
            file.truncate(300 * MIB)
        for words in ("register", self.subject, path), ("import", path):
            with self.subTest(words[0]):
                self.assertRegex(self.schema(*words)[1][:500], r"it has more than \d+ MiB")


class Memory(Case):
    @contextlib.contextmanager
    def cheap(self):
        """Gives a broker that may allocate 512 MiB. The block may raise its peak by less than 128 MiB."""

        def peak():
            return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{broker.process.pid}/status").read_text())[1]) >> 10

        broker = self.start()
        resource.prlimit(broker.process.pid, resource.RLIMIT_DATA, (512 * MIB, 512 * MIB))
        idle = peak()
        try:
            yield broker
        except (OSError, pika.exceptions.AMQPConnectionError) as error:
            self.fail(f"{error!r}, with the exit code {broker.process.poll()}: {broker.log.read_text()[-300:]}")
        self.assertLess(peak() - idle, 128)

    def compare(self, body):
        with self.cheap() as broker:
            broker.schema("orders-value", 'syntax = "proto3"; message Order {}', "PROTOBUF")
            request = {"schemaType": "PROTOBUF", "schema": f'syntax = "proto3"; {body}'}
            with self.assertRaisesRegex(Refused, "20,?000"):
                broker.http("REGISTRY", "POST", "/compatibility/subjects/orders-value/versions/latest", request)

    def test_too_many_fields_are_refused_before_they_are_parsed(self):
        self.compare("message Order {" + "".join(f"M f{n:x}={n};" for n in range(1, 68_001)) + "}")

    def test_too_many_enum_values_are_refused_before_they_are_parsed(self):
        self.compare("enum E {" + "a=0;" * 260_000 + "}")

    def check_patterns(self, count):
        """The check of a schema above the budget is refused. Other clients are served meanwhile."""
        with self.cheap() as broker:
            broker.schema("orders-value", json.dumps({"properties": {str(n): {"pattern": f"^.{{1,99}}$|{n}"} for n in range(count)}}))
            channel = broker.channel().connection.channel()
            try:
                channel.queue_declare("orders", durable=True, arguments={"x-schema-check": "payload"})
                channel.basic_publish("", "orders", json.dumps(dict.fromkeys(range(count), "a")))
                for _ in range(3):
                    broker.channel().connection.close()
                channel.queue_declare("orders", passive=True)
            except pika.exceptions.ChannelClosedByBroker as refusal:
                self.assertGreater(count, 100, refusal)
                self.assertIn("pattern", refusal.reply_text)

    def test_many_patterns_share_one_budget(self):
        for count in 100, 2000, 6000:
            with self.subTest(count):
                self.check_patterns(count)


class LongChecks(Case):
    """Each worker thread of the broker gets a message that takes long to check. A new connection is served before any of them ends."""

    WORKERS = 2

    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, TOKIO_WORKER_THREADS=str(self.WORKERS)))

    def connect(self, broker):
        connection = self.enterContext(Amqp(broker)).log_in()
        connection.call(open_channel(1))
        return connection

    def with_queues(self, schemas):
        """Binds one checked queue for each schema to amq.fanout."""
        broker = self.start()
        channel = broker.channel()
        for number, schema in enumerate(schemas):
            broker.schema(f"q{number}-value", json.dumps(schema))
            channel.queue_declare(f"q{number}", durable=True, arguments={"x-schema-check": "payload"})
            channel.queue_bind(f"q{number}", "amq.fanout")
        return broker

    def overtake(self, broker, value):
        body = json.dumps(value).encode()
        publish = method(1, 60, 40, b"\0\0" + short("amq.fanout") + short("") + b"\0") + frame(2, 1, struct.pack(">HHQH", 60, 0, len(body), 0)) + frame(3, 1, body)
        publishers = [self.connect(broker) for _ in range(self.WORKERS)]
        for publisher in publishers:
            publisher.call(method(1, 85, 10, b"\0"))
        for publisher in publishers:
            publisher.write(publish + qos())
        # The first connection could be served before the broker has read the messages.
        for _ in range(3):
            self.connect(broker)
            answered, _, _ = select.select([publisher.socket for publisher in publishers], [], [], 0)
            self.assertEqual(len(answered), 0, "a check has ended before a new connection was served")
        for publisher in publishers:
            self.assertIn(struct.pack(">HH", 60, 80), [publisher.answer()[:4] for _ in range(2)], "no basic.ack")

    def test_connections_open_while_patterns_are_compiled(self):
        patterns = range(200)
        broker = self.with_queues({"properties": {str(n): {"pattern": f"^.{{1,99}}$|{schema}-{n}"} for n in patterns}} for schema in range(5))
        # After a restart no pattern is compiled.
        broker.restart(is_killed=False)
        self.overtake(broker, dict.fromkeys(patterns, "a"))

    def test_connections_open_while_patterns_are_matched(self):
        broker = self.with_queues([{"allOf": [{"pattern": f"a[ab]{{{count}}}c"} for count in (1000, 1001)]}])
        end = "a" * 1100 + "c"
        # The first check parses the schema, and leaves its worker thread for that.
        broker.channel().basic_publish("amq.fanout", "", json.dumps(end))
        # Almost every byte leads the automaton into a new state.
        self.overtake(broker, "".join(random.Random(1).choices("ab", k=60_000)) + end)

    def test_a_pattern_that_references_apply_many_times_is_matched_once(self):
        levels = {f"d{n + 1}": {"allOf": [{"$ref": f"#/$defs/d{n}"}] * 2} for n in range(15)}
        broker = self.with_queues([{"$ref": "#/$defs/d15", "$defs": levels | {"d0": {"not": {"pattern": "a[ab]{2000}c"}}}}])
        # The white space pays for the steps of 32,768 matches. Together they would take far longer than the deadline of the answer.
        body = json.dumps("".join(random.Random(1).choices("ab", k=6000))).encode().ljust(MIB)
        head = method(1, 60, 40, b"\0\0" + short("amq.fanout") + short("") + b"\0") + frame(2, 1, struct.pack(">HHQH", 60, 0, len(body), 0))
        publisher = self.connect(broker)
        publisher.call(method(1, 85, 10, b"\0"))
        answer = publisher.call(head + b"".join(frame(3, 1, body[at : at + 65_536]) for at in range(0, len(body), 65_536)))
        self.assertEqual(answer[:4], struct.pack(">HH", 60, 80), "no basic.ack")
