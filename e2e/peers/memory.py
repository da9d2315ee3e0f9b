"""What a message of a backlog and an idle connection cost in memory. Each returns {row: {unit: figure}}, and needs a broker of
its own: what another row has freed would be used again."""

import os
import subprocess
import time
from functools import partial

from meter import resident_mb
from queues import abench, drain
from servers import HERE

# Buffers that are not used are given back by then.
SETTLE_S = 12


def own_bytes(server) -> float:
    time.sleep(SETTLE_S)
    return resident_mb(server.pids()[0], "RssAnon") * 2**20


def held(kind: str, server, scale: float) -> dict:
    """Growth from the first fifth of a backlog, which fills the caches, to all of it; the peak of a start over it. All of
    it has to come out again."""
    records = int(10_000_000 * scale)
    first = records // 5
    queue = ("-type", kind, "-queue", "held", "-size", 100, "-window", 5000, "-purge=false")
    abench(server, "publish", *queue, "-records", first, timeout=1800)
    before = own_bytes(server)
    abench(server, "publish", *queue, "-records", records - first, timeout=1800)
    after = own_bytes(server)
    found = {"B each": (after - before) / (records - first), "resident MB": resident_mb(server.pid(0))}
    server.kill_and_start()
    # Confirmed once the queue is back.
    abench(server, "publish", *queue, "-records", 1)
    found["peak MB of a start after kill -9"] = resident_mb(server.pid(0), "VmHWM")
    drain(server, records + 1, *queue)
    return {f"Memory, {kind} backlog of {records:,}": found}


def connections(server, scale: float) -> dict:
    # One address may have 1,024.
    count = int(1_000 * scale)
    before = own_bytes(server)
    command = [os.path.join(HERE, "bin/abench"), "connect", "-urls", server.urls, "-clients", str(count)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as clients:
        clients.stdout.readline()
        after = own_bytes(server)
    if clients.returncode:
        raise RuntimeError(f"{server.name}: {count} connections were not kept")
    return {f"Memory, connections: {count:,}": {"KiB each": (after - before) / count / 1024}}


ROWS = {"held-classic": partial(held, "classic"), "held-quorum": partial(held, "quorum"), "connections": connections}
