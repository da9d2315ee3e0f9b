"""Checks a new surface against the release's reference pages and routers, so that the recorder cannot miss a part unnoticed."""

import pathlib
import re
from collections.abc import Iterator

import surface_served
import surface_tree


def missed(tree: pathlib.Path, items: set[str]) -> list[str]:
    """What the release documents or routes, and `items` lack. A release without reference pages is not checked."""
    reference = tree / "docs/reference"
    if not (reference / "metrics.md").exists():
        return []
    return sorted({*commands(reference, items), *configs(reference, items), *metrics(reference, items), *routes(tree, items)})


def commands(reference: pathlib.Path, items: set[str]) -> Iterator[str]:
    text = (reference / "command-line.md").read_text()
    for verb, section in re.findall(r"^#+ `?(millrace [a-z -]+)`?\n(.*?)(?=^#|\Z)", text, re.MULTILINE | re.DOTALL):
        flags = re.findall(r"--?\w[\w-]*", " ".join(re.findall(r"^\| `(-[^`<[]+)", section, re.MULTILINE)))
        if verb != "millrace amqpctl":
            yield from {f"verb {verb}", *(f"flag {verb} {flag}" for flag in flags)} - items


def configs(reference: pathlib.Path, items: set[str]) -> set[str]:
    keys = re.findall(r"^\| `([\w.]+)`", (reference / "configuration.md").read_text(), re.MULTILINE)
    # DescribeConfigs never lists `super.users`. The stored contents have a login that depends on it.
    return set(keys) - {"super.users"} - {item.split()[-1] for item in items if item.startswith("config ")}


def metrics(reference: pathlib.Path, items: set[str]) -> Iterator[str]:
    text = (reference / "metrics.md").read_text()
    exported = {item.split(maxsplit=3)[3].replace("_bucket", "") for item in items if item.startswith("metric ")}
    for name, labels in re.findall(r"^\| `((?:millrace|rabbitmq)_\w+)` \| \w+ \|([^|]*)", text, re.MULTILINE):
        if not {f"operator-metric {name}", f"operator-metric {name.removesuffix('_total')}"} & items:
            yield from {name, *(f"{name} {label}" for label in re.findall(r"\w+", labels))} - exported
    yield from {f"alert {name}" for name in re.findall(r"^\| `(Millrace\w+)`", text, re.MULTILINE)} - items


def routes(tree: pathlib.Path, items: set[str]) -> Iterator[str]:
    """A router of the management API does not know the prefix of its paths, so any path that ends alike counts."""
    served = {tuple(item.split()[1:3]) for item in items if item.startswith("route ")}
    for front, server in (("admin", "admin"), ("management", "management"), ("console", "management"), ("registry", "registry")):
        for text in surface_tree.sources(tree / "broker/front" / front / "src"):
            for path in re.findall(r'\.route\(\s*"([^"]+)"', text):
                if not any(of == server and whole.endswith(path) for of, whole in served):
                    yield f"route {server} {path}"
    yield from {item for item in surface_served.candidates(tree) if item.startswith("console ")} - items
