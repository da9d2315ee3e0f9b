"""The messages and the definitions files of the tests of shovels and federation."""

import json
import string
from pathlib import Path
from typing import Any


def numbered(count: int, start: int = 0) -> list[bytes]:
    return [b"%d" % number for number in range(start, start + count)]


def definitions(name: str, **values: str) -> Any:
    """A file of the folder `definitions`, with `values` for its placeholders."""
    text = (Path(__file__).parent / "definitions" / f"{name}.json").read_text()
    return json.loads(string.Template(text).safe_substitute(values))
