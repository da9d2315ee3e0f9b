"""What a source tree offers: resource fields, chart values, alerts, and the names of environment variables and of the operator's metrics."""

import functools
import pathlib
import re
from collections.abc import Iterator
from typing import Any

import yaml


def offered(tree: pathlib.Path, recorded: set[str]) -> set[str]:
    items = {*resources(tree), *chart_values(tree), *alerts(tree), *operator_metrics(tree), *variables(tree)}
    # A field that no longer lists its values takes each of them.
    restricted = {item.rpartition("=")[0] for item in items}
    for item in recorded:
        field = item.rpartition("=")[0]
        if field in items and field not in restricted:
            items.add(item)
    return items


@functools.cache
def parsed(text: str) -> Any:
    """The definitions are large, and several tests read them."""
    return yaml.load(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))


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
        spec = parsed(file.read_text())["spec"]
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
    return fields(parsed((tree / "charts/millrace/values.schema.json").read_text()), "chart-value ")


def alerts(tree: pathlib.Path) -> Iterator[str]:
    for file in (tree / "charts/millrace/rules").glob("*.yaml"):
        for group in parsed(file.read_text())["groups"]:
            yield from (f"alert {rule['alert']}" for rule in group["rules"] if "alert" in rule)


def operator_metrics(tree: pathlib.Path) -> Iterator[str]:
    """Read from the source, because the operator exports most of them only once it has reconciled a resource."""
    for text in sources(tree / "operator/src"):
        yield from (f"operator-metric {name}" for name in re.findall(r'"(millrace_[a-z_]+)"', text))


def variables(tree: pathlib.Path) -> Iterator[str]:
    """Read from the source, because no help text names those that the operator sets for a broker."""
    for text in sources(tree / "operator"):
        yield from (f"environment-variable {name}" for name in re.findall(r'"(MILLRACE_[A-Z_]+)"', text))


def sources(folder: pathlib.Path) -> Iterator[str]:
    """The text of each Rust file that is no test."""
    return (file.read_text() for file in folder.rglob("*.rs") if "tests" not in file.relative_to(folder).with_suffix("").parts)
