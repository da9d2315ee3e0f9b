"""`backup`."""

import json

from lib.terminal import rows
from lib.wait import until


def test_a_backup_is_shown_named_listed_verified_and_begun_again(private_cluster, tmp_path):
    folder, manifest = tmp_path / "store", tmp_path / "cluster.json"
    config = {"millrace.object.store.url": f"file://{folder}", "millrace.backup.enable": "true", "millrace.backup.interval.ms": "500"}
    spec = {"replicas": 1, "storage": {"size": "1Gi"}, "config": config}
    manifest.write_text(json.dumps({"apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": {"name": "main"}, "spec": spec}))
    single = private_cluster(1, "-f", manifest)

    (kept,) = single.table("backup", "create", "kept", "--wait")
    assert (kept["STATE"], kept["KEPT UNTIL"]) == ("ready", "-")
    assert single.json("backup", "create", "brief", "--keep", "2h", "--wait")["keep_ms"] == 7_200_000
    assert "write a duration" in single.fails("backup", "create", "other", "--keep", "90")
    timeline = single.json("backup", "status")["timeline"]
    summary, named = single.run("backup", "status").stdout.split("\n\n")
    assert timeline in summary and [row["NAME"] for row in rows(named)] == ["brief", "kept"]

    assert [row["TIMELINE"] for row in single.table("backup", "list", folder)] == [timeline]
    (listed,) = single.json("backup", "list", f"file://{folder}", "--points")
    assert [backup["name"] for backup in listed["backups"]] == ["brief", "kept"]
    assert {"number": int(kept["POINT"]), "time_ms": listed["backups"][1]["point"]["time_ms"], "state": "whole"} in listed["points"]
    assert "restorable" in [row["STATE"] for row in single.table("backup", "verify", folder)]
    assert single.json("backup", "verify", folder, "--timeline", timeline)["timelines"][0]["damage"] == []
    assert "has no backup" in single.fails("backup", "verify", f"file://{tmp_path}/elsewhere")
    assert "hunter2" not in single.fails("backup", "list", "s3://id:hunter2@bucket")

    assert "--yes" in single.fails("backup", "delete", "kept")
    assert "is deleted" in single.run("backup", "delete", "kept", "--yes").stdout
    assert single.json("backup", "delete", "brief", "--yes") == {"deleted": "brief"}
    assert "brief" in single.fails("backup", "delete", "brief", "--yes")

    assert timeline in single.run("backup", "new-timeline", "--yes").stdout
    second = until("a new timeline", lambda: (new := single.json("backup", "status")["timeline"]) != timeline and new)
    assert single.json("backup", "new-timeline", "--yes") == {"left_timeline": second}
