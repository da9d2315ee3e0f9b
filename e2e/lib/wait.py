"""Waiting for a condition. The variable DEADLINE_S sets how long a test waits."""

import os
import time
from collections.abc import Callable
from typing import Any

from lib.api import Refused

DEADLINE_S = float(os.environ.get("DEADLINE_S", "120"))
# For the start, the stop and the recovery of a server, also in a suite with a short deadline.
START_DEADLINE_S = max(DEADLINE_S, 120)
IS_SLOW = bool(os.environ.get("SLOW"))
PAUSE_S_MIN, PAUSE_S_MAX = 0.01, 0.05
# The errors of a server that starts, or has no leader.
UNAVAILABLE = (OSError, Refused)


def until(what: str, holds: Callable[[], Any], seconds: float = DEADLINE_S, despite: tuple[type[Exception], ...] = ()) -> Any:
    """Returns the first true result of `holds`. An error of `despite` counts as false, and is the cause of a failure at the deadline."""
    began = time.monotonic()
    while True:
        cause, found = None, None
        try:
            if found := holds():
                return found
        except despite as error:
            cause = error
        waited_s = time.monotonic() - began
        if waited_s > seconds:
            raise AssertionError(f"waited in vain for {what}: {found if cause is None else cause!r}") from cause
        time.sleep(min(PAUSE_S_MIN + waited_s / 100, PAUSE_S_MAX))


def eventually(attempt: Callable[[], Any], seconds: float = DEADLINE_S) -> Any:
    """As `until`, for an attempt that may fail an assertion or find a server unavailable."""
    return until("a successful attempt", attempt, seconds, (AssertionError, *UNAVAILABLE))
