"""Runs the queries of a dashboard as Grafana would, and compares the answers with an entry of expected.yaml."""

import json
import math
import re
from collections.abc import Iterable, Iterator
from typing import Any

import yaml
from servers import HERE, ask

Json = dict[str, Any]

SELECTOR = re.compile(r"(\w+)\{([^}]*)\}")
RATE = re.compile(r"rate\((\w+(?:\{[^}]*\})?)\[\$__rate_interval\]\)")
LEGEND_LABEL = re.compile(r"\{\{(\w+)\}\}")
# Longer than any run, so that a rate covers the whole workload.
RATE_INTERVAL = "1h"
# The dashboard that needs an operator, and so Kubernetes.
OPERATOR = "millrace-operator"


def installed(manifests: str) -> dict[str, Json]:
    """The dashboards of a rendered chart, by their UIDs."""
    maps = [manifest for manifest in yaml.safe_load_all(manifests) if manifest and manifest["kind"] == "ConfigMap"]
    return {board["uid"]: board for config in maps for board in map(json.loads, config["data"].values())}


def expectations() -> dict[str, Json]:
    return dict(yaml.safe_load((HERE / "expected.yaml").read_text()))


def count(dashboards: Iterable[Json]) -> int:
    return sum(len(panel["targets"]) for dashboard in dashboards for panel in panels(dashboard))


def absent(metrics: set[str]) -> Iterator[str]:
    """A histogram is found by its `_count`."""
    scraped = {name.removesuffix("_count") for name in ask("label/__name__/values", {})}
    yield from (f"Prometheus has no series of {metric}" for metric in sorted(metrics - scraped))


def static_problems(dashboard: Json, expected: Json) -> Iterator[str]:
    """The test has only one cluster, so no answer would show that a selector reads the others too."""
    titles = [panel["title"] for panel in panels(dashboard)]
    for title in {*expected["panels"], *titles}:
        if titles.count(title) != 1:
            yield f"{dashboard['uid']}: {titles.count(title)} panels have the title {title}"
    if dashboard["uid"] == OPERATOR:
        return
    for panel in panels(dashboard):
        for target in panel["targets"]:
            selectors = SELECTOR.findall(target["expr"])
            unscoped = [name for name, labels in selectors if 'namespace="$namespace"' not in labels or '="$cluster"' not in labels]
            for name in unscoped + re.findall(r"millrace_\w+", SELECTOR.sub("", target["expr"])):
                yield f"{dashboard['uid']}, {panel['title']}: {name} is not limited to the chosen cluster"


def problems(dashboard: Json, expected: Json) -> Iterator[str]:
    chosen = {"namespace": "shop", "cluster": "main", **expected.get("chosen", {})}
    offers = {"namespace": ["shop"], "cluster": ["main"], **expected.get("offers", {})}
    for variable in dashboard["templating"]["list"]:
        if variable["type"] == "query":
            series, label = variable["query"].removeprefix("label_values(").removesuffix(")").rsplit(", ", 1)
            offered = ask(f"label/{label}/values", {"match[]": filled(series, chosen)})
            if offered != offers[variable["name"]]:
                yield f"{dashboard['uid']}: the variable {variable['name']} offers {offered}"
    for panel in panels(dashboard):
        wanted = expected["panels"].get(panel["title"], {})
        for problem in panel_problems(panel, chosen | wanted.get("chosen", {}), wanted):
            yield f"{dashboard['uid']}, {panel['title']}: {problem}"


def panels(dashboard: Json) -> list[Json]:
    return [panel for panel in dashboard["panels"] if panel["type"] != "row"]


def panel_problems(panel: Json, chosen: dict[str, str], wanted: Json) -> Iterator[str]:
    shown: dict[str, float] = {}
    totals: dict[str, float] = {}
    for target in panel["targets"]:
        expression, legend = target["expr"], target["legendFormat"]
        if wanted.get("absent"):
            yield from (f"{expression} has data" for _ in answer(filled(expression, chosen), legend))
            continue
        # `or` would hide a misspelt metric. Not every alert can fire here.
        for selector in SELECTOR.finditer(expression):
            if selector[1] != "ALERTS" and not ask("query", {"query": filled(selector[0], chosen)})["result"]:
                yield f"no series matches {selector[0]}"
        series = answer(filled(expression, chosen), legend)
        names = [name for name, _ in series]
        if all(math.isnan(value) for _, value in series):
            yield f"no data for {expression}"
        elif len(set(names)) < len(names) or any(LEGEND_LABEL.search(name) for name in names):
            yield f"the legend does not name each series: {names}"
        shown.update(series)
        # A rate depends on the timing. The same query on the counters themselves has an exact answer.
        totals.update(answer(filled(RATE.sub(r"\1", expression), chosen), legend) if RATE.search(expression) else series)
    values = {panel["title"]: wanted["value"]} if "value" in wanted else wanted.get("values", {})
    for name, value in values.items():
        if not is_within(totals.get(name, math.nan), value):
            yield f"{name} should be {value}: {totals}"
        elif totals[name] > 0 and not shown.get(name, 0) > 0:
            yield f"{name} has no rate: {shown}"
    if "sum" in wanted and not is_within(sum(totals.values()), wanted["sum"]):
        yield f"the sum should be {wanted['sum']}: {totals}"


def is_within(value: float, wanted: float | list[float]) -> bool:
    return wanted[0] <= value <= wanted[1] if isinstance(wanted, list) else value == wanted


def filled(expression: str, chosen: dict[str, str]) -> str:
    variables = {**chosen, "__rate_interval": RATE_INTERVAL}
    return re.sub(r"\$(\w+)", lambda found: variables[found[1]], expression)


def answer(expression: str, legend: str) -> list[tuple[str, float]]:
    """Each series under its legend. A label that a series lacks stays in braces."""

    def named(labels: dict[str, str]) -> str:
        return LEGEND_LABEL.sub(lambda found: labels.get(found[1], found[0]), legend)

    return [(named(series["metric"]), float(series["value"][1])) for series in ask("query", {"query": expression})["result"]]
