"""Everything that a release offered is still offered."""

import shutil

import pytest
import stored
import surface_command
import surface_served
import surface_tree
from local_cluster import HERE, eventually, running, unpack

ROOT = HERE.parent.parent


def test_nothing_that_was_released_is_gone(binary, release, level, tmp_path):
    recorded = set((release / "surface.txt").read_text().splitlines())
    unseen = recorded - surface_tree.offered(ROOT, recorded) - surface_served.with_tls(binary, level)
    data = unpack(release / "data.tar.xz", tmp_path)
    unseen -= surface_served.of_standby(binary, data, level)

    def assert_all_are_seen():
        unseen.difference_update(surface_served.metrics())
        assert not unseen, "released and now gone:\n" + "\n".join(sorted(unseen))

    # One series appears only after five seconds of the activity, so that begins first.
    with running(binary, data, stored.config(level)), stored.source_of_links(binary, data, level), surface_served.activity(level):
        unseen -= surface_command.offered(binary, recorded) | surface_served.offered(binary, recorded)
        eventually(assert_all_are_seen)


@pytest.mark.parametrize(("file", "text", "gone"), [
    ("crds/yaml/topics.yaml", " partitions:", "resource-field millrace.dev/v1alpha1/Topic .spec.partitions"),
    ("crds/yaml/queues.yaml", "- Quorum", "resource-field millrace.dev/v1alpha1/Queue .spec.type=Quorum"),
    ("charts/millrace/values.schema.json", '"podMonitor', "chart-value .monitoring.podMonitor"),
    ("charts/millrace/rules/lag.yaml", "alert: MillraceLagTime", "alert MillraceLagTimeAboveSLO"),
])
def test_a_rename_in_the_tree_is_noticed(release, tmp_path, file, text, gone):
    recorded = set((release / "surface.txt").read_text().splitlines())
    for folder in ("crds/yaml", "charts/millrace"):
        shutil.copytree(ROOT / folder, tmp_path / folder)
    assert gone in recorded & surface_tree.offered(tmp_path, recorded)
    (tmp_path / file).write_text((tmp_path / file).read_text().replace(text, text[:-1] + "X" + text[-1]))
    assert gone not in surface_tree.offered(tmp_path, recorded)
