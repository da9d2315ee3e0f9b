"""record.py BINARY TREE FOLDER: the work of `record`."""

import pathlib
import sys
import tempfile
import time

import contents
import stored_amqp
import stored_kafka
import surface_command
import surface_served
import surface_tree
from local_cluster import eventually, pack, running, unpack

# The last writes and the stop must fit in this time, so that the stored data has records and messages that still wait.
WAIT_MS = 20_000


def fill(binary: str, data: pathlib.Path) -> None:
    with running(binary, data):
        stored_kafka.write(data)
        stored_amqp.write()
    with running(binary, data):
        due_ms = int(time.time() * 1000) + WAIT_MS
        stored_kafka.write_last(due_ms)
        stored_amqp.write_last(due_ms)
    for kind in ("queues/*/*.bodies", "raft/snapshots/0.snapshot", "raft/snapshots/[1-9]*.snapshot"):
        assert any(data.glob(f"broker-*/{kind}")), f"the data has no file like {kind}"
    left_s = due_ms / 1000 - time.time()
    assert left_s > 0, "the delays were over before the brokers had stopped: record again on a less busy machine"
    time.sleep(left_s)


def surface(binary: str, tree: pathlib.Path) -> set[str]:
    items = surface_tree.offered(tree, set())
    items |= surface_command.offered(binary, surface_command.candidates(tree))
    items |= surface_served.offered(binary, surface_served.candidates(tree))
    with surface_served.activity():

        def settled_metrics() -> set[str]:
            before = surface_served.metrics()
            time.sleep(3)
            assert surface_served.metrics() == before, "series still come and go"
            return before

        return items | eventually(settled_metrics)


def main(binary: str, tree: pathlib.Path, folder: pathlib.Path) -> None:
    folder.mkdir(exist_ok=True)
    archive = folder / "data.tar.xz"
    with tempfile.TemporaryDirectory() as name:
        work = pathlib.Path(name)
        fill(binary, work / "data")
        pack(work / "data", archive)
        with running(binary, unpack(archive, work / "contents")):
            contents.save(stored_kafka.read() | stored_amqp.read(), folder / "contents.jsonl")
        with running(binary, unpack(archive, work / "surface")):
            (folder / "surface.txt").write_text("".join(f"{item}\n" for item in sorted(surface(binary, tree))))


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3]))
