"""Checks that need no cluster: links, anchors, the README's size and table, and pages that the sources name."""

import re
import subprocess
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from urllib.parse import unquote

from pages import ROOT, Page, indented_code, manual, name_of, read

README_BYTES_MAX = 8192
LINK = re.compile(r"\]\(<?([^)\s>]+)[^)]*\)|^\[[^\]]+\]:\s+(\S+)")
# Not `other/docs/page.md`, which is a path in another project.
NAMED_PAGE = r"(?<![\w/.-])docs/[\w/-]+\.md(#[\w-]+)?"


def problems() -> Iterator[str]:
    for path in [*manual(), ROOT / "ARCHITECTURE.md"]:
        page = read(path)
        for number, target in links_of(page):
            if problem := check_target(path.parent, target, path):
                yield f"{page.name}:{number}: {problem}"
    for path in manual():
        for number in indented_code(read(path)):
            yield f"{name_of(path)}:{number}: indented code is not tested; use a fence"
    yield from check_readme()
    yield from check_sources()


def links_of(page: Page) -> Iterator[tuple[int, str]]:
    for number, line in page.prose.items():
        for inline, reference in LINK.findall(re.sub(r"`[^`]*`", "", line)):
            target = inline or reference
            if not re.match(r"[a-z]+:", target):
                yield number, unquote(target)


def check_target(folder: Path, target: str, own: Path) -> str | None:
    file, _, anchor = target.partition("#")
    path = (folder / file).resolve() if file else own
    if not path.exists():
        return f"{target}: no such file"
    if anchor and path.suffix == ".md" and anchor not in anchors_of(path):
        return f"{target}: no such heading"
    return None


@cache
def anchors_of(path: Path) -> set[str]:
    """The anchors that GitHub gives the headings of a page."""
    anchors: set[str] = set()
    for line in read(path).prose.values():
        if heading := re.fullmatch(r"#{1,6} +(.*?)\s*", line):
            title = re.sub(r"\]\([^)]*\)", "", heading[1]).lower()
            anchor = slug = re.sub(r"[^\w\- ]", "", title).replace(" ", "-")
            repeats = 0
            while anchor in anchors:
                repeats += 1
                anchor = f"{slug}-{repeats}"
            anchors.add(anchor)
    return anchors


def check_readme() -> Iterator[str]:
    readme, *others = manual()
    if (size := readme.stat().st_size) > README_BYTES_MAX:
        yield f"README.md: {size} bytes, more than {README_BYTES_MAX}"
    page = read(readme)
    listed = {ROOT / target for number, target in links_of(page) if page.prose[number].startswith("|")}
    for path in others:
        if path not in listed and path.parent.name != "runbooks":
            yield f"README.md: the table of pages lacks {name_of(path)}"


def check_sources() -> Iterator[str]:
    command = ["git", "grep", "--untracked", "-IFn", "docs/", "--", ".", ":!*.md", ":!e2e/docs/links.py"]
    found = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, errors="replace", check=False)
    if found.returncode > 1:
        yield "git grep failed, so the pages that the sources name are not checked"
    for line in found.stdout.splitlines():
        file, number, text = line.split(":", 2)
        for named in re.finditer(NAMED_PAGE, text):
            if problem := check_target(ROOT, named[0], ROOT):
                yield f"{file}:{number}: {problem}"
