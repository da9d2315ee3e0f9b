"""Judges the disk use of a broker after a drain."""

import contextlib
import os
import pathlib

FIXED_BYTES = 128 << 20
# A file of the campaign that makes a volume small.
BALLAST = "ballast"


def excess_bytes(used_bytes: int, live_bytes: int) -> int:
    return max(0, used_bytes - 2 * live_bytes - FIXED_BYTES)


def used_bytes(data: pathlib.Path) -> int:
    """The allocated bytes of all files in a data directory. The broker may delete files meanwhile."""
    used = 0
    for folder, _, names in os.walk(data):
        for name in set(names) - {BALLAST}:
            with contextlib.suppress(FileNotFoundError):
                used += os.lstat(os.path.join(folder, name)).st_blocks * 512
    return used
