"""Waiting for a condition, and for a port that nobody has."""

import contextlib
import itertools
import os
import socket
import time
from collections.abc import Callable
from typing import Any

DEADLINE_S = float(os.environ.get("DEADLINE_S", "120"))
IS_SLOW = bool(os.environ.get("SLOW"))
_first_port = 26000 + os.getpid() % 30 * 200
_ports = itertools.cycle(range(_first_port, _first_port + 200))


def until(what: str, holds: Callable[[], Any]) -> Any:
    """Returns the first true result of `holds`."""
    deadline = time.monotonic() + DEADLINE_S
    while not (found := holds()):
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.05)
    return found


def free_port() -> int:
    """Below the range from which the kernel gives ports to clients, so no client takes it before a server binds it."""
    while True:
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port := next(_ports))):
            return port
