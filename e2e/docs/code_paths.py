"""Checks the code that a page names: files such as `broker/raft/src/wal.rs`, and Rust paths such as `raft::wal`."""

import re
import subprocess
from collections.abc import Iterator
from fnmatch import filter as matching
from functools import cache
from pathlib import Path

from pages import ROOT, Page

FILE = re.compile(r"(?:broker|operator|crds|charts|docs|e2e|\.ci|\.github)/[\w./*-]*(?= |$)")
RUST_PATH = re.compile(r"[\w-]+(?:::\w+)+")
# A folder in capitals, as in `e2e/suites/NAME/run`, stands for any name.
PLACEHOLDER = re.compile(r"(?<=/)[A-Z]+(?=/|$)")
DECLARATION = r"\b(?:fn|struct|enum|trait|type|const|static|mod) {0}\b|\bpub(?:\([^)]*\))? use [^;]*\b{0}\s*[,;}}]"


def problems(page: Page) -> Iterator[str]:
    for number, line in page.prose.items():
        for code in re.findall(r"`([^`]+)`", line):
            if (file := FILE.match(code)) and not file_exists(file[0]):
                yield f"{page.name}:{number}: {file[0]}: no such file or folder"
            if (path := RUST_PATH.match(code)) and not rust_path_exists(path[0]):
                yield f"{page.name}:{number}: {path[0]}: no such module or item"


@cache
def files() -> list[str]:
    """The files of the checkout that git does not ignore, so that a build's output makes no path valid."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout.split("\0")
    return [name for name in names if (ROOT / name).is_file()]


def file_exists(name: str) -> bool:
    pattern = PLACEHOLDER.sub("*", name).rstrip("/")
    return bool(matching(files(), pattern) or matching(files(), f"{pattern}/*"))


@cache
def crates() -> dict[str, Path]:
    """The `src` folder of each crate, by the name of the crate's folder."""
    folders = [ROOT / name for name in files() if re.fullmatch(r"(broker|operator|crds)/(.+/)?Cargo\.toml", name)]
    return {path.parent.name.replace("-", "_"): path.parent / "src" for path in folders if path.parent.name != "fuzz"}


@cache
def sources(crate: Path) -> dict[Path, str]:
    return {path: path.read_text(encoding="utf-8") for path in crate.rglob("*.rs")}


def rust_path_exists(path: str) -> bool:
    """A path starts with a crate, a dependency, a type, or a module of any crate."""
    first, *rest = path.replace("-", "_").split("::")
    if crate := crates().get(first):
        return resolves(crate, crate, rest)
    if first == "std" or f'name = "{first}"' in (ROOT / "Cargo.lock").read_text().replace("-", "_"):
        return True
    if first[0].isupper():
        return any(mentions(crate, [first, *rest]) for crate in crates().values())
    modules = ((crate, file.with_suffix("")) for crate in crates().values() for file in sources(crate) if file.stem == first)
    return any(resolves(crate, module, rest) for crate, module in modules)


def resolves(crate: Path, module: Path, names: list[str]) -> bool:
    """Follows `names` through the files of modules. The last module must declare or re-export the next name."""
    if not names:
        return True
    child = module / names[0]
    if child.with_suffix(".rs") in sources(crate):
        return resolves(crate, child, names[1:])
    own_files = [crate / "lib.rs", crate / "main.rs"] if module == crate else [module.with_suffix(".rs")]
    declared = any(re.search(DECLARATION.format(names[0]), sources(crate).get(file, "")) for file in own_files)
    return declared and mentions(crate, names[1:])


def mentions(crate: Path, names: list[str]) -> bool:
    """Methods, fields and variants are not parsed. Their names must occur in the crate."""
    return all(any(name in text and re.search(rf"\b{name}\b", text) for text in sources(crate).values()) for name in names)
