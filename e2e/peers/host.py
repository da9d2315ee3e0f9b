"""What the host of a virtual machine does to a measurement, and what can be done about it from within."""

import contextlib
import struct
import sys


@contextlib.contextmanager
def awake():
    """Idle processors poll and do not halt, as under tuned's latency-performance (Linux's pm_qos_interface.rst). A virtual processor
    that halts is given to other guests and comes back late: whoever waits for wake-ups would be measured by what those do."""
    with contextlib.ExitStack() as held:
        try:
            held.enter_context(open("/dev/cpu_dma_latency", "wb", buffering=0)).write(struct.pack("i", 0))
        except OSError as error:
            print(f"idle processors will halt ({error}): run as root for steadier figures", file=sys.stderr)
        yield


def ticks() -> tuple[int, int]:
    """Of all processors so far: those that the host took away (steal), and all."""
    with open("/proc/stat") as f:
        times = [int(field) for field in f.readline().split()[1:9]]
    return times[7], sum(times)


class Steal:
    """`with Steal() as s: ...; s.percent` - of the processors' time inside the block, what the host took away."""

    def __enter__(self):
        self.before = ticks()
        return self

    def __exit__(self, *_):
        stolen, total = (now - then for now, then in zip(ticks(), self.before))
        self.percent = 100 * stolen / max(total, 1)
