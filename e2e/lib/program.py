"""The millrace under test."""

import functools
import os
import resource
import subprocess
from pathlib import Path

from lib.wait import DEADLINE_S

# The limit of a broker in a benchmark. It must suffice for 10,000 partitions.
OPEN_FILES_MAX = min(20_000, resource.getrlimit(resource.RLIMIT_NOFILE)[1])


@functools.cache
def binary(profile: str = "dev") -> str:
    """The path, as the script `binary` chooses it. `profile` applies unless PROFILE is set."""
    chosen = subprocess.run([Path(__file__).with_name("binary")], env={"PROFILE": profile, **os.environ}, stdout=subprocess.PIPE, text=True)
    if chosen.returncode != 0:
        raise SystemExit(chosen.returncode)
    return chosen.stdout.strip()


def environment() -> dict[str, str]:
    """This process's variables, without those of a cloud or a proxy."""
    is_foreign = ("AWS_", "AZURE_", "GOOGLE_")
    return {name: value for name, value in os.environ.items() if not name.startswith(is_foreign) and not name.lower().endswith("_proxy")}


def limit_open_files() -> None:
    """For `preexec_fn`."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (OPEN_FILES_MAX, OPEN_FILES_MAX))


def millrace(*words: object, env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """Runs the command line. It sees no cloud's variables but those of `env`."""
    command = [binary(), *map(str, words)]
    return subprocess.run(command, capture_output=True, text=True, timeout=10 * DEADLINE_S, check=False, env=environment() | (env or {}))
