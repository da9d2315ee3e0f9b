import pathlib
import unittest

import catalogue
import figures
from table import OLDER, OURS, Sample

ROOT = pathlib.Path(__file__).resolve().parents[2]
PRODUCE = "W1 produce 1 KB RF 3 acks=all"


def samples(row, unit, sides):
    return [Sample(row, unit, side, value, 0) for side, values in sides.items() for value in values]


def rows(lines):
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines if line.startswith("| ")][1:]


def section(page, heading):
    return rows((ROOT / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0].splitlines())


class Figures(unittest.TestCase):
    def test_the_better_side_is_bold_whichever_it_is(self):
        taken = samples(PRODUCE, "MB/s", {OURS: [90, 100, 300], "Kafka": [50], OLDER: [999], "floor": [999]})
        taken += samples(PRODUCE, "broker CPU s/GB", {OURS: [8], "Kafka": [4]})
        rate, cpu, *others = rows(figures.lines(taken, with_ranges=True))
        self.assertEqual(rate[2:], ["**100** (90 to 300)", "50 (50 to 50)", "Kafka", "2"])
        self.assertEqual(cpu[2:], ["8 (8 to 8)", "**4** (4 to 4)", "Kafka", "2"])
        self.assertEqual({row[2] for row in others}, {"not measured"})

    def test_each_row_has_equally_many_samples_on_both_sides(self):
        groups = catalogue.groups_of(set(figures.LINES))
        self.assertCountEqual(catalogue.names(groups), figures.LINES)
        self.assertEqual([group.rows for group in groups if not group.ratios or len(group.servers) != 2], [])

    def test_the_manual_has_every_line_and_the_readme_quotes_it(self):
        published = section("docs/benchmarks.md", "Figures")
        self.assertEqual([row[:2] for row in published], [row[:2] for row in rows(figures.lines([]))])
        medians = [[cell.split(" (")[0] for cell in row[:5]] for row in published]
        quoted = section("README.md", "Figures")
        self.assertTrue(quoted)
        self.assertEqual([row for row in quoted if row not in medians], [])
