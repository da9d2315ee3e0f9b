"""restored.py STEP: the flights example in steps, for a pod of its image. The consumer's ledger passes through standard input and output."""

import importlib
import io
import sys
from pathlib import Path

sys.path.append("/flights")
cancelled, consume, flights, produce, reconcile = map(importlib.import_module, ("cancelled", "consume", "flights", "produce", "reconcile"))


def consumed(count: int) -> str:
    """Consumes and commits at least `count` flights, and returns their ledger."""
    ledger = io.StringIO()
    consume.Member(ledger).run(lambda: ledger.getvalue().count("\n") >= count)
    return ledger.getvalue()


def write() -> None:
    produce.main()


def first_half() -> None:
    print(consumed(flights.ROWS // 2), end="")


def second_half() -> None:
    before = sys.stdin.read()
    lines = (before + consumed(flights.ROWS - before.count("\n"))).splitlines()
    assert len(set(lines)) == len(lines) == flights.ROWS, f"{len(lines)} flights were consumed, {len(set(lines))} of them once"
    print(*lines, sep="\n")


def account() -> None:
    """Works the whole queue of cancelled flights, and compares everything with the data set."""
    members, queue = Path("/tmp/members.tsv"), Path("/tmp/cancelled.tsv")
    members.write_text(sys.stdin.read())
    wanted, worked = sum(map(flights.is_cancelled, flights.rows())), io.StringIO()
    cancelled.work(worked, lambda: worked.getvalue().count("\n") >= wanted)
    queue.write_text(worked.getvalue())
    assert reconcile.reconcile([members], queue)


if __name__ == "__main__":
    globals()[sys.argv[1]]()
