"""Reads the alerts of the chart, and the names of the metrics that the product exports."""

import dataclasses
import re
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[3]
METRIC = re.compile(r"\bmillrace_\w+")


@dataclasses.dataclass
class Alert:
    name: str
    file: Path
    expression: str
    labels: dict[str, str]
    annotations: dict[str, str]


def alerts(root: Path) -> list[Alert]:
    return [
        Alert(rule["alert"], file, rule["expr"], rule.get("labels", {}), rule.get("annotations", {}))
        for file in sorted(root.glob("charts/millrace/rules/*.yaml"))
        for group in yaml.safe_load(file.read_text())["groups"]
        for rule in group["rules"]
        if "alert" in rule
    ]


def broker_metrics(root: Path) -> set[str]:
    """e2e/reference/run fails unless a running broker exports exactly these."""
    described = yaml.safe_load((root / "e2e/reference/text/metrics.yaml").read_text())["descriptions"]
    return {name for name in described if METRIC.match(name)}


def operator_metrics(root: Path) -> set[str]:
    """e2e/reference/run fails unless the operator's code declares exactly these."""
    described = yaml.safe_load((root / "e2e/reference/text/metrics.yaml").read_text())["operator"]
    return {name + ("_total" if entry["type"] == "counter" else "") for name, entry in described.items()}
