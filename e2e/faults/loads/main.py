"""Runs large loads of all protocols, several at once, on brokers with 512 MiB each. The seed chooses their order, sizes and lengths.

The broker may slow a load, or refuse it with a reason that names a limit. The run fails if a broker ends or panics, if a small client
is not served, if a load fails in another way or is never admitted, or if no large message passes at the end."""

import argparse
import collections
import contextlib
import random
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

import kafka_loads
import mqtt_loads
import queue_loads
import state_loads
from clients import MESSAGE_BYTES_MAX, MIB, Amqp, body
from lib.cluster import LISTENERS, Standalone
from lib.limits import CGROUP_NEEDS, capped_cgroup, memory, oom_kills, parent_cgroup, raise_open_files
from lib.wait import DEADLINE_S
from load import OUTCOMES, POLL_S, Load, Tally
from small import SmallClient, small_clients

LOADS: dict[str, Callable[[Load], None]] = {**kafka_loads.LOADS, **queue_loads.LOADS, **mqtt_loads.LOADS, **state_loads.LOADS}
# A broker takes ACLs only if it enforces them.
SETTINGS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
TURN_S_MIN, TURN_S_MAX = 10, 50
# In a run of this length each load has several turns, and must be admitted beside the others.
LONG_RUN_S = 600
SAMPLES_SHOWN = 50
LAST = "large-messages"


class Turn(NamedTuple):
    """The load repeats from `start_s` to `end_s`."""

    start_s: float
    end_s: float
    name: str
    seed: int


def plan(names: list[str], at_once: int, seconds: int, chance: random.Random) -> list[Turn]:
    """Every load gets a turn before any gets its next. If all fit at once, each lasts for the whole run."""
    if len(names) <= at_once:
        return [Turn(0, seconds, name, chance.getrandbits(32)) for name in names]
    turns: list[Turn] = []
    waiting: list[str] = []
    free_at = [0.0] * at_once
    while (start_s := min(free_at)) < seconds:
        running = {turn.name for turn in turns if turn.end_s > start_s}
        if running.issuperset(waiting):
            waiting += chance.sample(names, len(names))
        waiting.remove(name := next(name for name in waiting if name not in running))
        end_s = free_at[free_at.index(start_s)] = min(seconds, start_s + chance.uniform(TURN_S_MIN, TURN_S_MAX))
        turns.append(Turn(start_s, end_s, name, chance.getrandbits(32)))
    return turns


def large_messages(load: Load) -> None:
    queue, sender, consumer = load.queue("quorum"), load.connect(Amqp), load.connect(Amqp)
    with load.step():
        sender.publish(queue, body(MESSAGE_BYTES_MAX))
        consumer.consume(queue)
        assert consumer.receive() == body(MESSAGE_BYTES_MAX), "the large message differs"
        kafka_loads.pass_record(load, load.topic(kafka_loads.LARGE_RECORDS), kafka_loads.RECORD_BYTES_MAX)


class Failed(Exception):
    pass


class Run:
    def __init__(self, cluster: Standalone) -> None:
        self.cluster = cluster
        self.small: list[SmallClient] = small_clients(cluster)
        self.tallies: dict[str, Tally] = collections.defaultdict(Tally)
        # A turn waits for the cleanup of the same load's last one.
        self.locks = {name: threading.Lock() for name in [*LOADS, LAST]}
        self.idle = [memory(broker)["RssAnon"] for broker in cluster.brokers]
        self.peaks = [collections.Counter[str]() for _ in cluster.brokers]
        self.samples = [collections.deque[int](maxlen=SAMPLES_SHOWN) for _ in cluster.brokers]
        self.began = time.monotonic()

    def elapsed_s(self) -> float:
        return time.monotonic() - self.began

    def running(self) -> str:
        return ",".join(name for name, lock in self.locks.items() if lock.locked())

    def start(self, turn: Turn, ends_once_admitted: bool = False) -> threading.Thread:
        tally, chance, ends_at = self.tallies[turn.name], random.Random(turn.seed), self.began + turn.end_s

        def is_stopped() -> bool:
            return ends_once_admitted and tally.counts["admitted"] > 0

        def repeat() -> None:
            with self.locks[turn.name]:
                while time.monotonic() < ends_at and not is_stopped():
                    Load(self.cluster, tally, random.Random(chance.getrandbits(32)), ends_at).run(LOADS.get(turn.name, large_messages), is_stopped)
                    # A refused load would otherwise try again at full speed.
                    time.sleep(max(0, min(1, ends_at - time.monotonic())))

        sizes = "/".join(str(samples[-1] // MIB if samples else idle // MIB) for samples, idle in zip(self.samples, self.idle, strict=True))
        print(f"{self.elapsed_s():6.0f} s {sizes:>11} MiB  {turn.name}, until {turn.end_s:.0f} s")
        thread = threading.Thread(target=repeat, daemon=True)
        thread.start()
        return thread

    def watch(self) -> None:
        """Takes one sample. Raises at the first fault."""
        time.sleep(POLL_S)
        faults = [f"the small client of {client.name} {client.failure}" for client in self.small if client.failure]
        faults += [f"the load {name} has failed: {tally.failures[0]}" for name, tally in self.tallies.items() if tally.failures]
        for broker, peaks, samples in zip(self.cluster.brokers, self.peaks, self.samples, strict=True):
            assert broker.cgroup
            # The end of a broker is the cause of the other faults.
            if (kills := oom_kills(broker.cgroup)) or not broker.is_running():
                sizes = " ".join(str(size // MIB) for size in samples)
                raise Failed(f"broker {broker.node} has ended, with oom_kill {kills}\nits last anonymous MiB, {POLL_S} s apart: {sizes}")
            peaks |= collections.Counter(sizes_now := memory(broker))
            samples.append(sizes_now.get("RssAnon", 0))
        if faults:
            raise Failed("\n".join(faults))

    def watch_until_ended(self, threads: list[threading.Thread]) -> None:
        while any(thread.is_alive() for thread in threads):
            self.watch()
        self.watch()

    def admit_alone(self, name: str, seed: int) -> None:
        self.watch_until_ended([self.start(Turn(self.elapsed_s(), self.elapsed_s() + DEADLINE_S, name, seed), ends_once_admitted=True)])
        if not self.tallies[name].counts["admitted"]:
            raise Failed(f"the load {name} is not admitted alone")

    def go(self, turns: list[Turn], is_long: bool) -> None:
        for client in self.small:
            client.start()
        threads = []
        for turn in turns:
            while self.elapsed_s() < turn.start_s:
                self.watch()
            threads.append(self.start(turn))
        self.watch_until_ended(threads)
        print(f"{self.elapsed_s():6.0f} s the mix has ended. Its peak of anonymous memory: {[peaks['RssAnon'] // MIB for peaks in self.peaks]} MiB")
        never_admitted = {turn.name: turn.seed for turn in turns if not self.tallies[turn.name].counts["admitted"]}
        if never_admitted and is_long:
            raise Failed(f"never admitted: {','.join(never_admitted)}")
        for name, seed in (never_admitted | {LAST: 0}).items():
            self.admit_alone(name, seed)
        for client in self.small:
            client.stopping.set()
        self.watch_until_ended(list(self.small))

    def report(self) -> None:
        print(f"\n{'load':20}" + "".join(f"{outcome:>11}" for outcome in OUTCOMES))
        for name, tally in sorted(self.tallies.items()):
            print(f"{name:20}" + "".join(f"{tally.counts[outcome]:11}" for outcome in OUTCOMES))
            for refusal in list(tally.refusals.values()):
                print(f"    {refusal}")
        for client in self.small:
            print(f"small client of {client.name}: {client.rounds} rounds; the longest took {client.longest_s:.1f} s, from {max(0, client.longest_at - self.began):.0f} s")
        for node, (idle, peaks, samples) in enumerate(zip(self.idle, self.peaks, self.samples, strict=True)):
            last = samples[-1] if samples else idle
            print(f"broker {node}: anonymous memory {idle // MIB} MiB at first, {peaks['RssAnon'] // MIB} MiB at most, {last // MIB} MiB at last; VmHWM {peaks['VmHWM'] // MIB} MiB")


@contextlib.contextmanager
def capped_brokers(count: int) -> Iterator[Standalone]:
    with contextlib.ExitStack() as stack:
        cgroups = [stack.enter_context(capped_cgroup(f"mixed-{node}")) for node in range(count)]
        cluster = Standalone(count, SETTINGS | {"min.insync.replicas": min(count, 2)}, (*LISTENERS, "MQTT", "STOMP"))
        cluster.settings["millrace.cluster.brokers"] = cluster.peers(count)
        for broker, cgroup in zip(cluster.brokers, cgroups, strict=True):
            broker.cgroup = cgroup
        yield stack.enter_context(cluster)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="mixed-load", description=__doc__, epilog=f"The loads: {', '.join(LOADS)}.")
    parser.add_argument("--seconds", type=int, default=120, help="the length of the mix (default: 120)")
    parser.add_argument("--seed", type=int, default=int(time.time()), help="(default: the time)")
    parser.add_argument("--brokers", type=int, choices=(1, 3), default=1)
    parser.add_argument("--only", type=lambda text: list(dict.fromkeys(text.split(","))), default=list(LOADS), metavar="LOAD,...")
    parser.add_argument("--at-once", type=int, default=6, metavar="K", help="loads that run together (default: 6)")
    options = parser.parse_args()
    if unknown := [name for name in options.only if name not in LOADS]:
        parser.error(f"no load is called {unknown[0]!r}. The loads are {', '.join(LOADS)}")
    if options.seconds < 1 or options.at_once < 1:
        parser.error("--seconds and --at-once must be at least 1")
    if not parent_cgroup():
        parser.error(f"the test {CGROUP_NEEDS}")
    return options


def main() -> int:
    options = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    raise_open_files()
    print(f"seed {options.seed}")
    turns = plan(options.only, options.at_once, options.seconds, random.Random(options.seed))
    try:
        with capped_brokers(options.brokers) as cluster:
            run = Run(cluster)
            try:
                run.go(turns, options.seconds >= LONG_RUN_S)
            except Failed as failure:
                raise Failed(f"after {run.elapsed_s():.0f} s, {failure}\nrunning: {run.running()}") from None
            finally:
                run.report()
    except Failed as failure:
        print(f"FAILED with seed {options.seed} {failure}")
        return 1
    print("1 passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
