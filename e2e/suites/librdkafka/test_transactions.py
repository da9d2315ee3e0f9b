import json
import os
import subprocess
import unittest

from confluent_kafka import KafkaError, KafkaException, TopicPartition

from clients import PARTITIONS, PATIENCE_S, Member, fill, new_topic, poll_until, send, transactional


def write(producer, topic, numbers, commit):
    producer.begin_transaction()
    send(producer, topic, numbers)
    (producer.commit_transaction if commit else producer.abort_transaction)(PATIENCE_S)


class Transactions(unittest.TestCase):
    def read(self, topic, count, isolation="read_committed"):
        reader = Member(f"{topic}-{isolation}", topic, "consumer", {"isolation.level": isolation})
        poll_until([reader], lambda: len(reader.numbers) >= count)
        reader.consumer.close()
        return sorted(reader.numbers)

    def test_only_read_uncommitted_sees_aborted_records(self):
        topic = new_topic()
        producer = transactional(topic)
        write(producer, topic, range(20), commit=True)
        write(producer, topic, range(20, 40), commit=False)
        write(producer, topic, range(40, 60), commit=True)
        self.assertEqual(self.read(topic, 40), [*range(20), *range(40, 60)])
        self.assertEqual(self.read(topic, 60, "read_uncommitted"), list(range(60)))

    def test_lag_names_the_transaction_that_keeps_a_group_from_its_first_commit(self):
        topic = new_topic()
        producer = transactional(topic)
        producer.begin_transaction()
        send(producer, topic, [1, 1 + PARTITIONS])
        reader = Member(topic, topic, "consumer")

        def holding_back():
            said = subprocess.run([os.environ["MILLRACE"], "lag", topic, "--admin", os.environ["ADMIN"], "-o", "json"], capture_output=True, check=False)
            group = json.loads(said.stdout or "{}")
            return [(by["topic"], by["partition"], by["transactional_id"], by["records"]) for by in group.get("held_back_by", [])]

        poll_until([reader], holding_back)
        self.assertEqual(holding_back(), [(topic, 1, topic, 2)])
        producer.commit_transaction(PATIENCE_S)
        poll_until([reader], lambda: len(reader.numbers) == 2 and not holding_back())
        reader.consumer.close()

    def test_a_second_producer_fences_the_first_and_aborts_its_transaction(self):
        topic = new_topic()
        first = transactional(topic)
        first.begin_transaction()
        send(first, topic, range(20))
        second = transactional(topic)
        with self.assertRaises(KafkaException) as refused:
            first.commit_transaction(PATIENCE_S)
        self.assertEqual(refused.exception.args[0].code(), KafkaError._FENCED)
        write(second, topic, range(20, 40), commit=True)
        self.assertEqual(self.read(topic, 20), list(range(20, 40)))

    def test_offsets_are_committed_with_the_records_in_both_group_protocols(self):
        for protocol in ("classic", "consumer"):
            with self.subTest(protocol):
                source, copy = new_topic(), new_topic()
                fill(source, range(100))
                member, producer = Member(source, source, protocol, {"enable.auto.commit": False}), transactional(source)
                poll_until([member], lambda m=member: len(m.numbers) == 100)
                partitions = [TopicPartition(source, p) for p in range(PARTITIONS)]
                for end, committed in ((producer.abort_transaction, 0), (producer.commit_transaction, 100)):
                    producer.begin_transaction()
                    send(producer, copy, member.numbers)
                    producer.send_offsets_to_transaction(member.consumer.position(partitions), member.consumer.consumer_group_metadata())
                    end(PATIENCE_S)
                    self.assertEqual(sum(max(0, p.offset) for p in member.consumer.committed(partitions, PATIENCE_S)), committed)
                member.consumer.close()
                self.assertEqual(self.read(copy, 100), list(range(100)))
