"""Schema checks of topics, queues and exchanges, and versions of keys."""

import json
import os
import subprocess
import unittest

import pika
import shop
from confluent_kafka import KafkaError
from shop import admin, framed, produce, producer, read, refusals, register, topic

ORDER = json.dumps({"type": "record", "name": "shop.Order", "fields": [{"name": "id", "type": "string"}, {"name": "cents", "type": "int"}]})
VALID, CUT = b"\x04ab\x54", b"\x04ab"
OBJECT = '{"type": "object", "required": ["id"], "properties": {"id": {"type": "string"}}}'


def setUpModule():
    shop.start()


def reasons(name, records):
    return [text and text.split("InvalidRecordError: ")[-1].split(":")[0] for text in refusals(name, records)]


class Kafka(unittest.TestCase):
    def test_an_idempotent_producer_goes_on_after_a_refused_batch_in_each_codec(self):
        [own], [other] = register("codecs-value", "AVRO", ORDER), register("other-value", "AVRO", '"string"')
        name = topic("codecs", {"millrace.schema.check": "payload"})
        values = [framed(own, VALID), b"plain", framed(999_999, VALID), framed(other, b"\0"), framed(own, CUT), None, framed(own, VALID)]
        expected = [None, "unframed", "unknown-schema-id", "wrong-subject", "invalid-payload", None, None]
        for codec in ["none", "gzip", "snappy", "lz4", "zstd"]:
            # A batch is sent compressed only where that makes it smaller.
            records = [{"key": b"k" * 1000, "value": value} for value in values]
            client = producer(compression_type=codec)
            errors = [produce(client, name, [record])[0] for record in records]
            self.assertEqual([error and error.code() for error in errors], [reason and KafkaError.INVALID_RECORD for reason in expected], codec)
        self.assertEqual([record.value() for record in read(name, 15)], [values[0], None, values[0]] * 5)
        self.assertEqual(reasons(name, records), expected)

    def test_the_whole_batch_fails_and_the_error_names_record_and_field(self):
        [own] = register("batch-value", "AVRO", ORDER)
        name = topic("batch", {"millrace.schema.check": "payload"})
        errors = refusals(name, [{"value": framed(own, payload)} for payload in [VALID, CUT, VALID]], batch_size=16_384, linger_ms=60_000)
        self.assertTrue(all(errors))
        self.assertIn("invalid-payload: at /cents: the payload ends inside this value", errors[1])
        self.assertEqual(reasons(name, [{"value": framed(own, VALID)}]), [None])
        read(name, 1)

    def test_a_check_by_id_reads_no_payload_and_takes_headers_guids_and_keys(self):
        [own], [key] = register("ids-value", "AVRO", ORDER), register("ids-key", "AVRO", '"long"')
        guid = shop.http("GET", f"{shop.REGISTRY}/subjects/ids-value/versions/1")[1]["guid"]
        name = topic("ids", {"confluent.value.schema.validation": "true", "confluent.key.schema.validation": "true"})
        records = [
            {"value": framed(own, CUT), "key": framed(key, b"\2")},
            {"value": VALID, "headers": {"__value_schema_id": b"\1" + bytes.fromhex(guid.replace("-", ""))}},
            {"value": framed(own, VALID), "headers": {"__value_schema_id": framed(key, b"")}},
            {"value": framed(own, VALID), "key": b"plain"},
        ]
        self.assertEqual(reasons(name, records), [None, None, "wrong-subject", "unframed"])
        admin("DELETE", "schemas/ids-value")
        self.assertEqual(reasons(name, records[:1]), [None], "a soft-deleted version passes")

    def test_a_record_name_strategy_finds_the_subject_in_the_schema(self):
        [own], [other] = register("named-shop.Order", "AVRO", ORDER), register("named-value", "AVRO", '"bytes"')
        strategy = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
        name = topic("named", {"millrace.schema.check": "id", "confluent.value.subject.name.strategy": strategy})
        self.assertEqual(reasons(name, [{"value": framed(one, VALID)} for one in [own, other]]), [None, "wrong-subject"])

    def test_a_missing_older_version_does_not_become_the_latest(self):
        register("ordered", "AVRO", '"long"')
        with self.assertRaisesRegex(shop.Refused, r"versions\[0\]: the subject lacks it and has versions\[1\]"):
            register("ordered", "AVRO", '"int"', '"long"')

    def test_observe_only_counts(self):
        register("watched-value", "JSON", OBJECT)
        name = topic("watched", {"millrace.schema.check": "payload", "millrace.schema.mode": "observe"})
        self.assertEqual(reasons(name, [{"value": b'{"id": "a"}'}, {"value": b'{"id": 1}'}]), [None, None])
        self.assertIn('millrace_checks_failed_total{kind="topic",name="watched",reason="invalid-payload",mode="observe"} 1\n', shop.metrics())

    def test_an_older_version_of_a_key_is_refused_also_by_a_new_leader(self):
        name = topic("states", {"cleanup.policy": "compact", "millrace.key.version.header": "v"})

        def at(version, key=b"order"):
            return {"key": key, "value": b"state", "headers": {} if version is None else {"v": str(version)}}

        self.assertEqual(reasons(name, [at(5), at(7)]), [None, None])
        before = admin("GET", f"topics/{name}")["partitions"][0]
        shop.kill(before["leader"])
        self.assertGreater(admin("GET", f"topics/{name}")["partitions"][0]["leader_epoch"], before["leader_epoch"])
        self.assertEqual(reasons(name, [at(6), at(7), at(None), at(1, b"other")]), ["stale-version", None, "stale-version", None])
        self.assertEqual([record.headers()[0][1] for record in read(name, 4)], [b"5", b"7", b"7", b"1"])

    def test_only_a_committed_transaction_raises_the_version_of_a_key(self):
        name = topic("decided", {"cleanup.policy": "compact", "millrace.key.version.header": "v"})
        plain, transactional = producer(), producer(transactional_id=name)
        transactional.init_transactions()
        for key, end, expected in [(b"a", transactional.abort_transaction, None), (b"b", transactional.commit_transaction, KafkaError.INVALID_RECORD)]:
            at = {version: {"key": key, "value": b"state", "headers": {"v": str(version)}} for version in (7, 8, 9)}
            self.assertEqual(produce(plain, name, [at[7]]), [None])
            transactional.begin_transaction()
            self.assertEqual(produce(transactional, name, [at[9]]), [None])
            errors = []
            plain.produce(name, **at[8], on_delivery=lambda error, _, errors=errors: errors.append(error and error.code()))
            end()
            self.assertEqual((plain.flush(shop.DEADLINE_S), errors), (0, [expected]))


class Uncheckable(unittest.TestCase):
    def test_a_check_and_a_pattern_that_it_cannot_run_are_refused_whichever_comes_second(self):
        huge, why = json.dumps({"pattern": "(ab{100}){100}"}), "would refuse every value.*cannot be checked"
        register("huge-value", "JSON", huge)
        with self.assertRaisesRegex(shop.Refused, why):
            topic("huge", {"millrace.schema.check": "payload"})
        topic("huge", {"millrace.schema.check": "payload", "millrace.schema.mode": "observe"})
        with self.assertRaisesRegex(shop.Refused, why):
            topic("huge", {"millrace.schema.check": "payload", "millrace.schema.mode": "enforce"})
        with self.assertRaisesRegex(shop.Refused, why):
            admin("PUT", "contracts/huge", {"subject": "huge-value"})
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, why):
            shop.channel().queue_declare("huge", durable=True, arguments={"x-schema-check": "payload"})

        topic("small", {"millrace.schema.check": "payload"})
        register("small-value", "JSON", OBJECT)
        with self.assertRaisesRegex(shop.Refused, why):
            register("small-value", "JSON", OBJECT, huge)

    def test_so_are_they_where_a_record_or_a_policy_chooses_the_subject(self):
        huge, why = json.dumps({"title": "Big", "pattern": "(ab{100}){100}"}), "would refuse every value.*cannot be checked"
        by_name = {"millrace.schema.check": "payload", "confluent.value.subject.name.strategy": "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"}
        register("named-Big", "JSON", huge)
        with self.assertRaisesRegex(shop.Refused, why):
            topic("named", by_name)
        topic("titled", by_name)
        with self.assertRaisesRegex(shop.Refused, why):
            register("titled-Big", "JSON", huge)

        def set_policy(pattern):
            command = [os.environ["MILLRACE"], "amqpctl", "set_policy", pattern, f"^{pattern}", json.dumps({"schema-check": "payload"})]
            address = {"MILLRACE_MANAGEMENT": shop.MANAGEMENT.replace("//", "//guest:guest@")}
            return subprocess.run(command, env=os.environ | address, capture_output=True, text=True, check=False)

        for name in "first", "second":
            register(f"{name}-matched-value", "JSON", huge)
        shop.channel().queue_declare("first-matched", durable=True)
        self.assertRegex(set_policy("first-").stderr, why)
        self.assertEqual(set_policy("second-").returncode, 0)
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, why):
            shop.channel().queue_declare("second-matched", durable=True)
        shop.channel().queue_declare("second-later", durable=True)
        with self.assertRaisesRegex(shop.Refused, why):
            register("second-later-value", "JSON", huge)


class Amqp(unittest.TestCase):
    def assert_closed(self, exchange, key, body, text):
        with self.assertRaises(pika.exceptions.ChannelClosedByBroker) as closed:
            shop.channel().basic_publish(exchange, key, body)
        self.assertEqual(closed.exception.reply_code, 406)
        self.assertIn(f"PRECONDITION_FAILED - {text}", closed.exception.reply_text)

    def test_no_queue_gets_what_one_check_refuses(self):
        register("objects", "JSON", OBJECT)
        channel = shop.channel()
        channel.exchange_declare("both", "fanout")
        channel.queue_declare("open", durable=True)
        channel.queue_declare("checked", durable=True, arguments={"x-schema-check": "payload", "x-schema-subject": "objects"})
        for queue in ["open", "checked"]:
            channel.queue_bind(queue, "both")
        for _ in range(3):
            channel.basic_publish("both", "", b'{"id": "a"}')
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "invalid-payload: at /id: expected string.*queue 'checked'"):
            channel.basic_publish("both", "", b'{"id": 1}')
        counts = [shop.channel().queue_declare(queue, passive=True).method.message_count for queue in ["open", "checked"]]
        self.assertEqual(counts, [3, 3])

    def test_a_check_that_an_existing_queue_lacks_is_refused_and_so_is_a_wrong_word(self):
        shop.channel().queue_declare("unchecked", durable=True)
        for queue, word, text in [("unchecked", "id", "inequivalent arg 'x-schema-check'"), ("new", "all", "expected none, id or payload")]:
            with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, text):
                shop.channel().queue_declare(queue, durable=True, arguments={"x-schema-check": word})

    def test_a_policy_checks_a_live_exchange(self):
        register("objects", "JSON", OBJECT)
        channel = shop.channel()
        channel.exchange_declare("ruled", "direct")
        channel.basic_publish("ruled", "", b"anything")
        policy = {"pattern": "^ruled$", "apply-to": "exchanges", "definition": {"schema-check": "id", "schema-subject": "objects"}}
        request = ["amqpctl", "--management", shop.MANAGEMENT.replace("//", "//guest:guest@"), "set_policy", "--apply-to", "exchanges", "ruled", policy["pattern"]]
        subprocess.run([os.environ["MILLRACE"], *request, json.dumps(policy["definition"])], check=True, capture_output=True)
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "unframed.*exchange 'ruled'"):
            channel.basic_publish("ruled", "", b"anything")

    def test_the_history_of_an_exchange_passes_the_check_of_a_new_queue(self):
        register("objects", "JSON", OBJECT)
        channel = shop.channel()
        channel.exchange_declare("recent", "x-recent-history", durable=True)
        channel.queue_declare("first", durable=True)
        channel.queue_bind("first", "recent")
        for body in [b"junk", b'{"id": "a"}']:
            channel.basic_publish("recent", "", body)
        channel.queue_declare("newcomer", durable=True, arguments={"x-schema-check": "payload", "x-schema-subject": "objects"})
        channel.queue_bind("newcomer", "recent")
        self.assertEqual(next(channel.consume("newcomer", inactivity_timeout=shop.DEADLINE_S))[2], b'{"id": "a"}')

    def test_a_bad_publish_to_a_stream_harms_no_other(self):
        name, channel = topic("shown"), shop.channel()
        register("shown-value", "JSON", OBJECT)
        channel.queue_declare("shown", durable=True, arguments={"x-queue-type": "stream", "x-topic": name})
        channel.basic_publish("", "shown", b"before the check")
        topic(name, {"millrace.schema.check": "payload"})
        self.assert_closed("", "shown", b"{}", "invalid-payload: at /id: the required property is missing (topic 'shown')")
        channel.basic_publish("", "shown", b'{"id": "a"}')
        with self.assertRaises(pika.exceptions.ChannelClosedByBroker):
            channel.basic_publish("", "shown", b"{}")
        self.assertEqual([record.value() for record in read(name, 2)], [b"before the check", b'{"id": "a"}'])

    def test_a_stale_version_through_a_stream_gets_a_nack(self):
        name, channel = topic("versioned", {"cleanup.policy": "compact", "millrace.key.version.header": "v"}), shop.channel()
        channel.queue_declare(name, durable=True, arguments={"x-queue-type": "stream", "x-topic": name})
        channel.basic_publish("", name, b"", pika.BasicProperties(headers={"v": 2}))
        with self.assertRaises(pika.exceptions.NackError):
            channel.basic_publish("", name, b"", pika.BasicProperties(headers={"v": 1}))
        channel.basic_publish("", name, b"", pika.BasicProperties(headers={"v": 3}))
        read(name, 2)
