import collections
import unittest
from unittest import mock

import catalogue
import warm_up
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

    def test_sides_in_series_never_run_at_once(self) -> None:
        self.ours.start.side_effect = self.peer.stop.assert_called_once
        counts, failures = self.measure({"a": lambda *_: {"a": {"s": 1.0}}}, kept=True, in_series=True)
        self.assertEqual((counts, failures), ({("a", "peer"): 3, ("a", "Millrace"): 3}, []))


@mock.patch("sys.stderr", mock.Mock())
@mock.patch("os.sync", mock.Mock())
class WarmUp(unittest.TestCase):
    def measure(self, compiling_passes, nodes=1, **options):
        """What each side did in two rounds, and the failures. A pass takes a CPU second, and the peer compiles during its first ones."""
        peer, ours, done = server("peer"), server("Millrace"), {"peer": [], "Millrace": []}
        for made in (peer, ours):
            made.is_jvm, made.turn, made.pids.return_value = made is peer, 0, [made.name]

        def row(made, _):
            done[made.name].append("row")
            return {}

        turns, rows = Turns(2, 1.0, lambda _: None), {"a": row}
        with (mock.patch("turns.light_load", lambda made: done[made.name].append("light")),
              mock.patch("meter.cpu_seconds", lambda name: len(done[name])),
              mock.patch("warm_up.thread_seconds", lambda pids, _: min(len(done["peer"]), compiling_passes) * (pids == ["peer"]))):
            turns.measure(Group(rows, (peer, ours), nodes, **options), [Side(peer, rows), Side(ours, rows)])
        return done["peer"], done["Millrace"], turns.failures

    def test_a_jvm_rehearses_until_a_pass_compiles_little_and_the_other_side_once(self):
        self.assertEqual(self.measure(2, kept=True), (["row"] * (3 + 2), ["row"] * (1 + 2), []))

    def test_three_jvms_get_a_light_load_before_they_rehearse(self):
        self.assertEqual(self.measure(1, nodes=3, kept=True), (["light"] * 2 + ["row"] * (1 + 2), ["row"] * (1 + 2), []))

    def test_a_new_or_killed_jvm_is_warmed_in_every_turn(self):
        for options in ({}, {"kept": True, "kills": True}):
            self.assertEqual(self.measure(1, **options), (["light", "light", "row", "light", "row"], ["row"] * 2, []))

    def test_a_jvm_that_stays_cold_fails_the_run(self):
        peer, _, [failure] = self.measure(100, kept=True)
        self.assertEqual(len(peer), warm_up.PASSES_MAX + 2)
        self.assertIn("a on peer: the JVM did not get warm", failure)

    def test_only_the_rows_of_a_start_measure_a_cold_kafka(self):
        with_kafka = [group for group in catalogue.GROUPS if issubclass(group.servers[0], catalogue.Kafka)]
        self.assertEqual(catalogue.names([group for group in with_kafka if not group.warms]), ["idle", "unclean"])
