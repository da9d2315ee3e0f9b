"""`restore hand-over`, `promote` and `fail-over`."""

import json

from lib.cluster import Standalone
from lib.wait import until


def test_a_standby_is_promoted_after_a_handover(private_cluster, tmp_path, request):
    folder, manifest = tmp_path / "store", tmp_path / "cluster.json"
    spec = {"replicas": 1, "storage": {"size": "1Gi"}, "objectStore": {"url": f"file://{folder}"}, "backup": {"interval": "1s"}}
    manifest.write_text(json.dumps({"apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": {"name": "main"}, "spec": spec}))
    primary = private_cluster(1, "-f", manifest)
    primary.run("topic", "create", "orders")
    assert "no standby" in primary.fails("restore", "promote")

    standby = Standalone(1, {"millrace.restore.url": f"file://{folder}", "millrace.restore.follow": "true"}, ("KAFKA", "ADMIN", "PEER"))
    request.addfinalizer(standby.close)
    standby.launch()
    there = {"env": {"MILLRACE_ADMIN": f"http://127.0.0.1:{standby.brokers[0].ports['ADMIN']}"}}
    until("the standby", lambda: "is a standby of" in primary.run("restore", "status", check=False, **there).stdout)
    assert "would start the standby" in primary.run("restore", "fail-over", "--dry-run", **there).stdout
    assert "add --yes" in primary.fails("restore", "fail-over", **there)

    assert "has handed over" in primary.run("restore", "hand-over").stdout
    assert "handed over" in primary.fails("topic", "create", "later")
    assert "serves its clients" in primary.run("restore", "hand-over", "--cancel").stdout
    assert primary.json("restore", "hand-over")["phase"] == "final"

    assert "was promoted" in primary.run("restore", "promote", **there).stdout
    assert primary.json("restore", "promote", **there)["lag_seconds"] == 0
    assert [topic["name"] for topic in primary.json("topic", "list", **there)] == ["orders"]
    # An order changes nothing in a cluster that has started.
    assert "was promoted" in primary.run("restore", "fail-over", "--yes", **there).stdout
    assert primary.json("restore", "fail-over", "--yes", **there)["phase"] == "finished"
