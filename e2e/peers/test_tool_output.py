"""The parsers, on output that Kafka 4.4's tools and PerfTest 2.25 printed against Apache Kafka and RabbitMQ."""

import pathlib
import unittest

import tool_output
from tool_output import Invalid, Produced, Second


def captured(name: str) -> str:
    return pathlib.Path(__file__).with_name("captured").joinpath(f"{name}.txt").read_text(encoding="utf-8")


class Producer(unittest.TestCase):
    def test_the_summary_is_read_and_not_the_progress(self) -> None:
        self.assertEqual(tool_output.producer(captured("producer"), 20_000), Produced(5955.926147, 1169))

    def test_too_few_acknowledged_records_are_invalid(self) -> None:
        with self.assertRaisesRegex(Invalid, "20000 of 20001"):
            tool_output.producer(captured("producer"), 20_001)

    def test_a_refused_record_is_invalid(self) -> None:
        with self.assertRaisesRegex(Invalid, "RecordTooLargeException"):
            tool_output.producer(captured("producer-refused"), 2)

    def test_retries_are_valid(self) -> None:
        self.assertEqual(tool_output.producer(captured("producer-retries"), 5000).p99_ms, 286)

    def test_a_run_without_a_summary_is_invalid(self) -> None:
        with self.assertRaisesRegex(Invalid, "no result"):
            tool_output.producer("\n".join(captured("producer").splitlines()[:-1]), 12_256)


class Consumer(unittest.TestCase):
    def test_the_rate_leaves_out_the_join(self) -> None:
        self.assertEqual(tool_output.consumer(captured("consumer"), 20_000), 26246.7192)

    def test_missing_records_are_invalid(self) -> None:
        with self.assertRaisesRegex(Invalid, "20000 of 30000"):
            tool_output.consumer(captured("consumer-short"), 30_000)


class PerfTest(unittest.TestCase):
    def test_confirm_latency_is_read_and_not_consumer_latency(self) -> None:
        found = tool_output.perf_test(captured("perf-test"))
        self.assertEqual((found.received_s, found.confirm_p99_ms), (3993, 145.806))
        self.assertEqual(found.seconds, [Second(2616, 64.038), Second(5644, 141.719)])

    def test_a_consumer_that_misses_messages_is_invalid(self) -> None:
        with self.assertRaisesRegex(Invalid, "Reached time limit"):
            tool_output.perf_test(captured("perf-test-short"))

    def test_a_run_that_ends_by_time_still_has_seconds(self) -> None:
        self.assertEqual([second.received_s for second in tool_output.perf_test_seconds(captured("perf-test-short"))], [2354, 625])

    def test_nacks_are_invalid(self) -> None:
        with self.assertRaisesRegex(Invalid, "nacked"):
            tool_output.perf_test(captured("perf-test-nacked"))
