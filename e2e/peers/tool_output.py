"""Reads the output of the peers' own load generators. They exit with status 0 after errors and losses, so the text decides."""

import re
from dataclasses import dataclass

# A line that a logger wrote as a warning reports a retry, and does not count.
ERROR = re.compile(r"^(?!.* WARN ).*(?:Exception|\bERROR\b).*$", re.MULTILINE)
# PerfTest's latencies are min/median/75th/95th/99th/max in microseconds.
P99 = r"(?:\d+/){4}(\d+)/\d+ µs"


class Invalid(Exception):
    """The run does not count as a sample."""


@dataclass(frozen=True)
class Produced:
    records_s: float
    p99_ms: float


@dataclass(frozen=True)
class Second:
    """One of PerfTest's reports while it runs."""

    received_s: float
    confirm_p99_ms: float


@dataclass(frozen=True)
class Delivered:
    received_s: float
    confirm_p99_ms: float
    seconds: list[Second]


def producer(text: str, records: int) -> Produced:
    """Of kafka-producer-perf-test, which counts the acknowledged records."""
    check_no_error(text)
    sent, rate, p99 = find(r"^(\d+) records sent, ([\d.]+) records/sec .* (\d+) ms 99th,", text)
    check_count(int(sent), records)
    return Produced(float(rate), float(p99))


def consumer(text: str, records: int) -> float:
    """Records each second of kafka-consumer-perf-test, without the time to join the group."""
    check_no_error(text)
    [header], [values] = find(r"^(start\.time, .*)$", text), find(r"^(\d{4}-\d\d-\d\d .*, [\d.]+)$", text)
    columns = dict(zip(header.split(", "), values.split(", "), strict=True))
    check_count(int(columns["data.consumed.in.nMsg"]), records)
    return float(columns["fetch.nMsg.sec"])


def perf_test_seconds(text: str) -> list[Second]:
    """Of a run of PerfTest with confirms and a consumer, however it was stopped."""
    check_no_error(text)
    if any(float(rate) for rate in re.findall(r"nacked: ([\d.]+) msg/s", text)):
        raise Invalid("the broker nacked messages")
    reports = re.findall(rf", time .* received: ([\d.]+) msg/s, .* confirm latency: {P99}", text)
    return [Second(float(rate), int(p99) / 1000) for rate, p99 in reports]


def perf_test(text: str) -> Delivered:
    """Of a run with equal --pmessages and --cmessages. It must have ended because both counts were reached."""
    seconds = perf_test_seconds(text)
    [reasons] = find(r"^test stopped \((.*)\)$", text)
    if set(reasons.split(", ")) != {"Producer reached message limit", "Consumer reached message limit"}:
        raise Invalid(f"not every message was published and consumed: {reasons}")
    [rate], [p99] = find(r"receiving rate avg: ([\d.]+) msg/s", text), find(rf"confirm latency min\S+ {P99}", text)
    return Delivered(float(rate), int(p99) / 1000, seconds)


def find(pattern: str, text: str) -> tuple[str, ...]:
    found = re.search(pattern, text, re.MULTILINE)
    if not found:
        raise Invalid(f"the tool printed no result: {text[-1000:]!r}")
    return found.groups()


def check_no_error(text: str) -> None:
    if error := ERROR.search(text):
        raise Invalid(f"the tool reported an error: {error[0]}")


def check_count(found: int, expected: int) -> None:
    if found != expected:
        raise Invalid(f"the tool counted {found} of {expected} records")
