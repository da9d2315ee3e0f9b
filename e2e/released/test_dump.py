"""`millrace dump` reads the data directories of each release."""

import base64
import json
import pathlib
import re
import subprocess
from typing import Any

import contents
from local_cluster import BROKERS, unpack

# The brokers that open the data fill these queues with dead letters.
FILLED_LATER = {"expired", "early-routed", "late-routed"}
# A dump has the messages of these topics, and not their records.
STREAMS = {"stream", "protocols.early-amqp10-stream", "protocols.late-amqp10-stream"}


def dump(binary: str, directory: pathlib.Path, *flags: Any, status: int = 0) -> str:
    done = subprocess.run([binary, "dump", directory, *flags], capture_output=True, text=True, check=False)
    assert done.returncode == status, done.stderr
    return done.stdout


def shown(payload: dict[str, str] | None) -> Any:
    return payload and contents.shown(payload["text"].encode() if "text" in payload else base64.b64decode(payload["base64"]))


def lines(binary: str, data: pathlib.Path, out: pathlib.Path, *flags: str) -> dict[str, dict[Any, Any]]:
    """The lines of all brokers by the name of their object, and then by their place in it."""
    found: dict[str, dict[Any, Any]] = {}
    out.mkdir()
    for broker in range(BROKERS):
        folder = out / str(broker)
        listed = json.loads(dump(binary, data / f"broker-{broker}", "--out", folder, "-o", "json", *flags))
        assert listed["broker_id"] == broker
        for name, file in {(row["name"], row["file"]) for row in listed["objects"] if row["file"]}:
            for line in map(json.loads, (folder / file).read_text().splitlines()):
                place = (line["partition"], line["offset"]) if "offset" in line else line["position"]
                assert found.setdefault(name, {}).setdefault(place, line) == line, f"the replicas of {name} differ"
    return found


def test_a_dump_has_the_records_and_messages_that_clients_get(binary, release, tmp_path):
    data = unpack(release / "data.tar.xz", tmp_path)
    stored = contents.load(release / "contents.jsonl")
    found = lines(binary, data, tmp_path / "committed")
    with_uncommitted = lines(binary, data, tmp_path / "uncommitted", "--uncommitted")
    wrong = []
    for name, expected in stored.items():
        if (match := re.fullmatch(r"(uncommitted )?record (.+)-(\d+) (\d+)", name)) and match[2] not in STREAMS:
            records = (with_uncommitted if match[1] else found).get(match[2], {})
            line = records.get((int(match[3]), int(match[4])))
            if any(header == "millrace-held-offset" for header, _ in expected["headers"] or []):
                # A delayed record that was handed over after the data was stored is still at its first offset.
                is_found = expected["value"] in [shown(record["body"]) for record in records.values()]
            else:
                is_found = line is not None and [shown(line["key"]), shown(line["body"]), line["time_ms"]] == [expected["key"], expected["value"], expected["time"][1]]
            wrong += [] if is_found else [name]
        elif (match := re.fullmatch(r"message (\S+) \d+", name)) and match[1] not in FILLED_LATER and match[1] != "stream-of-topic":
            wrong += [] if expected["body"] in [shown(line["body"]) for line in found.get(match[1], {}).values()] else [name]
    assert not wrong
    for queue in ("classic", "quorum", "quorum-backlog", "fan-a", "stream"):
        assert len(found[queue]) == sum(name.startswith(f"message {queue} ") for name in stored), queue
    if "message late-routed 00" in stored:
        assert [line["dead_letter"] for line in found["late-holding"].values()] == ["rejected"]
    if "record protocols.late-amqp10-stream-0 000" in stored:
        assert [line["properties"]["headers"] for line in found["late-amqp10-stream"].values()] == [{"unit": "bar"}]
    assert len(found.get("payments", {})) == sum(name.startswith("record payments-") for name in stored)


def test_damage_to_a_shard_costs_one_batch_of_bodies_or_the_state_of_its_queues(binary, release, tmp_path):
    broker = unpack(release / "data.tar.xz", tmp_path) / "broker-0"
    whole = dump(binary, broker, "--queue", "quorum-backlog").splitlines()
    (log,) = (log for log in broker.glob("shards/*/*.log") if b"backlog-0." in log.read_bytes())
    intact = log.read_bytes()
    log.write_bytes(intact.replace(b"backlog-0.", b"backlog-1."))
    rest = dump(binary, broker, "--queue", "quorum-backlog", status=1).splitlines()
    assert rest and set(rest) < set(whole) and rest[-1] == whole[-1]

    log.write_bytes(intact)
    snapshot = broker / "raft" / "snapshots" / f"{int(log.parent.name) + 1}.snapshot"
    snapshot.write_bytes(snapshot.read_bytes()[:-1])
    assert whole[0] in dump(binary, broker, "--queue", f"shard-{log.parent.name}", status=1).splitlines()
