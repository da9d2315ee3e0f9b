"""Markdown for tables and literals."""

import re
from collections.abc import Iterable, Sequence


def code(*literals: object) -> str:
    return ", ".join(f"`{literal}`" for literal in literals)


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [header, ["---"] * len(header), *([cell(text) for text in row] for row in rows)]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def cell(text: str) -> str:
    """Outside of code, a renderer would take `<` for HTML and `*` or `__` for emphasis."""
    escaped = re.sub(r"(`[^`]*`)|([<*]|__)", lambda match: match[1] or "\\" + "\\".join(match[2]), text)
    return escaped.replace("|", "\\|")


def blocks(*paragraphs: str) -> str:
    return "\n\n".join(filter(None, paragraphs))


def bounds(low: object, high: object) -> str:
    """`None` is an open end."""
    if low is None:
        return "" if high is None else f"at most {high}"
    return f"at least {low}" if high is None else f"{low} to {high}"
