import unittest

from table import FLOOR, MOSQUITTO, OLDER, OURS, Sample, lines


def cells(row: str, unit: str, sides: dict[str, list[float]], with_ranges: bool = False) -> dict[str, str]:
    samples = [Sample(row, unit, side, value, 0) for side, values in sides.items() for value in values]
    header, _, line = ([cell.strip() for cell in text.split("|")] for text in lines(samples, with_ranges))
    return dict(zip(header, line, strict=True))


class Table(unittest.TestCase):
    def test_a_goal_bounds_the_ratio_of_the_medians(self) -> None:
        found = cells("PerfTest classic, 1 KB", "msg/s", {"RabbitMQ": [9, 10, 50], OURS: [1, 40, 90]})
        self.assertEqual((found["ratio"], found["goal"], found["samples"]), ("4", ">= 5x **short**", "3 / 3"))
        self.assertNotIn("older", found)

    def test_the_older_build_is_not_taken_for_the_peer(self) -> None:
        found = cells("PerfTest classic, 1 KB", "broker CPU us/msg", {OLDER: [18], "RabbitMQ": [100], OURS: [10]})
        self.assertEqual((found["ratio"], found["ratio to older"], found["goal"]), ("0.1", "0.556", "<= 0.08x **short**"))

    def test_a_goal_without_its_other_side_is_not_called_met(self) -> None:
        found = cells("Restart of three brokers", "s to stop", {OURS: [10]})
        self.assertEqual(found["goal"], "<= 0.333x older, not measured")

    def test_mosquitto_has_its_own_columns_and_is_not_taken_for_the_peer(self) -> None:
        found = cells("MQTT idle, 15,000", "anonymous MB added", {MOSQUITTO: [10], "RabbitMQ": [400], OURS: [40]})
        self.assertEqual((found["ratio"], found["ratio to Mosquitto"], found["goal"]), ("0.1", "4", "<= 0.333x"))

    def test_a_goal_can_refer_to_the_floor(self) -> None:
        found = cells("W1 produce", "broker CPU s/GB", {FLOOR: [1], "Kafka": [40], OURS: [4]})
        self.assertEqual((found["floor"], found["goal"]), ("1", "<= 3x floor **short**"))

    def test_ranges_show_the_extreme_samples(self) -> None:
        found = cells("One by one, topics", "times the time", {OURS: [11, 9, 14]}, with_ranges=True)
        self.assertEqual((found["Millrace"], found["goal"]), ("11 (9 to 14)", "<= 12"))
