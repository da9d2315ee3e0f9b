"""The limits of contracts, envelopes and ledgers, under the memory cap."""

import json
import re
import statistics
import struct
from pathlib import Path

import pika
from capped import KIB, MIB, Capped, compact, slow
from cases import metric
from lib.clients import event, send
from lib.wait import until
from lib.wire.pipelined import Amqp, consume, frame, in_parallel, method, open_channel, short


def claim(number, size=83, lease_s=3600):
    """With 83 bytes each of source and id, 100,000 claims have just under 16 MiB of them."""
    attributes = {name: f"{number:0{size}}" for name in ("id", "source")}
    return "POST", "/ledger/v1/billing@1/claim", {"event": json.loads(event(number)) | attributes, "token": "t", "leaseSeconds": lease_s}


def anonymous_bytes(broker):
    return int(re.findall(r"RssAnon:\s*(\d+)", Path(f"/proc/{broker.process.pid}/status").read_text())[0]) * KIB


def pass_through(amqp, numbers):
    """Publishes these events to the queue `billing`, and acknowledges their deliveries. The delivery tag of event N is N + 1."""
    body = event("#" * 9)
    head = method(1, 60, 40, b"\0\0" + short("") + short("billing") + b"\0") + frame(2, 1, struct.pack(">HHQH", 60, 0, len(body), 0))
    before, after = (head + frame(3, 1, body)).split(b"#" * 9)
    amqp.write(b"".join([b"%s%09d%s" % (before, number, after) for number in numbers]))
    last, tail = event(f"{numbers[-1]:09}"), b""
    while last not in tail:
        received = amqp.reader.read1(MIB)
        assert received, "the broker has closed the connection"
        tail = tail[-len(last) :] + received
    amqp.write(method(1, 60, 80, struct.pack(">QB", numbers[-1] + 1, True)))


class Contracts(Capped):
    def with_ledger(self, settings=None, **consumer):
        broker = self.start(settings)
        broker.admin("PUT", "contracts/orders", {"consumers": [{"name": "billing", "accepts": [1]} | consumer]})
        return broker

    def test_1000_contracts(self):
        broker = self.start()
        in_parallel(broker, "ADMIN", 1000, lambda n: ("PUT", f"/v1/contracts/c{n}", {"topics": [f"t{n}"], "types": [f"com.example.order.event-{k}" for k in range(100)]}))
        with self.refused("1000 contracts"):
            broker.admin("PUT", "contracts/further", {})

    def test_64_mib_of_contracts(self):
        broker = self.start()
        with self.refused("more than 64 MiB"):
            for n in range(1000):
                lists = ("types", "source_prefixes", "topics", "exchanges", "queues")
                broker.admin("PUT", f"contracts/c{n}", {name: [f"{n}-{k}".ljust(249, "x") for k in range(100)] for name in lists})
        self.assertGreater(len(broker.admin("GET", "contracts")), 50)

    def test_256_members_of_an_envelope_and_1_kib_of_an_attribute(self):
        def publish(members, size):
            envelope = json.loads(event("x" * size))
            send(broker.producer(), "orders", compact(envelope | {f"m{n}": 0 for n in range(members - len(envelope))}).encode())

        broker = self.start()
        broker.topic("orders")
        broker.admin("PUT", "contracts/orders", {"topics": ["orders"]})
        publish(256, KIB)
        for members, size in ((257, KIB), (256, KIB + 1)):
            with self.refused("INVALID_RECORD"):
                publish(members, size)

    def test_3600_seconds_of_a_lease(self):
        broker = self.with_ledger()
        broker.http("REGISTRY", *claim(0, lease_s=3600))
        with self.refused("3600"):
            broker.http("REGISTRY", *claim(1, lease_s=3601))

    @slow
    def test_100000_open_claims(self):
        broker = self.with_ledger()
        in_parallel(broker, "REGISTRY", 100_000, claim, connections=64)
        with self.refused("429"):
            broker.http("REGISTRY", *claim(100_000))

    def test_16_mib_of_sources_and_ids_of_open_claims(self):
        broker, count = self.with_ledger(), 16 * MIB // (2 * KIB) + 1
        in_parallel(broker, "REGISTRY", count, lambda n: claim(n, KIB))
        with self.refused("429"):
            broker.http("REGISTRY", *claim(count, KIB))

    @slow
    def test_100000_uncertain_events(self):
        broker = self.with_ledger(external=True)
        in_parallel(broker, "REGISTRY", 100_000, lambda n: claim(n, lease_s=1), connections=64)
        until("the end of all leases", lambda: broker.admin("GET", "ledgers/billing@1")["uncertain"] == 100_000)
        with self.refused("429"):
            broker.http("REGISTRY", *claim(100_000))

    @slow
    def test_memory_stays_flat_up_to_4000000_receipts_in_place_of_100000000(self):
        count, part, memory = 4_000_000, 40_000, []
        # The block cache gets a quarter of this. It is then smaller than the filters, as the default one is at 100,000,000 receipts.
        broker = self.with_ledger({"millrace.queue.memory.bytes": 8 * MIB}, external=True, queue="billing", receipts_max=count)
        channel = broker.channel()
        channel.queue_declare("billing", durable=True, arguments={"x-queue-type": "quorum"})
        amqp = self.enterContext(Amqp(broker)).log_in()
        amqp.calls([open_channel(1), consume("billing", "a")])
        for done in range(0, count, part):
            for first in range(done, done + part, 2000):
                pass_through(amqp, range(first, first + 2000))
            until("the journal", lambda: (metric(broker, "millrace_ledger_unwritten") or 0) < part)
            memory.append(anonymous_bytes(broker))
        until("the receipts", lambda: broker.admin("GET", "ledgers/billing@1")["receipts"] == count)
        with self.assertRaises(pika.exceptions.NackError):
            channel.basic_publish("", "billing", event("further"))
        # A full ledger still knows its first event.
        channel.basic_publish("", "billing", event("0" * 9))
        self.assertEqual(broker.admin("GET", "ledgers/billing@1")["outcomes"]["duplicate-or-replay-suppressed"], 1)
        tenths = [statistics.median_high(memory[at : at + 10]) for at in range(0, 100, 10)]
        print("anonymous MiB by tenths", *(size // MIB for size in tenths), "... ", end="", flush=True)
        # Memory that held the keys of the second half, of 16 bytes each, would grow by 30 MiB.
        self.assertLess(tenths[9] - tenths[4], 12 * MIB)

    def test_results_of_4_kib_in_2000_receipts_of_a_full_external_ledger(self):
        broker = self.with_ledger(external=True, receipts_max=2000)
        in_parallel(broker, "REGISTRY", 2000, claim)
        in_parallel(broker, "REGISTRY", 2000, lambda n: ("POST", "/ledger/v1/billing@1/confirm", {"source": f"{n:083}", "id": f"{n:083}", "token": "t", "result": "x" * (4 * KIB - 2)}))
        with self.refused("429"):
            broker.http("REGISTRY", *claim(2000))
