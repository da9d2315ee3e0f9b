"""The rule by which a JVM is warm enough to be measured."""

import sys
from collections.abc import Callable

from meter import Meter, thread_seconds

COMPILER_SHARE_MAX = 0.1
# A pass leaves its topics behind, so the disk limits their number.
PASSES_MAX = 8


def warm(name: str, pids: list[int], one_pass: Callable[[], object]) -> bool:
    """Repeats the pass until the optimising compiler takes less than its share of the CPU time. False if it never does.

    Processes without that compiler get one pass."""
    for number in range(PASSES_MAX):
        before = thread_seconds(pids, "C2 Compiler")
        with Meter(pids) as meter:
            one_pass()
        share = (thread_seconds(pids, "C2 Compiler") - before) / max(meter.cpu_s, 0.01)
        print(f"  {name}: warm-up {number + 1}, {share:.0%} of its CPU time in the JIT compiler", file=sys.stderr, flush=True)
        if share < COMPILER_SHARE_MAX:
            return True
    return False
