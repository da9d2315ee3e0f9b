"""What a source tree offers: resource fields, chart values, alerts, and the names of the operator's metrics."""

import pathlib
import re
from collections.abc import Iterator
from typing import Any

import yaml


def offered(tree: pathlib.Path, recorded: set[str]) -> set[str]:
    items = {*resources(tree), *chart_values(tree), *alerts(tree), *operator_metrics(tree)}
    # A field that no longer lists its values takes each of them.
    restricted = {item.rpartition("=")[0] for item in items}
    for item in recorded:
        field = item.rpartition("=")[0]
        if field in items and field not in restricted:
            items.add(item)
    return items


def fields(schema: dict[str, Any], path: str) -> Iterator[str]:
    """The path of each field of a JSON schema, and `PATH=VALUE` for each value that a field lists."""
    yield from (f"{path}={value}" for value in schema.get("enum", []) if value is not None)
    for name, inner in schema.get("properties", {}).items():
        yield f"{path}.{name}"
        yield from fields(inner, f"{path}.{name}")
    for key, step in (("items", "[]"), ("additionalProperties", ".*")):
        if isinstance(schema.get(key), dict):
            yield from fields(schema[key], path + step)


def resources(tree: pathlib.Path) -> Iterator[str]:
    for file in (tree / "crds/yaml").glob("*.yaml"):
        spec = yaml.safe_load(file.read_text())["spec"]
        names = spec["names"]
        for name in (names["plural"], names["singular"], *names.get("shortNames", []), *names.get("categories", [])):
            yield f"resource-name {names['kind']} {name}"
        for version in spec["versions"]:
            if version["served"]:
                kind = f"{spec['group']}/{version['name']}/{names['kind']}"
                yield from fields(version["schema"]["openAPIV3Schema"], f"resource-field {kind} ")
                yield from (f"subresource {kind} {name}" for name in version.get("subresources", {}))


def chart_values(tree: pathlib.Path) -> Iterator[str]:
    """The chart refuses every value that its schema lacks."""
    return fields(yaml.safe_load((tree / "charts/millrace/values.schema.json").read_text()), "chart-value ")


def alerts(tree: pathlib.Path) -> Iterator[str]:
    for file in (tree / "charts/millrace/rules").glob("*.yaml"):
        for group in yaml.safe_load(file.read_text())["groups"]:
            yield from (f"alert {rule['alert']}" for rule in group["rules"] if "alert" in rule)


def operator_metrics(tree: pathlib.Path) -> Iterator[str]:
    """Read from the source, because the operator exports most of them only once it has reconciled a resource."""
    for file in (tree / "operator/src").rglob("*.rs"):
        if "tests" not in file.relative_to(tree).with_suffix("").parts:
            yield from (f"operator-metric {name}" for name in re.findall(r'"(millrace_[a-z_]+)"', file.read_text()))
