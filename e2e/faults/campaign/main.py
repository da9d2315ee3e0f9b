"""crash [--seconds 120] [--seed N] [--faults NAME,NAME]: brokers die, hang and are cut off under load; nothing is lost.

Runs three or five brokers, each in a network of its own; idempotent producers, readers, publishers with confirms on quorum and
classic queues, and workers on half of those, which write down what they do and see. Meanwhile brokers are killed (SIGKILL), stopped (SIGSTOP) and cut off
from each other in one direction or both, their disks change bits, fill up, fail and lose power, and they leave and join the shards
of the quorum queues. Syncs and DNS lookups turn slow, and clocks step. In the end everything is killed once more, started,
and read back. Fails when

- the history breaks one of the checker's rules: an acknowledged record is lost, moved, twice or out of order, two clients
  saw different records at one offset, a reader skipped or went back, a confirmed message does not come out of its queue, or
  comes again after its acknowledgement, or out of order, or with a wrong count of its deliveries,
- replicas differ in a byte, or the members of a shard in their state at one index,
- the cluster does not serve while a minority is faulty, or again within --heal seconds of a fault,
- a TTL freezes after a step of the clock, or ends early by a short one,
- a broker does not start by itself from what its death left, or does not find and mend what its disk changed,
- a broker's health report disagrees with what the clients saw, or its disk use stays above the bound after a drain,
- a use of --mixed has a wrong result, or a broker panics,
- with --protocols: an MQTT session or a retained message is lost, QoS 2 delivers twice, or a delivery comes without link credit,
- with --backup: nothing was tiered, the backup is damaged, a verified point cannot be restored, or a restored cluster breaks one of those rules.

Disks are also lost, restored from old copies and filled by a backlog. Brokers are removed and rebalanced, and topics and queues deleted."""

import argparse
import copy
import os
import pathlib
import random
import shutil
import signal
import statistics
import sys
import tempfile
import time

import pika
from confluent_kafka.admin import AdminClient, NewTopic

import checker
import faults
import replicas
import schedule
from backup import BACKUP_KEYS, Store
from lib.cluster.isolated import MQTT, START_S, STOMP, Brokers, Failure, wait_for
from history import History
from injector import Injector, broker_keys
from load import (DELIVERY_TIMEOUT_S, PARTITIONS, PRODUCERS, QUEUES, READERS, RETAINING, SEGMENT_S, TOPIC, TWINS, WORKED,
                  WORKERS, Observing, Producing, Publishing, Reading, Working, drain, read_retained, read_to_the_end)

EVERY = [*faults.EVERY, *schedule.DISASTERS, *schedule.CHANGES, *schedule.OF_THE_STORE]


def prepare(brokers: Brokers, retain: bool) -> None:
    admin = AdminClient(brokers.kafka())
    config = {"min.insync.replicas": "2", "segment.ms": str(SEGMENT_S * 1000)}
    new = NewTopic(TOPIC, PARTITIONS, min(brokers.count, 3), config=config)
    admin.create_topics([new])[TOPIC].result(20)
    connection = pika.BlockingConnection(pika.URLParameters(brokers.amqp(0)))
    for queue, kind in {**QUEUES, **WORKED, **dict.fromkeys(TWINS.values(), "classic")}.items():
        more = {"x-retain": "7D"} if retain and queue == RETAINING else {}
        connection.channel().queue_declare(queue, durable=True, arguments={"x-queue-type": kind, **more})
    connection.close()


def read_back(brokers: Brokers, history: History, retain: bool) -> tuple[int, dict[str, int]]:
    """The number of records, and that of the messages of each queue."""
    found = read_to_the_end(brokers, history)
    delivered = {queue: drain(brokers, history, queue) for queue in (*QUEUES, *WORKED, *TWINS.values())}
    if retain:
        history.add("retains", RETAINING)
        read_retained(brokers, history)
    return found, delivered


def restore(injector: Injector, history: History, a) -> list[str]:
    """Verifies the backup, and reads everything back from a cluster that is restored from it."""
    history.add("restored")
    try:
        injector.backup.store.verify(may_be_damaged=injector.store_faults.has_lost_objects)
        with injector.backup.restored(broker_keys(injector.brokers, a)) as (brokers, admin):
            found, delivered = read_back(brokers, history, a.retain)
            print(f"the restored cluster has {found} records, and the messages {delivered}")
            if injector.uses:
                uses = copy.copy(injector.uses)
                uses.brokers, uses.admin = brokers, admin
                uses.read_back()
            if injector.protocols:
                injector.protocols.read_back(brokers)
    except Failure as e:
        return [f"the restore: {e}"]
    return []


def campaign(brokers: Brokers, history: History, a, dice: random.Random, store: Store | None) -> list[str]:
    brokers.start(max(START_S, a.heal))
    prepare(brokers, a.retain)
    producing = [Producing(brokers, history, i, a.rate / PRODUCERS, int(max(1, a.heal / 30) * 1000)) for i in range(PRODUCERS)]
    publishing = [Publishing(brokers, history, q, min(0.1, max(0.01, 15 / a.rate))) for q in (*QUEUES, *WORKED)]
    working = [Working(brokers, history, f"worker-{i}", q, random.Random(dice.random())) for q in WORKED for i in range(WORKERS)]
    reading = [Reading(brokers, history, f"reader-{i}", f"zone-{i}", random.Random(dice.random())) for i in range(READERS)]
    clients = [*producing, *publishing, *working, *reading, Observing(brokers, history)]
    for client in clients:
        client.start()
    inflicted = faults.Faults(brokers, history, clients, a.heal, dice)
    injector = Injector(inflicted, a, store)
    try:
        injector.start()
        until = time.monotonic() + a.seconds
        turn: list[str] = []
        while time.monotonic() < until or set(inflicted.gaps) != set(a.faults):
            # Every fault once before any comes again, in an order of its own each time.
            turn = turn or dice.sample(a.faults, len(a.faults))
            injector.inject(turn.pop())
        injector.finish()
    finally:
        injector.stop()
        for client in clients:
            client.ended.set()
        for client in clients:
            client.join(DELIVERY_TIMEOUT_S + 10)
    wait_for("all replicas are in sync at the end", a.heal, brokers.whole)
    for broker in range(brokers.count):
        brokers.signal(broker, signal.SIGKILL)
    deaths = brokers.deaths
    wait_for("all brokers are dead", 5, lambda: brokers.deaths >= deaths + brokers.count)
    wait_for("everything serves again after the last death", a.heal, brokers.whole)
    wait_for("all brokers are ready after the last death", a.heal, lambda: all(map(brokers.ready, range(brokers.count))))
    if store:
        injector.backup.take_last_point()
    found, delivered = read_back(brokers, history, a.retain)
    injector.read_back()
    wait_for("all replicas are in sync after the last death", a.heal, brokers.whole)
    placed = injector.comparable_partitions()
    tiered = tuple(injector.backup.topic_ids()) if store else ()
    brokers.stop()
    unrestored = restore(injector, history, a) if store else []
    history.close()
    tell(producing, publishing, working, found, delivered, inflicted, brokers)
    wrong, events = checker.check(history.path)
    print(f"judged: {dict(sorted(events.items()))}")
    differing, compared = replicas.differences(brokers.directory / "data", placed, tiered)
    print(f"{compared} partitions compared byte by byte over {brokers.count} brokers, "
          f"members of shards found equal {inflicted.shards.compared} times")
    return unrestored + wrong + differing + injector.panics() + ([] if compared else ["no partition was compared"])


def tell(producing, publishing, working, found, delivered, inflicted, brokers) -> None:
    refused = sum((p.refused for p in producing), start=producing[0].refused.__class__())
    print(f"{sum(p.sent for p in producing)} records sent, {sum(p.acknowledged for p in producing)} acknowledged, "
          f"{found} found, refused {dict(refused)}, unanswered {sum(p.left for p in producing)}")
    for p in publishing:
        settled = sum(w.settled for w in working if w.queue == p.queue)
        print(f"{p.queue}: {p.sent} sent, {p.confirmed} confirmed, {settled} settled by workers, {delivered[p.queue]} left in the "
              f"end, failures {dict(p.failures)}")
    for queue, twin in TWINS.items():
        print(f"{twin}, which gets what {queue} does: {delivered[twin]} left in the end")
    print(f"{sum(map(len, inflicted.gaps.values()))} faults, {brokers.deaths} deaths; "
          "longest time in which some partition acknowledged nothing, in seconds:")
    for name, gaps in sorted(inflicted.gaps.items()):
        print(f"  {name:<20} {len(gaps):3} times, median {statistics.median(gaps):5.2f}, worst {max(gaps):5.2f}")


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(prog="crash", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--seconds", type=float, default=120, help="no new fault after this time, once each has come")
    p.add_argument("--seed", type=int, default=int(time.time()))
    p.add_argument("--faults", type=lambda names: names.split(","), help="of " + ", ".join(EVERY))
    p.add_argument("--rate", type=float, default=1500, help="records a second")
    p.add_argument("--heal", type=float, default=30, help="seconds within which everything must serve again")
    p.add_argument("--retain", action="store_true", help="a quorum queue retains what is acknowledged, and must have all of it")
    p.add_argument("--brokers", type=int, choices=(3, 5), default=3)
    p.add_argument("--tls", action="store_true", help="TLS between the brokers and for all clients")
    p.add_argument("--overlap", type=float, default=0, metavar="SHARE", help="share of the faults that get a second one, from 0 to 1")
    p.add_argument("--mixed", action="store_true", help="adds transactions, a share group, retries, parked keys, a ledger, a stream and a fed queue")
    p.add_argument("--protocols", action="store_true", help="adds clients of MQTT, AMQP 1.0 and STOMP")
    p.add_argument("--backup", action="store_true", help="backs up and tiers to an S3 server behind a faulty proxy, and checks a restore at the end")
    p.add_argument("--backlog-mib", type=int, default=192, help="size of the backlog that fills the disks")
    p.add_argument("--config", action="append", default=[], metavar="KEY=VALUE", help="a further key for all brokers")
    a = p.parse_args()
    possible = schedule.possible(EVERY, a.brokers, a.backup)
    a.faults = a.faults or possible
    if unknown := set(a.faults) - set(EVERY):
        p.error(f"no fault is called {', '.join(sorted(unknown))}")
    if not a.backup and (of_the_store := set(a.faults) & set(schedule.OF_THE_STORE)):
        p.error(f"{', '.join(sorted(of_the_store))} needs --backup")
    if impossible := set(a.faults) - set(possible):
        p.error(f"{', '.join(sorted(impossible))} needs --brokers 5")
    return a


def main() -> int:
    a = arguments()
    # So that networks and mounts are taken down.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print(f"seed {a.seed}, {a.seconds:.0f} s", flush=True)
    directory = pathlib.Path(tempfile.mkdtemp(prefix="crash-"))
    brokers = Brokers(os.environ["MILLRACE"], directory, a.brokers)
    history = History(directory / "history")
    try:
        brokers.network.up()
        more_listeners = (("MQTTS", MQTT), ("STOMPS", STOMP)) if a.tls else (("MQTT", MQTT), ("STOMP", STOMP))
        brokers.configure(own_disks=any(name in (*faults.OF_DISKS, "backlog_fills_disks") for name in a.faults),
                          more_listeners=more_listeners if a.protocols else ())
        store = Store(brokers) if a.backup else None
        brokers.add_keys([*([*store.keys(), *BACKUP_KEYS] if store else []), *broker_keys(brokers, a)])
        if a.tls:
            brokers.secure()
        wrong = campaign(brokers, history, a, random.Random(a.seed), store)
    except Failure as e:
        wrong = [str(e)]
    finally:
        history.close()
        try:
            brokers.stop()
        except Failure as e:
            wrong.append(str(e))
        brokers.network.down()
        for disk in brokers.disks.values():
            disk.unmount()
    if wrong:
        print("\n".join(f"FAILED: {w}" for w in wrong) + f"\n(seed {a.seed}; history, logs and data are in {directory})")
        return 1
    shutil.rmtree(directory)
    print("1 passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
