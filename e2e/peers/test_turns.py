import collections
import unittest
from unittest import mock

from turns import Group, Side, Turns


def server(name: str) -> mock.Mock:
    made = mock.Mock()
    made.name = name
    return made


@mock.patch("turns.say", mock.Mock())
@mock.patch("os.sync", mock.Mock())
class Samples(unittest.TestCase):
    def setUp(self) -> None:
        self.peer, self.ours = server("peer"), server("Millrace")

    def measure(self, rows: dict, **options: bool) -> tuple[dict, list[str]]:
        """The number of samples by line and side after three rounds, and the failures."""
        samples: list = []
        turns = Turns(3, 1.0, samples.extend)
        turns.measure(Group(rows, (), 1, **options), [Side(self.peer, rows), Side(self.ours, rows)])
        return collections.Counter((sample.row, sample.side) for sample in samples), turns.failures

    def test_an_invalid_sample_is_dropped_on_both_sides_and_only_for_its_row(self) -> None:
        fine = {"a": {"s": 1.0}}
        failing = mock.Mock(side_effect=[fine, fine, fine, RuntimeError("lost"), fine, fine])
        counts, failures = self.measure({"a": failing, "b": lambda *_: {"b": {"s": 1.0}}})
        self.assertEqual(counts, {("a", "peer"): 2, ("a", "Millrace"): 2, ("b", "peer"): 3, ("b", "Millrace"): 3})
        self.assertEqual(failures, ["a on Millrace: RuntimeError: lost"])

    def test_a_server_that_does_not_start_is_stopped_and_costs_the_round(self) -> None:
        self.peer.start.side_effect = [1.0, OSError("port in use"), 1.0]
        counts, failures = self.measure({"a": lambda *_: {"a": {"s": 1.0}}})
        self.assertEqual(counts, {("a", "peer"): 2, ("a", "Millrace"): 2})
        self.assertEqual((len(failures), self.peer.stop.call_count), (1, 3))

    def test_kept_servers_are_all_stopped_after_a_failed_start(self) -> None:
        self.ours.start.side_effect = OSError("port in use")
        counts, failures = self.measure({"a": mock.Mock()}, kept=True)
        self.assertEqual((counts, len(failures), self.peer.stop.call_count, self.ours.stop.call_count), ({}, 1, 1, 1))

    def test_without_ratios_the_peer_has_one_turn(self) -> None:
        counts, _ = self.measure({"a": lambda *_: {"a": {"s": 1.0}}}, ratios=False)
        self.assertEqual(counts, {("a", "peer"): 1, ("a", "Millrace"): 3})

    def test_a_group_that_runs_once_has_one_sample_on_each_side(self) -> None:
        counts, _ = self.measure({"a": lambda *_: {"a": {"s": 1.0}}}, once=True)
        self.assertEqual(counts, {("a", "peer"): 1, ("a", "Millrace"): 1})
