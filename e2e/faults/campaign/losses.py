"""The documented losses of a classic queue, which has one copy. The checker excuses these and no others."""

import collections


class Losses:
    def __init__(self) -> None:
        self.lost: dict[str, list[range]] = collections.defaultdict(list)
        # At the copy of a disk: the newest confirmed message, and the settled ones.
        self.copies: dict[str, tuple[int, set[int]]] = {}
        # For each salvage: the newest published message, and the most messages that its report calls lost.
        self.salvages: dict[str, list[tuple[int, int]]] = collections.defaultdict(list)

    def wiped(self, queue: str, published: int) -> None:
        self.lost[queue].append(range(published + 1))

    def copied(self, queue: str, confirmed: set[int], settled: set[int]) -> None:
        self.copies[queue] = max(confirmed, default=0), set(settled)

    def reverted(self, queue: str, published: int) -> set[int]:
        """The queue has the messages of the copy. Returns those that stay settled."""
        confirmed, settled = self.copies.pop(queue)
        self.lost[queue].append(range(confirmed + 1, published + 1))
        return settled

    def salvaged(self, queue: str, published: int, lost_max: int) -> None:
        self.salvages[queue].append((published, lost_max))

    def unexcused(self, queue: str, missing: set[int]) -> list[int]:
        left = [n for n in sorted(missing) if not any(n in lost for lost in self.lost[queue])]
        for published, lost_max in self.salvages[queue]:
            left = left[min(lost_max, sum(n <= published for n in left)):]
        return left
