"""Reads the two indexes of the manual. The link check and the site's navigation use them."""

import re
from pathlib import Path
from typing import NamedTuple

from pages import ROOT, read

INDEX = ROOT / "docs/README.md"
RUNBOOKS = ROOT / "docs/runbooks/README.md"
ENTRY = re.compile(r"- \[(.+?)]\(([^)#]+\.md)\): \S")


class Entry(NamedTuple):
    # The `##` heading above the entry.
    part: str
    title: str
    path: Path


def entries(index: Path) -> list[Entry]:
    """The lines `- [Title](page.md): purpose`, in order."""
    found, part = [], ""
    for line in read(index).prose.values():
        if line.startswith("## "):
            part = line.removeprefix("## ")
        elif entry := ENTRY.match(line):
            found.append(Entry(part, entry[1], (index.parent / entry[2]).resolve()))
    return found


def index_of(page: Path) -> Path:
    """The index that has to list a page of docs/."""
    return RUNBOOKS if page.parent == RUNBOOKS.parent and page != RUNBOOKS else INDEX
