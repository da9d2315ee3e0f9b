"""source_times.py restore|finish TARGET: gives each tracked file the time at which its present content was first seen.

Cargo finds changes by modification time, and every file of a fresh clone is new. With these times Cargo rebuilds only the
crates whose content differs from the last run. `restore` sets the times before a run. `finish` completes the record, which
is kept in the build directory TARGET, after the run.
"""

import hashlib
import json
import os
import subprocess
import sys
import time
from pathlib import Path

RECORD = "source-times.json"
# Cargo compiles these paths into the program, and does not notice that the checkout has moved.
CHECKOUT_PATHS = (b"CARGO_MANIFEST_DIR", b"CARGO_BIN_EXE_")


def digests(checkout: Path) -> dict[str, str]:
    """The digest of each tracked file and of each folder's listing. A build script may watch a folder."""
    listed = subprocess.run(["git", "ls-files", "-z"], cwd=checkout, check=True, capture_output=True, text=True).stdout
    contents: dict[str, bytes] = {}
    names = list(filter(None, listed.split("\0")))
    # Clippy watches its configuration files, but does not notice a new one.
    configurations = " ".join(name for name in names if name.endswith("clippy.toml")).encode()
    for name in names:
        path = checkout / name
        if path.is_symlink() or not path.is_file():
            continue
        content = path.read_bytes()
        if name.endswith(".rs"):
            is_bound = any(variable in content for variable in CHECKOUT_PATHS)
            content += configurations + (bytes(checkout) if is_bound else b"")
        if name.endswith("src/lib.rs"):
            # Askama names templates by absolute path, so Cargo may be watching those of another checkout.
            content += b"".join(template.read_bytes() for template in sorted(path.parents[1].glob("templates/*")))
        contents[name] = content
        for folder in map(str, Path(name).parents):
            contents[folder] = contents.get(folder, b"") + name.encode() + b"\0"
    return {name: hashlib.sha256(content).hexdigest() for name, content in contents.items()}


def recorded(target: Path) -> dict[str, tuple[str, int]]:
    """Empty if anything was compiled after the last run: that build may have had other sources."""
    try:
        ended = (target / RECORD).stat().st_mtime_ns
        record = json.loads((target / RECORD).read_text())
    except (OSError, ValueError):
        return {}
    if any(stamp.stat().st_mtime_ns > ended for stamp in target.glob("*/build/*/*/fingerprint/invoked.timestamp")):
        return {}
    return {name: (digest, seen_ns) for name, (digest, seen_ns) in record.items()}


def restore(checkout: Path, target: Path) -> None:
    before, now_ns = recorded(target), time.time_ns()
    record = {}
    for name, digest in digests(checkout).items():
        old_digest, seen_ns = before.get(name, ("", now_ns))
        seen_ns = seen_ns if old_digest == digest else now_ns
        os.utime(checkout / name, ns=(seen_ns, seen_ns))
        record[name] = (digest, seen_ns)
    (target / RECORD).write_text(json.dumps(record))
    changed = sum(seen_ns == now_ns for _, seen_ns in record.values())
    print(f"{changed} of {len(record)} files and folders count as changed")


def finish(checkout: Path, target: Path) -> None:
    """Forgets the files that were written during the run: Cargo may have compiled content that is not recorded."""
    def is_untouched(path: Path, seen_ns: int) -> bool:
        return path.is_dir() or (path.exists() and path.stat().st_mtime_ns == seen_ns)

    record = json.loads((target / RECORD).read_text())
    (target / RECORD).write_text(json.dumps({name: entry for name, entry in record.items() if is_untouched(checkout / name, entry[1])}))


if __name__ == "__main__":
    {"restore": restore, "finish": finish}[sys.argv[1]](Path.cwd(), Path(sys.argv[2]))
