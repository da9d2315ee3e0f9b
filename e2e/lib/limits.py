"""For tests of limits: a memory cgroup of 512 MiB, the memory of a broker, and inputs of an exact size."""

import contextlib
import os
import re
import resource
from collections.abc import Iterable, Iterator
from pathlib import Path

from lib.cluster import Broker

CAP_BYTES = 512 << 20
CGROUP_NEEDS = "needs root and the memory controller of cgroup v1"


def parent_cgroup() -> Path | None:
    """The memory cgroup of this process, if it may make others in it."""
    own = re.findall(r"^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$", Path("/proc/self/cgroup").read_text(), re.MULTILINE)
    return Path(f"/sys/fs/cgroup/memory{own[0]}") if own and os.geteuid() == 0 else None


@contextlib.contextmanager
def capped_cgroup(name: str) -> Iterator[Path]:
    """Its processes must end before the block does."""
    parent = parent_cgroup()
    assert parent, CGROUP_NEEDS
    (cgroup := parent / f"millrace-{name}-{os.getpid()}").mkdir()
    try:
        (cgroup / "memory.limit_in_bytes").write_text(str(CAP_BYTES))
        yield cgroup
    finally:
        cgroup.rmdir()


def oom_kills(cgroup: Path) -> int:
    return int(re.findall(r"oom_kill (\d+)", (cgroup / "memory.oom_control").read_text())[0])


def raise_open_files() -> None:
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))


def memory(broker: Broker) -> dict[str, int]:
    """The sizes in the status of the process, such as `RssAnon`, in bytes. A process that has ended has none."""
    assert broker.process
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return {name: int(size) << 10 for name, size in re.findall(r"(\w+):\s*(\d+) kB", Path(f"/proc/{broker.process.pid}/status").read_text())}
    return {}


def peak(broker: Broker) -> int:
    """The highest resident size so far, in bytes."""
    return memory(broker)["VmHWM"]


def filled(size: int, head: str, parts: Iterable[str], tail: str) -> str:
    """Exactly `size` bytes, with as many parts as fit."""
    body, used = [], len(head) + len(tail) - 1
    for part in parts:
        if (used := used + len(part) + 1) > size:
            break
        body.append(part)
    return (head + ",".join(body) + tail).ljust(size)
