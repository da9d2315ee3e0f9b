"""Flips a bit in any file of a data directory."""

import collections
import pathlib
import random
import re
from typing import NamedTuple

WINDOW_BYTES = 32


class Flip(NamedTuple):
    file: pathlib.Path
    place: int
    # The bytes up to the flipped one, as they are afterwards.
    window: bytes

    def remains(self) -> bool:
        try:
            with self.file.open("rb") as file:
                file.seek(self.place + 1 - len(self.window))
                return file.read(len(self.window)) == self.window
        except FileNotFoundError:
            return False


def kind(relative: pathlib.Path) -> str:
    """The path without its ids and numbers, such as `partitions/*/*.log`."""
    return "/".join("*" + pathlib.Path(part).suffix if re.search(r"\d", part) else part for part in relative.parts)


def flip(data: pathlib.Path, struck: collections.Counter[str], dice: random.Random) -> Flip:
    """Takes a file of the kind that was struck least, so that rare kinds get their turn. The broker must be down."""
    kinds = collections.defaultdict(list)
    for file in sorted(data.rglob("*")):
        if file.is_file() and file.stat().st_size:
            kinds[kind(file.relative_to(data))].append(file)
    chosen = min(dice.sample(sorted(kinds), len(kinds)), key=lambda of: struck[of])
    struck[chosen] += 1
    file = dice.choice(kinds[chosen])
    content = bytearray(file.read_bytes())
    # A preallocated file ends in zeros that mean nothing.
    place = dice.randrange(len(content.rstrip(b"\0")) or len(content))
    content[place] ^= 1 << dice.randrange(8)
    with file.open("r+b") as opened:
        opened.seek(place)
        opened.write(content[place:place + 1])
    return Flip(file, place, bytes(content[max(0, place + 1 - WINDOW_BYTES):place + 1]))
