"""Copies a topic in transactions while brokers and clients fail, and checks that each record is copied exactly once.

Three brokers run in network namespaces. Two copiers use version 1 of the transaction protocol and a classic group, and two use
version 2 and a consumer group. Each pair has its own output. A proxy on loopback stands between all clients and the brokers. It
repeats and holds back Produce, AddPartitionsToTxn, AddOffsetsToTxn, TxnOffsetCommit and EndTxn requests. The run fails if

- an output differs from the input, or a group's offsets are not at the input's end,
- a transaction is partly visible, or a read_committed reader got a record that is not committed,
- a transaction stays open after its timeout,
- the copiers do not commit again within --heal seconds of a fault,
- replicas differ in a byte."""

import argparse
import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time

import replicas
from lib.cluster.isolated import Brokers, Failure, wait_for
from copiers import COPIERS, PROTOCOLS, READERS, Clients

FAULTS = ("kill_copier", "pause_copier", "cut_off_copier", "twin_copier", "kill_reader",
          "kill_broker", "kill_all", "pause_broker", "isolate_broker", "cut_off_broker")
# A fault that lasts ends after one of these times: within all timeouts, after the session's, or after the transaction's.
LASTS_S = (1.5, 5, 8)
OVERTIME_S = 180
KEYS = ("offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "group.initial.rebalance.delay.ms=0",
        "group.min.session.timeout.ms=4000",
        "group.consumer.min.session.timeout.ms=4000", "group.consumer.session.timeout.ms=4000",
        "group.consumer.min.heartbeat.interval.ms=500", "group.consumer.heartbeat.interval.ms=500")


class Faults:
    def __init__(self, brokers: Brokers, clients: Clients, dice: random.Random, heal_s: float) -> None:
        self.brokers, self.clients, self.dice, self.heal_s = brokers, clients, dice, heal_s
        brokers.downtime_s = lambda: dice.choice([0, 0.2, 1, 3])

    def kill_copier(self) -> None:
        """One of each protocol, so that even a short run fences both."""
        for protocol in PROTOCOLS:
            self.clients.running[self.dice.choice([name for name, of in COPIERS.items() if of == protocol])].kill()

    def pause_copier(self) -> None:
        process = self.clients.running[self.copier()]
        process.send_signal(signal.SIGSTOP)
        self.last()
        process.send_signal(signal.SIGCONT)

    def cut_off_copier(self) -> None:
        self.clients.cut_off(self.copier())
        self.last()
        self.clients.cut_off("")

    def twin_copier(self) -> None:
        """A second process takes the transactional id while the first still works."""
        name = self.copier()
        first = self.clients.running[name]
        self.clients.replace(name)
        self.last()
        first.kill()

    def kill_reader(self) -> None:
        """Its successor reads from the start, and so through the index of aborted transactions."""
        self.clients.running[READERS[0]].kill()

    def kill_broker(self) -> None:
        self.kill([self.broker()])

    def kill_all(self) -> None:
        self.kill(list(range(self.brokers.count)))

    def pause_broker(self) -> None:
        broker = self.broker()
        self.brokers.signal(broker, signal.SIGSTOP)
        self.last()
        self.brokers.signal(broker, signal.SIGCONT)

    def isolate_broker(self) -> None:
        """It loses the other brokers. Clients still reach it."""
        broker = self.broker()
        for other in set(range(self.brokers.count)) - {broker}:
            self.brokers.network.drop(broker, other)
            self.brokers.network.drop(other, broker)
        self.last()
        self.brokers.network.heal()

    def cut_off_broker(self) -> None:
        self.brokers.network.deafen(self.broker())
        self.last()
        self.brokers.network.heal()

    def kill(self, victims: list[int]) -> None:
        deaths = self.brokers.deaths
        for broker in victims:
            self.brokers.signal(broker, signal.SIGKILL)
        wait_for(f"brokers {victims} are dead", self.heal_s, lambda: self.brokers.deaths >= deaths + len(victims))

    def last(self) -> None:
        time.sleep(self.dice.choice(LASTS_S))

    def copier(self) -> str:
        return self.dice.choice(list(COPIERS))

    def broker(self) -> int:
        """The coordinator of a transaction or of a group, or any broker."""
        key = self.dice.choice([("-name", self.copier()), ("-protocol", self.dice.choice(PROTOCOLS)), ()])
        return int(answer(self.clients, "coordinator", *key)) if key else self.dice.randrange(self.brokers.count)

    def await_commits(self, when: str) -> None:
        before = self.clients.count_commits()
        for protocol in PROTOCOLS:
            wait_for(f"a {protocol} copier commits {when}", self.heal_s,
                     lambda p=protocol: self.clients.count_commits()[p] > before[p])

    def inject(self, name: str) -> None:
        self.clients.note(f"fault {name}")
        began = time.monotonic()
        getattr(self, name)()
        ended = time.monotonic()
        self.await_commits(f"after {name}")
        copying = time.monotonic()
        wait_for(f"all replicas are in sync after {name}", self.heal_s, self.brokers.whole)
        print(f"{time.strftime('%T')} {name:<15} {ended - began:4.1f} s; both protocols commit {copying - ended:+5.1f} s; "
              f"commits {dict(sorted(self.clients.commits.items()))}", flush=True)
        time.sleep(self.dice.uniform(0.2, 2))


def answer(clients: Clients, mode: str, *flags: str) -> str:
    asked = clients.ask(mode, *flags)
    if asked.returncode:
        raise Failure(asked.stdout + asked.stderr[-2000:])
    return asked.stdout


def campaign(brokers: Brokers, clients: Clients, options: argparse.Namespace) -> None:
    dice = random.Random(options.seed)
    faults = Faults(brokers, clients, dice, options.heal)
    brokers.start()
    answer(clients, "prepare")
    clients.start(options.rate)
    faults.await_commits("at the start")
    until = time.monotonic() + options.seconds
    # The first round is always completed.
    for name in dice.sample(options.faults, len(options.faults)):
        faults.inject(name)
    while time.monotonic() < until:
        faults.inject(dice.choice(options.faults))
    # The proxy draws its late requests, so a short run on slow brokers can lack a kind. The checker requires each.
    while time.monotonic() < until + OVERTIME_S and answer(clients, "unexercised"):
        faults.inject(dice.choice(options.faults))
    clients.end_feeding()
    wait_for("the input is acknowledged", options.heal, lambda: clients.feeder.poll() is not None)
    wait_for("the copiers reach the end of the input", 2 * options.heal, lambda: int(answer(clients, "lag")) == 0)
    clients.kill(spare_proxy=True)
    # The last reading comes from what the brokers recover.
    faults.kill_all()
    wait_for("the brokers serve after the last death", options.heal, brokers.whole)
    answer(clients, "survey")
    clients.kill()
    print(f"{clients.starts} client processes, {brokers.deaths} deaths of brokers")
    print(answer(clients, "check"), end="")


def compare_replicas(brokers: Brokers, heal_s: float) -> None:
    wait_for("all replicas are in sync at the end", heal_s, brokers.whole)
    topic_ids = [brokers.topic_id(topic) for topic in PROTOCOLS]
    brokers.stop()
    # The coordinators' own topics are written to until the brokers stop.
    differing, _ = replicas.differences(brokers.directory / "data")
    if wrong := [line for line in differing if any(topic_id in line for topic_id in topic_ids)]:
        raise Failure("\n".join(wrong))


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="exactly-once", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=120, help="no fault starts after this time, once each fault and each kind of late request has occurred")
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument("--faults", default=list(FAULTS), type=lambda names: names.split(","), help="of " + ", ".join(FAULTS))
    parser.add_argument("--rate", type=int, default=200, help="input records each second")
    parser.add_argument("--heal", type=float, default=45, help="seconds within which the copiers must commit again")
    options = parser.parse_args()
    if unknown := set(options.faults) - set(FAULTS):
        parser.error(f"there is no fault {', '.join(sorted(unknown))}")
    return options


def run(options: argparse.Namespace, directory: pathlib.Path) -> None:
    brokers = Brokers(os.environ["MILLRACE"], directory, 3)
    clients = Clients(os.environ["COPIER"], directory, brokers.bootstrap(), options.seed)
    try:
        brokers.network.up()
        brokers.configure()
        for broker, address in enumerate(clients.bootstrap.split(",")):
            with open(brokers.config(broker), "a") as config:
                print(f"advertised.listeners=KAFKA://{address}", *KEYS, sep="\n", file=config)
        campaign(brokers, clients, options)
        compare_replicas(brokers, options.heal)
    finally:
        clients.kill()
        try:
            brokers.stop()
        finally:
            brokers.network.down()


def main() -> int:
    options = arguments()
    # So that the namespaces are removed.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print(f"seed {options.seed}, {options.seconds:.0f} s", flush=True)
    directory = pathlib.Path(tempfile.mkdtemp(prefix="exactly-once-"))
    try:
        run(options, directory)
    except Failure as failure:
        print(f"FAILED: {failure}\n(seed {options.seed}; history, logs and data are in {directory})")
        return 1
    shutil.rmtree(directory)
    print("1 passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
