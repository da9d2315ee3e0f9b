"""The limits of contracts, envelopes and ledgers, under the memory cap."""

import json

from broker import event, send, until
from capped import KIB, MIB, Capped, compact, slow
from raw import in_parallel


def claim(number, size=83, lease_s=3600):
    """With 83 bytes each of source and id, 100,000 claims have just under 16 MiB of them."""
    attributes = {name: f"{number:0{size}}" for name in ("id", "source")}
    return "POST", "/ledger/v1/billing@1/claim", {"event": json.loads(event(number)) | attributes, "token": "t", "leaseSeconds": lease_s}


class Contracts(Capped):
    def with_ledger(self, **consumer):
        broker = self.start()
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

    def test_the_receipts_of_an_external_ledger_with_2000_in_place_of_100000000(self):
        broker = self.with_ledger(external=True, receipts_max=2000)
        in_parallel(broker, "REGISTRY", 2000, claim)
        in_parallel(broker, "REGISTRY", 2000, lambda n: ("POST", "/ledger/v1/billing@1/confirm", {"source": f"{n:083}", "id": f"{n:083}", "token": "t", "result": "x" * (4 * KIB - 2)}))
        with self.refused("429"):
            broker.http("REGISTRY", *claim(2000))
