import unittest

import catalogue
import goals
import targets
from table import FLOOR, MOSQUITTO, OLDER, OURS, Sample

PACED = "PerfTest classic at 5000/s, 1 KB, one broker"
DRAIN = "A topic's backlog of 2,000,000 x 1 KB beside 5,000/s, one broker"


def samples(row, unit, sides):
    return [Sample(row, unit, side, value, 0) for side, values in sides.items() for value in values]


def table(taken, row):
    """The cells of each line without its title, and the sentence about the host."""
    _, _, *lines, _, host = targets.lines(taken, {row})
    return [[cell.strip() for cell in line.split("|")[2:-1]] for line in lines], host


def paced(rate, p99):
    return samples(PACED, "msg/s", {OURS: [5000], "RabbitMQ": [rate]}) + samples(PACED, targets.PACED_P99.unit, {OURS: [5], "RabbitMQ": [p99]})


class Targets(unittest.TestCase):
    def test_a_slow_drain_misses_its_goal_whatever_the_latency(self):
        taken = samples(DRAIN, "live p99 ms meanwhile", {OURS: [7, 8, 90], "Kafka": [9, 10, 11], OLDER: [99]})
        taken += samples(DRAIN, "msg/s drained", {OURS: [100], "Kafka": [400]})
        lines, _ = table(taken, "drain-topic")
        self.assertEqual(lines[:2], [["100", "400", "0.25", ">= 1.2x", "**no**", "1 / 1"], ["8", "10", "0.8", "<= 1x", "yes", "3 / 3"]])

    def test_a_row_without_a_peer_is_judged_by_its_own_figure(self):
        lines, _ = table(samples("Produce 1 KB RF 3 into 10,000 partitions", "of the rate into 12", {OURS: [0.5]}), "wide")
        self.assertEqual(lines[0], ["0.5", "", "", ">= 0.6", "**no**", "1"])

    def test_a_restart_is_judged_by_the_older_build(self):
        row = "Restart of three brokers with 100,000 partitions"
        taken = samples(row, "s until all partitions are served", {OURS: [10], OLDER: [40]}) + samples(row, "s to stop", {OURS: [4]})
        lines, _ = table(taken, "large-restart")
        self.assertEqual([line[1:5] for line in lines[:2]], [["40", "0.25", "<= 0.333x older", "yes"], ["", "", "<= 0.333x older", "not measured"]])

    def test_the_floor_and_the_peer_are_kept_apart(self):
        taken = samples("W1", "broker CPU s/GB", {FLOOR: [2]}) + samples("W1", "MB/s", {FLOOR: [900]})
        taken += samples("W1 produce", "broker CPU s/GB", {OURS: [8], "Kafka": [80]}) + samples("W1 produce", "MB/s", {OURS: [500], "Kafka": [100]})
        lines, _ = table(taken, "produce")
        self.assertEqual([line[1:5] for line in lines[:2]], [["2", "4", "<= 3x floor", "**no**"], ["100", "5", ">= 5x", "yes"]])

    def test_a_ratio_to_rabbitmq_is_not_judged_by_mosquitto(self):
        taken = samples("MQTT QoS 0 singly to 10,000", "broker CPU us/delivery", {MOSQUITTO: [4], "RabbitMQ": [40], OURS: [8]})
        lines, _ = table(taken, "mqtt-fanout")
        self.assertEqual([line[1:5] for line in lines[:2]], [["40", "0.2", "<= 0.333x", "yes"], ["4", "2", "", ""]])

    def test_missing_samples_never_meet_a_goal(self):
        lines, host = table(samples(DRAIN, "live p99 ms meanwhile", {OURS: [1]}), "drain-topic")
        self.assertEqual([line[4] for line in lines], ["not measured"] * 3)
        self.assertIn("unknown", host)

    def test_the_confirm_latency_is_judged_only_where_the_peer_keeps_up(self):
        for rate, p99, kind, met in ((4990, 10, "fast", "yes"), (4000, 10, "slow", "needs a fast host"), (4990, 120, "slow", "needs a fast host")):
            lines, host = table(paced(rate, p99), "perf-paced")
            self.assertIn(f"The host is {kind}", host)
            self.assertEqual(lines[1][4], met)

    def test_every_row_exists_and_begins_with_a_goal(self):
        self.assertEqual(set(catalogue.names(catalogue.groups_of(catalogue.rows_named("targets")))), set(targets.LINES))
        self.assertLess(set(targets.SPEED), set(targets.LINES))
        for first, *_ in targets.LINES.values():
            self.assertIn((first.begins, first.unit), goals.GOALS)
