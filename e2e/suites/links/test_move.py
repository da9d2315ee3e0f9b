"""Applications move from a real Kafka while they run."""

import itertools
import json
import os
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import kafka
from confluent_kafka import Consumer, Producer
from lib.links import Link, kafka_spec
from lib.servers.peers import QUICK_JVM, kafka_java, output
from lib.wait import DEADLINE_S, IS_SLOW, until
from link_case import LinkCase

HERE = Path(__file__).resolve().parent
FLIGHTS = HERE.parents[1] / "examples/flights"
ROWS = 336_776 if IS_SLOW else 10_000
TOPIC, PARTITIONS = "flights", 6


def flights():
    """The key and the row of each flight, from the example's data set."""
    program = "import flights, json\nfor row in flights.rows(): print(flights.key(row), json.dumps(row))"
    command = [f"{output(FLIGHTS / 'venv')}/bin/python", "-B", "-c", program]
    lines = subprocess.check_output(command, cwd=FLIGHTS, env=os.environ | {"FLIGHTS": str(ROWS)})
    return [line.split(b" ", 1) for line in lines.splitlines()]


def with_librdkafka(cluster, told):
    producer = Producer(cluster.kafka | {"enable.idempotence": True, "compression.type": "zstd", "sticky.partitioning.linger.ms": 0})

    def send(key, value):
        producer.produce(TOPIC, value, key, on_delivery=lambda error, record: told(value, error or (record.partition(), record.offset())))
        producer.poll(0)

    return send, lambda: producer.flush(DEADLINE_S)


def with_kafka_python(cluster, told):
    producer = kafka.KafkaProducer(bootstrap_servers=cluster.kafka["bootstrap.servers"].split(","), enable_idempotence=True, linger_ms=5)

    def send(key, value):
        sent = producer.send(TOPIC, value, key)
        sent.add_callback(lambda place: told(value, (place.partition, place.offset)))
        sent.add_errback(lambda error: told(value, error))

    return send, lambda: (producer.flush(DEADLINE_S), producer.close())


class Application:
    """Runs against `cluster`. When that is changed, the application ends cleanly and starts with the new address."""

    def __init__(self, cluster):
        self.cluster, self.connected_to = cluster, None

    def run(self):
        while cluster := self.cluster:
            self.serve(cluster)

    def move(self, cluster):
        self.cluster = cluster
        until("the restart", lambda: self.connected_to is cluster)


class Airline(Application):
    """Produces its flights, and begins again with the first when they run out. A value begins with its number."""

    def __init__(self, cluster, name, rows, connect):
        super().__init__(cluster)
        self.name, self.rows, self.connect = name, itertools.cycle(rows), connect
        self.sent, self.places, self.times = 0, {}, []
        # Up to this number the flights are sent at full speed, and later ones at a steady rate.
        self.hurries_to = len(rows) // 2

    def told(self, value, place):
        self.places[value] = place
        self.times.append(time.monotonic())

    def serve(self, cluster):
        send, close = self.connect(cluster, self.told)
        self.connected_to = cluster
        while self.cluster is cluster:
            key, row = next(self.rows)
            send(key, b"%s %d %s" % (self.name, self.sent, row))
            self.sent += 1
            if self.sent > self.hurries_to or self.sent - len(self.places) > 20_000:
                time.sleep(0.005)
        close()

    def await_more(self):
        count = self.sent + 200
        until(f"acknowledgements for {self.name}", lambda: len(self.places) >= count)


class Book(Application):
    """One member of a group. It commits what it has read."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.entries = []

    def serve(self, cluster):
        consumer = Consumer(cluster.kafka | {"group.id": "flight-book", "auto.offset.reset": "earliest", "enable.auto.commit": False})
        consumer.subscribe([TOPIC])
        while self.cluster is cluster:
            if records := [record for record in consumer.consume(2000, 0.2) if not record.error()]:
                self.entries += [(record.value(), (record.partition(), record.offset()), record.key()) for record in records]
                consumer.commit(asynchronous=False)
                self.connected_to = cluster
        consumer.close()


def records_of(cluster):
    return {(record.partition(), record.offset()): record.value() for partition in range(PARTITIONS) for record in cluster.read(TOPIC, partition)}


class Move(LinkCase):
    def start(self, *applications):
        pool = self.enterContext(ThreadPoolExecutor(len(applications)))
        for application in applications:
            self.addCleanup(setattr, application, "cluster", None)
        return [pool.submit(application.run) for application in applications]

    def test_the_flights_move_half_way_under_load(self):
        rows, source, target = flights(), self.kafka(), self.target(3 if IS_SLOW else 1)
        source.topic(TOPIC, PARTITIONS)
        # Each key has one producer, so that its order is defined.
        halves = [[row for row in rows if row[0][-1] % 2 == half] for half in (0, 1)]
        airlines = [Airline(source, b"c", halves[0], with_librdkafka), Airline(source, b"python", halves[1], with_kafka_python)]
        book = Book(source)
        *producing, consuming = self.start(*airlines, book)
        link = Link(target, "old", kafka_spec(source, writes="forward")).put()
        until("half of the flights", lambda: len(book.entries) >= ROWS // 2)
        link.await_state("following")

        book.move(target)
        airlines[0].move(target)
        airlines[0].await_more()
        refusal = link.act("promote")
        self.assertFalse(refusal["is_ok"], "one producer still writes to the source")
        airlines[1].move(target)
        for airline in airlines:
            airline.await_more()
        began = time.monotonic()
        report = link.act("promote")
        self.assertTrue(report["is_ok"], report)

        for airline, half in zip(airlines, halves, strict=True):
            airline.await_more()
            times = [began, *(moment for moment in airline.times if moment > began)]
            pause = max(later - earlier for earlier, later in itertools.pairwise(times))
            print(f"\nthe writes of the {airline.name.decode()} producer paused for {pause:.1f} s")
            airline.hurries_to = len(half)
            until("all flights", lambda airline=airline: airline.sent >= airline.hurries_to)
            airline.cluster = None
        for run in producing:
            run.result()
        places = airlines[0].places | airlines[1].places
        self.assertEqual([place for place in places.values() if not isinstance(place, tuple)][:3], [], "a write has failed")
        self.assertEqual(len(places), sum(airline.sent for airline in airlines))
        until("the group's end", lambda: len(book.entries) >= len(places) or consuming.done())
        book.cluster = None
        consuming.result()
        self.check_flights(places, book.entries, records_of(source), records_of(target))
        self.assertEqual(link.status()["state"], "promoted")

    def check_flights(self, places, entries, there, here):
        self.assertTrue(here == {place: value for value, place in places.items()}, "each flight is stored once, at its acknowledged offset")
        self.assertTrue(there.items() < here.items(), "the source's records have the same offsets here")
        self.assertEqual(len(entries), len(places), "the group has read a flight twice")
        self.assertTrue({value: place for value, place, _ in entries} == places, "the group has read each flight at its offset")
        last = {}
        for value, _, key in entries:
            number = int(value.split(b" ", 2)[1])
            self.assertGreater(number, last.get(key, -1), f"the order of {key}")
            last[key] = number

    def test_a_streams_application_with_exactly_once_moves(self):
        source, target = self.kafka(), self.target()
        command = [kafka_java()[0], *QUICK_JVM, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{output(HERE.parent / 'kafka-streams/libraries')}/*"]
        command += [HERE / "MovedSums.java", source.address, target.kafka["bootstrap.servers"], source.folder / "state"]
        with source.log.open("a") as log:
            application = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        self.enterContext(application)
        self.addCleanup(application.kill)
        watchdog = threading.Timer(5 * DEADLINE_S, application.kill)
        self.addCleanup(watchdog.cancel)
        watchdog.start()

        def proceed(to):
            print(file=application.stdin, flush=True)
            self.assertEqual(application.stdout.readline().strip(), to)

        proceed("running at the source")
        link = Link(target, "old", kafka_spec(source, writes="forward")).put()
        link.await_status("all topics", lambda status: len(status["members"]) == 4 and status["state"] == "following")
        self.assertFalse(link.act("promote")["is_ok"], "the application still runs at the source")
        proceed("stopped, and the input is forwarded")
        # An instance stays a member of its group until its session ends.
        admin = source.client()
        until("an empty group", lambda: not admin.describe_consumer_groups(["sums"])["sums"].result(DEADLINE_S).members)
        report = link.act("promote")
        self.assertTrue(report["is_ok"], json.dumps(report))
        proceed("exact")
