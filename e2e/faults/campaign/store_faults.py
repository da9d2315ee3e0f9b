"""The store loses objects, or a broker gets another store. After the cluster's next verification, its newest point must be restorable."""

import contextlib
import math
import time
import urllib.parse

import confluent_kafka

from admin import await_zero
from backup import Store
from lib.cluster import Standalone
from lib.cluster.isolated import Failure
from lib.servers import object_stores
from lib.wait import until
from load import PARTITIONS, TOPIC
from stage import Stage

# The cluster verifies its store once in 48 points, and a broker proves its store as often.
VERIFICATION_S = 48
# The newest point is also restored after other faults, once this time has passed.
DRILL_INTERVAL_S = 120
# A run has at least one restore for each such period.
DRILL_INTERVAL_S_MAX = 240
# The store's times are whole seconds, so an earlier change would look like the upload.
AGE_S_MIN = 2
VICTIMS = 3


class StoreFaults:
    def __init__(self, stage: Stage, store: Store) -> None:
        self.stage, self.store, self.admin = stage, store, stage.admin
        self.patience_s = self.admin.patience_s + 2 * VERIFICATION_S
        self.began = self.drilled_at = time.monotonic()
        self.drills = 0
        self.has_lost_objects = False

    def remove_objects(self) -> None:
        for path in self._victims():
            object_stores.seaweedfs_file("DELETE", path)

    def damage_objects(self) -> None:
        for path in self._victims():
            content = bytearray(object_stores.seaweedfs_file("GET", path))
            content[self.stage.dice.randrange(len(content))] ^= 1
            object_stores.seaweedfs_file("PUT", path, bytes(content))

    def other_store(self) -> None:
        """One broker reaches an empty store under the same URL, until the status names a problem."""
        address = self.stage.brokers.network.addresses[self.stage.faults.other(self.stage.faults.controller())]
        self.has_lost_objects = True
        self.store.proxy.diverted[address] = object_stores.seaweedfs(1)
        try:
            await_zero("the status names the other store", self.patience_s, lambda: "see different objects" not in str(self.admin.get("backup")))
        finally:
            self.store.proxy.diverted.clear()

    def drill(self, is_due: bool) -> None:
        """Restores the newest point into one broker, which copies the tiered records too."""
        if not is_due and time.monotonic() - self.drilled_at < DRILL_INTERVAL_S:
            return
        ends, since_ms = end_offsets(self.stage.brokers.kafka()), self.admin.get("backup")["now_ms"]

        def is_unverified() -> bool:
            status = self.admin.get("backup")
            return bool(status["state"] != "current" or min(status.get("verified_ms", 0), status["newest_whole"]["time_ms"]) <= since_ms)

        await_zero("a verification after the fault", self.patience_s, is_unverified)
        keys = dict(key.split("=", 1) for key in self.store.keys("millrace.restore"))
        with contextlib.closing(Standalone(1, keys)) as restored:
            restored.launch()
            try:
                await_zero("the restore of the newest point", self.patience_s, lambda: bytes_left(restored))
            except Failure as failure:
                raise Failure(f"{failure}\n{restored.tails()}") from None
            found = end_offsets(restored.kafka)
        if any(end < promised for end, promised in zip(found, ends, strict=True)):
            raise Failure(f"the restored partitions end at {found}, and the cluster had {ends} before the point")
        self.drilled_at, self.drills = time.monotonic(), self.drills + 1
        print(f"restore {self.drills} of the newest point has {sum(found)} records", flush=True)

    def finish(self) -> None:
        if self.drills < (wanted := int((time.monotonic() - self.began) // DRILL_INTERVAL_S_MAX)):
            raise Failure(f"the newest point was restored {self.drills} times, and not {wanted}")

    def _victims(self) -> list[str]:
        """Recent points and parcels. A slab may have the only copy of tiered records."""
        self.has_lost_objects = True

        def candidates() -> list[str]:
            uploads = [urllib.parse.unquote(path) for at, path in list(self.store.proxy.uploads) if AGE_S_MIN < time.monotonic() - at < 5 * AGE_S_MIN]
            return sorted({path for path in uploads if "/points/" in path or is_parcel(path)})

        await_zero("uploads", self.patience_s, lambda: max(0, VICTIMS - len(candidates())))
        victims: list[str] = self.stage.dice.sample(candidates(), VICTIMS)
        print("the store loses", *(path.split("/", 4)[4] for path in victims), flush=True)
        return victims


def bytes_left(restored: Standalone) -> float:
    """0 once the broker is ready, and infinite until the restore has chosen its point."""
    if restored.brokers[0].is_ready():
        return 0
    status = restored.restore_status()
    return 1 + status["bytes_total"] - status["bytes_done"] if status["bytes_total"] else math.inf


def is_parcel(path: str) -> bool:
    """The name has a deadline and a UUID of version 4. Slabs and manifests have version 7, and a probe has no deadline."""
    deadline, _, name = path.rpartition("/objects/")[2].partition("-")
    return deadline.isdigit() and int(deadline) > 0 and name[12] == "4"


def end_offsets(settings: dict[str, object]) -> list[int]:
    with contextlib.closing(confluent_kafka.Consumer({**settings, "group.id": "drill"})) as consumer:

        def ask() -> list[int]:
            return [consumer.get_watermark_offsets(confluent_kafka.TopicPartition(TOPIC, partition), 30)[1] for partition in range(PARTITIONS)]

        # librdkafka does not repeat this request while a leader changes or opens its log.
        ends: list[int] = until("the end offsets", ask, despite=(confluent_kafka.KafkaException,))
        return ends
