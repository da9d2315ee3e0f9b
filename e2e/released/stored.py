"""Everything that a release stores, by its feature level: how a cluster is filled, and how it is read back.

Levels 9 and 10 write most things twice. The part `early` is in the snapshots of the metadata and of the shards, and the part `late` is only in
the logs behind them."""

import concurrent.futures
import contextlib
import pathlib
import time
from collections.abc import Callable
from typing import Any

import contents
import spare_broker
import stored_access
import stored_amqp
import stored_archive
import stored_compacted
import stored_events
import stored_groups
import stored_kafka
import stored_links
import stored_mqtt
import stored_outcomes
import stored_placement
import stored_queues
from contents import Contents
from local_cluster import BROKERS, admin, amqp, eventually, management, running

PARTS = EARLY, LATE = ("early", "late")
# The last writes and the stop must fit in this time, so that the stored data has records and messages that still wait.
WAIT_MS = 45_000
# The part `late` is too small for a snapshot at the first size, and the restart behind it at the second.
SNAPSHOT_LOG_BYTES = (1 << 18, 1 << 24)
FILES = ["queues/*/*.bodies", "raft/snapshots/0.snapshot", "raft/snapshots/[1-9]*.snapshot"]
FILES_OF_LEVEL_9 = ["partitions/*/aborted", "partitions/*/producers", "shards/*/ledgers/*/tables/*"]
FILES_OF_LEVEL_10 = ["keys/*", "**/log-summaries"]


def config(level: int) -> dict[str, Any]:
    """The broker keys that the data of that level needs beside those of cluster.yaml."""
    modules = [stored_groups, stored_placement] * (level >= 9) + [stored_archive, stored_links, stored_mqtt] * (level >= 10)
    return {key: value for module in modules for key, value in module.CONFIG.items()}


def fill(binary: str, data: pathlib.Path, level: int) -> None:
    """Returns when everything that waits in the data is due."""
    first, second = (config(level) | ({} if level < 9 else {"millrace.raft.snapshot.log.bytes": size}) for size in SNAPSHOT_LOG_BYTES)
    with running(binary, data, first), source_of_links(binary, data, level):
        stored_kafka.write(data)
        stored_amqp.write()
        if level >= 9:
            write_parts(binary, data, level)
    with running(binary, data, second):
        if level >= 10:
            stored_compacted.write_last()
            stored_archive.write_last()
        due_ms = int(time.time() * 1000) + WAIT_MS
        if level >= 9:
            stored_groups.write_last(WAIT_MS)
            stored_events.write_last(WAIT_MS)
        if level >= 10:
            stored_mqtt.write_last(WAIT_MS)
        stored_kafka.write_last(due_ms)
        stored_amqp.write_last(due_ms)
    assert time.time() * 1000 < due_ms, "the delays were over before the brokers had stopped: record again on a less busy machine"
    for kind in FILES + (FILES_OF_LEVEL_9 if level >= 9 else []) + (FILES_OF_LEVEL_10 if level >= 10 else []):
        assert any(data.glob(f"broker-*/{kind}")), f"the data has no file like {kind}"
    if level >= 9:
        assert_parts_are_apart(data, level)
    time.sleep(WAIT_MS / 1000)


def source_of_links(binary: str, data: pathlib.Path, level: int) -> contextlib.AbstractContextManager[None]:
    return stored_links.source(binary, data) if level >= 10 else contextlib.nullcontext()


def write_parts(binary: str, data: pathlib.Path, level: int) -> None:
    stored_placement.declare()
    stored_groups.declare(WAIT_MS)
    stored_events.declare()
    stored_events.write_events("first")
    if level >= 10:
        for module in (stored_archive, stored_links, stored_outcomes, stored_queues):
            module.declare()
        stored_compacted.write(data)
        stored_mqtt.write()
    take_snapshots_of_shards(data)
    for module in (stored_placement, stored_groups, stored_events):
        module.write(EARLY)
    if level >= 10:
        write_level_10(EARLY, data)
    take_snapshots_of_shards(data)
    with spare_broker.running(binary, data):
        stored_access.write(EARLY)
        stored_placement.begin_moves()
        take_snapshot_of_metadata(data)
        for module in (stored_placement, stored_groups, stored_events, stored_access):
            module.write(LATE)
        stored_placement.finish_moves()
    stored_placement.remove_spare_broker()
    if level >= 10:
        write_level_10(LATE, data)


def write_level_10(part: str, data: pathlib.Path) -> None:
    for module in (stored_links, stored_outcomes, stored_queues):
        module.write(part)
    stored_archive.write(part, data)


def repeat_until_snapshot(data: pathlib.Path, group: int, write: Callable[[], object]) -> None:
    """Until each broker has a new snapshot of that Raft group. Group 0 is the metadata, and the shards follow it."""

    def times() -> list[int]:
        files = (data / f"broker-{broker}/raft/snapshots/{group}.snapshot" for broker in range(BROKERS))
        return [file.stat().st_mtime_ns if file.exists() else 0 for file in files]

    before = times()
    while any(then == now for then, now in zip(before, times(), strict=True)):
        write()


def take_snapshot_of_metadata(data: pathlib.Path) -> None:
    repeat_until_snapshot(data, 0, lambda: management("global-parameters/filler", "PUT", {"value": str(time.time_ns()).ljust(8000, ".")}))
    management("global-parameters/filler", "DELETE")


def take_snapshots_of_shards(data: pathlib.Path) -> None:
    def flood(shard: int, queue: str) -> None:
        with amqp(0, "filler") as connection:
            channel = stored_amqp.open_channel(connection)
            repeat_until_snapshot(data, shard + 1, lambda: stored_amqp.publish(channel, queue, "." * 5000))

    management("vhosts/filler", "PUT", {})
    queues: dict[int, str] = {}
    while len(queues) < len(before := admin("shards")):
        queue = str(sum(shard["queues"] for shard in before))
        admin(f"vhosts/filler/queues/{queue}", "PUT", {"kind": "quorum", "arguments": {"x-max-length": 1}})
        queues |= {now["id"]: queue for then, now in zip(before, admin("shards"), strict=True) if now["queues"] > then["queues"]}
    with concurrent.futures.ThreadPoolExecutor(len(queues)) as threads:
        list(threads.map(flood, queues, queues.values()))
    management("vhosts/filler", "DELETE")


def assert_parts_are_apart(data: pathlib.Path, level: int) -> None:
    """Broker 1 has been a member of each shard throughout."""
    metadata, *shards = (file.read_bytes() for file in sorted(data.glob("broker-1/raft/snapshots/*.snapshot")))
    for text in ("early-app", "early-avro", "early-observed", "early-paused", "uid-early", "overrides", "moving_to", "moved_for", "cordoned",
                 "factors", "tokens", "sessions", "listeners", "applied", "failure_policies"):
        assert text.encode() in metadata, f"the snapshot of the metadata lacks {text}"
    for text in ("early-kafka", "early-rabbit", "early-running", "early-pcre", "early-job", "timeline") * (level >= 10):
        assert text.encode() in metadata, f"the snapshot of the metadata lacks {text}"
    assert any(b"early-uncertain" in snapshot for snapshot in shards), "no snapshot has the early events"
    assert not any(name in snapshot for snapshot in (metadata, *shards) for name in (b"late-zoned", b"late-holding", b"late-uncertain")), \
        "a snapshot has the late part"


def read(binary: str, data: pathlib.Path, level: int) -> Contents:
    """Reads the running cluster of `data`, and changes it."""
    if level < 9:
        return dict(stored_kafka.read() | stored_amqp.read())
    if level < 10:
        return read_level_9(binary, data, [], [])
    with stored_links.source(binary, data):
        found = read_level_9(binary, data, [stored_outcomes.GROUP], stored_archive.READ_HERE + stored_outcomes.READ_HERE)
        found = stored_queues.without_converted(found) | stored_archive.read() | stored_mqtt.read()
        for module in (stored_links, stored_outcomes, stored_queues):
            found |= module.read(PARTS)
    return found


def read_level_9(binary: str, data: pathlib.Path, more_groups: list[str], read_elsewhere: list[str]) -> Contents:
    more_groups = stored_events.GROUPS + more_groups
    eventually(stored_groups.assert_settled)
    eventually(stored_events.assert_settled)
    found: Contents = stored_kafka.read(stored_groups.GROUPS + more_groups, stored_groups.READ_HERE + stored_events.READ_HERE + read_elsewhere)
    found |= stored_amqp.read() | stored_access.read(PARTS) | stored_placement.read(PARTS)
    # The share consumers mostly wait.
    with concurrent.futures.ThreadPoolExecutor() as threads:
        groups = threads.submit(stored_groups.read, PARTS, more_groups)
        found |= stored_events.read(PARTS)
        with spare_broker.running(binary, data):
            found |= stored_access.read_logins(PARTS) | groups.result()
    return found


def differences(recorded: Contents, found: Contents, level: int) -> list[str]:
    """No contract keeps receipts beyond ten years. From then on, what depends on them is not compared."""
    if level >= 9 and stored_events.has_lapsed(recorded):
        recorded, found = ({name: value for name, value in of.items() if not name.startswith(stored_events.KEPT)} for of in (recorded, found))
    return list(contents.differences(recorded, found))
