"""Runs the commands and servers of the packaging tests."""

import os
import shutil
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from lib.wait import until

ROOT = Path(__file__).resolve().parents[2]
MILLRACE = Path(os.environ["MILLRACE"])
IMAGE = "e2e.local/team/millrace:test"
# An id from a range as OpenShift assigns them. The image has no entry for it.
USER = 1_000_680_000
PATIENCE_SECONDS = 300

Word = str | Path
WaitFor = Callable[[Callable[[], object]], None]


def attempt(*command: Word, **options: Any) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False, **options)


def succeeds(*command: Word) -> bool:
    return attempt(*command).returncode == 0


def run(*command: Word, **options: Any) -> str:
    """Returns the standard output of a command that must succeed."""
    done = attempt(*command, **options)
    assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout


def refusal(*command: Word, **options: Any) -> str:
    """Returns the standard error of a command that must fail."""
    done = attempt(*command, **options)
    assert done.returncode != 0, f"{command} succeeded"
    return done.stderr


def contained(rootfs: Path, *arguments: str) -> list[Word]:
    """The command that runs the image's binary as OpenShift does: under an unknown user id, in group 0."""
    return [shutil.which("chroot") or "chroot", f"--userspec={USER}:0", "--groups=", rootfs, "/millrace", *arguments]


@contextmanager
def server(*command: Word, env: dict[str, str] | None = None) -> Iterator[WaitFor]:
    """Yields a function that waits for a condition, and fails if the server ends first. pytest shows the server's output."""
    process = subprocess.Popen(command, env=env)

    def wait_for(condition: Callable[[], object]) -> None:
        def holds() -> object:
            found = condition()
            assert found or process.poll() is None, f"{command} ended"
            return found

        until(str(command), holds, PATIENCE_SECONDS)

    try:
        yield wait_for
    finally:
        process.kill()
        process.wait()
