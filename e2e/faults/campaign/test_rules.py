"""The checkers of health, disk use, revival, excused losses, the mixed load and restores. Each accepts a sound history, and catches a planted fault."""

import collections
import pathlib
import random
import tempfile
import unittest

import flips
import health
import revival
import replicas
import schedule
import space
from checker import Checker, check
from outcomes import COMPACTED_PARTITIONS, transaction_keys

MIB = 1 << 20
# The checker refuses a history without records.
RECORD = ["send 0 1", "ack 0 0 1 0", "final 0 0 0 1"]


def judge(events):
    checker = Checker()
    for event in RECORD + events:
        checker.take(event)
    return "\n".join(checker.finish())


class Case(unittest.TestCase):
    def accepts(self, events):
        self.assertEqual(judge(events), "")

    def catches(self, rule, events):
        self.assertIn(rule, judge(events))


def minute(serves, claims, silent=()):
    """A minute in which the partition serves at the seconds `serves`, and a broker calls it up at the seconds `claims`."""
    events = ["watch 15 30"]
    for second in range(60):
        events.append(f"served {second}" + " t-0" * (second in serves))
        if second not in silent:
            events.append(f"report {second} 1 health t-0={'up' if second in claims else 'down'}")
    return events


def outside(first, end):
    return set(range(60)) - set(range(first, end))


def named(*names, more=0):
    return {"count": len(names) + more, "first": list(names)}


class Health(Case):
    def test_a_report_may_lag(self):
        self.accepts(minute(serves=outside(10, 40), claims=outside(16, 46)))

    def test_an_outage_that_is_called_healthy_is_caught(self):
        self.catches("reported as healthy", minute(serves=outside(10, 40), claims=range(60)))

    def test_a_false_alarm_is_caught(self):
        self.catches("reported as unavailable", minute(serves=range(60), claims=outside(10, 40)))

    def test_a_silent_broker_claims_nothing(self):
        self.accepts(minute(serves=outside(10, 40), claims=range(60), silent=range(12, 38)))

    def test_only_the_time_of_a_slow_disk_is_excused(self):
        events = minute(serves=outside(10, 50), claims=range(60))

        def slow_until(second):
            at = events.index(f"served {second}")
            return [events[0], "suspend", *events[1:at], f"resume {second}", *events[at:]]

        self.accepts(slow_until(45))
        self.catches("reported as healthy", slow_until(20))

    def test_answers_become_claims(self):
        cluster = {"controller": 0, "partitions": {"offline": 0, "under_min_isr": 0}}
        report = {"offline": named({"topic": "t", "partition": 0}), "under_min_isr": named(), "queues_unavailable": named({"name": "q"}, more=1)}
        subjects = ["t-0", "t-1"], ["q", "unlisted"]
        self.assertEqual(health.claims(cluster, report, *subjects),
                         {"health": {"t-0": "down", "t-1": "up", "q": "down"}, "cluster": {"t-0": "up", "t-1": "up"}})
        self.assertEqual(health.claims(cluster, report | {"disks_full": named(2)}, *subjects), {"health": {"t-0": "down", "q": "down"}, "cluster": {}})
        self.assertEqual(health.claims(cluster | {"controller": None}, report, *subjects)["cluster"], {})
        self.assertEqual(health.claims(cluster | {"cut_off": {"silent": []}}, report, *subjects), {"health": {}, "cluster": {}})


class Space(Case):
    def test_a_disk_at_its_bound_is_accepted(self):
        self.accepts([f"usage drain 0 {148 * MIB} {10 * MIB}"])

    def test_a_disk_above_its_bound_is_caught(self):
        self.catches("disk use stays above its bound", [f"usage drain 0 {148 * MIB + 1} {10 * MIB}"])

    def test_a_leaked_file_counts_and_the_ballast_does_not(self):
        with tempfile.TemporaryDirectory() as directory:
            data = pathlib.Path(directory)
            (data / "shards").mkdir()
            for name in ("shards/leaked", space.BALLAST):
                (data / name).write_bytes(random.randbytes(MIB))
            self.assertEqual(space.used_bytes(data) // MIB, 1)


class Revival(Case):
    OUTAGE = ["watch 15 30", "expect 0 kill_all a b"]

    def test_slow_progress_is_accepted(self):
        self.accepts([*self.OUTAGE, "served 25 a", "served 50 a b", "served 200"])

    def test_a_subject_that_stays_down_is_caught(self):
        self.catches("did not serve again by itself: 1, the first: b after kill_all", [*self.OUTAGE, *(f"served {second} a" for second in range(40))])

    def test_only_a_majority_is_promised(self):
        replicas = {"classic-here": [0], "classic-away": [2], "quorum": [0, 1, 2], "pair": [1, 2], "elsewhere": [2, 3, 4]}
        self.assertEqual(revival.promised(replicas, {2, 3}), ["classic-here", "quorum"])


def confirmed(*numbers, queue="q"):
    return [f"{event} {queue} {n}" for n in numbers for event in ("publish", "confirm")]


def delivered(*numbers):
    return [f"deliver q {n}" for n in numbers]


class Losses(Case):
    LOST = "a confirmed message was lost"

    def test_a_lost_disk_excuses_only_the_earlier_messages_of_its_queue(self):
        events = [*confirmed(1, 2), "wipe q", *confirmed(3)]
        self.accepts(events + delivered(3))
        self.catches(self.LOST, events)
        self.catches(self.LOST, [*confirmed(1, queue="other"), *events, *delivered(3)])

    def test_an_old_disk_has_the_messages_of_its_copy(self):
        events = [*confirmed(1, 2, 3), "finish q 1", "settle q 1", "copy q", "finish q 2", "settle q 2", *confirmed(4), "revert q", *confirmed(5)]
        self.accepts(events + delivered(2, 3, 5))
        self.catches(self.LOST, events + delivered(2, 5))
        self.catches(self.LOST, events + delivered(2, 3))
        self.catches("came again after its acknowledgement", events + delivered(1, 2, 3, 5))

    def test_a_salvage_excuses_only_the_losses_that_it_reports(self):
        events = [*confirmed(1, 2, 3), "salvage q 1", *confirmed(4)]
        self.accepts(events + delivered(1, 3, 4))
        self.catches(self.LOST, events + delivered(1, 4))
        self.catches(self.LOST, events + delivered(1, 2, 3))


def stored(*numbers):
    return [f"{event} {n}" for n in numbers for event in ("offer", "stored")]


def written(n):
    return [f"read {partition} {key} {n}" for partition in range(COMPACTED_PARTITIONS) for key in transaction_keys(n)]


SOUND = {
    "compacted": [*stored(3, 4), "offer 5", "abort 5", *written(3), *written(4), "rewind", *written(3), *written(4)],
    "shared": [*stored(1, 10), "try 1", "done 1", "settled 1", "try 10", "letter 10 dlq:0:0 none 1"],
    "retried": [*stored(1, 10), "reported a", "retry 1 inbox:0:0 a 1", "done 1", "reported b", "letter 10 dlq:0:0 b 3"],
    "parked-queue": [*stored(1, 2, 21), "try 1", "try 2", "done 2", "try 1", "done 1", "try 21", "done 21"],
    "ledgered": [*stored(1, 1), "copy 1 a", "copy 1 a", "done 1", "receipts 1"],
    "streamed": [*stored(1, 2), "read 0 1", "read 1 2", "rewind", "read 0 1", "read 1 2"],
    "fed": [*stored(1), "try 1 0", "done 1", "try 1 1"],
}
# A use, the events that are appended to its sound history, and the rule that they break.
PLANTED = [
    ("compacted", ["read 0 cold-1 5"], "an aborted transaction was read"),
    ("compacted", ["read 0 cold-1 3"], "a key was repeated or went back"),
    ("compacted", ["rewind", *written(3), *written(4)[:-1]], "a key lacks its last committed value"),
    ("compacted", ["offer 6", "read 0 hot-1 6"], "a key lacks its last committed value"),
    ("shared", ["try 1"], "came again after its confirmed acknowledgement"),
    ("shared", ["letter 1 dlq:0:1 none 1"], "a sound message became a dead letter"),
    ("shared", [*stored(20), "try 20"], "never finished"),
    ("retried", ["retry 1 inbox:0:1 a 1"], "a report was moved twice"),
    ("retried", ["reported c"], "an acknowledged report was never moved"),
    ("retried", ["retry 10 inbox:0:1 c 3"], "retried after its last attempt"),
    ("retried", ["letter 10 dlq:0:1 c 2"], "a wrong number of attempts"),
    ("parked-queue", [*stored(41, 61), "try 41", "try 61", "done 41", "done 61"], "overtook"),
    ("ledgered", ["copy 1 b"], "two copies of an event were delivered"),
    ("ledgered", ["receipts 0"], "the receipts are not the acknowledged events"),
    ("streamed", ["rewind", "read 0 1"], "never finished"),
    ("streamed", ["rewind", "read 0 2", "read 1 1"], "one offset has two messages"),
    ("streamed", [*stored(3), "read 3 3"], "skipped"),
    ("streamed", ["read 2 2"], "repeated or out of order"),
    ("fed", ["try 1 0"], "added to the queue twice"),
    ("fed", ["try 2 0"], "never sent"),
    ("fed", stored(2), "never finished"),
]


class MixedLoad(Case):
    def test_sound_results_are_accepted(self):
        self.accepts([f"use {use} {event}" for use, events in SOUND.items() for event in events])

    def test_planted_faults_are_caught(self):
        for use, planted, rule in PLANTED:
            with self.subTest(use=use, rule=rule):
                self.catches(rule, [f"use {use} {event}" for event in SOUND[use] + planted])


def of(use, *events):
    return [f"use {use} {event}" for event in events]


class Protocols(Case):
    STORED = ("offer 3", "stored 1", "stored 2")
    # 2 and 12 have the same topic.
    RETAINED = ("offer 22", "stored 1", "stored 2", "stored 12", "look")
    COLD = "has retained/cold/1 1 1"

    def test_a_session_keeps_its_messages_and_their_order(self):
        self.accepts(of("mqtt-qos1", *self.STORED, "done 1", "resume 1", "done 1", "done 2"))
        self.accepts(of("mqtt-qos1", *self.STORED, "resend 1", "done 2", "done 1"))
        self.catches("never finished", of("mqtt-qos1", *self.STORED, "done 2"))
        self.catches("out of order", of("mqtt-qos1", *self.STORED, "done 2", "done 1"))
        self.catches("not present", of("mqtt-qos1", *self.STORED, "done 1", "done 2", "resume 0"))
        self.catches("never finished", of("mqtt-away", *self.STORED, "done 1", "done 2", "rewind", "done 1"))

    def test_qos_2_repeats_only_what_its_publisher_has_resent(self):
        self.accepts(of("mqtt-qos2", *self.STORED, "resend 2", "done 1", "done 2", "done 2"))
        self.catches("came twice", of("mqtt-qos2", *self.STORED, "resend 2", "done 1", "done 1", "done 2"))

    def test_the_newest_acknowledged_message_is_retained(self):
        for last in (12, 22):
            self.accepts(of("mqtt-retained", *self.RETAINED, self.COLD, f"has retained/hot/1 {last} 1"))
        self.catches("a replaced message", of("mqtt-retained", *self.RETAINED, self.COLD, "has retained/hot/1 2 1"))
        self.catches("was lost", of("mqtt-retained", *self.RETAINED, self.COLD, "has retained/hot/1 12 0"))
        self.catches("was lost", of("mqtt-retained", *self.RETAINED, self.COLD, "look", "has retained/hot/1 12 1"))
        self.catches("wrong topic", of("mqtt-retained", *self.RETAINED, self.COLD, "has retained/hot/1 1 1"))

    def test_a_delivery_needs_link_credit(self):
        self.catches("without link credit", ["overdraw amqp10 worker"])


class Restores(unittest.TestCase):
    BEFORE = ["send 0 2", "ack 0 0 1 0", "ack 0 0 2 1", "publish q 1", "confirm q 1", "publish q 2", "confirm q 2", "finish q 2", "settle q 2"]
    READ_BACK = ["final 0 0 0 1", "final 0 1 0 2", "deliver q 1"]

    def judge(self, restored, original=READ_BACK, tiered=("tiered 0 1",)):
        with tempfile.NamedTemporaryFile("w") as file:
            print(*self.BEFORE, *tiered, "point", *original, "restored", *restored, sep="\n", file=file, flush=True)
            return [line.split(":")[0] for line in check(file.name)[0]]

    def test_a_whole_restore_is_accepted(self):
        self.assertEqual(self.judge(self.READ_BACK), [])

    def test_planted_faults_are_caught(self):
        first, second, message = self.READ_BACK
        for restored, rule in (([first, message], "an acknowledged record was lost"), ([first, second], "a confirmed message was lost"),
                               ([*self.READ_BACK, "deliver q 2"], "a message came again after its acknowledgement"), ([], "nothing to judge")):
            with self.subTest(rule=rule):
                self.assertIn(f"in the restored cluster, {rule}", self.judge(restored))

    def test_a_restore_does_not_excuse_a_loss_of_the_original(self):
        self.assertEqual(self.judge(self.READ_BACK, original=self.READ_BACK[:2]), ["a confirmed message was lost"])

    def test_a_run_that_tiered_nothing_is_caught(self):
        for tiered in ([], ["tiered 0 0"]):
            self.assertEqual(self.judge(self.READ_BACK, tiered=tiered), ["nothing was tiered"])

    def test_tiered_replicas_are_compared_from_their_common_start(self):
        def differences(*logs):
            with tempfile.TemporaryDirectory() as directory:
                for broker, (start, bodies) in enumerate(logs):
                    (partition := pathlib.Path(directory, f"broker-{broker}/partitions/id-0")).mkdir(parents=True)
                    batches = (offset.to_bytes(8) + (1).to_bytes(4) + bytes([body]) for offset, body in enumerate(bodies, start))
                    (partition / f"{start:020}.log").write_bytes(b"".join(batches))
                return len(replicas.differences(pathlib.Path(directory), {"id-0": [0, 1]}, ("id",))[0])

        self.assertEqual([differences((0, b"abcd"), (2, tail)) for tail in (b"cd", b"cx", b"c")], [0, 1, 1])


class Faults(unittest.TestCase):
    def test_a_second_fault_destroys_no_data(self):
        self.assertFalse([name for name in schedule.SECOND_FAULTS if "disk" in name or "flip" in name])

    def test_no_disaster_or_change_overlaps_another_fault(self):
        for first in schedule.DISASTERS + schedule.CHANGES:
            self.assertFalse(set(schedule.second_faults(first)) & {*schedule.DISASTERS, *schedule.CHANGES})

    def test_each_kind_of_file_gets_one_flipped_bit_in_turn(self):
        with tempfile.TemporaryDirectory() as directory:
            data, struck, dice = pathlib.Path(directory), collections.Counter(), random.Random(0)
            for name in ("history", *(f"{n}.log" for n in range(50))):
                (data / name).write_bytes(b"\xff\xff" + bytes(100))
            for _ in range(2):
                flip = flips.flip(data, struck, dice)
                self.assertEqual((flip.remains(), flip.place < 2, int.from_bytes(flip.file.read_bytes()).bit_count()), (True, True, 15))
            self.assertEqual(struck, {"history": 1, "*.log": 1})


if __name__ == "__main__":
    unittest.main()
