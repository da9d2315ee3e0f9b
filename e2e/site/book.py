"""book.py FOLDER: writes the sources of the site into FOLDER, with the SUMMARY.md that mdBook needs.

A link that leaves docs/ gets a target inside the site. A Markdown page becomes a page under `repository/`. Any other file
or folder becomes a plain HTML page under `source/`, which is in neither the navigation nor the search."""

import html
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from itertools import groupby
from pathlib import Path
from urllib.parse import quote, unquote

from contents import INDEX, RUNBOOKS, entries
from pages import ROOT, Failure, name_of, read

DOCS = INDEX.parent
CODE_OR_LINK = re.compile(r"`[^`]*`|(?P<start>\]\(<?|^\[[^\]]+\]:\s+)(?P<target>[^)\s>]+)")
IMAGES = {".gif", ".jpg", ".png", ".svg"}
SOURCE_PAGE = """<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>{name} - Millrace</title>
<body style="font-family: sans-serif; margin: 2em">
<p><a href="{home}">The Millrace manual</a></p>
<h1>{name}</h1>
<pre>{content}</pre>
"""


def place_of(path: Path) -> Path:
    """Where a file or folder of the checkout is in the book."""
    if path.suffix != ".md" and path.suffix not in IMAGES:
        return Path("source", f"{path.relative_to(ROOT)}.html")
    place = path.relative_to(DOCS) if path.is_relative_to(DOCS) else "repository" / path.relative_to(ROOT)
    return place.with_name("index.md") if place.name == "README.md" else place


def address(target: Path, page: Path) -> str:
    return quote(os.path.relpath(place_of(target), place_of(page).parent))


class Book:
    def __init__(self) -> None:
        listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True)
        self.files = {ROOT / name for name in listed.split("\0") if (ROOT / name).is_file()}
        self.folders = {folder for file in self.files for folder in file.parents if folder.is_relative_to(ROOT)}
        # Grows while the pages are written.
        self.wanted = [INDEX, *(entry.path for index in (INDEX, RUNBOOKS) for entry in entries(index))]
        self.problems: list[str] = []

    def write(self, folder: Path) -> None:
        self.wanted += sorted(file for file in self.files - set(self.wanted) if file.is_relative_to(DOCS) and file.suffix == ".md")
        for path in self.wanted:
            file = folder / place_of(path)
            file.parent.mkdir(parents=True, exist_ok=True)
            if not path.exists():
                self.problems.append(f"an index lists {name_of(path)}, which does not exist")
            elif path.suffix in IMAGES:
                shutil.copyfile(path, file)
            else:
                file.write_text(self.page(path) if path.suffix == ".md" else self.source(path), encoding="utf-8")
        if self.problems:
            raise Failure("\n".join(self.problems))
        (folder / "SUMMARY.md").write_text("\n".join(self.summary()) + "\n", encoding="utf-8")

    def link(self, target: Path, page: Path) -> str:
        if target not in self.wanted:
            self.wanted.append(target)
        return address(target, page)

    def page(self, path: Path) -> str:
        """The Markdown of a page, with links that hold in the book."""

        def rewritten(match: re.Match[str]) -> str:
            file, mark, anchor = (match["target"] or "").partition("#")
            if not file or re.match(r"[a-z]+:", file):
                return match[0]
            target = (path.parent / unquote(file)).resolve()
            if target / "README.md" in self.files:
                target /= "README.md"
            if target not in self.files and target not in self.folders:
                self.problems.append(f"{name_of(path)}: {file}: no such file")
                return match[0]
            return match["start"] + self.link(target, path) + (mark + anchor if target.suffix == ".md" else "")

        page = read(path)
        self.problems += [f"{block.place}: the site cannot draw mermaid; use an image" for block in page.blocks if block.language == "mermaid"]
        lines = enumerate(path.read_text(encoding="utf-8").splitlines(), 1)
        return "".join((CODE_OR_LINK.sub(rewritten, line) if number in page.prose else line) + "\n" for number, line in lines)

    def source(self, path: Path) -> str:
        """A folder links to its own files only, so that one link does not copy a whole tree."""
        if path in self.folders:
            names = [f"{html.escape(inner.name)}/" for inner in sorted(self.folders) if inner.parent == path]
            names += [f'<a href="{self.built(file, path)}">{html.escape(file.name)}</a>' for file in sorted(self.files) if file.parent == path]
            content = "\n".join(names)
        else:
            content = html.escape(path.read_text(encoding="utf-8", errors="replace"))
        return SOURCE_PAGE.format(name=html.escape(name_of(path)), home=self.built(INDEX, path), content=content)

    def built(self, target: Path, page: Path) -> str:
        """A link for an HTML page, which mdBook copies unchanged."""
        return re.sub(r"\.md$", ".html", self.link(target, page))

    def summary(self) -> Iterator[str]:
        def line(title: str, path: Path) -> str:
            listed.add(path)
            return f"[{title}]({place_of(path)})"

        listed: set[Path] = set()
        yield line("Contents", INDEX)
        for part, pages in groupby(entries(INDEX), lambda entry: entry.part):
            yield f"\n# {part}\n"
            for page in pages:
                yield f"- {line(page.title, page.path)}"
                for subject, runbooks in groupby(entries(RUNBOOKS) if page.path == RUNBOOKS else [], lambda entry: entry.part):
                    yield f"  - [{subject}]()"
                    yield from (f"    - {line(runbook.title, runbook.path)}" for runbook in runbooks)
        others = sorted(path for path in self.wanted if path.suffix == ".md" and path not in listed)
        if unlisted := [name_of(path) for path in others if path.is_relative_to(DOCS)]:
            raise Failure(f"no index lists {', '.join(unlisted)}")
        yield "\n# In the repository\n"
        yield from (f"- {line(name_of(path), path)}" for path in others)


if __name__ == "__main__":
    try:
        Book().write(Path(sys.argv[1]))
    except Failure as failure:
        sys.exit(str(failure))
