"""Latency and throughput of three brokers with and without a backup."""

import os
import statistics
import time
from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Any

from rig import RECORDS_PER_MB, Line, Rig, abench, backup, cpu_s, kbench, metric, result, running, store_cpu_s

LATENCIES = {"kafka-p99": "Kafka produce p99", "queue-p99": "Quorum queue confirm p99"}
RATES = {"kafka-rate": ("Kafka throughput", "MB/s"), "queue-rate": ("Quorum queue throughput", "msg/s")}
HOLD_METRICS = ("cuts", "cuts_voided", "hold_seconds")
Samples = dict[str, list[float]]


def cost(rig: Rig) -> Iterator[Line]:
    """Each sample has a new cluster. The side that begins a round alternates."""
    without: Samples = defaultdict(list)
    backed: Samples = defaultdict(list)
    failure = None
    for number in range(rig.sizes.rounds):
        try:
            both = {has_backup: sample(rig, has_backup) for has_backup in (number % 2 == 1, number % 2 == 0)}
        except (AssertionError, RuntimeError) as error:
            # Both sides lose the round, and the earlier rounds are reported.
            failure = error
            break
        for side, figures in ((without, both[False]), (backed, both[True])):
            for name, value in figures.items():
                side[name].append(value)
    if backed:
        yield from comparisons(without, backed)
        yield from holds(backed)
    if failure:
        raise failure


def sample(rig: Rig, has_backup: bool) -> dict[str, float]:
    sizes, figures = rig.sizes, dict[str, float]()
    paced = ("-duration", f"{sizes.paced_s + 1}s", "-warmup", "1s")
    # This sample must not pay for writing back the one before it.
    os.sync()
    with running(3, backup(rig.place(), sizes.cost_interval_ms) if has_backup else {}) as cluster:
        at_start = hold_counts(cluster)
        figures["kafka-p99"] = result(kbench(cluster, "latency", "-rate", sizes.record_rate, "-linger", "0s", *paced))["ack"]["p99_ms"]
        figures["queue-p99"] = result(abench(cluster, "latency", "-type", "quorum", "-rate", sizes.message_rate, *paced))["confirm"]["p99_ms"]
        after_paced = hold_counts(cluster)
        figures["queue-rate"] = result(abench(cluster, "both", "-type", "quorum", "-records", sizes.burst_messages))["msgs_s"]
        await_upload(cluster, has_backup)
        brokers_before, store_before = brokers_cpu_s(cluster), store_cpu_s()
        figures["kafka-rate"] = result(kbench(cluster, "produce", "-records", sizes.burst_mb * RECORDS_PER_MB))["mb_s"]
        figures["catch-up"] = await_upload(cluster, has_backup)
        figures["brokers-cpu"] = (brokers_cpu_s(cluster) - brokers_before) * 1000 / sizes.burst_mb
        figures["store-cpu"] = (store_cpu_s() - store_before) * 1000 / sizes.burst_mb
        for load, counts in (("paced", after_paced - at_start), ("full", hold_counts(cluster) - after_paced)):
            figures |= {f"{load} {name}": counts[name] for name in HOLD_METRICS}
    return figures


def await_upload(cluster: Any, has_backup: bool) -> float:
    """The seconds until a point has everything."""
    began = time.monotonic()
    if has_backup:
        now_ms = cluster.status()["now_ms"]
        cluster.await_status("the upload", lambda status: status["newest_whole"] and status["newest_whole"]["time_ms"] > now_ms)
    return time.monotonic() - began


def hold_counts(cluster: Any) -> Any:
    return Counter({name: metric(cluster, f"millrace_backup_{name}_total") for name in HOLD_METRICS})


def brokers_cpu_s(cluster: Any) -> float:
    return sum(cpu_s(broker.process.pid) for broker in cluster.brokers)


def comparisons(without: Samples, backed: Samples) -> Iterator[Line]:
    def medians(name: str) -> tuple[float, float]:
        return statistics.median(without[name]), statistics.median(backed[name])

    def both(name: str, digits: int) -> str:
        spans = ((statistics.median(side[name]), min(side[name]), max(side[name])) for side in (without, backed))
        return ", ".join(f"{median:,.{digits}f} ({low:,.{digits}f} to {high:,.{digits}f})" for median, low, high in spans)

    for name, subject in LATENCIES.items():
        before, after = medians(name)
        yield Line(f"{subject} without and with a backup, ms", f"{both(name, 1)}: {after - before:+.1f} ms", "within 2 ms", after - before <= 2)
    for name, (subject, unit) in RATES.items():
        before, after = medians(name)
        yield Line(f"{subject} without and with a backup, {unit}", f"{both(name, 0)}: {100 * (after / before - 1):+.0f} %", "within 10 %", after >= 0.9 * before)
    yield Line("Brokers' CPU for a produced GB without and with a backup, s", both("brokers-cpu", 1))
    yield Line("The store's CPU for that GB, on the same cores", f"{medians('store-cpu')[1]:.1f} s")
    yield Line("Time from the last record to a point that has it", f"{medians('catch-up')[1]:.1f} s")
    yield Line("Samples for each side", str(len(backed["kafka-rate"])))


def holds(backed: Samples) -> Iterator[Line]:
    for load, words in (("paced", "at the paced rates"), ("full", "at full speed")):
        cuts, voided, seconds = (sum(backed[f"{load} {name}"]) for name in HOLD_METRICS)
        figure = f"{1000 * seconds / cuts:.1f} ms; {100 * voided / cuts:.0f} % of {cuts:.0f}" if cuts else "no hold"
        yield Line(f"Mean length of a broker's hold, and voided holds, {words}", figure)
