"""Searches the Rust sources for names that the binary cannot list."""

import functools
import os
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOT_PRODUCT = {"target", "tests", "testing", "testdata", "fuzz", "benches", "simulation"}
INLINE_TESTS = re.compile(r"^#\[cfg\(test\)]\n(?:#.*\n)*mod \w+ \{", re.MULTILINE)


@functools.cache
def rust_sources() -> dict[str, str]:
    """The code of the product by path, without its tests."""
    sources = {}
    for top in ("broker", "crds", "operator"):
        for folder, inner, names in os.walk(ROOT / top):
            inner[:] = set(inner) - NOT_PRODUCT
            for file in (pathlib.Path(folder, name) for name in names):
                if file.suffix == ".rs" and file.stem not in NOT_PRODUCT:
                    code = INLINE_TESTS.split(file.read_text(encoding="utf-8"))[0]
                    sources[file.relative_to(ROOT).as_posix()] = code
    return dict(sorted(sources.items()))


def find(pattern: str, path: str = "") -> list[str]:
    """The first group of each match, in the files whose path matches `path`. Exits if there is none."""
    found = [match[1] for file, code in rust_sources().items() if re.search(path, file)
             for match in re.finditer(pattern, code, re.DOTALL)]
    if not found:
        sys.exit(f"no Rust source matches {pattern}: adapt the pattern in e2e/reference")
    return found


def strings(code: str) -> list[str]:
    return re.findall(r'"([^"]*)"', code)
