"""Deliveries that a paused broker may hold. The queue redelivers them elsewhere, and the broker sends its copies when it resumes."""

Message = tuple[str, int]


class HeldCopies:
    """Follows the events of a history."""

    def __init__(self) -> None:
        self.brokers: dict[str, str] = {}
        # The messages that were settled in the current pause. `None` between pauses.
        self.current: set[Message] | None = None
        # The workers of a paused broker share the set of that pause.
        self.by_worker: dict[str, set[Message]] = {}

    def connected(self, worker: str, broker: str) -> None:
        self.brokers[worker] = broker

    def paused(self, broker: str) -> None:
        self.current = set()
        self.by_worker |= {worker: self.current for worker, its in self.brokers.items() if its == broker}

    def healed(self) -> None:
        self.current = None

    def settled(self, queue: str, n: int) -> None:
        if self.current is not None:
            self.current.add((queue, n))

    def excuses(self, worker: str, queue: str, n: int) -> bool:
        """Whether this delivery can be a held copy. It is true at most once for a message."""
        settled = self.by_worker.get(worker, set())
        is_held = (queue, n) in settled
        settled.discard((queue, n))
        return is_held
