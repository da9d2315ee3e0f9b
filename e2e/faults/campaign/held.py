"""Deliveries that a paused broker may hold. The queue redelivers them elsewhere, and the broker sends its copies when it resumes."""

# A worker and its queue.
Connection = tuple[str, str]
# A queue and a number.
Message = tuple[str, int]


class HeldCopies:
    """Follows the events of a history."""

    def __init__(self) -> None:
        self.brokers: dict[Connection, str] = {}
        # From a pause until the recovery.
        self.paused_broker: str | None = None
        # The rest lasts from a pause until the next fault.
        self.stalled: set[Connection] = set()
        self.redelivered_elsewhere: set[Message] = set()
        self.excused: set[Message] = set()

    def connected(self, connection: Connection, broker: str) -> None:
        self.brokers[connection] = broker

    def fault_began(self) -> None:
        self.stalled, self.redelivered_elsewhere, self.excused = set(), set(), set()

    def paused(self, broker: str) -> None:
        self.paused_broker = broker
        self.stalled = {connection for connection, its in self.brokers.items() if its == broker}

    def healed(self) -> None:
        self.paused_broker = None

    def taken(self, connection: Connection, message: Message, is_redelivered: bool) -> bool:
        """Records a delivery. Returns whether it can be a held copy, which is true at most once for a message."""
        if is_redelivered and self.paused_broker not in (None, self.brokers.get(connection)):
            self.redelivered_elsewhere.add(message)
        if connection not in self.stalled or message not in self.redelivered_elsewhere or message in self.excused:
            return False
        self.excused.add(message)
        return True


class LateAcknowledgements:
    """A classic queue takes its messages back from a broker that pauses for long. Acknowledgements through that broker then have no effect."""

    def __init__(self, queue: str, prefetch: int) -> None:
        self.queue, self.prefetch = queue, prefetch
        self.unsettled: dict[int, Connection] = {}
        # The rest lasts from a pause until the next fault. A stalled connection may still get one prefetch of deliveries.
        self.deliveries_left: dict[Connection, int] = {}
        self.unproved: set[int] = set()
        self.excused: set[int] = set()

    def fault_began(self) -> None:
        self.deliveries_left, self.unproved, self.excused = {}, set(), set()

    def paused(self, stalled: set[Connection]) -> None:
        self.deliveries_left = dict.fromkeys(stalled, self.prefetch)
        self.unproved = {n for n, connection in self.unsettled.items() if connection in stalled}

    def taken(self, connection: Connection, n: int) -> None:
        if connection[1] == self.queue:
            self.unsettled[n] = connection
            if self.deliveries_left.get(connection):
                self.deliveries_left[connection] -= 1
                self.unproved.add(n)

    def settled(self, queue: str, n: int) -> None:
        if queue == self.queue:
            self.unsettled.pop(n, None)

    def excuses(self, queue: str, n: int) -> bool:
        """Whether a settled message may be redelivered, which is true at most once for a message."""
        if queue != self.queue or n not in self.unproved or n in self.excused:
            return False
        self.excused.add(n)
        return True
