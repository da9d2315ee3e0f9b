"""What a cluster holds, as named JSON values, and how two such readings are compared."""

import json
import pathlib
import re
import zlib
from collections.abc import Iterator
from typing import Any

Contents = dict[str, Any]
BODY_SHOWN = 40
QUORUM_MESSAGE = r"\w+ (quorum[\w-]*|later|projection\S*|(early|late)-(filled|overridden|converted)) \d+"


def shown(value: Any) -> Any:
    """A key, body or header as JSON. A long one is its start, its length and its checksum."""
    if isinstance(value, dict):
        return {key: shown(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [shown(item) for item in value]
    if isinstance(value, bytes):
        text = value[:BODY_SHOWN].decode(errors="backslashreplace").rstrip(".")
        return text if len(value) <= BODY_SHOWN else f"{text} ({len(value)} bytes, crc {zlib.crc32(value):08x})"
    return value if value is None or isinstance(value, str | int | float) else repr(value)


def save(contents: Contents, path: pathlib.Path) -> None:
    path.write_text("".join(json.dumps([name, contents[name]], sort_keys=True) + "\n" for name in sorted(contents)))


def load(path: pathlib.Path) -> Contents:
    return dict(json.loads(line) for line in path.read_text().splitlines())


def differences(stored: Contents, found: Contents) -> list[str]:
    """A newer build may add fields to an object. It may not add, drop or change anything else."""
    wrong = [f"{name}: was not stored" for name in found.keys() - stored.keys()]
    return sorted(wrong + list(_differences("", stored, json.loads(json.dumps(found)))))


def _differences(place: str, stored: Any, found: Any) -> Iterator[str]:
    if isinstance(stored, dict) and isinstance(found, dict):
        for key, value in stored.items():
            inner = f"{place}.{key}" if place else key
            yield from _differences(inner, value, found[key]) if key in found else [f"{inner}: is gone"]
    elif isinstance(stored, list) and isinstance(found, list) and len(stored) == len(found):
        for index, (before, now) in enumerate(zip(stored, found, strict=True)):
            yield from _differences(f"{place}[{index}]", before, now)
    elif stored != found and not _is_resent(place, stored, found):
        yield f"{place}: stored {stored!r}, found {found!r}"


def _is_resent(place: str, stored: Any, found: Any) -> bool:
    """A quorum queue marks the first deliveries after a change of its leader as redelivered. It never removes the mark."""
    return (stored, found) == (False, True) and re.fullmatch(rf"{QUORUM_MESSAGE}\.redelivered", place) is not None


def clear_chance_marks(contents: Contents) -> None:
    """For a recording: removes that mark from each message that no consumer has had, since the next reading may lack it."""
    for name, message in contents.items():
        if re.fullmatch(QUORUM_MESSAGE, name) and not {"x-acquired-count", "x-delivery-count"} & message.get("headers", {}).keys():
            message["redelivered"] = False
