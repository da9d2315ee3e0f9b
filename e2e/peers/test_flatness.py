import unittest

from flatness import LATENCY_MS, MEMORY_MB, Trend, Tolerance, trend


class Flatness(unittest.TestCase):
    def test_the_second_quarter_is_compared_with_the_last(self) -> None:
        self.assertEqual(trend(range(12), Tolerance(factor=2, slack=1)), Trend(early=4, late=10, limit=9))

    def test_caches_may_fill_in_the_first_quarter(self) -> None:
        self.assertTrue(trend([20, 40, 60, 80, 100, 120] + [130] * 18, MEMORY_MB).is_flat)

    def test_a_leak_of_two_mb_in_each_window_is_found(self) -> None:
        self.assertFalse(trend([100 + 2 * window for window in range(24)], MEMORY_MB).is_flat)

    def test_a_sawtooth_is_flat(self) -> None:
        self.assertTrue(trend([100, 150, 200] * 8, MEMORY_MB).is_flat)

    def test_one_slow_window_is_flat(self) -> None:
        self.assertTrue(trend([5] * 23 + [500], LATENCY_MS).is_flat)

    def test_a_lasting_step_is_found(self) -> None:
        self.assertFalse(trend([5] * 18 + [10] * 6, LATENCY_MS).is_flat)

    def test_noise_of_a_small_latency_is_flat(self) -> None:
        self.assertTrue(trend([0.5] * 12 + [1.5] * 12, LATENCY_MS).is_flat)

    def test_too_few_windows_are_refused(self) -> None:
        with self.assertRaises(ValueError):
            trend([1] * 11, LATENCY_MS)
