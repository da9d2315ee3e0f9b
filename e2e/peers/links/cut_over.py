"""The pause of writes in the suite's move of the flights. That test also checks every record."""

import argparse
import os
import re
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from rig import Line

SUITE = Path(__file__).resolve().parents[2] / "suites/links/run"


def row(sizes: argparse.Namespace) -> Iterator[Line]:
    command = [str(SUITE), "test_move.Move.test_the_flights_move_half_way_under_load"]
    with tempfile.TemporaryFile("w+") as output:
        # After an interrupt the block still waits for the test, so that the test stops its servers.
        with subprocess.Popen(command, stdout=output, stderr=output, env=os.environ | {"SLOW": "" if sizes.short_move else "1"}) as test:
            test.wait()
        output.seek(0)
        printed = output.read()
    pauses = re.findall(r"the writes of the (\S+) producer paused for (\S+) s", printed)
    for name, seconds in pauses:
        client = {"c": "librdkafka", "python": "kafka-python"}[name]
        yield Line(f"Longest pause of a producer's writes, {client}", f"{seconds} s", "under 10 s", float(seconds) < 10)
    if test.returncode:
        raise RuntimeError(printed)
    assert pauses, "the test has printed no pause"
    yield Line("Failed writes, lost records and duplicates", "none", "none", True)
