"""Reads cases/*.yaml, and turns a case into a test of promtool. README.md describes the format."""

import dataclasses
import re
import string
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import catalogue
import yaml

Labels = dict[str, str]

SHORTHANDS = {
    "main": 'namespace="shop",cluster="main"',
    "jobs": 'namespace="shop",cluster="main",vhost="/",queue="jobs"',
    "billing": 'namespace="shop",cluster="main",group="billing",topic="orders"',
    "mail": 'namespace="shop",cluster="main",consumer="mail@1"',
    "unframed": 'namespace="shop",cluster="main",kind="topic",name="orders",reason="unframed",mode="enforce"',
    "orders": 'kind="Topic",namespace="shop",name="orders"',
    "cluster": 'kind="BrokerCluster",namespace="shop",name="main"',
}


@dataclasses.dataclass
class Series:
    metric: str
    labels: Labels
    values: str


@dataclasses.dataclass
class Case:
    alert: str
    name: str
    # Of the alert that fires, without its severity.
    labels: Labels
    series: list[Series]
    # The minutes in which the alert fires.
    firing: range

    @property
    def last_minute(self) -> int:
        return max(length(series.values) for series in self.series) - 1


def read(root: Path) -> list[Case]:
    operator = catalogue.operator_metrics(root)
    cases = []
    for file in sorted(root.glob("e2e/monitoring/alerts/cases/*.yaml")):
        # This loader keeps all scalars as text. Another would read `0x10` as sixteen.
        for alert, entries in yaml.load(file.read_text(), yaml.BaseLoader).items():
            labels = parsed_labels(entries.pop("labels"))
            for name, entry in entries.items():
                first, last = map(int, entry.pop("firing", (0, -1)))
                series = [part for selector, values in entry.items() for part in handed_over(selector, values, name, operator)]
                cases.append(Case(alert, name, labels, series, range(first, last + 1)))
    return cases


def parsed_labels(text: str) -> Labels:
    return dict(re.findall(r'(\w+)="([^"]*)"', string.Template(text).substitute(SHORTHANDS)))


def handed_over(selector: str, values: str, case: str, operator: set[str]) -> Iterator[Series]:
    """One series, or two where the values have a `|`."""
    metric = selector.partition("{")[0]
    owner = "operator" if metric in operator else "main"
    labels = {"pod": f"{owner}-0", "instance": "a", **parsed_labels(selector)}
    before, bar, after = values.partition(" | ")
    yield Series(metric, labels, f"{before} stale" if bar else before)
    if bar:
        successor, gap = ({}, 2) if case.startswith("pod replaced") else ({"pod": f"{owner}-1"}, 1)
        yield Series(metric, {**labels, "instance": "b", **successor}, f"_x{length(before) + gap} {after}")


def length(values: str) -> int:
    """In promtool's notation `1x3` is four samples, and `_x3` is three."""
    parts = (word.partition("x") for word in values.split())
    return sum(int(times) + (value != "_") if times else 1 for value, _, times in parts)


def promtool_test(case: Case, severity: str) -> dict[str, Any]:
    """With the count of all firing samples, the first and the last minute leave no room for a gap or for another alert."""
    firing = f'ALERTS{{alertname="{case.alert}",alertstate="firing"}}'
    labels = {**case.labels, "alertname": case.alert, "alertstate": "firing", "severity": severity}
    total = {
        "expr": f"sum(count_over_time({firing}[{case.last_minute + 1}m])) or vector(0)",
        "eval_time": f"{case.last_minute}m",
        "exp_samples": [{"labels": "{}", "value": len(case.firing)}],
    }
    edges = [
        {"expr": firing, "eval_time": f"{minute}m", "exp_samples": [{"labels": written("ALERTS", labels), "value": 1}]}
        for minute in ((case.firing[0], case.firing[-1]) if case.firing else ())
    ]
    return {
        "name": f"{case.alert}: {case.name}",
        "interval": "1m",
        "input_series": [{"series": written(series.metric, series.labels), "values": series.values} for series in case.series],
        "promql_expr_test": [total, *edges],
    }


def written(metric: str, labels: Labels) -> str:
    return metric + "{" + ",".join(f'{name}="{value}"' for name, value in labels.items()) + "}"
