"""Judges that every subject serves again by itself while a majority of its replicas runs with its data.

The time limit starts again whenever one more subject serves, so that a slow machine is no failure."""

from collections.abc import Iterator, Mapping


def promised(replicas: Mapping[str, list[int]], away: set[int]) -> list[str]:
    """The subjects that must serve without the brokers `away`."""
    return [subject for subject, brokers in replicas.items() if 2 * len(set(brokers) - away) > len(brokers)]


class Revival:
    def __init__(self, patience_s: float) -> None:
        self.patience_s = patience_s
        self.waiting: set[str] = set()
        self.cause, self.progress_at = "", 0.0
        self.found: list[str] = []

    def expect(self, at: float, cause: str, subjects: list[str]) -> None:
        self.waiting, self.cause, self.progress_at = set(subjects), cause, at

    def served(self, at: float, subjects: list[str]) -> None:
        if self.waiting and at - self.progress_at > self.patience_s:
            self.found.append(f"{', '.join(sorted(self.waiting))} after {self.cause}, for {self.patience_s:.0f} s")
            self.waiting = set()
        if self.waiting.intersection(subjects):
            self.waiting, self.progress_at = self.waiting.difference(subjects), at

    def wrong(self) -> Iterator[tuple[str, str]]:
        return (("the cluster did not serve again by itself", place) for place in self.found)
