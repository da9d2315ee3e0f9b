"""What is done to the brokers, one thing after another. Each fault ends with everything serving again."""

import contextlib
import random
import signal
import time

import confluent_kafka
from confluent_kafka.admin import AdminClient

import replicas
from lib.cluster.isolated import SCRUB_S, Brokers, Failure, wait_for
from history import History
from load import SEGMENT_S, TOPIC, WORKED, Client, Producing, Publishing
from shards import JOIN, LEAVE, Shards
from timers import Timers


class Faults:
    """Kills are over at once; the others last `LASTS_S`, and every partition must acknowledge meanwhile."""

    LASTS_S = 10
    # An election and the commits after it take some twenty syncs in a row, and a broker's start as many.
    SLOW_HEAL_S = 120
    # Longer than a broker ignores a step of its clock.
    LASTING_STEP_S = 18

    def __init__(self, brokers: Brokers, history: History, clients: list[Client], heal_s: float, dice: random.Random):
        self.brokers, self.clients, self.heal_s, self.dice = brokers, clients, heal_s, dice
        self.history, self.shards = history, Shards(brokers, heal_s)
        self.producing = [c for c in clients if isinstance(c, Producing)]
        self.publishing = [c for c in clients if isinstance(c, Publishing)]
        # Longest time without an acknowledgement of any partition, by fault.
        self.gaps: dict[str, list[float]] = {}
        # While two faults overlap, the first spares the broker that the second has as its victim.
        self.spared: int | None = None
        self.victim: int | None = None
        self.is_tiered = False
        brokers.downtime_s = lambda: dice.choice([0, 0.2, 1, 3])

    # What befalls whom.

    def kill_leader(self):
        self.brokers.signal(self.leader(), signal.SIGKILL)

    def kill_follower(self):
        self.brokers.signal(self.other(self.leader()), signal.SIGKILL)

    def kill_controller(self):
        self.brokers.signal(self.controller(), signal.SIGKILL)

    def kill_two(self):
        first = self.leader()
        for broker in (first, self.other(first)):
            self.brokers.signal(broker, signal.SIGKILL)

    def kill_all(self):
        for broker in range(self.brokers.count):
            self.brokers.signal(broker, signal.SIGKILL)

    def pause_leader(self):
        self.pause(self.leader())

    def pause_controller(self):
        self.pause(self.controller())

    def isolate_leader(self):
        """From the other brokers; clients still reach it."""
        leader = self.leader()
        self.during(lambda: [self.brokers.network.drop(*pair) for o in self.others(leader)
                             for pair in ((leader, o), (o, leader))])

    def isolate_controller(self):
        controller = self.controller()
        self.during(lambda: [self.brokers.network.drop(*pair) for o in self.others(controller)
                             for pair in ((controller, o), (o, controller))])

    def deaf_leader(self):
        """Hears no other broker, and is heard."""
        leader = self.leader()
        self.during(lambda: [self.brokers.network.drop(leader, o) for o in self.others(leader)])

    def mute_leader(self):
        """Is heard by no other broker, and hears them."""
        leader = self.leader()
        self.during(lambda: [self.brokers.network.drop(o, leader) for o in self.others(leader)])

    def deaf_controller(self):
        controller = self.controller()
        self.during(lambda: [self.brokers.network.drop(controller, o) for o in self.others(controller)])

    def cut_off_leader(self):
        """From everybody, clients included."""
        leader = self.leader()
        self.during(lambda: self.brokers.network.deafen(leader))

    def bridge(self):
        """Two of three do not hear each other; the third hears and is heard by both."""
        a = self.leader()
        b = self.other(a)
        self.during(lambda: [self.brokers.network.drop(*pair) for pair in ((a, b), (b, a))])

    def lossy(self):
        """A tenth of what brokers send each other is lost."""
        everybody = range(self.brokers.count)
        self.during(lambda: [self.brokers.network.drop(a, b, of_hundred=10) for a in everybody for b in everybody if a != b])

    def flip_leader(self):
        self.flip(self.leader())

    def flip_follower(self):
        self.flip(self.other(self.leader()))

    def disk_full(self):
        self.fill([self.anybody()])

    def disk_full_everywhere(self):
        self.fill(range(self.brokers.count))

    def disk_loses_power(self):
        """The broker dies, and with it what it had not synced."""
        broker = self.anybody()
        self.brokers.signal(broker, signal.SIGSTOP)
        self.lose_disk(broker, lambda: self.brokers.signal(broker, signal.SIGKILL))

    def disk_fails(self):
        """Every call to it fails under a broker that runs, which has to stop by itself."""
        self.lose_disk(self.anybody(), lambda: None)

    def member_leaves(self):
        """The shards of the quorum queues lose a member, which then joins them anew."""
        self.leave_and_join(lambda: None)

    def member_leaves_killed(self):
        """And some broker is killed in the middle of either change."""
        def kill() -> None:
            time.sleep(self.dice.uniform(0, 0.5))
            self.brokers.signal(self.anybody(), signal.SIGKILL)

        self.leave_and_join(kill)

    def member_wavers(self):
        """Each change is called off somewhere on its way."""
        broker, shards = self.member()
        for change in (LEAVE, JOIN) * 3:
            self.shards.begin(change, broker, shards)
            time.sleep(self.dice.uniform(0, 0.8))
        self.shards.await_members(shards)

    def slow_syncs(self) -> None:
        """Every sync of every broker takes 2 s, later also less. The controller dies; leaders are elected and it registers again."""
        everybody, controller = range(self.brokers.count), self.controller()
        sync_ms = self.dice.choice([200, 700, 2000]) if self.name in self.gaps else 2000

        def stalls(broker: int) -> int:
            return self.brokers.log(broker).read_bytes().count(b"longer than millrace.log.sync.timeout.ms")

        before = [stalls(broker) for broker in everybody]
        with self.brokers.environment.changed(everybody, sync_ms=sync_ms):
            self.restart([controller], self.SLOW_HEAL_S)
            back = time.monotonic()
            wait_for(f"every partition and queue acknowledges with syncs of {sync_ms} ms", self.SLOW_HEAL_S,
                     lambda: min(self.oldest_ack(), *(p.last_ack for p in self.publishing)) > back)
        if silent := [b for b in everybody if b"slow disk syncs" not in self.brokers.log(b).read_bytes()]:
            raise Failure(f"brokers {silent} have not logged their slow syncs")
        if stalled := [b for b in everybody if stalls(b) > before[b]]:
            raise Failure(f"brokers {stalled} took syncs of {sync_ms} ms for a disk that hangs")

    def slow_dns(self) -> None:
        """Every lookup takes 2 s. Two brokers die, and have to find each other and the third."""
        with self.brokers.environment.changed(range(self.brokers.count), lookup_ms=2000):
            self.restart(self.others(self.anybody()), self.heal_s)

    def step_clock(self) -> None:
        """Clocks jump for a second, then for long enough to be believed. TTLs neither end early by the first nor freeze."""
        everybody, timers = range(self.brokers.count), Timers(self.brokers, self.heal_s)
        timers.publish(ttl_s=600)
        for clock_s in (3600, -3600):
            with self.brokers.environment.changed(everybody, clock_s=clock_s):
                time.sleep(1)
                timers.expect_kept()
        timers.publish(ttl_s=1)
        timers.expect_expired("after a short step")
        # Less than the consumer timeout of 30 minutes, which a lasting step ahead rightly ends.
        clock_s = self.dice.choice([600, -600]) if self.name in self.gaps else 600
        stepping = self.dice.choice([everybody, [self.anybody()]]) if self.name in self.gaps else everybody
        with self.brokers.environment.changed(stepping, clock_s=clock_s):
            time.sleep(self.LASTING_STEP_S)
            timers.publish(ttl_s=5)
        self.restart(list(everybody), self.heal_s)
        timers.expect_expired(f"after a lasting step of {clock_s} s and a restart")

    # How it is done.

    def restart(self, brokers: list[int], within_s: float) -> None:
        deaths = self.brokers.deaths
        for broker in brokers:
            self.brokers.signal(broker, signal.SIGKILL)
        wait_for(f"brokers {brokers} are dead", self.LASTS_S, lambda: self.brokers.deaths >= deaths + len(brokers))
        try:
            wait_for(f"brokers {brokers} are ready again ({self.name})", within_s, lambda: all(map(self.brokers.ready, brokers)))
        except Failure as failure:
            raise Failure(f"{failure}; the health is {self.brokers.asked('health')}") from None

    def member(self) -> tuple[int, dict[int, list[int]]]:
        """A member of some shard, and the members of each of its shards."""
        shards = self.shards.members()
        broker = self.dice.choice(sorted({broker for members in shards.values() for broker in members}))
        return broker, {shard: members for shard, members in shards.items() if broker in members}

    def leave_and_join(self, meanwhile, member=None) -> None:
        broker, shards = member or self.member()
        without = {shard: [b for b in members if b != broker] for shard, members in shards.items()}
        for change, members in ((LEAVE, without), (JOIN, shards)):
            self.shards.begin(change, broker, shards)
            meanwhile()
            self.shards.await_members(members)

    def lose_disk(self, broker: int, then) -> None:
        process = self.brokers.processes[broker]
        with self.brokers.no_start:
            self.brokers.disks[broker].cut_power()
            then()
            wait_for(f"broker {broker} has stopped without its disk", self.LASTS_S, lambda: process.poll() is not None)
            # Time for what it has answered to be written down.
            time.sleep(1)
            for queue in (queue for queue, kind in WORKED.items() if kind == "classic"):
                self.history.add("unsettle", queue)

    def fill(self, brokers) -> None:
        """Producers may be refused meanwhile, and publishers blocked."""
        with contextlib.ExitStack() as filled:
            for broker in brokers:
                filled.enter_context(self.brokers.disks[broker].full())
            time.sleep(self.LASTS_S)

    def flip(self, broker: int) -> None:
        """The disk changes a byte of a closed segment. The broker finds it by itself, and has it from another again."""
        data, topic_id = self.brokers.directory / "data", self.brokers.topic_id(TOPIC)
        flipped: list = []

        def flip_one() -> list:
            # A tiered topic deletes its segments at any time.
            with contextlib.suppress(FileNotFoundError):
                if closed := replicas.closed_segments(data, broker, topic_id):
                    segment = self.dice.choice(closed)
                    flipped.extend((segment, replicas.flip(segment, self.dice)))
            return flipped

        def is_mended() -> bool:
            try:
                return segment.read_bytes() == whole
            except FileNotFoundError:
                return self.is_tiered

        wait_for("a segment is closed", self.heal_s + SEGMENT_S, flip_one)
        segment, whole = flipped
        wait_for(f"{segment.parent.name}/{segment.name} of broker {broker} is whole again", self.heal_s + SCRUB_S, is_mended)

    def pause(self, broker: int) -> None:
        self.history.add("pause", broker)
        try:
            self.during(lambda: self.brokers.signal(broker, signal.SIGSTOP))
        finally:
            self.brokers.signal(broker, signal.SIGCONT)

    def during(self, begin) -> None:
        try:
            begin()
            began = time.monotonic()
            # The others take over meanwhile. The classic queue may not: it lives on one broker.
            # Two faults may leave no majority.
            if self.spared is None and self.victim is None:
                wait_for(f"every partition acknowledges while the fault lasts ({self.name})", max(self.LASTS_S, self.heal_s / 3),
                         lambda: self.oldest_ack() > began + 0.2)
            time.sleep(max(0.0, self.LASTS_S - (time.monotonic() - began)))
        finally:
            self.brokers.network.heal()

    def oldest_ack(self) -> float:
        return min(min(p.last_ack) for p in self.producing)

    def leader(self) -> int:
        """The leader of the topic's first partition."""
        if self.victim is not None:
            return self.victim
        found: list[int] = []

        def asked() -> bool:
            try:
                admin = AdminClient({**self.brokers.kafka(), "log_level": 0})
                leader = admin.list_topics(TOPIC, timeout=5).topics[TOPIC].partitions[0].leader
            except (confluent_kafka.KafkaException, KeyError):
                return False
            found.append(leader)
            return leader >= 0

        wait_for("somebody leads the first partition", self.heal_s, asked)
        return self.unless_spared(found[-1])

    def controller(self) -> int:
        if self.victim is not None:
            return self.victim
        described: list = []
        wait_for("somebody is the controller", self.heal_s,
                 lambda: described.append(self.brokers.described()) or (described[-1] and described[-1]["controller"] is not None))
        return self.unless_spared(described[-1]["controller"])

    def unless_spared(self, broker: int) -> int:
        return self.other(broker) if broker == self.spared else broker

    def anybody(self) -> int:
        return self.unless_spared(self.dice.randrange(self.brokers.count))

    def others(self, broker: int) -> list[int]:
        return [b for b in range(self.brokers.count) if b != broker]

    def other(self, broker: int) -> int:
        return self.dice.choice([b for b in self.others(broker) if b != self.spared])

    def inject(self, name: str, act, await_service) -> None:
        for p in self.producing:
            p.measure()
        began, self.name = time.monotonic(), name
        self.history.add("fault", name)
        act()
        ended = time.monotonic()
        # Served again: an acknowledgement of every partition and of every queue that is newer than the fault.
        try:
            await_service()
        except Failure:
            # A client's fatal error is the better explanation.
            if not self.fatal():
                raise
        served = time.monotonic()
        wait_for(f"all replicas are in sync after {name}", self.heal_s, self.brokers.whole)
        self.shards.compare()
        self.history.add("heal")
        gap = max(max(p.gap) for p in self.producing)
        self.gaps.setdefault(name, []).append(gap)
        print(f"{name:<20} {ended - began:5.1f} s; longest without an acknowledgement {gap:5.2f} s; everything serves "
              f"{served - ended:+5.1f} s, in sync {time.monotonic() - ended:+5.1f} s; "
              f"{sum(p.acknowledged for p in self.producing)} records, "
              f"{', '.join(f'{p.confirmed} {p.queue}' for p in self.publishing)}", flush=True)
        if self.fatal():
            raise Failure(f"a client met a fatal error: {self.fatal()[0]}")
        time.sleep(self.dice.uniform(0.2, 2))

    def fatal(self) -> list[str]:
        return [error for client in self.clients for error in client.fatal]


EVERY = [name for name in vars(Faults) if name.startswith(("kill_", "pause_", "isolate_", "deaf_", "mute_", "cut_", "flip_"))]
# They need a file system for each broker.
OF_DISKS = [name for name in vars(Faults) if name.startswith("disk_")]
EVERY += ["bridge", "lossy", "slow_syncs", "slow_dns", "step_clock"]
EVERY += [*OF_DISKS, *(name for name in vars(Faults) if name.startswith("member_"))]
