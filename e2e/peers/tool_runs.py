"""Runs one of the peers' own load generators, and measures the brokers meanwhile."""

import os
import subprocess
from dataclasses import dataclass
from typing import Any

from meter import Meter
from servers import HERE
from tool_output import Invalid

RUN_S_MAX = 180


@dataclass(frozen=True)
class Run:
    # Standard output and standard error together.
    text: str
    broker_cpu_s: float


def run(server: Any, wrapper: str, *args: object, env: dict[str, str] | None = None) -> Run:
    pids = server.pids()
    if len(pids) != server.nodes:
        raise Invalid(f"{len(pids)} of {server.nodes} brokers run")
    with Meter(pids) as meter:
        ended = subprocess.run([os.path.join(HERE, "bin", wrapper), *map(str, args)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, encoding="utf-8", errors="replace", timeout=RUN_S_MAX, env=os.environ | (env or {}))
    if ended.returncode:
        raise Invalid(f"{wrapper} exited with status {ended.returncode}: {ended.stdout[:2000]}")
    return Run(ended.stdout, meter.cpu_s)
