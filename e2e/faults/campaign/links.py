"""Acknowledgements that a broken link between two brokers may have dropped.

A broker forwards a consumer's acknowledgements to the home of a classic queue, and does not send them again. After a reconnect
the home still answers a declare, so that answer does not prove that the acknowledgements arrived."""

import pathlib


class LostConnections:
    """Follows one broker's log for lost connections to one peer."""

    def __init__(self, log: pathlib.Path, peer: int) -> None:
        self.log, self.read_bytes = log, log.stat().st_size
        self.text = f"connection lost peer={peer} ".encode()

    def has_more(self) -> bool:
        """Whether the broker has logged one since the last call."""
        with self.log.open("rb") as log:
            log.seek(self.read_bytes)
            lines, newline, _unfinished = log.read().rpartition(b"\n")
        self.read_bytes += len(lines) + len(newline)
        return self.text in lines


class Doubts:
    """Decides for one connection which acknowledgements are in doubt. `logs` is empty if no link carries them."""

    def __init__(self, logs: list[LostConnections], prefetch: int) -> None:
        self.logs, self.prefetch = logs, prefetch
        # Deliveries are numbered by their tags.
        self.last_doubtful_tag = 0

    def check_link(self, last_tag: int) -> None:
        """Call it after the answer to a declare. The client may still buffer a full prefetch from the broken link."""
        if [log for log in self.logs if log.has_more()]:
            self.last_doubtful_tag = last_tag + self.prefetch

    def covers(self, tag: int) -> bool:
        return tag <= self.last_doubtful_tag
