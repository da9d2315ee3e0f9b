"""`dump` and `cluster recover`."""

import pytest
from lib.terminal import Terminal, rows
from lib.wait import until


@pytest.mark.parametrize("form", ["table", "json"])
def test_the_only_copy_of_a_shard_is_read_out_and_then_given_up(same_ports, tmp_path, form):
    single = Terminal(tmp_path, 1, same_ports)
    try:
        single.run("queue", "create", "jobs", "--type", "quorum")
        channel = single.channel()
        channel.basic_publish("", "jobs", b"kept")
        channel.connection.close()
        assert "still answers" in single.fails("cluster", "recover", "--dry-run")
    finally:
        single.stop()

    directory = single.data / "broker-0"
    assert "jobs" in single.run("dump", directory).stdout
    assert "jobs" in str(single.json("dump", directory))
    assert "kept" in single.run("dump", directory, "--queue", "jobs").stdout
    (directory / "raft" / "snapshots" / "1.snapshot").write_text("no snapshot")

    single = Terminal(tmp_path, 1, same_ports)
    try:
        until("the damage", lambda: single.run("cluster", "recover", "--dry-run", check=False).returncode == 0)
        plan = {row["RECOVERY"]: row["PLAN"] for row in rows(single.run("cluster", "recover", "--dry-run").stdout)}
        assert (plan["groups forced"], plan["queues that start empty"]) == ("shard-0 starts empty", "jobs in vhost /")
        assert "queues unavailable" in single.fails("cluster", "health")
        assert "--cluster-id" in single.fails("cluster", "recover")
        assert "cluster id is not" in single.fails("cluster", "recover", "--cluster-id", "another")
        recover = ("cluster", "recover", "--cluster-id", plan["cluster id"], "--keep", plan["brokers kept"])
        assert "broker 7 must be kept" in single.fails(*recover, "--keep", 7)
        if form == "json":
            assert single.json(*recover)["state"] == "started"
        else:
            started = single.run(*recover)
            assert {row["RECOVERY"]: row["PLAN"] for row in rows(started.stdout)} == plan
            assert "the recovery has started" in started.stderr
        until("health", lambda: single.run("cluster", "health", check=False).returncode == 0)
    finally:
        single.stop()
