"""Three brokers with 100,000 partitions of three replicas, 25,000 classic queues and 25,000 quorum queues.

It measures their creation, the idle cost, a metrics scrape, the loss of the controller, and restarts after a clean stop and after
kill -9. After each step every partition and queue must return what it was given before, and take a new message."""

import argparse
import functools
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import options
from meter import Meter, resident_mb
from queues import abench
from servers import FromProperties
from table import Rows, shown
from workloads import kbench

NODES = 3
PARTITIONS_EACH = 1000
# A few more quorum queues, spread over all shards. The time to visit them shows when the shards serve again.
PROBES = 64
# Buffers that are not used are given back after 10 s.
SETTLE_S, IDLE_S = 12, 10
PATIENCE_S = 900


def print_line(step: str, measure: str, value: float) -> None:
    print(f"| {step} | {measure} | {shown(value)} |", flush=True)


class Steps:
    """Fills the brokers of `server`, and measures them."""

    def __init__(self, server: Any, scale: float, patience_s: int, report: Callable[[str, str, float], None]) -> None:
        self.server, self.cluster, self.patience_s, self.report = server, server.cluster, patience_s, report
        partitions, queues = max(NODES, int(100_000 * scale)), max(2, int(25_000 * scale))
        self.topics, self.partitions_each = max(1, partitions // PARTITIONS_EACH), min(partitions, PARTITIONS_EACH)
        self.queues = {"classic": queues, "quorum": queues, "probe": PROBES}
        # The number of the last visit to the partitions, and to each set of queues.
        self.visits = dict.fromkeys(["partitions", *self.queues], 0)

    def on_topics(self, mode: str, *flags: str) -> Any:
        return kbench(self.server, mode, "-prefix", "large", "-count", str(self.topics), "-partitions", str(self.partitions_each),
                      "-timeout", f"{self.patience_s}s", *flags, timeout=self.patience_s + 10)

    def on_queues(self, mode: str, name: str, *flags: object) -> Any:
        kind = "classic" if name == "classic" else "quorum"
        return abench(self.server, mode, "-type", kind, "-queue", name, "-queues", self.queues[name], *flags, timeout=self.patience_s + 10)

    def create(self) -> None:
        found = self.on_topics("topics", "-rf", str(NODES), "-per-request", "1")
        step = f"create {found['partitions']:,} partitions"
        self.report(step, "s until the last answer", found["create_s"])
        self.report(step, "s until all are served", found["usable_s"])
        for name in ("classic", "quorum"):
            self.report(f"declare {self.queues[name]:,} {name} queues", "s", self.on_queues("declare", name)["seconds"])
        self.on_queues("declare", "probe")

    def visit_queues(self, name: str) -> float:
        self.visits[name] += 1
        return float(self.on_queues("visit", name, "-visit", self.visits[name], "-expect", self.visits[name] - 1)["seconds"])

    def verify(self, step: str, kinds: tuple[str, ...] = ("classic", "quorum")) -> None:
        self.visits["partitions"] += 1
        found = self.on_topics("visit", "-visit", str(self.visits["partitions"]))
        self.report(step, "s to write to every partition", found["write_s"])
        self.report(step, "s to read every partition", found["read_s"])
        for name in kinds:
            self.report(step, f"s for a message through every {name} queue", self.visit_queues(name))

    def idle(self, step: str) -> None:
        time.sleep(SETTLE_S)
        with Meter(self.server.pids()) as meter:
            time.sleep(IDLE_S)
        self.report(step, "CPU % of a core, each broker", 100 * meter.cpu_s / IDLE_S / NODES)
        self.memory(step, "VmRSS", "resident MB")

    def memory(self, step: str, part: str, measure: str) -> None:
        self.report(step, f"{measure}, largest broker", max(resident_mb(pid, part) for pid in self.server.pids()))

    def scrape(self) -> None:
        seconds, sizes, series = [], [], []
        for broker in self.cluster.brokers:
            began = time.monotonic()
            with urllib.request.urlopen(f"http://{broker.address('ADMIN')}/metrics", timeout=self.patience_s) as answer:
                text = answer.read()
            seconds.append(time.monotonic() - began)
            sizes.append(len(text) / 1e6)
            series.append(sum(not line.startswith(b"#") for line in text.splitlines()))
        for measure, values in (("s", seconds), ("MB", sizes), ("series", series)):
            self.report("metrics scrape", f"{measure}, highest of the brokers", max(values))

    def recover(self, step: str, began: float, *flags: str) -> None:
        """Waits for the partitions and for the shards at the same time."""

        def seconds_until(wait: Callable[[], object]) -> float:
            wait()
            return time.monotonic() - began

        with ThreadPoolExecutor() as pool:
            partitions = pool.submit(seconds_until, lambda: self.on_topics("served", *flags))
            shards = pool.submit(seconds_until, lambda: self.visit_queues("probe"))
            self.report(step, "s until all partitions are served", partitions.result())
            self.report(step, "s until quorum queues deliver and confirm", shards.result())

    def await_in_sync(self, step: str, began: float) -> None:
        self.on_topics("served", "-in-sync")
        self.report(step, "s until all replicas are in sync", time.monotonic() - began)

    def fail_over(self) -> None:
        """Classic queues have one copy, so those of the killed broker are checked after its return."""
        victim = kbench(self.server, "leaders", "-topic", "kbench-ready")["quorum_leader"]
        began = time.monotonic()
        self.cluster.brokers[victim].process.kill()
        self.recover("controller killed", began, "-not", str(victim))
        self.verify("controller killed", ("quorum",))
        self.cluster.brokers[victim].process.wait()
        began = time.monotonic()
        self.cluster.launch(victim)
        self.await_in_sync("that broker returns", began)
        self.report("that broker returns", "s for a message through every classic queue", self.visit_queues("classic"))

    def restart(self, step: str, how: signal.Signals) -> None:
        began = time.monotonic()
        self.server.signal(how)
        statuses = [broker.process.wait(self.patience_s) for broker in self.cluster.brokers]
        if statuses != [0 if how == signal.SIGTERM else -how] * NODES:
            raise RuntimeError(f"after {how.name} the brokers exited with {statuses}")
        if how == signal.SIGTERM:
            self.report(step, "s to stop", time.monotonic() - began)
        began = time.monotonic()
        self.cluster.launch()
        self.recover(step, began)
        self.await_in_sync(step, began)
        self.memory(step, "VmHWM", "peak MB of the start")
        self.verify(step)

    def measure(self) -> None:
        print("| step | measure | result |\n|---|---|--:|", flush=True)
        self.create()
        self.idle("idle, empty")
        self.verify("first traffic")
        self.visit_queues("probe")
        self.idle("idle after traffic")
        self.scrape()
        self.fail_over()
        self.restart("restart after a clean stop", signal.SIGTERM)
        self.restart("restart after kill -9", signal.SIGKILL)


@functools.cache
def filled(server: Any, scale: float) -> Steps:
    """Brokers that are kept between the rounds are filled only once."""
    steps = Steps(server, scale, PATIENCE_S, lambda *_: None)
    steps.create()
    steps.verify("first traffic")
    steps.visit_queues("probe")
    return steps


def clean_restart(server: Any, scale: float) -> Rows:
    """The row `large-restart`. Every partition and queue holds messages, and is checked after the start."""
    steps = filled(server, scale)
    found: dict[str, float] = {}
    steps.report = lambda _, measure, value: found.update({measure: value})
    steps.restart("restart", signal.SIGTERM)
    return {f"Restart of three brokers with {steps.topics * steps.partitions_each:,} partitions, data in memory": found}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scale", type=options.scale, default=1.0, help="of the numbers of partitions and queues")
    parser.add_argument("--patience", type=int, default=PATIENCE_S, metavar="SECONDS", help="limit for each step (default: %(default)s)")
    parser.add_argument("--work", type=options.directory, metavar="DIR", help="the disk for the brokers' data")
    parser.add_argument("--logs", metavar="DIR", help="keeps the brokers' logs there")
    given = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=given.work) as work:
        server = FromProperties(work, NODES)
        try:
            server.start()
            Steps(server, given.scale, given.patience, print_line).measure()
        except (RuntimeError, OSError, subprocess.SubprocessError) as error:
            sys.exit(f"{server.cluster.tails()}\nlarge-cluster: {error}")
        finally:
            if given.logs:
                shutil.copytree(server.dir, given.logs, ignore=shutil.ignore_patterns("broker-?"), dirs_exist_ok=True)
            server.stop()
