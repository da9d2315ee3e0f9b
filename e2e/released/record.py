"""record.py BINARY TREE FOLDER: the work of `record`."""

import pathlib
import sys
import tempfile
import time

import contents
import feature_level
import stored
import surface_command
import surface_reference
import surface_served
import surface_tree
from local_cluster import KAFKA, assert_preferred_members_lead, eventually, pack, running, unpack


def read(binary: str, data: pathlib.Path, level: int) -> contents.Contents:
    with running(binary, data, stored.config(level)):
        eventually(assert_preferred_members_lead)
        found = stored.read(binary, data, level)
    contents.clear_chance_marks(found)
    return found


def surface(binary: str, tree: pathlib.Path, data: pathlib.Path, level: int) -> set[str]:
    items = surface_tree.offered(tree, set()) | surface_served.with_tls(binary, level) | surface_served.of_standby(binary, data, level)

    def with_settled_metrics() -> set[str]:
        before = surface_served.metrics()
        time.sleep(3)
        assert surface_served.metrics() == before, "series still come and go"
        missed = surface_reference.missed(tree, items | before)
        assert not missed, "the release offers more than the recorder has found:\n" + "\n".join(missed)
        return items | before

    with running(binary, data, stored.config(level)), stored.source_of_links(binary, data, level):
        items |= surface_command.offered(binary, surface_command.candidates(tree))
        items |= surface_served.offered(binary, surface_served.candidates(tree))
        with surface_served.activity(level):
            return eventually(with_settled_metrics)


def main(binary: str, tree: pathlib.Path, folder: pathlib.Path) -> None:
    folder.mkdir(exist_ok=True)
    archive = folder / "data.tar.xz"
    with tempfile.TemporaryDirectory() as name:
        work = pathlib.Path(name)
        with running(binary, work / "empty", {}):
            _, level = feature_level.levels(KAFKA)
        stored.fill(binary, work / "data", level)
        pack(work / "data", archive)
        contents.save(read(binary, unpack(archive, work / "contents"), level), folder / "contents.jsonl")
        items = surface(binary, tree, unpack(archive, work / "surface"), level)
        (folder / "surface.txt").write_text("".join(f"{item}\n" for item in sorted(items)))


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3]))
