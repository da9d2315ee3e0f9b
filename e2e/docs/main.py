"""Tests the manual. `run` and `../scenarios/documented` call this with MILLRACE set."""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import examples
import links
from pages import ROOT, Failure, manual, name_of, read

# The examples mostly wait for timers and disks.
PAGES_AT_A_TIME = 3


def print_words() -> None:
    """Counts as `wc -w` does. The internals, the runbooks and the reference are no user pages."""
    words = {name_of(path): len(path.read_text(encoding="utf-8").split()) for path in sorted((ROOT / "docs").glob("*.md"))}
    for name, count in words.items():
        print(f"{count:6} {name}")
    print(f"{sum(words.values()):6} words in {len(words)} user pages")


def check_links() -> bool:
    print_words()
    problems = list(links.problems())
    print("\n".join(problems) or "links: ok", flush=True)
    return not problems


def run_isolated(path: Path) -> bool:
    """Runs a page in a network of its own, where the default ports are free and no real cluster is reachable."""
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    inside = ["sh", "-c", 'ip link set lo up && exec "$@"', "sh", sys.executable, "-B", __file__, "page", str(path)]
    start = time.monotonic()
    result = subprocess.run(
        ["unshare", "--net", *user, *inside], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
    )
    verdict = "ok  " if result.returncode == 0 else "FAIL"
    print(f"{verdict} {name_of(path)} ({time.monotonic() - start:.1f} s): {result.stdout.strip()}", flush=True)
    return result.returncode == 0


def run_local(named: list[Path]) -> bool:
    paths = [path for path in named or manual() if read(path).blocks]
    with ThreadPoolExecutor(PAGES_AT_A_TIME) as pool:
        results = list(pool.map(run_isolated, paths))
    if not named:
        results.append(check_links())
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return all(results)


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("mode", choices=["local", "links", "kubernetes", "page"])
    parser.add_argument("pages", nargs="*", type=lambda name: Path(name).resolve())
    arguments = parser.parse_args()
    if arguments.mode == "links":
        return check_links()
    binary = shutil.which(os.environ.get("MILLRACE", ""))
    if binary is None:
        raise Failure("MILLRACE names no executable")
    os.environ["MILLRACE"] = os.path.abspath(binary)
    if arguments.mode == "local":
        return run_local(arguments.pages)
    run = examples.run_local if arguments.mode == "page" else examples.run_on_kubernetes
    count = sum(run(read(path)) for path in arguments.pages or manual())
    print(f"{count} blocks")
    return count > 0 or arguments.mode == "page"


if __name__ == "__main__":
    # Unwind, so that servers are stopped.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(0 if main() else 1)
    except Failure as failure:
        sys.exit(str(failure))
