"""The pause of writes in the suite's move of the flights. That test also checks every record."""

import argparse
import contextlib
import importlib
import io
import re
import unittest
from collections.abc import Iterator
from unittest import mock

from rig import Line


def row(sizes: argparse.Namespace) -> Iterator[Line]:
    with mock.patch("waiting.IS_SLOW", not sizes.short_move):
        test = importlib.import_module("test_move").Move("test_the_flights_move_half_way_under_load")
    outcome = unittest.TestResult()
    try:
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            test.run(outcome)
    finally:
        # An interrupt skips them.
        test.doCleanups()
    pauses = re.findall(r"the writes of the (\S+) producer paused for (\S+) s", printed.getvalue())
    for name, seconds in pauses:
        client = {"c": "librdkafka", "python": "kafka-python"}[name]
        yield Line(f"Longest pause of a producer's writes, {client}", f"{seconds} s", "under 10 s", float(seconds) < 10)
    if problems := outcome.errors + outcome.failures:
        raise RuntimeError(problems[0][1])
    assert pauses, "the test has printed no pause"
    yield Line("Failed writes, lost records and duplicates", "none", "none", True)
