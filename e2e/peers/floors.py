"""What kernel, memory and disk ask for, whoever the server is (see `kbench floor`): for a cost the least that it can be, for a
rate the most. To be idle takes nothing, so such rows have no floor."""

import os
import statistics
import subprocess
import tempfile
import time

from queues import DEPTHS
from servers import last_json, script
from workloads import FANOUT, forget_files

# Of a message of 100 B: what its broker receives and sends for it, and what it stores.
AMQP_BYTES, STORED_BYTES = 360, 130


def floors() -> dict:
    """{how a row begins: {unit: figure}}, measured now."""
    r = last_json(script("kbench", "floor", "-payload", "json"))
    # CPU seconds for a GB: of both ends of a connection, and of a replica that checks and writes it.
    hop, store = r["loopback_cpu_s_gb"], r["append_cpu_s_gb"] + r["crc_cpu_s_gb"]
    trip_s, sync_s = r["round_trip"]["p50_ms"] / 1000, r["fdatasync"]["p50_ms"] / 1000
    cores = len(os.sched_getaffinity(0))

    def produce(left: float = 1, compress_cpu_s_gb: float = 0, inflate_cpu_s_gb: float = 0) -> dict:
        """RF 3: the brokers have half of the client's hop, two more, and three stores; the leader inflates to validate."""
        brokers = left * (2.5 * hop + 3 * store) + inflate_cpu_s_gb
        return {"broker CPU s/GB": brokers, "MB/s": 1000 * cores / (brokers + left * hop / 2 + compress_cpu_s_gb)}

    plain = produce()
    # Two round trips: to the leader, and from there to the others.
    acknowledged_s = 2 * trip_s
    # A change of the metadata is that, and a sync. To notice a broker that hangs takes a timeout more, which is a choice.
    failover_s = 2 * acknowledged_s + sync_s

    def queued(window: int) -> float:
        """CPU microseconds for a message of 100 B that is stored once, with one sync for all that are in flight."""
        return 1e6 * (AMQP_BYTES / 1e9 * hop / 2 + sync_cpu_s(window * STORED_BYTES) / window)

    return {
        **{f"A1 classic durable 100 B, {window}": {"broker CPU us/msg": queued(window)} for window, _ in DEPTHS},
        "A1 classic durable at": {"confirm p99 ms": r["fdatasync"]["p99_ms"] + r["round_trip"]["p50_ms"]},
        "W1": plain,
        "W2": {"broker CPU s/M records": plain["broker CPU s/GB"] / 10, "records/s": plain["MB/s"] * 10_000},
        **{f"W4 produce 1 KB {name}": produce(**codec) for name, codec in r["codecs"].items()},
        **{f"W5 {groups}": {"broker CPU s/GB out": hop / 2 + (hop / 2 + store) / groups} for groups, _ in FANOUT},
        "W6": {"MB/s": cold_read_mb_s(), "produce p99 ms meanwhile": r["round_trip"]["p99_ms"]},
        "W7": {**plain, "s": acknowledged_s + sync_s, "s until all are served": failover_s},
        "W10": {"p50 ms": 1000 * acknowledged_s, "p99 ms": 2 * r["round_trip"]["p99_ms"]},
        "X1": dict.fromkeys(("s without ack", "s until new clients are served", "s without confirm"), failover_s),
        "X2 start": {"s": process_s() + sync_s + trip_s},
    }


def sync_cpu_s(size: int, times: int = 200) -> float:
    """CPU seconds to append so many bytes to a file and sync them."""
    data, costs = os.urandom(size), []
    with tempfile.TemporaryFile(dir="/var/tmp", buffering=0) as f:
        for _ in range(times):
            began = time.thread_time()
            f.write(data)
            os.fdatasync(f.fileno())
            costs.append(time.thread_time() - began)
    return statistics.median(costs)


def process_s(times: int = 100) -> float:
    """Seconds to start a program that does nothing."""
    began = time.monotonic()
    for _ in range(times):
        subprocess.run(["true"], check=True)
    return (time.monotonic() - began) / times


def cold_read_mb_s(mb: int = 2000) -> float:
    """MB/s at which one reader has one file from the disk."""
    with tempfile.NamedTemporaryFile(dir="/var/tmp") as f:
        for _ in range(mb):
            f.write(os.urandom(1 << 10) * (1 << 10))
        f.flush()
        forget_files()
        began = time.monotonic()
        with open(f.name, "rb", buffering=0) as again:
            while again.read(1 << 20):
                pass
        return mb * 1.048576 / (time.monotonic() - began)
