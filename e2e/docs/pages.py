"""Reads a Markdown page into its fenced blocks, with their test markers, and its prose."""

import re
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FENCE = re.compile(r"( *)(`{3,}|~{3,})\s*([^\s`]*)[^`]*")
MARKER = re.compile(r"\s*<!--\s*test:\s*(\S+)\s*(.*?)\s*-->\s*")
LIST_ITEM = re.compile(r"\s*([-*+]|\d+\.) ")
# Each marker, and whether it takes an argument.
MARKERS = {
    "skip": True,
    "file": True,
    "server": True,
    "output": False,
    "poll": False,
    "fails": False,
    "kubernetes": False,
}


class Failure(Exception):
    """A page is wrong. The message starts with the file and the line."""


@dataclass
class Block:
    place: str
    language: str
    marker: str
    argument: str
    text: str = ""
    output: str | None = None


@dataclass
class Page:
    path: Path
    blocks: list[Block] = field(default_factory=list)
    # The lines outside fences, by line number.
    prose: dict[int, str] = field(default_factory=dict)

    @property
    def name(self) -> str:
        return name_of(self.path)


def name_of(path: Path) -> str:
    return str(path.relative_to(ROOT) if path.is_relative_to(ROOT) else path)


def manual() -> list[Path]:
    """README.md comes first: its quick start installs what the other pages' Kubernetes examples use."""
    return [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]


def read(path: Path) -> Page:
    page = Page(path)
    lines = enumerate(path.read_text(encoding="utf-8").splitlines(), 1)
    marker = argument = ""
    for number, line in lines:
        place = f"{page.name}:{number}"
        if fence := FENCE.fullmatch(line):
            indent, delimiter, language = fence.groups()
            block = Block(place, language, marker, argument)
            for _, inner in lines:
                if inner.strip() == delimiter:
                    break
                block.text += inner.removeprefix(indent) + "\n"
            else:
                raise Failure(f"{place}: the fence is not closed")
            add(page, block)
            marker = argument = ""
        elif marker:
            raise Failure(f"{place}: a marker must stand on the line before a fence")
        elif found := MARKER.fullmatch(line):
            marker, argument = found.groups()
            if MARKERS.get(marker) != bool(argument):
                raise Failure(f"{place}: unknown marker, or wrong argument; see e2e/docs/README.md")
        else:
            page.prose[number] = line
    if marker:
        raise Failure(f"{page.name}: the last marker has no fence")
    return page


def add(page: Page, block: Block) -> None:
    if block.marker != "output":
        page.blocks.append(block)
        return
    command = page.blocks[-1] if page.blocks else None
    if command is None or command.output is not None or command.marker in ("skip", "file", "server"):
        raise Failure(f"{block.place}: an output must follow a block that runs to its end")
    command.output = block.text


def indented_code(page: Page) -> list[int]:
    """The first lines of code blocks without a fence, which the test would not see."""
    found = []
    in_list = False
    for number, line in page.prose.items():
        after_blank = page.prose.get(number - 1) == ""
        if line.startswith("    "):
            if after_blank and not in_list:
                found.append(number)
        elif LIST_ITEM.match(line):
            in_list = True
        elif after_blank and line and not line.startswith(" "):
            in_list = False
    return found
