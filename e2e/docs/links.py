"""Checks that need no cluster: links, anchors, code paths, the README's size, the indexes, and pages that the sources name."""

import re
import subprocess
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from urllib.parse import unquote

import code_paths
from contents import INDEX, RUNBOOKS, entries, index_of
from pages import ROOT, Page, indented_code, manual, name_of, read

README_BYTES_LIMIT = 8000
# Pages outside the manual whose links are checked, if they exist.
OTHER_PAGES = ["ARCHITECTURE.md", ".github/SECURITY.md", "e2e/README.md", "e2e/faults/README.md", "e2e/scenarios/README.md", "e2e/simulator/README.md", "e2e/suites/README.md"]
LINK = re.compile(r"\]\(<?([^)\s>]+)[^)]*\)|^\[[^\]]+\]:\s+(\S+)")
# Not `other/docs/page.md`, which is a path in another project.
NAMED_PAGE = r"(?<![\w/.-])docs/[\w/-]+\.md(#[\w-]+)?"


def problems() -> Iterator[str]:
    for path in [*manual(), *(ROOT / name for name in OTHER_PAGES if (ROOT / name).exists())]:
        page = read(path)
        for number, target in links_of(page):
            if problem := check_target(path.parent, target, path):
                yield f"{page.name}:{number}: {problem}"
        yield from code_paths.problems(page)
    for path in manual():
        for number in indented_code(read(path)):
            yield f"{name_of(path)}:{number}: indented code is not tested; use a fence"
    yield from check_readme()
    yield from check_indexes()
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
    if (size := (ROOT / "README.md").stat().st_size) >= README_BYTES_LIMIT:
        yield f"README.md: {size} bytes; keep it under {README_BYTES_LIMIT}"


def check_indexes() -> Iterator[str]:
    listed = Counter((index, entry.path) for index in (INDEX, RUNBOOKS) for entry in entries(index))
    for path in manual():
        if path.is_relative_to(INDEX.parent) and path != INDEX and (index_of(path), path) not in listed:
            yield f"{name_of(index_of(path))}: no line `- [Title](page.md): purpose` lists {name_of(path)}"
    for (index, path), count in listed.items():
        if count > 1 or index != index_of(path):
            yield f"{name_of(index)}: list {name_of(path)} only once, in {name_of(index_of(path))}"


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
