"""Turns panels/NAME.yaml into Grafana's JSON. README.md describes the fields."""

import itertools
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

Json = dict[str, Any]

HERE = Path(__file__).resolve().parent
CHART = HERE.parents[1] / "charts/millrace"
SCOPE = 'namespace="$namespace",cluster="$cluster"'
DATASOURCE = {"type": "prometheus", "uid": "${datasource}"}
GRID_WIDTH = 24
STAT_HEIGHT = 4
GRAPH_HEIGHT = 8
GRAPHS_PER_LINE = 3
# Every broker has this series, also in an empty cluster.
CLUSTER_VARIABLES = {"namespace": "millrace_controller_active", "cluster": 'millrace_controller_active{namespace="$namespace"}'}


def generated() -> dict[Path, str]:
    return {
        CHART / f"dashboards/{path.stem}.json": json.dumps(dashboard(path.stem, yaml.safe_load(path.read_text())), indent=2) + "\n"
        for path in sorted(HERE.glob("panels/*.yaml"))
    }


def dashboard(name: str, source: Json) -> Json:
    variables = (CLUSTER_VARIABLES if source.get("perCluster", True) else {}) | source.get("variables", {})
    return {
        "uid": f"millrace-{name}",
        "title": f"Millrace / {name.capitalize()}",
        "description": source["description"],
        "tags": ["millrace"],
        "schemaVersion": 39,
        "graphTooltip": 1,
        "refresh": "30s",
        "time": {"from": "now-1h", "to": "now"},
        "links": [{"type": "dashboards", "title": "Millrace", "tags": ["millrace"], "includeVars": True, "keepTime": True}],
        "templating": {"list": [
            {"name": "datasource", "label": "Data source", "type": "datasource", "query": "prometheus"},
            *(variable(label, series) for label, series in variables.items()),
        ]},
        "panels": [{"id": number, **panel} for number, panel in enumerate(laid_out(source["rows"]), 1)],
    }


def variable(label: str, series: str) -> Json:
    return {
        "name": label,
        "label": label.capitalize(),
        "type": "query",
        "datasource": DATASOURCE,
        "query": f"label_values({scoped(series)}, {label})",
        "refresh": 2,  # When the time range changes, so that a deleted object can still be chosen.
        "sort": 1,
    }


def scoped(expression: str) -> str:
    return expression.strip().replace("$scope", SCOPE)


def laid_out(rows: list[Json]) -> Iterator[Json]:
    """A row has one line of stats, and then its graphs. Each line fills the width."""
    top = 0
    for row in rows:
        yield {"type": "row", "title": row["title"], "collapsed": False, "panels": [],
               "gridPos": {"x": 0, "y": top, "w": GRID_WIDTH, "h": 1}}
        top += 1
        graphs = [graph(source) for source in row.get("graphs", [])]
        lines = [(STAT_HEIGHT, [stat(source) for source in row["stats"]])] if "stats" in row else []
        lines += [(GRAPH_HEIGHT, graphs[at:at + GRAPHS_PER_LINE]) for at in range(0, len(graphs), GRAPHS_PER_LINE)]
        for height, line in lines:
            edges = [GRID_WIDTH * at // len(line) for at in range(len(line) + 1)]
            for panel, (left, right) in zip(line, itertools.pairwise(edges), strict=True):
                yield {**panel, "gridPos": {"x": left, "y": top, "w": right - left, "h": height}}
            top += height


def stat(source: Json) -> Json:
    """An instant query: the last point of a range would show a broker's last value after the broker has gone."""
    colours = source.get("colours", {})
    steps = [{"value": value or None, "color": colour} for value, colour in colours.items()]
    defaults = {"color": {"mode": "thresholds"}, "thresholds": {"mode": "absolute", "steps": [{"value": None, "color": "text"}]}}
    if steps:
        # Without the mapping, a missing value would have the colour of 0.
        missing = {"type": "special", "options": {"match": "null", "result": {"text": "No data", "color": "text"}}}
        shown: Json = {**defaults, "thresholds": {"mode": "absolute", "steps": steps}, "mappings": [missing]}
    elif "zero" in source:
        shown = {**defaults, "mappings": [{"type": "value", "options": {"0": {"text": source["zero"]}}}]}
    else:
        shown = defaults
    return {
        **panel_of("stat", source, shown),
        "options": {"colorMode": "value", "graphMode": "none", "textMode": "value", "reduceOptions": {"calcs": ["lastNotNull"]}},
        "targets": targets({source["title"]: source["query"]}, instant=True),
    }


def graph(source: Json) -> Json:
    defaults: Json = {
        "color": {"mode": "palette-classic"},
        "min": 0,
        "custom": {"fillOpacity": 10, "showPoints": "never", "stacking": {"mode": "normal" if source.get("stacked") else "none"}},
    }
    if "opens" in source:
        defaults["links"] = [link(source["opens"])]
    return {
        **panel_of("timeseries", source, defaults),
        "options": {
            "legend": {"showLegend": True, "displayMode": "table", "placement": "bottom", "calcs": ["last", "max"]},
            "tooltip": {"mode": "multi", "sort": "desc"},
        },
        "targets": targets(source["queries"], instant=False),
    }


def panel_of(kind: str, source: Json, defaults: Json) -> Json:
    empty = {"noValue": source["empty"]} if "empty" in source else {}
    return {
        "type": kind,
        "title": source["title"],
        "description": source["description"],
        "datasource": DATASOURCE,
        "fieldConfig": {"defaults": {"unit": source.get("unit", "short"), **empty, **defaults}, "overrides": []},
    }


def targets(queries: dict[str, str], instant: bool) -> list[Json]:
    return [
        {"refId": chr(ord("A") + at), "datasource": DATASOURCE, "expr": scoped(expression), "legendFormat": legend,
         "instant": instant, "range": not instant}
        for at, (legend, expression) in enumerate(queries.items())
    ]


def link(name: str) -> Json:
    """From a series to the dashboard of its object."""
    labels = yaml.safe_load((HERE / f"panels/{name}.yaml").read_text())["variables"]
    parameters = [
        "${__url_time_range}",
        *(f"${{{shared}:queryparam}}" for shared in ("datasource", *CLUSTER_VARIABLES)),
        *(f"var-{label}=${{__field.labels.{label}:percentencode}}" for label in labels),
    ]
    return {"title": f"Open the {name}", "url": f"/d/millrace-{name}?{'&'.join(parameters)}"}
