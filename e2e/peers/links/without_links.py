"""A broker without links, beside a build from before links."""

import argparse
import os
from collections.abc import Iterator
from functools import partial
from unittest import mock

from meter import resident_mb
from rig import RECORDS_PER_MB, Line, abench, kbench, result, running
from sides import Figures, Samples, Usage

# For each measure, less is better.
MEASURES = {
    "topic": "CPU for a produced GB, s",
    "queue": "CPU for a million messages through a classic queue, s",
    "memory": "Anonymous memory after the start, MB",
}
# With fewer, the ranges of equal builds often do not overlap.
SAMPLES_MIN = 3


def sample(binary: str, sizes: argparse.Namespace) -> Figures:
    with mock.patch.dict(os.environ, MILLRACE=binary), running(1, {}) as cluster:
        memory = resident_mb(cluster.brokers[0].process.pid, "RssAnon")
        with Usage(cluster) as topic:
            result(kbench(cluster, "produce", "-records", sizes.backlog_mb * RECORDS_PER_MB))
        with Usage(cluster) as queue:
            result(abench(cluster, "both", "-records", sizes.messages))
    return {"topic": topic.cpu_s[0] * 1000 / sizes.backlog_mb, "queue": queue.cpu_s[0] * 1e6 / sizes.messages, "memory": memory}


def row(sizes: argparse.Namespace) -> Iterator[Line]:
    if not sizes.older:
        yield Line("A broker without links", "skipped without `--older`")
        return
    samples = Samples(sizes.rounds, partial(sample, os.environ["MILLRACE"], sizes), partial(sample, sizes.older, sizes))
    for name, subject in MEASURES.items():
        new, old = samples.values(name)
        is_met = min(new) <= max(old) if sizes.rounds >= SAMPLES_MIN else None
        yield Line(f"{subject}: this build, and the older", samples.shown(name, 1), "the ranges overlap, or less", is_met)
