"""The fields of the custom resources and the values of the chart, from their schemas."""

import json
from collections.abc import Iterator
from typing import Any, NamedTuple

import yaml
from checkout import ROOT
from markup import blocks, bounds, code, table
from wording import Wording

Schema = dict[str, Any]
CONDITIONS = "status.conditions[]."
# Kubernetes documents the fields below these.
KUBERNETES_TYPES = {f"spec.template.pod.{name}" for name in (
    "affinity", "securityContext", "containerSecurityContext", "env", "topologySpreadConstraints", "sidecars[].env", "sidecars[].ports",
    "volumes[].secret", "volumes[].configMap", "volumes[].emptyDir", "volumes[].csi")}
SIZES = {"Length": "characters", "Items": "items", "Properties": "keys"}


class Field(NamedTuple):
    path: str
    schema: Schema
    required: bool


def sections(wording: Wording) -> dict[str, str]:
    definitions = [yaml.safe_load(file.read_text(encoding="utf-8"))["spec"] for file in sorted(ROOT.glob("crds/yaml/*.yaml"))]
    # The other version has the same fields.
    served = [(spec, spec["versions"][0]) for spec in definitions]
    kinds, pages = [], []
    conditions: dict[str, Field] = {}
    for spec, version in served:
        names, root = spec["names"], version["schema"]["openAPIV3Schema"]
        kind = names["kind"]
        kinds.append([f"[`{kind}`](#{kind.lower()})", code(f"{spec['group']}/{version['name']}"),
                      code(names["plural"], *names.get("shortNames", [])), wording.describe(kind, root.get("description", ""))])
        pages.append(resource(wording, kind, root))
        conditions |= {field.path: field for field in fields(root) if field.path.startswith(CONDITIONS)}
    return {
        "kinds": table(["Kind", "API version", "Names for kubectl", "Description"], kinds),
        "resources": blocks(*pages),
        "conditions": status_table(wording, "", list(conditions.values())),
        "chart": chart(wording),
    }


def fields(schema: Schema, prefix: str = "") -> Iterator[Field]:
    for name, inner in schema.get("properties", {}).items():
        yield Field(prefix + name, inner, name in schema.get("required", []))
        if prefix + name in KUBERNETES_TYPES:
            continue
        yield from fields(inner, f"{prefix}{name}.")
        for key, step in (("items", "[]."), ("additionalProperties", ".*.")):
            if isinstance(inner.get(key), dict):
                yield from fields(inner[key], prefix + name + step)


def resource(wording: Wording, kind: str, root: Schema) -> str:
    every = list(fields(root))
    spec = [[code(field.path), type_of(field.schema), "yes" if field.required else "", default(field.schema, field.schema.get("default")),
             allowed(wording, field.schema), describe(wording, kind, field)] for field in every if field.path.startswith("spec.")]
    status = [field for field in every if field.path.startswith("status.") and not field.path.startswith(CONDITIONS)]
    rules = [[code(field.path) if field.path else "", rule["message"]] for field in [Field("", root, True), *every]
             for rule in field.schema.get("x-kubernetes-validations", []) if not field.path.startswith("status")]
    return blocks(f"## {kind}", table(["Field", "Type", "Required", "Default", "Allowed", "Description"], spec),
                  f"### Rules of {kind}", table(["Field", "Message when the rule is broken"], rules),
                  f"### Status of {kind}", status_table(wording, kind, status))


def status_table(wording: Wording, kind: str, status: list[Field]) -> str:
    return table(["Field", "Type", "Values", "Description"],
                 ([code(field.path), type_of(field.schema), choices(field.schema), describe(wording, kind, field)] for field in status))


def describe(wording: Wording, kind: str, field: Field) -> str:
    """An entry without a kind serves every kind that has the field."""
    name = field.path if wording.entry("descriptions", field.path) else f"{kind} {field.path}".strip()
    return wording.describe(name, field.schema.get("description", ""))


def chart(wording: Wording) -> str:
    """Every value has a default, so none is required of the user."""
    folder = ROOT / "charts/millrace"
    values = yaml.safe_load((folder / "values.yaml").read_text(encoding="utf-8"))
    rows = []
    for field in fields(json.loads((folder / "values.schema.json").read_text(encoding="utf-8"))):
        if "properties" not in field.schema:
            value = values
            for name in field.path.split("."):
                value = value.get(name) if isinstance(value, dict) else None
            rows.append([code(field.path), type_of(field.schema), default(field.schema, value), allowed(wording, field.schema),
                         describe(wording, "chart", field)])
    return table(["Value", "Type", "Default", "Allowed", "Description"], rows)


def type_of(schema: Schema) -> str:
    if schema.get("x-kubernetes-int-or-string"):
        return "integer or string"
    if schema.get("x-kubernetes-preserve-unknown-fields"):
        return "any"
    if schema.get("type") == "array":
        return f"list of {type_of(schema['items'])}"
    if isinstance(schema.get("additionalProperties"), dict):
        return f"map of {type_of(schema['additionalProperties'])}"
    name = schema.get("type", "string" if "enum" in schema else "any")
    return name if isinstance(name, str) else " or ".join(name)


def default(schema: Schema, value: Any) -> str:
    """The default of an object with fields is shown at those fields."""
    if value is None or any("default" in inner for inner in schema.get("properties", {}).values()):
        return ""
    return code(value if isinstance(value, str) and value else json.dumps(value))


def choices(schema: Schema) -> str:
    return code(*(value for value in schema.get("enum", []) if value is not None))


def allowed(wording: Wording, schema: Schema) -> str:
    limits = [choices(schema), bounds(schema.get("minimum"), schema.get("maximum"))]
    if pattern := schema.get("pattern"):
        return str(wording.entry("patterns", pattern) or code(pattern))
    for suffix, unit in SIZES.items():
        if size := bounds(schema.get(f"min{suffix}"), schema.get(f"max{suffix}")):
            limits.append("not empty" if size == "at least 1" else f"{size} {unit}")
    return "; ".join(filter(None, limits))
