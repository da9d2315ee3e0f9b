"""Resets, pauses and start offsets of live groups, through `millrace group` and the group's configs."""

import json
import os
import subprocess
import time
import unittest

from clients import BROKERS, PARTITIONS, Member, admin, fill, new_topic, poll_until
from confluent_kafka import Producer, ShareConsumer, TopicPartition
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

QUICK = {"heartbeat.interval.ms": 200}
WAYS = [("classic", QUICK), ("classic", QUICK | {"partition.assignment.strategy": "cooperative-sticky", "group.instance.id": "one"}), ("consumer", {})]


def millrace(*words):
    return subprocess.run([os.environ["MILLRACE"], *words, "--admin", os.environ["ADMIN"]], capture_output=True, text=True, check=False)


def seek(group, *words):
    plan = json.loads(millrace("group", "seek", group, *words, "-o", "json").stdout)
    return plan["phase"], [(one["from"], one["to"]) for one in plan["partitions"]]


def set_config(group, key, value):
    resource = ConfigResource(ConfigResource.Type.GROUP, group, incremental_configs=[ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET)])
    admin.incremental_alter_configs([resource])[resource].result()


def caught_up():
    """One member for each way, at the end of its own topic. The group has the topic's name."""
    topics = [new_topic() for _ in WAYS]
    for topic in topics:
        fill(topic, range(40))
    members = [Member(topic, topic, protocol, more) for topic, (protocol, more) in zip(topics, WAYS, strict=True)]
    poll_until(members, lambda: all(len(member.numbers) == 40 for member in members))
    for member in members:
        member.consumer.commit(asynchronous=False)
        member.numbers.clear()
    return topics, members


class Offsets(unittest.TestCase):
    def test_a_reset_fences_live_members_once_and_can_be_undone(self):
        topics, members = caught_up()
        moves = [(10, 7)] * PARTITIONS
        for topic in topics:
            self.assertIn("no reset to undo", millrace("group", "seek", topic, "--undo").stderr)
            self.assertEqual(seek(topic, "--shift", "-3"), ("planned", moves))
            self.assertEqual(seek(topic, "--shift", "-3", "--execute"), ("waiting", moves))
            twice = [seek(topic, "--shift", "-3", "--execute", "--fence", "--request-id", "a") for _ in range(2)]
            self.assertEqual(twice, [("applied", moves), ("applied_before", moves)])
        poll_until(members, lambda: all(len(member.numbers) >= 12 for member in members))
        for topic, member in zip(topics, members, strict=True):
            self.assertEqual(sorted(member.numbers), list(range(28, 40)))
            member.consumer.close()
            self.assertEqual(seek(topic, "--to", "earliest", "--execute", "--fence"), ("applied", [(10, 0)] * PARTITIONS))
            self.assertEqual(seek(topic, "--undo", "--execute"), ("applied", [(0, 10)] * PARTITIONS))

    def test_a_paused_group_gets_nothing_and_goes_on_where_it_was(self):
        topics, members = caught_up()
        poll_until(members, lambda: all(millrace("group", "pause", topic).returncode == 0 for topic in topics))
        poll_until(members, lambda: not any(member.assigned() for member in members))
        for topic in topics:
            fill(topic, range(40, 48))

        def is_behind(topic):
            group = json.loads(millrace("lag", topic, "-o", "json").stdout)
            return (group["paused"], group["state"], group["members"], group["lag_records"]) == (True, "Stable", 1, 8)

        poll_until(members, lambda: all(map(is_behind, topics)))
        self.assertEqual([member.numbers for member in members], [[]] * 3)
        for topic in topics:
            millrace("group", "resume", topic)
        poll_until(members, lambda: all(len(member.numbers) >= 8 for member in members))
        for member in members:
            self.assertEqual(sorted(member.numbers), list(range(40, 48)))
            member.consumer.close()

    def test_a_start_and_a_reset_by_time(self):
        topic, producer, now_ms = new_topic(), Producer(BROKERS), int(time.time() * 1000)
        for hours in (3, 2, 0):
            producer.produce(topic, str(hours), partition=0, timestamp=now_ms - hours * 3_600_000)
        self.assertEqual(producer.flush(60), 0)
        for group in (topic, f"{topic}-share"):
            set_config(group, "millrace.group.start.from", "by_duration:PT150M")
        member = Member(topic, topic, "consumer", {"enable.auto.commit": False})
        poll_until([member], lambda: len(member.numbers) >= 2)
        self.assertEqual((member.numbers, member.consumer.committed([TopicPartition(topic, 0)])[0].offset), ([2, 0], 1))
        member.consumer.close()
        self.assertEqual([seek(topic, "--to", to)[1][0] for to in ("1h", "2020-01-01T00:00:00+02:00", "latest")], [(1, 2), (1, 0), (1, 3)])
        with ShareConsumer({**BROKERS, "group.id": f"{topic}-share"}) as sharing:
            sharing.subscribe([topic])
            numbers = []
            poll_until([], lambda: numbers.extend(int(record.value()) for record in sharing.poll(0.1)) or len(numbers) >= 2)
        self.assertEqual(numbers, [2, 0])
        self.assertIn("share group", millrace("group", "seek", f"{topic}-share", "--undo").stderr)

    def test_mistakes_are_named(self):
        for words, text in [
            (["--to", "earliest"], "no group 'unknown'"),
            (["--to", "earliest", "--topic", "absent", "--create"], "no topic 'absent'"),
            (["--shift", "1", "--topic", new_topic(), "--create"], "no offset would move"),
            (["--to", "yesterday"], "an age such as"),
        ]:
            self.assertIn(text, millrace("group", "seek", "unknown", *words).stderr)
