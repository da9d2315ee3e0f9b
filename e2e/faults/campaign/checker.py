"""Judges a history: is every acknowledged record where it was acknowledged, once, in order, and the same to everybody?

`python checker.py FILE` judges one that was kept. Memory: 16 bytes a record."""

import array
import collections
import itertools
import sys

from counts import Counts, Moment
from health import Agreement
from held import HeldCopies, LateAcknowledgements
from losses import Losses
from outcomes import Outcomes
from revival import Revival
from space import excess_bytes

# A record is its producer and number in one integer; 0 is an offset of which nothing was heard.
NUMBER_BITS = 40
SHOWN = 3
# As in load.py, which needs the clients to be installed.
WORKED_CLASSIC, PREFETCH = "worked-classic", 20


def record(producer: str, n: str) -> int:
    return (int(producer) + 1) << NUMBER_BITS | int(n)


def named(value: int) -> str:
    return f"record {value & (1 << NUMBER_BITS) - 1} of producer {(value >> NUMBER_BITS) - 1}"


class Violations:
    """How often each rule was broken, and the first few times."""

    def __init__(self):
        self.count, self.first = collections.Counter(), collections.defaultdict(list)

    def add(self, rule: str, what: str) -> None:
        self.count[rule] += 1
        if len(self.first[rule]) < SHOWN:
            self.first[rule].append(what)

    def lines(self) -> list[str]:
        return [f"{rule}: {self.count[rule]}, the first: " + "; ".join(self.first[rule]) for rule in self.count]


class Offsets:
    """Which record is at which offset of one partition, as far as told."""

    def __init__(self):
        self.at = array.array("Q")

    def get(self, offset: int) -> int:
        return self.at[offset] if offset < len(self.at) else 0

    def put(self, offset: int, value: int) -> None:
        if offset >= len(self.at):
            self.at.extend(bytes(offset + 1 - len(self.at)))
        self.at[offset] = value


class Checker:
    def __init__(self):
        self.found = Violations()
        self.sent: dict[int, int] = {}
        self.known = collections.defaultdict(Offsets)
        self.acknowledged = collections.defaultdict(Offsets)
        self.final = collections.defaultdict(Offsets)
        # Acknowledged without an offset: the client met a refusal that told it that the record is there already.
        self.somewhere = collections.defaultdict(set)
        self.position: dict[tuple[str, str], int] = {}
        self.ends: dict[str, int] = {}
        self.published: dict[str, int] = {}
        self.confirmed, self.delivered = collections.defaultdict(set), collections.defaultdict(set)
        # Acknowledged, as far as anybody knows; and for certain.
        self.finished, self.settled = collections.defaultdict(set), collections.defaultdict(set)
        # What each worker got for the first time, in order.
        self.taken = collections.defaultdict(list)
        self.taken_as_new = collections.defaultdict(set)
        self.counts = Counts()
        self.held, self.late = HeldCopies(), LateAcknowledgements(WORKED_CLASSIC, PREFETCH)
        self.losses, self.outcomes = Losses(), Outcomes()
        self.agreement, self.revival = Agreement(0), Revival(0)
        self.retained: dict[str, set] = {}
        self.local_starts: dict[str, int] = {}
        self.events = collections.Counter()

    def take(self, line: str) -> None:
        kind, *rest = line.split()
        self.events[kind] += 1
        getattr(self, "on_" + kind)(*rest)

    def on_send(self, producer, n):
        self.sent[int(producer)] = int(n)

    def on_refuse(self, *_):
        pass

    def on_fault(self, *_: str) -> None:
        self.held.fault_began()
        self.late.fault_began()

    def on_connect(self, worker: str, queue: str, broker: str) -> None:
        self.held.connected((worker, queue), broker)

    def on_pause(self, broker: str) -> None:
        self.held.paused(broker)
        self.late.paused(self.held.stalled)

    def on_heal(self) -> None:
        self.held.healed()

    def on_ack(self, producer, partition, n, offset):
        value = record(producer, n)
        if offset == "None":
            self.somewhere[partition].add(value)
            return
        self.same(partition, int(offset), value, "acknowledged")
        before = self.acknowledged[partition].get(int(offset))
        if before:
            self.found.add("two records acknowledged at one offset",
                           f"{partition}@{offset}: {named(before)} and {named(value)}")
        self.acknowledged[partition].put(int(offset), value)

    def on_seek(self, reader, partition):
        self.position.pop((reader, partition), None)

    def on_read(self, reader, partition, offset, producer, n):
        offset = int(offset)
        due = self.position.get((reader, partition))
        if due is not None and offset != due:
            rule = "a reader skipped records" if offset > due else "a reader went back"
            self.found.add(rule, f"{partition}: {offset} where {due} was due")
        self.position[reader, partition] = offset + 1
        self.was_sent(partition, offset, producer, n)
        self.same(partition, offset, record(producer, n), f"read by {reader}")

    def on_end(self, partition, offset):
        before = self.ends.get(partition, 0)
        if int(offset) < before:
            self.found.add("the end of a partition went back", f"{partition}: {offset} after {before}")
        self.ends[partition] = max(before, int(offset))

    def on_final(self, partition, offset, producer, n):
        self.was_sent(partition, int(offset), producer, n)
        self.final[partition].put(int(offset), record(producer, n))

    def on_publish(self, queue, n):
        self.published[queue] = int(n)
        self.counts.published(queue, n, self.moment())

    def on_confirm(self, queue, n):
        self.confirmed[queue].add(int(n))

    def on_deliver(self, queue, n):
        self.may_come(queue, int(n))
        self.delivered[queue].add(int(n))

    def on_take(self, worker, queue, n, again):
        is_held = self.held.taken((worker, queue), (queue, int(n)), again == "1")
        is_taken_back = not is_held and again == "1" and int(n) in self.settled[queue] and self.late.excuses(queue, int(n))
        if not is_held and not is_taken_back:
            self.may_come(queue, int(n))
        self.late.taken((worker, queue), int(n))
        if again == "0":
            if int(n) in self.taken_as_new[queue]:
                self.found.add("a message came again and was not marked as redelivered", f"{queue}: {n}")
            self.taken_as_new[queue].add(int(n))
            self.taken[worker, queue].append(int(n))

    def on_count(self, queue, n, acquired, failed, answer):
        self.counts.delivered(queue, n, int(acquired), int(failed), answer, self.moment())

    def on_overdraw(self, queue: str, worker: str) -> None:
        self.found.add("a delivery came without link credit", f"{queue}: {worker}")

    def on_leave(self, queue):
        self.counts.left(queue, self.moment())

    def moment(self) -> Moment:
        return Moment(self.events["fault"], self.events["heal"])

    def on_unsettle(self, queue):
        self.settled[queue].clear()

    def on_wipe(self, queue):
        self.losses.wiped(queue, self.published.get(queue, 0))

    def on_copy(self, queue):
        self.losses.copied(queue, self.confirmed[queue], self.settled[queue])

    def on_revert(self, queue):
        self.settled[queue] &= self.losses.reverted(queue, self.published.get(queue, 0))

    def on_salvage(self, queue, lost_max):
        self.losses.salvaged(queue, self.published.get(queue, 0), int(lost_max))

    def on_use(self, *words):
        self.outcomes.take(*words)

    def on_watch(self, grace_s, patience_s):
        self.agreement, self.revival = Agreement(float(grace_s)), Revival(float(patience_s))

    def on_served(self, at, *subjects):
        self.agreement.served(float(at), list(subjects))
        self.revival.served(float(at), list(subjects))

    def on_report(self, at, broker, route, *states):
        self.agreement.reported(float(at), broker, route, dict(state.split("=") for state in states))

    def on_suspend(self):
        self.agreement.suspend()

    def on_resume(self, at):
        self.agreement.resume(float(at))

    def on_expect(self, at, cause, *subjects):
        self.revival.expect(float(at), cause, list(subjects))

    def on_usage(self, cause, broker, used, live):
        if excess_bytes(int(used), int(live)):
            self.found.add("disk use stays above its bound", f"broker {broker} after {cause}: {used} bytes for {live} live ones")

    def on_finish(self, queue, n):
        self.finished[queue].add(int(n))

    def on_settle(self, queue, n):
        self.settled[queue].add(int(n))
        self.late.settled(queue, int(n))

    def on_retains(self, queue):
        self.retained[queue] = set()

    def on_retained(self, queue, n):
        self.retained[queue].add(int(n))

    def on_tiered(self, partition, offset):
        self.local_starts[partition] = int(offset)

    def on_point(self):
        for partition in sorted(self.known.keys() | self.somewhere.keys()):
            if not self.local_starts.get(partition):
                self.found.add("nothing was tiered", f"partition {partition}")

    def may_come(self, queue: str, n: int) -> None:
        if n > self.published.get(queue, -1):
            self.found.add("a message that nobody sent", f"{queue}: {n}")
        if n in self.settled[queue]:
            self.found.add("a message came again after its acknowledgement", f"{queue}: {n}")

    def was_sent(self, partition, offset, producer, n):
        if int(n) > self.sent.get(int(producer), -1):
            self.found.add("a record that nobody sent", f"{partition}@{offset}: {named(record(producer, n))}")

    def same(self, partition, offset, value, how):
        """Whatever anybody was told of an offset stays true for everybody."""
        before = self.known[partition].get(offset)
        if before and before != value:
            self.found.add("one offset, two records", f"{partition}@{offset}: {named(value)} {how}, {named(before)} before")
        self.known[partition].put(offset, value)

    def finish(self) -> list[str]:
        for partition in self.known.keys() | self.final.keys() | self.somewhere.keys():
            self.finish_partition(partition)
        for queue, numbers in self.confirmed.items():
            for n in self.losses.unexcused(queue, numbers - self.delivered[queue] - self.finished[queue]):
                self.found.add("a confirmed message was lost", f"{queue}: {n}")
        for queue, retained in self.retained.items():
            # What is left in the end is acknowledged as it is delivered.
            for n in sorted(retained ^ (self.finished[queue] | self.delivered[queue])):
                self.found.add("what is retained is not what was acknowledged", f"{queue}: {n}")
        for (worker, queue), numbers in self.taken.items():
            # One that was not confirmed may have come into the queue later than the next.
            numbers = [n for n in numbers if n in self.confirmed[queue]]
            for before, n in zip(numbers, numbers[1:]):
                if n < before:
                    self.found.add("messages out of order", f"{queue}: {worker} got {n} behind {before}")
        for rule, what in (*self.counts.wrong(), *self.outcomes.wrong(), *self.agreement.wrong(), *self.revival.wrong()):
            self.found.add(rule, what)
        if not self.events["ack"] or not self.events["final"]:
            self.found.add("nothing to judge", f"{self.events['ack']} acknowledged, {self.events['final']} in the end")
        return self.found.lines()

    def finish_partition(self, partition: str) -> None:
        final, known, acknowledged = self.final[partition], self.known[partition], self.acknowledged[partition]
        for offset, value in enumerate(known.at):
            if value and final.get(offset) != value:
                lost = acknowledged.get(offset) == value
                self.found.add("an acknowledged record was lost" if lost else "a record that was read is gone",
                               f"{partition}@{offset}: {named(value)}, "
                               + (f"now {named(final.get(offset))}" if final.get(offset) else "now nothing"))
        for value in sorted(self.somewhere[partition].difference(final.at)):
            self.found.add("an acknowledged record was lost", f"{partition}: {named(value)}, of unknown offset")
        newest: dict[int, int] = {}
        times = None
        for offset, value in enumerate(final.at):
            if not value:
                self.found.add("an offset is missing", f"{partition}@{offset}")
                continue
            producer = value >> NUMBER_BITS
            before = newest.get(producer, 0)
            if value <= before:
                times = times or collections.Counter(final.at)
                rule = "a record is there twice" if times[value] > 1 else "records out of order"
                self.found.add(rule, f"{partition}@{offset}: {named(value)} behind {named(before)}")
            newest[producer] = max(before, value)


def judged(lines) -> Checker:
    checker = Checker()
    for line in lines:
        checker.take(line)
    return checker


def until(event: str, lines):
    """Consumes the event too."""
    return itertools.takewhile(lambda line: line.strip() != event, lines)


def as_restored(lines):
    """The history of the restored cluster: the events before the point, and those after the restore."""
    yield from until("point", lines)
    collections.deque(until("restored", lines), maxlen=0)
    yield from lines


def check(path) -> tuple[list[str], collections.Counter]:
    """What is wrong, and how many events of each kind there were, with how the counts of deliveries were judged."""
    with open(path) as lines:
        checker = judged(until("restored", lines))
        wrong = checker.finish()
        if checker.events["point"]:
            lines.seek(0)
            wrong += [f"in the restored cluster, {line}" for line in judged(as_restored(lines)).finish() if line not in wrong]
    return wrong, checker.events + checker.counts.judged


if __name__ == "__main__":
    wrong, events = check(sys.argv[1])
    print("\n".join(wrong) or f"nothing wrong in {dict(events)}")
    sys.exit(bool(wrong))
