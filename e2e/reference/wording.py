"""The descriptions of one page: the product's own texts, completed and corrected by text/PAGE.yaml.

`descriptions` gives a text by name and takes precedence. `rewordings` replaces a text of the product wherever it occurs.
A name without any description is a problem. So is an entry of the file that the page does not use."""

import pathlib
from typing import Any

import yaml
from checkout import ROOT

TEXT = pathlib.Path(__file__).resolve().with_name("text")


class Wording:
    def __init__(self, page: str) -> None:
        self.file = TEXT / f"{page}.yaml"
        self.sections: dict[str, dict[str, Any]] = yaml.safe_load(self.file.read_text(encoding="utf-8"))
        self.unused = {(section, name) for section, entries in self.sections.items() for name in entries}
        self.complaints: set[str] = set()

    def entry(self, section: str, name: str) -> Any:
        self.unused.discard((section, name))
        return self.sections.get(section, {}).get(name)

    def describe(self, name: str, own: str = "") -> str:
        """`own` is the product's text for `name`."""
        own = " ".join(own.split())
        text: str = self.entry("descriptions", name) or self.entry("rewordings", own) or own
        if not text:
            self.complain(f"{name} has no description: add one")
        return text if text.endswith(".") else f"{text}."

    def complain(self, problem: str) -> None:
        self.complaints.add(problem)

    def problems(self) -> list[str]:
        unused = {f'"{name}" under {section} matches nothing in the product: remove it' for section, name in self.unused}
        return [f"{self.file.relative_to(ROOT)}: {problem}" for problem in sorted(self.complaints | unused)]
