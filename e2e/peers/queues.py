"""The rows against RabbitMQ: what is done to queues, and what is measured. Each returns {row: {unit: figure}}.

A run that does not get back what it put in does not count: it raises."""

import statistics
from functools import partial

from meter import Meter, resident_mb, written_bytes
from servers import last_json, script

from lib.wait import until

# Publishes ahead of their confirms, and prefetch, of each queue. What is in flight shares a sync and a wake-up.
DEPTHS = ((500, 200), (3000, 3000))
THROUGH_S = 5


def abench(server, mode: str, *args: object, timeout: float = 300) -> dict:
    found = last_json(script("abench", mode, "-urls", server.urls, "-timeout", f"{timeout - 10:.0f}s", *map(str, args),
                             timeout=timeout))
    if found.get("missing") or found.get("nacks") or found.get("hook_err"):
        raise RuntimeError(f"{server.name}: {mode} {args}: {found}")
    return found


def through(server, scale: float, kind: str, size: int, *more: object) -> dict:
    """Published with confirms and consumed with acknowledgements at once, for about as long at either server. A first run warms
    up and says how many messages that takes."""

    def run(records: float) -> dict:
        return abench(server, "both", "-type", kind, "-queue", f"{kind}{size}", "-size", size, "-records", int(records), *more)

    records = run(40_000 * scale)["msgs_s"] * THROUGH_S * scale
    with Meter(server.pids()) as m:
        r = run(records)
    found = {"msg/s": r["msgs_s"], "confirm p99 ms": r["confirm"]["p99_ms"], "broker CPU us/msg": m.cpu_s / r["records"] * 1e6}
    if "-library" in more or "-amqp10" in more:
        found["client CPU us/msg"] = r["run_cpu_s"] / r["records"] * 1e6
    return found


def classic(server, scale: float) -> dict:
    found = {f"A1 classic durable {size} B, {window} in flight": through(server, scale, "classic", size, "-window", window, "-prefetch", prefetch)
             for window, prefetch in DEPTHS for size in (100, 1000)}
    found["A1 through amqp091-go, 100 B"] = through(server, scale, "classic", 100, "-library")
    paced = abench(server, "latency", "-type", "classic", "-queue", "paced", "-size", 100, "-rate", 5000, "-duration", "10s")
    found["A1 classic durable at 5000/s"] = {"confirm p99 ms": paced["confirm"]["p99_ms"], "end to end p99 ms": paced["e2e"]["p99_ms"]}
    return found


def quorum(server, scale: float) -> dict:
    found = {f"A2 quorum, 3 replicas, 100 B, {window} in flight":
             through(server, scale, "quorum", 100, "-queues", 4, "-window", window, "-prefetch", prefetch) for window, prefetch in DEPTHS}
    paced = abench(server, "latency", "-type", "quorum", "-queue", "paced", "-queues", 4, "-size", 100, "-rate", 5000, "-duration", "10s")
    found["A2 quorum at 5000/s"] = {"confirm p99 ms": paced["confirm"]["p99_ms"], "end to end p99 ms": paced["e2e"]["p99_ms"]}
    single = abench(server, "both", "-type", "quorum", "-queue", "single", "-size", 100, "-records", int(2_000 * scale), "-window", 1, "-prefetch", 1)
    found["Quorum, one message in flight"] = {"msg/s": single["msgs_s"]}
    return found


def tls_quorum(server, scale: float) -> dict:
    return {f"TLS quorum, 3 replicas, 100 B, {window} in flight":
            through(server, scale, "quorum", 100, "-queues", 4, "-window", window, "-prefetch", prefetch) for window, prefetch in DEPTHS}


def copies(server, scale: float) -> dict:
    found, queues = {}, 100
    for size, records in ((100, int(5_000 * scale)), (10_000, int(2_000 * scale))):
        before = written_bytes(server.pids())
        with Meter(server.pids()) as m:
            r = abench(server, "fanout", "-queue", f"copy{size}", "-queues", queues, "-size", size, "-records", records)
        each = (written_bytes(server.pids()) - before) / records / queues
        found[f"A3 fan-out to {queues} queues, {size:,} B"] = {"deliveries/s": r["deliveries_s"], "B to the disk for each copy": each,
                                                               "broker CPU us/delivery": m.cpu_s / records / queues * 1e6}
    return found


def routes(server, scale: float) -> dict:
    r = abench(server, "routes", "-queue", "routed", "-queues", 10, "-bindings", 10_000, "-size", 100, "-records", int(100_000 * scale))
    return {"A4 topic exchange, 10,000 bindings": {"msg/s": r["routes_s"]}}


def drain(server, records: int, *queue: object) -> float:
    """Messages a second."""
    r = abench(server, "consume", *queue, "-prefetch", 1000, "-multiple", 100, timeout=1800)
    if r["records"] != records:
        raise RuntimeError(f"{server.name}: {r['records']} of {records} were in the queue")
    return r["msgs_s"]


def short_rates(server, records: int, *queue: object) -> list[float]:
    """Messages a second out of a new queue that has only so many. It takes but a moment: five times."""
    rates = []
    for _ in range(5):
        abench(server, "publish", *queue, "-records", records, "-window", 5000)
        rates.append(drain(server, records, *queue))
    return rates


def returns(server, scale: float) -> dict:
    """What is rejected goes to another queue, or back."""
    found = {}
    for kind in ("classic", "quorum"):
        r = abench(server, "reject", "-type", kind, "-queue", f"rejected-{kind}", "-size", 100, "-records", int(100_000 * scale), timeout=70)
        found[f"A5 {kind}, rejected and dead-lettered"] = {"msg/s": r["msgs_s"]}
        r = abench(server, "both", "-type", kind, "-queue", f"requeued-{kind}", "-size", 100, "-records", int(100_000 * scale), "-requeue", 10)
        found[f"A5 {kind}, a tenth requeued"] = {"msg/s": r["msgs_s"]}
    return found


def backlog(kind: str, server, scale: float) -> dict:
    """A backlog is drained as fast as messages that have just come. The short queue is measured before and after:
    the machine may be another by then."""
    records = int(10_000_000 * scale)
    short = partial(short_rates, server, records // 200, "-type", kind, "-queue", "short", "-size", 100)
    queue = ("-type", kind, "-queue", "long", "-size", 100)
    rates = short()
    abench(server, "publish", *queue, "-records", records, "-window", 5000, timeout=1800)
    long = drain(server, records, *queue)
    rates += short()
    return {f"A6 {kind}, a backlog of {records:,} drained": {"msg/s": long, "of a short queue's rate": long / statistics.median(rates)}}


def many(server, scale: float) -> dict:
    queues = int(10_000 * scale)
    before = resident_mb(server.pids()[0])
    r = abench(server, "declare", "-queue", "many", "-queues", queues)
    after = resident_mb(server.pids()[0])
    return {f"A7 {queues} queues": {"declared/s": r["declared_s"], "resident MB": after, "KiB each": (after - before) * 1024 / queues}}


def outage(server, hook: str, *more: object) -> dict:
    """The longest time in which one of eight quorum queues confirmed nothing. The first broker leads some of them."""
    r = abench(server, "failover", "-type", "quorum", "-queue", "hurt", "-queues", 8, "-rate", 50, "-hook-after", "3s", "-duration", "12s",
               "-hook", hook, *more)
    lost = sum(row["confirmed_but_not_delivered"] for row in r["rows"])
    if lost or min(row["confirm_gap_s"] for row in r["rows"]) < 0:
        raise RuntimeError(f"{server.name}: {lost} lost, or a queue was not served again: {r}")
    return {"s without confirm": max(row["confirm_gap_s"] for row in r["rows"])}


def killed(server, scale: float) -> dict:
    return {"X1 quorum queue, a broker killed": outage(server, server.kill_for_good(0))}


def cut_off(server, scale: float) -> dict:
    """Clients are with the other brokers: those of the first would wait for their own heartbeats."""
    until("a shard that the first broker leads, if there are any",
          lambda: (shards := server.brokers.asked("shards")) == [] or any(shard["leader"] == 0 for shard in shards or []), 30)
    _, others = server.urls.split(",", 1)
    return {"X1 quorum queue, a broker cut off": outage(server, server.cut_off(0), "-urls", others)}


# By the brokers that they need.
ALONE = {"classic": classic, "copies": copies, "routes": routes, "many": many}
REPLICATED = {"quorum": quorum, "returns": returns, "backlog-classic": partial(backlog, "classic"),
              "backlog-quorum": partial(backlog, "quorum"), "killed": killed}
TLS = {"tls-quorum": tls_quorum}
