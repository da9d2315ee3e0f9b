"""What level 10 keeps in an object store: the points of a backup, a named backup, and the slabs of a tiered topic and a tiered stream."""

import contextlib
import functools
import pathlib
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

import stored_kafka
from contents import Contents
from local_cluster import ADMIN_PORT, AMQP_PORT, KAFKA_PORT, PORT_OFFSET, admin, amqp, eventually, http
from stored_amqp import STREAM, drain, open_channel, publish
from stored_kafka import CENTURY_MS, assert_equal, numbered, produce

STORE = "store"
CONFIG = {
    # Another URL would begin another timeline. The brokers run in the data directory, so this one fits wherever that is unpacked.
    "millrace.object.store.url": f"file:///proc/self/cwd/{STORE}",
    "millrace.backup.enable": "true",
    "millrace.backup.interval.ms": 3000,
    "millrace.backup.window.ms": CENTURY_MS,
}
BACKUP = "release"
TIERED = ["tiered", "events.tiered-stream"]
# `restore_objects` makes the last one.
READ_HERE = [*TIERED, "orders-restored"]


def declare() -> None:
    configs = {"remote.storage.enable": "true", "local.retention.ms": "1000", "segment.ms": "1000"}
    admin("topics/tiered", "PUT", {"partitions": 1, "configs": configs})
    with amqp(0, "events") as connection:
        connection.channel().queue_declare("tiered-stream", durable=True, arguments=STREAM | {"x-tiering": True, "x-tiering-local-ms": 1000})


def write(part: str, data: pathlib.Path) -> None:
    """Returns when only the store has the new records."""
    produce("tiered", numbered(f"{part}-tiered", 3), "zstd")
    produce("tiered", numbered(f"{part}-tiered-plain", 3))
    with amqp(0, "events") as connection:
        publish(open_channel(connection), "tiered-stream", f"{part}-tiered-plain")

    def assert_only_in_the_store() -> None:
        for topic in TIERED:
            segments = data.glob(f"broker-*/partitions/{admin(f'topics/{topic}')['id']}-0/*.log")
            assert not any(b"-tiered-plain" in segment.read_bytes() for segment in segments)

    eventually(assert_only_in_the_store)
    name_backup(part, CENTURY_MS)
    restore(f"{part}-job", kind="topic", name="trimmed", backup=part, **{"as": f"{part}-restored"})


def write_last() -> None:
    name_backup(BACKUP, None)


def name_backup(name: str, keep_ms: int | None) -> None:
    admin(f"backups/{name}", "PUT", {"keep_ms": keep_ms})
    eventually(lambda: assert_equal(admin(f"backups/{name}")["state"], "ready"))


def restore(job: str, **spec: Any) -> None:
    eventually(functools.partial(admin, f"restores/{job}", "PUT", spec))
    eventually(lambda: assert_equal(admin(f"restores/{job}")["state"], "done"))


def read() -> Contents:
    status = admin("backup")
    found: Contents = {"backup": {key: status[key] for key in ("timeline", "oldest", "backups")}, "restore jobs": admin("restores")}
    return found | read_tiered() | restore_objects()


def read_tiered() -> Contents:
    return {f"tiered {name}": record for name, record in stored_kafka.read_records([(topic, 0) for topic in TIERED]).items()}


def restore_objects() -> Contents:
    restore("topic", kind="topic", name="orders", backup=BACKUP, **{"as": "orders-restored"})
    found = {f"restored {name}": record for name, record in stored_kafka.read_records([("orders-restored", 1)]).items()}
    restore("queue", kind="queue", name="quorum-priority", backup=BACKUP, **{"as": "quorum-restored"})
    with amqp(1) as connection:
        return found | drain(connection, "quorum-restored", 4, "restored")


def assert_backup_goes_on(binary: str, data: pathlib.Path) -> None:
    """A new point follows the release's points in their timeline, and all of them are sound."""
    before = admin("backup")
    name_backup("later", None)
    assert_equal(admin("backups/later")["timeline"], before["timeline"])
    verified = subprocess.run([binary, "backup", "verify", data / STORE], capture_output=True, text=True, check=False)
    assert verified.returncode == 0, verified.stdout + verified.stderr


@contextlib.contextmanager
def restoring(binary: str, data: pathlib.Path, key: str, value: str) -> Iterator[None]:
    """A new cluster of one broker, at the ports of broker 0, that restores from the store of `data`. `key` follows `millrace.restore.`."""
    peer, url = f"127.0.0.1:{7644 + PORT_OFFSET}", f"file://{data / STORE}"
    ports = {"KAFKA": KAFKA_PORT, "AMQP": AMQP_PORT, "ADMIN": ADMIN_PORT}
    with tempfile.TemporaryDirectory() as work:
        config = {"node.id": 0, "cluster.id": "restored", "log.dirs": f"{work}/data", "controller.quorum.voters": f"0@{peer}",
                  "listeners": "".join(f"{name}://127.0.0.1:{port}," for name, port in ports.items()) + f"PEER://{peer}",
                  "millrace.amqp.guest.loopback": "true", "millrace.wal.file.bytes": 1 << 20,
                  "millrace.object.store.url": url, "millrace.restore.url": url, f"millrace.restore.{key}": value}
        properties = pathlib.Path(work, "broker.properties")
        properties.write_text("".join(f"{name}={setting}\n" for name, setting in config.items()))
        with subprocess.Popen([binary, "broker", "--config", properties]) as process:
            try:
                eventually(lambda: http(f"http://127.0.0.1:{ADMIN_PORT}/v1/restore"))
                yield
            finally:
                process.kill()
