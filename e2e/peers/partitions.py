"""What many partitions cost: a topic of 12 and one of thousands beside each other on the same servers."""

import time

from meter import Meter, resident_mb
from workloads import fault, kbench, produced, read_back

# A created topic is left alone for so long before anything is measured: a tail in memory rests after 10 s.
SETTLE_S = 12
IDLE_S = 10


def create(server, prefix: str, partitions: int) -> float:
    """Seconds until the topic PREFIX-0 is usable."""
    args = ["-count", "1", "-partitions", str(partitions), "-prefix", prefix, "-rf", str(server.replicas)]
    return kbench(server, "topics", *args, timeout=600)["usable_s"]


def produce(server, topic: str, records: int) -> tuple[float, float, float]:
    """MB/s, broker CPU s/GB and the p99 in ms."""
    # The first pass opens files and warms the JIT.
    produced(server, topic, records, 1000, "-timeout", "300s")
    with Meter(server.pids()) as m:
        found = produced(server, topic, records, 1000, "-timeout", "300s")
    return found["mb_s"], m.cpu_s / (records * 1000 / 1e9), found["ack"]["p99_ms"]


def wide_produce(server, scale: float) -> dict:
    """Only the two rates of W7, without its pauses."""
    # Removing 30,000 logs can take minutes. That happens after the table is printed.
    server.leaves_data = True
    count, records = max(12, int(10_000 * min(1.0, scale))), int(200_000 * scale)
    create(server, "narrow", 12)
    narrow, narrow_cpu, narrow_p99 = produce(server, "narrow-0", records)
    create(server, "wide", count)
    wide, wide_cpu, wide_p99 = produce(server, "wide-0", records)
    for topic in ("narrow-0", "wide-0"):
        read_back(server, topic, 2 * records)
    row = f"Produce 1 KB RF {server.replicas} into"
    return {f"{row} 12 partitions": {"MB/s": narrow, "broker CPU s/GB": narrow_cpu, "produce p99 ms": narrow_p99},
            f"{row} {count:,} partitions": {"MB/s": wide, "broker CPU s/GB": wide_cpu, "produce p99 ms": wide_p99, "of the rate into 12": wide / narrow,
                                            "of the p99 into 12": wide_p99 / narrow_p99, "of the CPU time into 12": wide_cpu / narrow_cpu}}


def partitions(server, scale: float) -> dict:
    """W7, on servers just started: creation, 1 KB records with acks=all into 12 and into 10,000 partitions, what a
    broker costs when nothing happens, before and after that load, and the loss of the controller, which leads a third."""
    count, records = int(10_000 * min(1.0, scale)), int(200_000 * scale)
    rf = server.replicas

    def resident() -> float:
        return max(resident_mb(p) for p in server.pids())

    create(server, "narrow", 12)
    narrow, narrow_cpu, _ = produce(server, "narrow-0", records)
    created = create(server, "wide", count)
    time.sleep(SETTLE_S)
    fresh = resident()
    with Meter(server.pids()) as idle:
        time.sleep(IDLE_S)
    wide, wide_cpu, _ = produce(server, "wide-0", records)
    time.sleep(SETTLE_S)
    with Meter(server.pids()) as after:
        time.sleep(IDLE_S)
    row = f"W7 {count} partitions RF {rf}"
    found = {
        f"{row}, created": {"s": created},
        f"{row}, idle": {"CPU % of a core, each": 100 * idle.cpu_s / IDLE_S / server.nodes, "resident MB": fresh},
        f"{row}, idle after load": {"CPU % of a core, each": 100 * after.cpu_s / IDLE_S / server.nodes, "resident MB": resident()},
        f"{row}, produce 1 KB": {"MB/s": wide, "MB/s, of 12 partitions": wide / narrow, "broker CPU s/GB": wide_cpu,
                                 "CPU, of 12 partitions": wide_cpu / narrow_cpu},
    }
    if server.nodes > 1:
        state = kbench(server, "leaders", "-topic", "wide-0")
        victim = state["quorum_leader"]
        if victim not in state["leaders"].values():
            raise RuntimeError(f"{server.name}: the controller leads no partition")
        led = kbench(server, "led", "-topic", "wide-0", "-not", str(victim), "-hook", fault(server, "killed", victim))
        found[f"{row}, controller killed"] = {"s until another has chosen leaders": led["led_s"],
                                              "s until all are served": led["usable_s"]}
    return found
