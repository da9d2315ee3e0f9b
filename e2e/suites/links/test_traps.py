"""Forces each way in which a source can mislead a mirror."""

import random
import time

import batches
import old_kafka
from batches import await_copy, seen, span, stored
from confluent_kafka import TopicPartition
from lib.links import ALLOW, Link, kafka_spec
from lib.servers.peers import Kafka
from lib.tiers import PROMPT, TIERED, Topic, numbers, value, values
from lib.wait import DEADLINE_S, until
from lib.wire import kafka as wire
from link_case import LinkCase
from old_kafka import Log, OldKafka

TRANSACTIONAL, HELD = 0x10, 0x4000
FAR = 5_000_000_000


def texts(prefix, count):
    return [f"{prefix}{number}".encode() for number in range(count)]


def reasons(report):
    return {(finding["reason"], finding["subject"]) for finding in report["findings"]["first"]}


class Traps(LinkCase):
    def follow(self, source, target, *topics):
        return Link(target, "old", kafka_spec(source, topics={"include": topics or ["*"]}, groups={})).put()

    def assert_stops(self, link, topic, reason, *words):
        def problem(status):
            return next((member["problem"] for member in status["members"] if member["name"] == topic), None)

        found = problem(link.await_status(f"the stop of {topic}", problem))
        self.assertEqual(found["reason"], reason, found)
        for word in words:
            self.assertIn(word, found["message"])

    def assert_verified(self, link):
        report = link.act("verify")
        self.assertEqual((report["is_ok"], report["findings"]["first"]), (True, []))


class RealKafka(Traps):
    @classmethod
    def setUpClass(cls):
        cls.source = Kafka({"log.cleaner.backoff.ms": 100, "log.cleaner.dedupe.buffer.size": 8 << 20})
        cls.addClassCleanup(cls.source.close)
        cls.source.start()

    def delete_records(self, topic, before):
        admin = self.source.client()
        for done in admin.delete_records([TopicPartition(topic, 0, before)]).values():
            done.result(DEADLINE_S)

    def test_a_truncation_stops_the_mirror_until_a_resync(self):
        source, target, sizes = self.source, self.target(), {}
        for topic in ("regrown", "shorter"):
            source.topic(topic)
            source.produce(topic, texts("kept", 10))
            segment = source.data / f"{topic}-0" / f"{0:020}.log"
            sizes[segment] = segment.stat().st_size
            source.produce(topic, texts("lost", 10))
        link = self.follow(source, target, "regrown", "shorter")
        for topic in ("regrown", "shorter"):
            await_copy(source, target, topic)
        link.act("pause")
        source.kill()
        for segment, size in sizes.items():
            segment.write_bytes(segment.read_bytes()[:size])
        source.start()
        source.produce("regrown", texts("new", 30))
        link.act("resume")
        for topic in ("regrown", "shorter"):
            self.assert_stops(link, topic, "Diverged", f"{topic}-0", "offsets 10 to 19")
            self.assertEqual(target.values(topic), texts("kept", 10) + texts("lost", 10))
        self.assertLessEqual({("Changed", "regrown-0"), ("Extra", "shorter-0")}, reasons(link.act("verify")))
        self.assertTrue(link.act("resync", "regrown")["is_ok"])
        await_copy(source, target, "regrown")
        self.assertEqual(stored(target, "regrown"), stored(source, "regrown"))

    def test_the_start_follows_and_a_deletion_ahead_of_the_mirror_stops_it(self):
        source, target = self.source, self.target(settings={"log.retention.check.interval.ms": 50})
        topics = ("inside", "emptied", "overtaken", "unseen")
        for topic in topics:
            source.topic(topic)
        for topic, start in (("inside", 5), ("emptied", 10), ("overtaken", 0)):
            source.produce(topic, texts("a", 10))
            self.delete_records(topic, start)
        link = self.follow(source, target, *topics)
        for topic in topics:
            await_copy(source, target, topic)
        self.assertEqual([span(target, topic) for topic in topics], [(5, 10), (10, 10), (0, 10), (0, 0)])
        self.assertEqual(seen(target, "inside"), seen(source, "inside"))
        self.delete_records("inside", 8)
        await_copy(source, target, "inside")
        self.assert_verified(link)
        link.act("pause")
        for topic, start in (("overtaken", 15), ("unseen", 4)):
            source.produce(topic, texts("b", 10))
            self.delete_records(topic, start)
        link.act("resume")
        self.assert_stops(link, "overtaken", "Overtaken", "offsets 10 to 14")
        self.assert_stops(link, "unseen", "Overtaken", "offsets 0 to 3")
        self.assertEqual(target.values("overtaken"), texts("a", 10))
        self.assertTrue(link.act("fail-over", "emptied")["is_ok"])
        target.produce("emptied", [b"own"])
        self.assertEqual([record[0] for record in seen(target, "emptied")], [10])

    def test_gaps_of_compaction_are_copied_and_verify_finds_a_missed_tombstone(self):
        source, target = self.source, self.target()
        source.topic("table", 1, {"cleanup.policy": "compact", "segment.ms": 100, "min.cleanable.dirty.ratio": 0.001, "delete.retention.ms": 0})
        producer = source.producer()

        def write(key, value):
            producer.produce("table", value, key)
            producer.flush(DEADLINE_S)

        def await_removal(key, count):
            until(f"the compaction of {key}", lambda: write("other", b"x") or sum(record[1] == key for record in seen(source, "table")) <= count)

        for number in range(20):
            write("deleted", str(number))
        await_removal(b"deleted", 1)
        link = self.follow(source, target, "table")
        await_copy(source, target, "table")
        self.assertEqual(seen(target, "table")[0][:3], (19, b"deleted", b"19"))
        self.assert_verified(link)
        link.act("pause")
        write("deleted", None)
        await_removal(b"deleted", 0)
        link.act("resume")
        await_copy(source, target, "table")
        report = link.act("verify")
        self.assertEqual(reasons(report), {("Extra", "table-0")})
        self.assertIn("1, the first at offset 19", report["findings"]["first"][0]["message"])

    def test_a_batch_beyond_every_limit_of_the_mirror_reaches_its_followers(self):
        source, target = self.source, self.target(3)
        source.topic("large", 1, {"max.message.bytes": 40 << 20})
        producer = source.producer({"message.max.bytes": 40 << 20})
        for size in (10, 20 << 20, 10):
            producer.produce("large", random.Random(size).randbytes(size))
            self.assertEqual(producer.flush(DEADLINE_S), 0)
        source.tool("configs", "--alter", "--topic", "large", "--add-config", "max.message.bytes=1000,segment.bytes=1048576")
        link = self.follow(source, target, "large")
        await_copy(source, target, "large")
        self.assertEqual(len(target.answer("topics/large")["partitions"][0]["isr"]), 3)
        self.assertTrue(stored(target, "large") == stored(source, "large"))
        self.assert_verified(link)


class OldSource(Traps):
    def source(self, **logs):
        source = OldKafka()
        self.addCleanup(source.close)
        source.logs = logs
        return source

    def await_span(self, target, topic, start, end):
        until(f"the offsets of {topic}", lambda: span(target, topic) == (start, end))

    def test_old_formats_are_converted_at_their_offsets(self):
        log, expected = Log(), []
        for offset, count, magic in ((0, 1, 0), (3, 3, 0), (10, 1, 1), (11, 4, 1)):
            log.add(old_kafka.message(offset, texts(offset, count), magic), offset + count)
            expected += enumerate(texts(offset, count), offset)
        log.append([b"new"])
        target = self.target()
        link = self.follow(self.source(old=log), target)
        self.await_span(target, "old", 0, 16)
        self.assertEqual([(record[0], record[2]) for record in seen(target, "old")], [*expected, (15, b"new")])
        self.assertEqual(seen(target, "old")[5][3][1], old_kafka.TIME_MS)
        link.await_status("the note", lambda status: ("Converted", "old-0") in reasons(status))
        self.assert_verified(link)

    def test_only_whole_batches_from_the_position_on_are_kept(self):
        cut, early = Log(), Log(reaches_back=True)
        for size in (3 << 20, 3 << 20, 9 << 20, 1):
            cut.append([bytes(size)])
        source, target = self.source(cut=cut, early=early), self.target()
        self.follow(source, target)
        for number in range(3):
            with source.changed:
                early.append(texts(number, 2))
            self.await_span(target, "early", 0, early.end)
        self.await_span(target, "cut", 0, 4)
        for topic, log in source.logs.items():
            self.assertTrue(stored(target, topic) == [batches.without_epoch(entry) for _, entry in log.entries], topic)

    def test_a_damaged_or_foreign_batch_stops_the_mirror_before_it(self):
        good = old_kafka.batch(1, [b"second"])
        seconds = {"crc": good[:-1] + b"\1", "held": old_kafka.batch(1, [b"second"], HELD), "offset": old_kafka.batch(FAR, [b"second"])}
        logs = {topic: Log() for topic in seconds}
        for topic, log in logs.items():
            log.append([b"first"])
            log.add(seconds[topic], 2)
        source, target = self.source(**logs), self.target()
        link = self.follow(source, target)
        for topic, word in (("crc", "CRC"), ("held", "0x4000"), ("offset", str(FAR))):
            self.assert_stops(link, topic, "InvalidBatch", word)
            self.assertEqual(target.values(topic), [b"first"])
        with source.changed:
            logs["crc"].entries[1] = (2, good)
        self.assertTrue(link.act("resync", "crc")["is_ok"])
        self.await_span(target, "crc", 0, 2)

    def test_without_topic_ids_the_last_batch_is_compared_at_each_connect(self):
        def log_of(prefix, count):
            log = Log()
            for one in texts(prefix, count):
                log.append([one])
            return log

        source, target = self.source(same=log_of("a", 3), other=log_of("a", 3)), self.target()
        link = self.follow(source, target)
        for topic in source.logs:
            self.await_span(target, topic, 0, 3)
        with source.changed:
            source.hang_up()
            source.logs = {"same": log_of("a", 5), "other": log_of("b", 5)}
        self.assert_stops(link, "other", "Diverged", "at offset 2")
        self.await_span(target, "same", 0, 5)
        self.assertEqual(target.values("other"), texts("a", 3))

    def test_a_marker_that_compaction_has_removed_stops_the_mirror(self):
        logs = {topic: Log(stable=0, configs={"cleanup.policy": "compact"}) for topic in ("open", "missed")}
        for log in logs.values():
            log.append([b"undecided"], attributes=TRANSACTIONAL, producer=7)
        source, target = self.source(**logs), self.target()
        link = self.follow(source, target)
        self.await_span(target, "missed", 0, 1)
        with source.changed:
            for log in logs.values():
                log.add(old_kafka.batch(2, [b"later"]), 3)
            logs["missed"].stable = None
        self.assert_stops(link, "missed", "Overtaken", "transaction from offset 0")
        self.assertEqual([member["name"] for member in link.status()["members"] if member["problem"]], ["missed"])
        self.assertEqual(target.values("missed"), [])
        self.assertTrue(link.act("fail-over", "missed")["is_ok"])
        self.assertEqual(target.values("missed"), [b"later"])

    def test_a_colliding_producer_id_is_forgotten_also_by_a_replica_that_was_down(self):
        target = self.target(3)
        producer = until("a producer id", lambda: (found := wire.new_producer(target.brokers[0])) is not None and [found])[0]
        log = Log(FAR, FAR)
        log.append([b"theirs"], producer=producer)
        link = self.follow(self.source(events=log), target)
        self.await_span(target, "events", FAR, FAR + 1)
        topic = Topic(target)
        absent = next(broker for broker in target.brokers if broker != topic.leader())
        absent.kill()
        until("the fail-over", lambda: link.act("fail-over")["is_ok"])
        absent.start()
        topic.move([absent.node, *(broker.node for broker in target.brokers if broker != absent)])
        ours = wire.batch([b"ours"], producer, 0)

        def produce():
            return until("an answer", lambda: (answer := wire.produce(topic.leader(), "events", ours))[0] == 0 and answer)[1]

        self.assertEqual(produce(), FAR + 1)
        target.kill()
        target.start()
        self.assertEqual(produce(), FAR + 1)
        self.assertEqual(target.values("events"), [b"theirs", b"ours"])

    def test_a_mirror_far_from_offset_0_is_tiered_and_backed_up_and_keeps_no_retention_of_its_own(self):
        log = Log(FAR, FAR, configs={"cleanup.policy": "delete", "retention.ms": "1"})
        log.append(values(0, 10))
        source, store = self.source(events=log, plain=Log(FAR, log.end, list(log.entries), configs=log.configs)), self.folder()
        target = self.backed_up(store, 1, ALLOW | PROMPT)
        link = self.follow(source, target)
        self.await_span(target, "events", FAR, FAR + 10)
        topic = Topic(target)
        topic.configure(TIERED)
        with source.changed:
            log.add(old_kafka.batch(FAR + 20, [value(20)]), FAR + 21)
        self.await_span(target, "events", FAR, FAR + 21)
        topic.await_tiered()
        self.assertEqual(topic.read(), [*range(10), 20])
        self.assert_verified(link)
        with source.changed:
            log.start = FAR + 5
        self.await_span(target, "events", FAR + 5, FAR + 21)
        target.await_point()
        target.kill()
        restored = self.restored(store)
        self.assertEqual(numbers(restored.values("events")), [*range(5, 10), 20])
        self.assertEqual(numbers(restored.values("plain")), list(range(10)))


class MillraceSource(Traps):
    def test_delayed_records_are_copied_hidden_and_come_once(self):
        source, target = self.target(), self.target()
        source.topic("timed")
        source.topic("delayed", 1, {"millrace.delivery.delay.ms": 3_600_000})
        source.produce("delayed", [b"waits"])
        producer, now_ms = source.producer(), time.time_ns() // 1_000_000

        def write(text, after_ms):
            producer.produce("timed", text, headers={"millrace-deliver-at": str(now_ms + after_ms)})
            self.assertEqual(producer.flush(DEADLINE_S), 0)

        write(b"never", 3_600_000)
        write(b"soon", 3000)
        link = self.follow(source, target)
        until("the record that the source hands over", lambda: span(target, "timed")[1] == 3)
        self.assertEqual(target.values("timed"), [b"soon"])
        self.assert_verified(link)
        now_ms = time.time_ns() // 1_000_000
        write(b"after the cut-over", 15_000)
        await_copy(source, target, "timed")
        self.assertTrue((report := link.act("promote", "delayed"))["is_ok"], report)
        link.act("pause")
        source.kill()
        until("its time", lambda: time.time_ns() // 1_000_000 > now_ms + 16_000)
        self.assertEqual(target.values("timed"), [b"soon"])
        self.assertTrue(link.act("fail-over", "timed")["is_ok"])
        until("the hand-over", lambda: target.values("timed") == [b"soon", b"after the cut-over"])
        self.assertEqual(target.values("delayed"), [])
        target.topic("delayed", 1, {"millrace.delivery.delay.ms": 0})
        until("the record of the delayed topic", lambda: target.values("delayed") == [b"waits"])
