"""The config catalogue that is compiled into the broker, and which of its keys have an effect."""

import csv
import re
from typing import NamedTuple

from checkout import ROOT, find, rust_sources, strings

FOLDER = "broker/api/src/config"


class Key(NamedTuple):
    name: str
    type: str
    default: str
    valid: str
    importance: str
    # Of a broker key: its update mode. Of another key: the broker key that it falls back to, or "-".
    origin: str
    internal: str


def rows(file: str) -> list[list[str]]:
    return list(csv.reader((ROOT / FOLDER / file).read_text(encoding="utf-8").splitlines(), delimiter="\t", quoting=csv.QUOTE_NONE))


def keys(scope: str) -> list[Key]:
    every = (Key(*row) for row in rows(f"{scope}.tsv")[1:])
    return sorted(key for key in every if key.internal != "yes")


def documentation() -> dict[str, str]:
    return {name: text for name, text in rows("docs.tsv")}


def constant(name: str) -> list[str]:
    return strings(find(rf"const {name}:[^=]*=(.*?)\];", FOLDER)[0])


def is_read(key: Key) -> bool:
    """Whether the code names this key of a topic or a group, and does not declare it ignored."""
    # The code derives the timeouts of a group from the broker keys, which have `group.` in front.
    names = f'"{key.name}"', f'"group.{key.name}"'
    named = any(name in code for path, code in rust_sources().items() if path.startswith("broker/") for name in names)
    return named and not key.name.startswith(tuple(constant("TOPIC_KEYS_IGNORED")))


def broker_keys_read() -> set[str]:
    """Without the defaults of topic keys. Mirrors `Definition::has_effect`."""
    return {*constant("BROKER_KEYS_READ"), *(key.name for key in keys("broker") if key.name.startswith("millrace."))}


def fallbacks(key: Key) -> list[str]:
    """The broker keys that give a topic or group key its default. The first one that is set applies."""
    arms = find(r"fn with_coarser_units(.*?)\n}", FOLDER)[0]
    coarser = re.search(rf'"{re.escape(key.origin)}" => vec!\[(.*?)]', arms, re.DOTALL)
    return [] if key.origin == "-" else [key.origin, *strings(coarser[1] if coarser else "")]
