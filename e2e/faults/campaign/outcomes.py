"""Judges each use of the mixed load and of MQTT by its own result. uses.py and mqtt_clients.py write the events, as `use NAME EVENT ...`.

Every use numbers its messages. `offer N` is written before a message is sent, and `stored N` after the brokers have acknowledged it."""

import itertools
from collections.abc import Iterator

# A broken rule, and the place.
Wrong = tuple[str, object]

COMPACTED_PARTITIONS = 3
ATTEMPTS = 3
KEYS = 20
HOT_TOPICS = 5


def is_poison(n: int) -> bool:
    """A consumer never succeeds with this message."""
    return n % 10 == 0


def transaction_keys(n: int) -> tuple[str, str]:
    """A transaction writes these to every partition. The second key is soon written for the last time, perhaps by an abort."""
    return f"hot-{n % 5}", f"cold-{n // 3}"


def retained_topic(n: int) -> str:
    """Every other message replaces the value of a hot topic. The others have a topic each, so that no later one hides their loss."""
    return f"retained/cold/{n}" if n % 2 else f"retained/hot/{n // 2 % HOT_TOPICS}"


class Flow:
    """Every stored message must be finished in the end."""

    def __init__(self) -> None:
        self.offered = 0
        self.stored: set[int] = set()
        self.finished: set[int] = set()
        self.found: list[Wrong] = []

    def on_offer(self, n: str) -> None:
        self.offered = max(self.offered, int(n))

    def on_stored(self, n: str) -> None:
        self.stored.add(int(n))

    def on_done(self, n: str) -> None:
        self.finished.add(self.delivered(n))

    def delivered(self, n: str) -> int:
        if int(n) > self.offered:
            self.found.append(("a message was never sent", n))
        return int(n)

    def unfinished(self) -> int:
        return len(self.stored - self.finished)

    def wrong(self) -> Iterator[Wrong]:
        yield from self.found
        yield from (("a stored message was never finished", n) for n in sorted(self.stored - self.finished))
        if not self.stored:
            yield "nothing to judge", "no message was stored"


class Transactions(Flow):
    """A message is a transaction on a compacted topic, and it is stored when its commit is acknowledged."""

    def __init__(self) -> None:
        super().__init__()
        self.aborted: set[int] = set()
        self.newest: dict[tuple[str, str], int] = {}

    def on_abort(self, n: str) -> None:
        self.aborted.add(int(n))

    def on_rewind(self) -> None:
        """The reader starts again at the first offset. The last pass reads to the end."""
        self.newest = {}

    def on_read(self, partition: str, key: str, n: str) -> None:
        number = self.delivered(n)
        if number in self.aborted:
            self.found.append(("an aborted transaction was read", n))
        if number <= self.newest.get((partition, key), 0):
            self.found.append(("a key was repeated or went back", f"{key} in partition {partition}: {n}"))
        self.newest[partition, key] = number
        self.finished.add(number)

    def unfinished(self) -> int:
        return 0

    def wrong(self) -> Iterator[Wrong]:
        yield from self.found
        # A transaction that was read is committed, also if its producer never heard so.
        committed = {key: n for n in sorted((self.stored | self.finished) - self.aborted) for key in transaction_keys(n)}
        for (key, n), partition in itertools.product(committed.items(), map(str, range(COMPACTED_PARTITIONS))):
            if (has := self.newest.get((partition, key))) != n:
                yield "a key lacks its last committed value", f"{key} in partition {partition}: {has}, not {n}"
        if not self.stored:
            yield "nothing to judge", "no transaction was committed"


class Lettered(Flow):
    """A poison message is finished by its dead letter. No other message gets one."""

    def dead(self, n: str) -> None:
        if not is_poison(self.delivered(n)):
            self.found.append(("a sound message became a dead letter", n))
        self.finished.add(int(n))


class Shared(Lettered):
    def __init__(self) -> None:
        super().__init__()
        self.settled: set[int] = set()

    def on_try(self, n: str) -> None:
        if self.delivered(n) in self.settled:
            self.found.append(("a record came again after its confirmed acknowledgement", n))

    def on_settled(self, n: str) -> None:
        self.settled.add(int(n))

    def on_letter(self, n: str, *_: str) -> None:
        """A change of leader may repeat a dead letter."""
        self.dead(n)


class Retried(Lettered):
    """Each failure report has an id. The brokers move it once, to the inbox or to the dead letters."""

    def __init__(self) -> None:
        super().__init__()
        self.reports: set[str] = set()
        self.places: dict[str, str] = {}

    def moved(self, report: str, place: str) -> None:
        if self.places.setdefault(report, place) != place:
            self.found.append(("a report was moved twice", f"{report} at {self.places[report]} and {place}"))

    def on_reported(self, report: str) -> None:
        self.reports.add(report)

    def on_retry(self, n: str, place: str, report: str, failures: str) -> None:
        self.moved(report, place)
        if int(failures) >= ATTEMPTS:
            self.found.append(("a record was retried after its last attempt", n))

    def on_letter(self, n: str, place: str, report: str, attempts: str) -> None:
        self.dead(n)
        self.moved(report, place)
        if int(attempts) != ATTEMPTS:
            self.found.append(("a dead letter has a wrong number of attempts", f"{n}: {attempts}"))

    def unfinished(self) -> int:
        return super().unfinished() + len(self.reports - self.places.keys())

    def wrong(self) -> Iterator[Wrong]:
        yield from super().wrong()
        yield from (("an acknowledged report was never moved", report) for report in sorted(self.reports - self.places.keys()))


class Parked(Flow):
    """Message N has the key N modulo KEYS. A failure parks the key until the campaign releases it."""

    def __init__(self) -> None:
        super().__init__()
        # The number of finished messages at the first delivery of a message, and after it was finished.
        self.tried_at: dict[int, int] = {}
        self.finished_at: dict[int, int] = {}

    def on_try(self, n: str) -> None:
        self.tried_at.setdefault(self.delivered(n), len(self.finished))

    def on_done(self, n: str) -> None:
        super().on_done(n)
        self.finished_at.setdefault(int(n), len(self.finished))

    def wrong(self) -> Iterator[Wrong]:
        yield from super().wrong()
        before: dict[int, int] = {}
        for n in sorted(self.stored):
            earlier = before.get(n % KEYS)
            if earlier and n in self.tried_at and self.finished_at.get(earlier, float("inf")) > self.tried_at[n]:
                yield "a message overtook an unfinished one of its key", f"{n} before {earlier}"
            before[n % KEYS] = n


class Ledgered(Flow):
    """Events are published several times. Each copy has a number of its own."""

    def __init__(self) -> None:
        super().__init__()
        self.copies: dict[int, str] = {}
        self.receipts: int | None = None

    def on_copy(self, n: str, copy: str) -> None:
        if self.copies.setdefault(self.delivered(n), copy) != copy:
            self.found.append(("two copies of an event were delivered", n))

    def on_receipts(self, count: str) -> None:
        self.receipts = int(count)

    def wrong(self) -> Iterator[Wrong]:
        yield from super().wrong()
        if self.receipts != len(self.finished):
            yield "the receipts are not the acknowledged events", f"{self.receipts} for {len(self.finished)} events"


class Streamed(Flow):
    def __init__(self) -> None:
        super().__init__()
        self.at: dict[int, int] = {}
        self.next = 0

    def on_rewind(self) -> None:
        """The reader starts again at the first offset, and must find every message again."""
        self.next, self.finished = 0, set()

    def on_read(self, offset: str, n: str) -> None:
        if int(offset) != self.next:
            self.found.append(("the reader skipped messages or went back", f"{offset} where {self.next} was due"))
        if self.at.setdefault(int(offset), int(n)) != int(n):
            self.found.append(("one offset has two messages", offset))
        self.next = int(offset) + 1
        self.on_done(n)

    def wrong(self) -> Iterator[Wrong]:
        yield from super().wrong()
        confirmed = [n for _, n in sorted(self.at.items()) if n in self.stored]
        yield from (("messages are repeated or out of order", f"{n} behind {m}") for m, n in itertools.pairwise(confirmed) if n <= m)


class Fed(Flow):
    def on_try(self, n: str, is_redelivered: str) -> None:
        if self.delivered(n) in self.finished and is_redelivered == "0":
            self.found.append(("a record was added to the queue twice", n))


class Session(Flow):
    """A lasting MQTT session. `resend N` says that the publisher has lost its connection before the acknowledgement."""

    def __init__(self) -> None:
        super().__init__()
        self.resent: set[int] = set()
        self.first_arrivals: list[int] = []

    def on_resend(self, n: str) -> None:
        self.resent.add(int(n))

    def on_resume(self, is_present: str) -> None:
        if is_present == "0":
            self.found.append(("a lasting session was not present", f"after {len(self.finished)} messages"))

    def on_rewind(self) -> None:
        """The session must get every message from here on."""
        self.finished, self.first_arrivals = set(), []

    def on_done(self, n: str) -> None:
        if int(n) not in self.finished:
            self.first_arrivals.append(int(n))
        super().on_done(n)

    def wrong(self) -> Iterator[Wrong]:
        yield from super().wrong()
        sent_once = [n for n in self.first_arrivals if n in self.stored and n not in self.resent]
        yield from (("messages are out of order", f"{n} behind {m}") for m, n in itertools.pairwise(sent_once) if n < m)


class ExactSession(Session):
    """QoS 2. Only a broker that fails between the queue's confirm and the PUBREC may cause a duplicate, and then the publisher resends."""

    def on_done(self, n: str) -> None:
        if int(n) in self.finished and int(n) not in self.resent:
            self.found.append(("a message with QoS 2 came twice", n))
        super().on_done(n)


class Retained(Flow):
    """`look` is written before a subscription. The last look subscribes to all topics, after the last restart."""

    def __init__(self) -> None:
        super().__init__()
        # The newest stored message of each topic: now, and at the last look.
        self.newest: dict[str, int] = {}
        self.due: dict[str, int] = {}
        # The topics of which that look has got a retained message.
        self.kept: set[str] = set()

    def on_stored(self, n: str) -> None:
        super().on_stored(n)
        self.newest[retained_topic(int(n))] = int(n)

    def on_look(self) -> None:
        self.due, self.kept = dict(self.newest), set()

    def on_has(self, topic: str, n: str, is_retained: str) -> None:
        if topic != retained_topic(self.delivered(n)):
            self.found.append(("a message has a wrong topic", f"{n}: {topic}"))
        if is_retained == "1":
            self.kept.add(topic)
            # A message without an acknowledgement may be written after later ones.
            if int(n) in self.stored and int(n) < self.due.get(topic, 0):
                self.found.append(("a replaced message is retained", f"{topic}: {n}, not {self.due[topic]}"))

    def unfinished(self) -> int:
        return len(self.newest.keys() - self.kept)

    def wrong(self) -> Iterator[Wrong]:
        yield from self.found
        yield from (("a retained message was lost", topic) for topic in sorted(self.newest.keys() - self.kept))
        if not self.stored:
            yield "nothing to judge", "no message was stored"


USES: dict[str, type[Flow]] = {"compacted": Transactions, "shared": Shared, "retried": Retried, "parked-group": Parked,
                               "parked-queue": Parked, "ledgered": Ledgered, "streamed": Streamed, "fed": Fed}
FLOWS = USES | {"mqtt-qos1": Session, "mqtt-qos2": ExactSession, "mqtt-away": Session, "mqtt-retained": Retained}


class Outcomes:
    def __init__(self) -> None:
        self.flows: dict[str, Flow] = {}

    def take(self, use: str, event: str, *words: str) -> None:
        if use not in self.flows:
            self.flows[use] = FLOWS[use]()
        getattr(self.flows[use], f"on_{event}")(*words)

    def wrong(self) -> Iterator[tuple[str, str]]:
        for use, flow in self.flows.items():
            yield from ((f"{use}: {rule}", str(place)) for rule, place in flow.wrong())
