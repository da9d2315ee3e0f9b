import unittest

import catalogue
import goals
import targets
from table import OLDER, OURS, Sample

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
    def test_a_drain_shows_its_rate_beside_the_judged_latency(self):
        taken = samples(DRAIN, "live p99 ms meanwhile", {OURS: [7, 8, 90], "Kafka": [9, 10, 11], OLDER: [99]})
        taken += samples(DRAIN, "msg/s drained", {OURS: [100], "Kafka": [400]})
        lines, _ = table(taken, "drain-topic")
        self.assertEqual(lines, [["8", "10", "0.8", "<= 0.8x", "yes", "3 / 3"], ["100", "400", "0.25", "", "", "1 / 1"]])

    def test_a_row_without_a_peer_is_judged_by_its_own_figure(self):
        row = "Restart of three brokers with 100,000 partitions"
        lines, _ = table(samples(row, "s until all partitions are served", {OURS: [16]}) + samples(row, "s to stop", {OURS: [4]}), "large-restart")
        self.assertEqual(lines, [["16", "", "", "<= 15", "**no**", "1"], ["4", "", "", "<= 5", "yes", "1"]])

    def test_missing_samples_never_meet_a_goal(self):
        lines, host = table(samples(DRAIN, "live p99 ms meanwhile", {OURS: [1]}), "drain-topic")
        self.assertEqual([line[4] for line in lines], ["not measured"] * 2)
        self.assertIn("unknown", host)

    def test_the_confirm_latency_is_judged_only_where_the_peer_keeps_up(self):
        for rate, p99, kind, met in ((4990, 10, "fast", "yes"), (4000, 10, "slow", "needs a fast host"), (4990, 120, "slow", "needs a fast host")):
            lines, host = table(paced(rate, p99), "perf-paced")
            self.assertIn(f"The host is {kind}", host)
            self.assertEqual(lines[1][4], met)

    def test_every_row_exists_and_begins_with_a_goal(self):
        self.assertEqual(set(catalogue.names(catalogue.groups_of(catalogue.rows_named("targets")))), set(targets.LINES))
        for first, *_ in targets.LINES.values():
            self.assertIn((first.begins, first.unit), goals.GOALS)
