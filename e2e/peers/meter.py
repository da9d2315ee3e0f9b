"""What a set of processes used while something ran: CPU seconds and resident memory, from /proc."""

import glob
import os
import re

TICKS = os.sysconf("SC_CLK_TCK")


def used(stat: str) -> tuple[str, float]:
    """Name of a process or thread, and its user plus system time so far; nothing once it has gone."""
    try:
        with open(stat) as f:
            before, after = f.read().rsplit(")", 1)
    except OSError:
        return "", 0.0
    return before.split("(", 1)[1], sum(map(int, after.split()[11:13])) / TICKS


def cpu_seconds(pid: int) -> float:
    return used(f"/proc/{pid}/stat")[1]


def thread_seconds(pids: list[int], name: str) -> float:
    """CPU seconds so far of those threads whose name begins so."""
    threads = (used(stat) for pid in pids for stat in glob.glob(f"/proc/{pid}/task/*/stat"))
    return sum(seconds for thread, seconds in threads if thread.startswith(name))


def resident_mb(pid: int, part: str = "VmRSS") -> float:
    """RssAnon is without the pages of the program; VmHWM is the most that there ever was."""
    try:
        with open(f"/proc/{pid}/status") as f:
            found = re.search(rf"{part}:\s+(\d+)", f.read())
    except OSError:
        return 0.0
    return int(found[1]) / 1024 if found else 0.0


def written_bytes(pids: list[int]) -> int:
    """What the processes have given the disk to write so far, in whole pages."""
    total = 0
    for pid in pids:
        with open(f"/proc/{pid}/io") as f:
            total += int(re.search(r"^write_bytes: (\d+)", f.read(), re.MULTILINE)[1])
    return total


class Meter:
    """`with Meter(pids) as m: ...; m.cpu_s` - CPU seconds that the processes used inside the block."""

    def __init__(self, pids: list[int]):
        self.pids = pids
        self.cpu_s = 0.0

    def __enter__(self):
        self.before = {p: cpu_seconds(p) for p in self.pids}
        return self

    def __exit__(self, *_):
        self.cpu_s = sum(max(0.0, cpu_seconds(p) - self.before[p]) for p in self.pids)
