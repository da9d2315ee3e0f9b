"""upgrade.py RELEASED CURRENT: a rolling upgrade under the load of the fault campaign, judged by its checker.

Three brokers of the released binary are replaced one at a time, as the operator does it. Then the feature level is raised to
the newest, unless the release has that level. Each broker restarts once more to read what it wrote at that level. Fails when

- the checker finds a record or message lost, repeated or out of order, or replicas or shard members differ,
- a Kafka write fails, or a quorum queue refuses a publish,
- a client makes no progress between two steps, or a broker ends without being asked to,
- the level rises while a released broker is left.

An AMQP connection ends with its broker, and a classic queue refuses publishes while its broker is down. Neither is a failure."""

import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile

import checker
import feature_level
import load
import main as campaign
import replicas
from lib.cluster.isolated import Brokers, Failure, wait_for
from history import History
from kafka.errors import KafkaError
from shards import Shards

STEP_S = 90
FIRST_RELEASE_LEVEL = 8
RECORDS_PER_SECOND = float(os.environ.get("RATE", "1500"))
# What each writer must get acknowledged after each step.
PROGRESS = 20


class Upgrade:
    def __init__(self, brokers: Brokers, history: History):
        self.brokers, self.history = brokers, history
        dice = random.Random()
        self.producers = [load.Producing(brokers, history, i, RECORDS_PER_SECOND / load.PRODUCERS) for i in range(load.PRODUCERS)]
        self.publishers = [load.Publishing(brokers, history, queue) for queue in (*load.QUEUES, *load.WORKED)]
        self.workers = [load.Working(brokers, history, f"worker-{i}", queue, dice) for queue in load.WORKED for i in range(load.WORKERS)]
        self.readers = [load.Reading(brokers, history, f"reader-{i}", f"zone-{i}", dice) for i in range(load.READERS)]
        self.clients = [*self.producers, *self.publishers, *self.workers, *self.readers, load.Observing(brokers, history)]
        self.shards = Shards(brokers, STEP_S)
        self.restarts = 0

    def run(self, current: str) -> None:
        released_level, _ = feature_level.levels(self.brokers.bootstrap())
        if released_level == FIRST_RELEASE_LEVEL:
            # Release 0.1.0 can miss the first loss of a peer (docs/upgrades.md). Brokers 1 and 2 see that loss here, before the load.
            self.restart(0)
        for client in self.clients:
            client.start()
        try:
            self.steps(current, released_level)
        finally:
            for client in self.clients:
                client.ended.set()
            for client in self.clients:
                client.join(load.DELIVERY_TIMEOUT_S + 10)

    def steps(self, current: str, released_level: int) -> None:
        bootstrap = self.brokers.bootstrap()
        self.settle(f"the release runs at level {released_level}")
        self.brokers.binary = current
        for broker in range(self.brokers.count):
            if broker > 0:
                self.expect_refusal_of_a_raise(released_level)
            self.restart(broker)
            self.settle(f"broker {broker} is upgraded")
        level, newest = feature_level.levels(bootstrap)
        if level != released_level:
            raise Failure(f"the level went from {released_level} to {level} by itself")
        if newest != released_level:
            feature_level.finalize(bootstrap, newest)
            wait_for(f"the level is {newest}", STEP_S, lambda: feature_level.levels(bootstrap)[0] == newest)
            self.settle(f"the level is {newest}")
        for broker in range(self.brokers.count):
            self.restart(broker)
            self.settle(f"broker {broker} has restarted at level {newest}")

    def expect_refusal_of_a_raise(self, released_level: int) -> None:
        try:
            feature_level.finalize(self.brokers.bootstrap(), released_level + 1)
        except KafkaError as refusal:
            if "only supports" in str(refusal):
                return
            raise
        raise Failure("the level was raised while a released broker was left")

    def restart(self, broker: int) -> None:
        brokers = self.brokers
        wait_for(f"broker {broker} may stop", STEP_S, lambda: (brokers.asked(f"brokers/{broker}/verdict") or {}).get("may_stop"))
        self.history.add("fault", "restart")
        wait_for(f"broker {broker} is drained", STEP_S,
                 lambda: (brokers.asked(f"brokers/{broker}/drain", "POST") or {}).get("leaders") == 0)
        before = self.epoch(broker)
        brokers.signal(broker, signal.SIGTERM)
        self.restarts += 1
        wait_for(f"broker {broker} is back and in sync", STEP_S, lambda: self.epoch(broker) > before and brokers.whole())
        self.history.add("heal")

    def epoch(self, broker: int) -> int:
        described = self.brokers.described() or {"brokers": []}
        return max((of["epoch"] for of in described["brokers"] if of["id"] == broker), default=-1)

    def progress(self) -> list[int]:
        return [*(p.acknowledged for p in self.producers), *(p.confirmed for p in self.publishers),
                *(sum(w.settled for w in self.workers if w.queue == queue) for queue in load.WORKED),
                *(sum(r.next) for r in self.readers)]

    def settle(self, step: str) -> None:
        before = self.progress()
        wait_for(f"every client makes progress after: {step}", STEP_S,
                 lambda: all(now >= then + PROGRESS for then, now in zip(before, self.progress(), strict=True)))
        self.shards.compare()
        print(step, flush=True)

    def failures(self) -> list[str]:
        wrong = [failure for client in self.clients for failure in client.fatal]
        for producer in self.producers:
            if producer.acknowledged != producer.sent:
                wrong.append(f"producer {producer.id}: {producer.sent} sent, {producer.acknowledged} acknowledged, {producer.refused}")
        for publisher in self.publishers:
            refused = publisher.failures["UnroutableError"]
            if {**load.QUEUES, **load.WORKED}[publisher.queue] == "quorum":
                refused += publisher.failures["NackError"]
            if refused:
                wrong.append(f"{publisher.queue} refused {refused} publishes")
        if self.brokers.deaths != self.restarts:
            wrong.append(f"brokers ended {self.brokers.deaths} times and were asked to {self.restarts} times")
        return wrong


def upgrade_and_judge(brokers: Brokers, history: History, current: str) -> list[str]:
    brokers.start()
    campaign.prepare(brokers, retain=True)
    upgrade = Upgrade(brokers, history)
    upgrade.run(current)
    found = load.read_to_the_end(brokers, history)
    for queue in (*load.QUEUES, *load.WORKED, *load.TWINS.values()):
        load.drain(brokers, history, queue)
    history.add("retains", load.RETAINING)
    load.read_retained(brokers, history)
    wait_for("all replicas are in sync at the end", STEP_S, brokers.whole)
    wrong = upgrade.failures()
    brokers.stop()
    history.close()
    print(f"{sum(p.sent for p in upgrade.producers)} records sent, {sum(p.acknowledged for p in upgrade.producers)} acknowledged, "
          f"{found} found")
    for publisher in upgrade.publishers:
        print(f"{publisher.queue}: {publisher.sent} sent, {publisher.confirmed} confirmed, retried after {dict(publisher.failures)}")
    return [*wrong, *checker.check(history.path)[0], *replicas.differences(brokers.directory / "data")[0]]


def main(released: str, current: str) -> int:
    # So that the networks are taken down.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    directory = pathlib.Path(tempfile.mkdtemp(prefix="upgrade-"))
    brokers = Brokers(released, directory, 3)
    try:
        brokers.network.up()
        brokers.configure()
        wrong = upgrade_and_judge(brokers, History(directory / "history"), current)
    except Failure as failure:
        wrong = [str(failure)]
    finally:
        try:
            brokers.stop()
        finally:
            brokers.network.down()
    if wrong:
        print(*(f"FAILED: {line}" for line in wrong), f"(history, logs and data are in {directory})", sep="\n")
        return 1
    shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2]))
