"""Runs the campaign with a backup and with tiered topics, and restores a new cluster at its end."""

import contextlib
import re
import uuid
from collections.abc import Iterator

import replicas
from admin import Admin, await_zero
from lib.cluster.isolated import Brokers, Failure, run
from load import PARTITIONS, SEGMENT_S, TOPIC
from stage import Stage
from lib.servers import object_stores, proxy

# The share of requests that gets each fault of the proxy.
FAULT_RATE = 0.02
BACKUP_KEYS = ("millrace.backup.enable=true", "millrace.backup.interval.ms=1000", "millrace.backup.hold.ms=100")
TIERED_USES = ("streamed", "shared", "fed")
LAST_POINT = "last"


class Store:
    """An S3 server behind a faulty proxy, which listens on the brokers' bridge."""

    def __init__(self, brokers: Brokers) -> None:
        self.binary, self.url, self.secret = brokers.binary, f"s3://{object_stores.BUCKET}/{uuid.uuid4().hex}", brokers.directory / "store-keys"
        self.proxy = proxy.Proxy(object_stores.seaweedfs(), address=f"{brokers.network.subnet}.254")
        self.proxy.rates = dict.fromkeys(proxy.FAULTS, FAULT_RATE)
        self.secret.mkdir()
        for name, value in object_stores.S3_KEYS.items():
            (self.secret / name).write_text(value)

    def keys(self, prefix: str = "millrace.object.store") -> list[str]:
        return [f"{prefix}.url={self.url}", f"{prefix}.endpoint={self.proxy.endpoint}", f"{prefix}.credentials.dir={self.secret}"]

    def verify(self, may_be_damaged: bool) -> None:
        """After a loss of objects only the last point must be sound."""
        ended = run(self.binary, "backup", "verify", self.url, f"--endpoint={self.proxy.endpoint}", f"--keys-dir={self.secret}", check=False)
        if ended.returncode and not (may_be_damaged and re.search(rf" {LAST_POINT} .* restorable\n", ended.stdout)):
            raise Failure(f"the backup is damaged:\n{ended.stdout}{ended.stderr}")
        print(f"the backup is verified; requests to the store: {dict(self.proxy.counts)}", flush=True)


class Backup:
    def __init__(self, stage: Stage, store: Store, is_mixed: bool) -> None:
        self.stage, self.store, self.admin = stage, store, stage.admin
        self.topics = (TOPIC, *(TIERED_USES if is_mixed else ()))
        # Records become tiered after a roll, the local retention and a check, which each take SEGMENT_S.
        self.patience_s = self.admin.patience_s + 3 * SEGMENT_S

    def start(self) -> None:
        self._configure({"remote.storage.enable": "true", "local.retention.ms": str(SEGMENT_S * 1000)})

    def store_away(self) -> None:
        """The fault. Every partition must acknowledge meanwhile, and the backup must catch up."""
        try:
            self.stage.faults.during(lambda: setattr(self.store.proxy, "is_away", True))
        finally:
            self.store.proxy.is_away = False
        back_ms = self.admin.get("backup")["now_ms"]
        self.stage.afterwards.append(lambda: await_zero("a whole point after the store is back", self.patience_s,
                                                        lambda: (self.admin.get("backup")["newest_whole"] or {}).get("time_ms", 0) < back_ms))

    def finish(self) -> None:
        """Waits until each partition has records that are only in the store. Later records stay local, so that replicas can be compared."""
        # The checker names the partitions that have none.
        with contextlib.suppress(Failure):
            await_zero("records leave the disks", self.patience_s, lambda: self._local_starts().count(0))
        self._configure({"local.retention.ms": "-2"})

    def take_last_point(self) -> None:
        """The clients have ended, and the queues are not drained yet."""
        for partition, offset in enumerate(self._local_starts()):
            self.stage.history.add("tiered", partition, offset)
        self.admin.call("PUT", f"backups/{LAST_POINT}", {})
        await_zero("the last point", self.patience_s, lambda: self.admin.get(f"backups/{LAST_POINT}")["state"] != "ready")
        self.stage.history.add("point")

    def topic_ids(self) -> list[str]:
        return [self.admin.get(f"topics/{topic}")["id"] for topic in self.topics]

    @contextlib.contextmanager
    def restored(self, keys: list[str]) -> Iterator[tuple[Brokers, Admin]]:
        """A new cluster from the last point, on the addresses of the old one, which has stopped."""
        old = self.stage.brokers
        (directory := old.directory / "restored").mkdir()
        new = Brokers(old.binary, directory, old.count)
        new.configure(more_listeners=old.more_listeners)
        new.add_keys([*keys, *self.store.keys(), *self.store.keys("millrace.restore"),
                      f"millrace.restore.backup={LAST_POINT}", f"millrace.restore.brokers={new.count}"])
        if old.tls:
            new.secure()
        try:
            new.start(self.patience_s)
            await_zero("the restored brokers are ready", self.patience_s, lambda: sum(not new.ready(broker) for broker in range(new.count)))
            await_zero("the restored replicas are in sync", self.patience_s, lambda: not new.whole())
            yield new, Admin(new, self.admin.patience_s)
        finally:
            new.stop()

    def _configure(self, configs: dict[str, str]) -> None:
        for topic in self.topics:
            self.admin.call("PUT", f"topics/{topic}", {"configs": configs})

    def _local_starts(self) -> list[int]:
        """For each partition, the lowest offset that any disk has."""
        data, topic_id = self.stage.brokers.directory / "data", self.stage.brokers.topic_id(TOPIC)
        return [replicas.first_offset(data.glob(f"broker-*/partitions/{topic_id}-{partition}/*.log")) for partition in range(PARTITIONS)]
