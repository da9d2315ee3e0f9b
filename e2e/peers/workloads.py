"""The rows of a comparison: what is done to a server, and what is measured. Each returns {row: {unit: figure}}.

A run whose client reports an error, or does not get back what it put in, does not count: it raises."""

import os
import shlex
import statistics
import subprocess
import tempfile
import time

from meter import Meter, resident_mb
from servers import last_json, script

# Groups that read along, and records a second for so many.
FANOUT = ((1, 20_000), (10, 10_000), (50, 2_000))


def kbench(server, mode: str, *args: str, timeout: float = 300) -> dict:
    found = last_json(script("kbench", mode, "-brokers", server.bootstrap, *args, timeout=timeout, env=server.client_env))
    if found.get("errors") or found.get("missing") or found.get("complete") is False or found.get("hook_err"):
        raise RuntimeError(f"{server.name}: {mode} {args}: {found}")
    return found


def light_load(server) -> None:
    """Writes and reads at a rate that leaves the processors to a JIT compiler."""
    for size in ("100", "1000"):
        kbench(server, "latency", "-topic", "warm", "-rf", str(server.replicas), "-size", size, "-rate", "1500", "-duration", "15s")


def produced(server, topic: str, records: int, size: int, *more: str) -> dict:
    return kbench(server, "produce", "-rf", str(server.replicas), "-size", str(size), "-topic", topic, "-records",
                  str(records), *more)


def read_back(server, topic: str, records: int) -> dict:
    """Reads the whole topic, which must hold exactly so many records."""
    found = kbench(server, "consume", "-topic", topic, "-timeout", "280s")
    if found["records"] != records:
        raise RuntimeError(f"{server.name}: {found['records']} of {records} records were in {topic}")
    return found


def producing(server, name: str, records: int, size: int, *more: str) -> dict:
    """RF 3, acks=all, 12 partitions; a first pass, half as long, is not counted."""
    produced(server, server.topic(f"{name}-warm"), records // 2, size, *more)
    with Meter(server.pids()) as m:
        r = produced(server, server.topic(name), records, size, *more)
    return {"MB/s": r["mb_s"], "records/s": r["msgs_s"], "broker CPU s/GB": m.cpu_s / (records * size / 1e9),
            "broker CPU s/M records": m.cpu_s / (records / 1e6), "produce p99 ms": r["ack"]["p99_ms"]}


def produce(server, scale: float) -> dict:
    return {"W1 produce 1 KB RF 3 acks=all": producing(server, "w1", int(150_000 * scale), 1000)}


def small(server, scale: float) -> dict:
    return {"W2 produce 100 B RF 3 acks=all": producing(server, "w2", int(1_000_000 * scale), 100)}


def compressed(server, scale: float) -> dict:
    return {f"W4 produce 1 KB {codec} RF 3 acks=all":
            producing(server, f"w4-{codec}", int(150_000 * scale), 1000, "-compression", codec, "-payload", "json")
            for codec in ("lz4", "zstd")}


def fanout(server, scale: float) -> dict:
    """20 MB/s that one group reads along, 10 MB/s for 10, 2 MB/s for 50: the clients share the machine."""
    found = {}
    for groups, rate in FANOUT:
        topic = server.topic(f"w5-{groups}")
        seconds = max(2, int(8 * scale))
        with Meter(server.pids()) as m:
            r = kbench(server, "fanout", "-topic", topic, "-rf", "1", "-groups", str(groups), "-rate", str(rate),
                       "-duration", f"{seconds}s", "-timeout", "120s")
        found[f"W5 {groups} groups read along"] = {"broker CPU s/GB out": m.cpu_s / r["delivered_gb"], "MB/s": r["mb_s"]}
    return found


def tls_produce(server, scale: float) -> dict:
    return {"TLS produce 1 KB RF 3 acks=all": producing(server, "tls", int(150_000 * scale), 1000)}


def tls_fanout(server, scale: float) -> dict:
    return {row.replace("W5", "TLS fan-out,"): figures for row, figures in fanout(server, scale).items()}


def acls(server, scale: float) -> dict:
    """ACLs are checked for each request, so the second and third row have small requests."""
    found = {"ACLs, produce 100 B": producing(server, "acl-full", int(3_000_000 * scale), 100),
             "ACLs, produce 100 B in batches of 1 KiB": producing(server, "acl-small", int(500_000 * scale), 100, "-batch-bytes", "1024")}
    found = {row: {unit: figures[unit] for unit in ("records/s", "broker CPU s/M records")} for row, figures in found.items()}
    with Meter(server.pids()) as m:
        r = kbench(server, "fanout", "-topic", server.topic("acl-read"), "-rf", "1", "-groups", "10", "-rate", "10000", "-size", "100",
                   "-duration", f"{max(2, int(8 * scale))}s", "-timeout", "120s")
    found["ACLs, 10 groups read 100 B along"] = {"broker CPU s/GB out": m.cpu_s / r["delivered_gb"]}
    return found


def latency(server, scale: float) -> dict:
    found = {}
    for rate in (5_000, 10_000):
        args = ["-topic", server.topic(f"w10-{rate}"), "-rf", str(server.replicas), "-rate", str(rate), "-linger", "0s"]
        kbench(server, "latency", *args, "-duration", "4s")
        r = kbench(server, "latency", *args, "-duration", f"{max(5, int(10 * scale))}s")
        found[f"W10 end to end at {rate}/s, 1 KB RF 3"] = {"p50 ms": r["e2e"]["p50_ms"], "p99 ms": r["e2e"]["p99_ms"]}
    return found


def forget_files() -> None:
    """What is read next comes from the disk."""
    os.sync()
    with open("/proc/sys/vm/drop_caches", "w") as f:
        f.write("3")


def fill(server, topic: str, gb: float) -> None:
    """Records of 10 KB: they are there sooner."""
    kbench(server, "produce", "-topic", topic, "-rf", "1", "-size", "10000", "-records", str(int(gb * 100_000)), timeout=900)


def catch_up(server, scale: float) -> dict:
    """4 GB of old records are read from the disk while 20 MB/s are produced to another topic."""
    if server.turn == 0:
        fill(server, "w6-old", 4 * scale)
    # Once from memory: the read path is warm then.
    kbench(server, "consume", "-topic", "w6-old", "-timeout", "300s")
    args = ["-topic", "w6-new", "-rf", "1", "-rate", "20000"]
    quiet = kbench(server, "latency", *args, "-duration", "12s")
    forget_files()
    # Only what is old is to be cold: where a server writes it has just written.
    kbench(server, "latency", *args, "-duration", "2s")
    with tempfile.TemporaryFile("w+") as out:
        # The reading client shares the machine, and is not to be what the producer waits for.
        generator = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bin/kbench")
        reading = subprocess.Popen(["nice", "-n", "19", generator, "consume", "-brokers", server.bootstrap, "-topic", "w6-old",
                                    "-timeout", "300s"], stdout=out)
        busy = kbench(server, "latency", *args, "-duration", "12s")
        if reading.wait(300):
            raise RuntimeError(f"{server.name}: old records were not read to their end")
        out.seek(0)
        read = last_json(out.read())
    return {"W6 cold read beside 20 MB/s": {"MB/s": read["mb_s"], "produce p99 ms meanwhile": busy["ack"]["p99_ms"],
                                            "produce p99, of its quiet value": busy["ack"]["p99_ms"] / quiet["ack"]["p99_ms"]}}


def outages(server, scale: float, faults: tuple[tuple[str, str], ...] = ()) -> dict:
    """Over the partitions that the fault concerns: the longest time without an acknowledged produce, and when the last of them
    took a record of clients that come only then. The difference is what a connected client waits for itself."""
    kbench(server, "produce", "-topic", "x1", "-rf", "3", "-records", str(int(200_000 * scale)))
    found = {}
    for how, whom in faults or server.outages:
        state = kbench(server, "leaders", "-topic", "x1")
        leaders = {int(p): broker for p, broker in state["leaders"].items()}
        controller = state["quorum_leader"]
        victim = controller if whom == "controller" else next(b for b in leaders.values() if b != controller)
        r = kbench(server, "failover", "-topic", "x1", "-fast-metadata", "-patience", "500ms", "-rate", "50",
                   "-hook-after", "2s", "-duration", f"{server.patience_s + 4}s", "-hook", fault(server, how, victim),
                   timeout=120)
        # A follower is of concern to those whose leader lives.
        rows = [row for row in r["rows"] if (row["old_leader"] == victim) == (whom != "follower")]
        new = [row["fresh_client_after_hook_s"] for row in rows]
        if min(new) < 0:
            raise RuntimeError(f"{server.name}: {whom} {how}: new clients were not served")
        found[f"X1 {whom} {how}"] = {"s without ack": max(row["max_gap_s"] for row in rows),
                                       "s until new clients are served": max(new)}
        server.revive(victim)
        kbench(server, "wait", "-n", str(server.nodes), "-topic", "x1-ready", timeout=120)
        server.whole("x1")
    return found


def fault(server, how: str, broker: int) -> str:
    if how == "cut off":
        return server.cut_off(broker)
    pid = server.pid(broker)
    if how == "killed":
        return f"kill -9 {pid}"
    later = shlex.quote(f"sleep {server.patience_s}; kill -CONT {pid}")
    return f"kill -STOP {pid}; setsid sh -c {later} >/dev/null 2>&1 &"


def idle(server, scale: float) -> dict:
    time.sleep(5)
    with Meter(server.pids()) as m:
        time.sleep(10 * min(1.0, scale))
    return {"X2 idle broker, resident": {"MB": statistics.mean(resident_mb(p) for p in server.pids())},
            "X2 idle brokers": {"CPU % of a core, each": m.cpu_s / (10 * min(1.0, scale)) * 100 / server.nodes}}


def unclean(server, scale: float) -> dict:
    """10 GB in one broker that is killed: from its next start to the first acknowledged produce."""
    fill(server, "x2", 10 * scale)
    return {f"X2 start over {10 * scale:.0f} GB after kill -9": {"s": server.kill_and_start()}}


# Of brokers that have run for a while.
WARM = {"produce": produce, "small": small, "compressed": compressed, "fanout": fanout, "latency": latency}
TLS = {"tls-produce": tls_produce, "tls-fanout": tls_fanout}
# By themselves: a broker that was killed is cold again.
HURT = {"outages": outages}
APART = {"cut-off": outages}
# On one broker.
READ = {"catch-up": catch_up}
