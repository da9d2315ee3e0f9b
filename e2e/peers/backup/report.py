"""The options and the table of a benchmark that is made of rows."""

import argparse
import contextlib
import os
import signal
import sys
import time
import traceback
from collections.abc import Callable, Iterator
from functools import partial

from host import Steal, awake
from rig import Line

# The default and the meaning of each option.
Sizes = dict[str, tuple[int, str]]


def chosen(names: list[str], text: str) -> list[str]:
    if unknown := set(text.split(",")) - set(names):
        raise argparse.ArgumentTypeError(f"no row is called {', '.join(sorted(unknown))}; the rows are {', '.join(names)}")
    return [name for name in names if name in text.split(",")]


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError("must be a whole number, at least 1")
    return int(text)


def parse(parser: argparse.ArgumentParser, names: list[str], sizes: Sizes) -> argparse.Namespace:
    """`sizes` must have `row-limit-s`."""
    parser.add_argument("--only", type=partial(chosen, names), default=names, metavar="ROWS", help=f"with commas between them: {', '.join(names)}")
    for name, (default, meaning) in sizes.items():
        parser.add_argument(f"--{name}", type=positive, default=default, metavar="N", help=f"{meaning} (default {default})")
    return parser.parse_args()


def on_alarm(*_: object) -> None:
    raise RuntimeError("the row took longer than --row-limit-s")


def measure(name: str, lines: Iterator[Line], limit_s: int, table: list[str]) -> bool:
    """Adds the row's lines to `table`. False if the row has failed."""

    def add(line: Line) -> None:
        verdict = {True: "yes", False: "**no**", None: ""}[line.is_met]
        table.append(f"| {name} | {line.subject} | {line.figure} | {line.goal} | {verdict} |")
        print(table[-1], file=sys.stderr, flush=True)

    began = time.monotonic()
    signal.alarm(limit_s)
    try:
        for line in lines:
            add(line)
        return True
    except Exception as error:
        traceback.print_exc()
        add(Line("The row has failed", " ".join(f"{type(error).__name__}: {error}".replace("|", "/").split())[:200], is_met=False))
        return False
    finally:
        signal.alarm(0)
        print(f"{name} took {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)


def report(given: argparse.Namespace, sizes: Sizes, row: Callable[[str], Iterator[Line]]) -> int:
    """Runs the chosen rows, prints the table, and returns the exit status."""
    words = " ".join(f"--{name} {getattr(given, name.replace('-', '_'))}" for name in sizes)
    print(words, file=sys.stderr, flush=True)
    signal.signal(signal.SIGALRM, on_alarm)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    table = ["| Row | Measured | Result | Goal | Met |", "|---|---|--:|---|---|"]
    is_complete = False
    with awake(), Steal() as steal, contextlib.suppress(KeyboardInterrupt):
        is_complete = all([measure(name, row(name), given.row_limit_s, table) for name in given.only])
    print(*table, f"\n{os.cpu_count()} cores, steal {steal.percent:.1f} %. Sizes: `{words}`", sep="\n")
    return 0 if is_complete else 1
