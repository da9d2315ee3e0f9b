"""`restore`."""

import json


def test_topics_and_queues_come_back_under_new_names(private_cluster, tmp_path):
    folder, manifest = tmp_path / "store", tmp_path / "cluster.json"
    spec = {"replicas": 1, "storage": {"size": "1Gi"}, "objectStore": {"url": f"file://{folder}"}, "backup": {}}
    manifest.write_text(json.dumps({"apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": {"name": "main"}, "spec": spec}))
    single = private_cluster(1, "-f", manifest)
    single.run("topic", "create", "orders")
    single.run("queue", "create", "invoices")
    point = single.json("backup", "create", "kept", "--wait")["point"]
    kept = ("--backup", "kept")

    assert "would restore topic orders as a" in single.run("restore", "topic", "orders", "--as", "a", *kept, "--dry-run").stdout
    assert "restored topic orders as a" in single.run("restore", "topic", "orders", "--as", "a", *kept, "--id", "first").stdout
    job = single.json("restore", "topic", "orders", "--as", "b", *kept)
    assert (job["state"], job["point"]["number"]) == ("done", point["number"])
    assert "exists" in single.fails("restore", "topic", "orders", "--as", "b", *kept)
    assert "0 messages" in single.run("restore", "queue", "invoices", "--as", "c", *kept).stdout
    assert single.json("restore", "queue", "invoices", "--as", "d", *kept)["state"] == "done"

    status = single.json("restore", "status")
    assert status["cluster"]["phase"] == "none"
    assert sorted(job["spec"]["as"] for job in status["jobs"]) == ["a", "b", "c", "d"]
    assert "queue invoices" in single.run("restore", "status").stdout

    # A restore that has ended keeps its object.
    assert "restored topic orders as a" in single.run("restore", "cancel", "first").stdout
    assert single.json("restore", "cancel", "first")["state"] == "done"
    assert {"a", "b"} <= {topic["name"] for topic in single.json("topic", "list")}

    assert "nothing is held" in single.run("restore", "finish").stdout
    assert single.json("restore", "finish")["phase"] == "none"

    assert single.json("restore", "cluster", folder, *kept, "--dry-run")["keys"]["millrace.restore.backup"] == "kept"
    assert "millrace.restore.time" in single.run("restore", "cluster", folder, "--dry-run").stdout
    assert "only a new cluster" in single.fails("restore", "cluster", folder)
