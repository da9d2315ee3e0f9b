"""The lag of a standby under a paced load, and its time to serve after the loss of the primary."""

import argparse
import statistics
import time
from collections.abc import Iterator

from rig import SOURCE, Line, Rig, abench, backup, kbench, keys, running, steady

INTERVAL_MS = 1000
TOPIC, QUEUE = "orders", "jobs"


def row(sizes: argparse.Namespace) -> Iterator[Line]:
    place = Rig(sizes).place()
    follow = keys(SOURCE, place | {"follow": "true", "brokers": sizes.brokers})
    with running(sizes.brokers, backup(place, INTERVAL_MS)) as primary:
        primary.await_point()
        records = kbench(primary, "steady", "-topic", TOPIC, "-rate", sizes.record_rate)
        messages = abench(primary, "steady", "-queue", QUEUE, "-type", "quorum", "-rate", sizes.message_rate)
        with running(sizes.brokers, follow) as standby:
            lags = []
            with steady(records), steady(messages):
                end = time.monotonic() + sizes.watch_s
                while time.monotonic() < end:
                    lags.append(standby.restore_status()["lag_seconds"])
                    time.sleep(0.1)
            primary.kill()
            figure = f"{statistics.median(lags):.1f} s, {max(lags):.1f} s"
            yield Line("Lag of a standby with an interval of 1 s: median, greatest", figure, "at most 5 s", max(lags) <= 5)

            began = time.monotonic()
            standby.millrace("restore", "fail-over")
            standby.produce(TOPIC, [b"after"])
            standby.publish(QUEUE, [b"after"], "quorum")
            seconds = time.monotonic() - began
            assert len(standby.values(TOPIC)) > 1, "the primary's records are missing"
            yield Line("From `fail-over` until a topic and a quorum queue have each taken a write", f"{seconds:.1f} s", "at most 10 s", seconds <= 10)
