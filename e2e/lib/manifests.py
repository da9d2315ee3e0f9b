"""Manifests for local mode."""

from typing import Any


def resource(kind: str, name: str, **spec: Any) -> dict[str, Any]:
    return {"apiVersion": "millrace.dev/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}
