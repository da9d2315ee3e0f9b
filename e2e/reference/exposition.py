"""Reads a page of metrics in the text format of Prometheus or OpenMetrics."""

import dataclasses
import re
import urllib.request

from local_broker import DEADLINE_S


@dataclasses.dataclass
class Metric:
    type: str
    help: str = ""
    labels: set[str] = dataclasses.field(default_factory=set)
    has_samples: bool = False


def scrape(port: int, path: str) -> dict[str, Metric]:
    """The metrics by the names that a query uses."""
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with without_proxy.open(f"http://127.0.0.1:{port}{path}", timeout=DEADLINE_S) as answer:
        text = answer.read().decode()
    # OpenMetrics declares a counter without the `_total` of its samples.
    counter_suffix = "_total" if text.endswith("# EOF\n") else ""
    helps = dict(re.findall(r"^# HELP (\S+) (.*)", text, re.MULTILINE))
    metrics = {}
    for declaration in re.split(r"^# TYPE ", text, flags=re.MULTILINE)[1:]:
        head, *lines = declaration.splitlines()
        name, kind = head.split()
        samples = [line for line in lines if not line.startswith("#")]
        labels = {label for sample in samples for label in re.findall(r'[{,](\w+)="', sample)} - {"le"}
        metrics[name + (counter_suffix if kind == "counter" else "")] = Metric(kind, helps.get(name, ""), labels, bool(samples))
    return metrics
