"""Runs the blocks of a page in order, in a directory of its own."""

import json
import os
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from pages import ROOT, Block, Failure, Page

SHELL = ["bash", "-euo", "pipefail", "-c"]
INTERPRETERS = {"sh": SHELL, "bash": SHELL, "shell": SHELL, "python": ["python3", "-c"]}
NEVER_RUN = ("text", "mermaid")
# The last line of `millrace local` at its start.
LOCAL_READY = "Stop with Ctrl-C."
HERE_DOCUMENT = re.compile(r"<<'?(\w+)'?[^\n]*\n(.*?)^\1$", re.DOTALL | re.MULTILINE)
MANIFEST = re.compile(r"^apiVersion: millrace\.dev/", re.MULTILINE)
POLL_INTERVAL_S = 0.1
# Ends a block that hangs. A cordon takes 8 s on an idle machine, and six times as long beside other stages.
LOCAL_TIMEOUT_S = 180
KUBERNETES_TIMEOUT_S = 660


class Workspace:
    """A directory with the checkout's `charts`, `crds` and `e2e`, `millrace` on the PATH, and at most one server."""

    def __init__(self, directory: Path, timeout_s: float) -> None:
        self.directory = directory
        self.timeout_s = timeout_s
        self.server: subprocess.Popen[bytes] | None = None
        for name in ("charts", "crds", "e2e"):
            (directory / name).symlink_to(ROOT / name)
        (directory / ".bin").mkdir()
        (directory / ".bin/millrace").symlink_to(os.environ["MILLRACE"])
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("MILLRACE_")}
        self.environment["PATH"] = f"{directory}/.bin:{os.environ['PATH']}"
        self.environment["XDG_CONFIG_HOME"] = str(directory / ".config")
        self.environment["PYTHONUNBUFFERED"] = "1"

    def spawn(self, command: list[str], log: str) -> subprocess.Popen[bytes]:
        with (self.directory / f"{log}.out").open("w") as out, (self.directory / f"{log}.err").open("w") as err:
            return subprocess.Popen(
                command,
                cwd=self.directory,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=err,
                start_new_session=True,
            )

    def printed(self, log: str) -> tuple[str, str]:
        out, err = ((self.directory / f"{log}.{stream}").read_text(errors="replace") for stream in ("out", "err"))
        return out, err

    def attempt(self, command: list[str], output: str | None = None, fails: bool = False) -> str | None:
        """Runs a command once. Returns what was wrong with the result."""
        process = self.spawn(command, ".command")
        try:
            code = process.wait(self.timeout_s)
        except subprocess.TimeoutExpired:
            return f"no end after {self.timeout_s} s\n{''.join(self.printed('.command'))}"
        finally:
            kill_group(process)
        out, err = self.printed(".command")
        if (code != 0) != fails:
            return f"exit code {code}\n{out}{err}"
        if output is not None and not matches(output, out + err if fails else out):
            return f"the page states\n{output}but the output is\n{out}{err}"
        return None

    def run(self, block: Block) -> None:
        command = [*INTERPRETERS[block.language], block.text]
        deadline = time.monotonic() + self.timeout_s
        while problem := self.attempt(command, block.output, block.marker == "fails"):
            if block.marker != "poll" or time.monotonic() > deadline:
                raise Failure(f"{block.place}: {problem}")
            time.sleep(POLL_INTERVAL_S)

    def check(self, place: str, manifest: str) -> None:
        (self.directory / ".checked.yaml").write_text(manifest)
        if problem := self.attempt(["millrace", "check", "-f", ".checked.yaml"]):
            raise Failure(f"{place}: millrace check: {problem}")

    def serve(self, place: str, script: str, ready: str) -> None:
        """Replaces the server, and returns when the new one has printed `ready`."""
        self.stop()
        self.server = self.spawn([*SHELL, script], ".server")
        deadline = time.monotonic() + self.timeout_s
        while ready not in (printed := "".join(self.printed(".server"))):
            if self.server.poll() is not None or time.monotonic() > deadline:
                raise Failure(f"{place}: the server did not print {ready!r}\n{printed}")
            time.sleep(POLL_INTERVAL_S)

    def stop(self) -> None:
        if self.server is None:
            return
        with suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(self.server.pid, signal.SIGINT)
            self.server.wait(self.timeout_s)
        kill_group(self.server)
        self.server = None


def kill_group(process: subprocess.Popen[bytes]) -> None:
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


@contextmanager
def workspace(timeout_s: float) -> Iterator[Workspace]:
    with tempfile.TemporaryDirectory(prefix="millrace-docs.") as directory:
        space = Workspace(Path(directory), timeout_s)
        try:
            yield space
        finally:
            space.stop()


def matches(stated: str, printed: str) -> bool:
    """Ignores the width of white space. `...` stands for any text in a line, and alone on a line for any lines."""

    def lines(text: str) -> list[str]:
        return [" ".join(line.split()) + "\n" for line in text.splitlines() if line.strip()]

    pattern = "".join(
        r"(?:.*\n)*" if line == "...\n" else ".*".join(map(re.escape, line.split("..."))) for line in lines(stated)
    )
    return re.fullmatch(pattern, "".join(lines(printed))) is not None


def manifests_in(block: Block) -> list[str]:
    """The Millrace manifests of a block: all of a YAML block, or the here-documents of a script."""
    texts = [block.text] if block.language == "yaml" else [text for _, text in HERE_DOCUMENT.findall(block.text)]
    return [text for text in texts if MANIFEST.search(text)]


def as_broker_cluster(properties: str) -> str:
    pairs = (line.partition("=") for line in properties.splitlines() if line and not line.startswith("#"))
    spec = {"storage": {"size": "1Gi"}, "config": {key: value for key, _, value in pairs}}
    head = {"apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": {"name": "main"}}
    return json.dumps({**head, "spec": spec})


def check_data(space: Workspace, block: Block) -> None:
    """Checks a block that is not a script."""
    if block.language == "properties":
        space.check(block.place, as_broker_cluster(block.text))
    elif block.language == "json":
        try:
            json.loads(block.text)
        except ValueError as error:
            raise Failure(f"{block.place}: {error}") from None
    elif not manifests_in(block):
        raise Failure(f"{block.place}: cannot test this block; make it `text`, or mark it `<!-- test: skip REASON -->`")


def run_local(page: Page) -> int:
    """Returns the number of blocks that were run or checked. The default ports must be free."""
    blocks = [block for block in page.blocks if block.marker != "skip" and block.language not in NEVER_RUN]
    local = [block for block in blocks if block.marker != "kubernetes"]
    with workspace(LOCAL_TIMEOUT_S) as space:
        for block in blocks:
            if block.marker != "fails":
                for manifest in manifests_in(block):
                    space.check(block.place, manifest)
        if not any(block.marker == "server" for block in local):
            start_cluster(space, page, local)
        for block in local:
            if block.marker == "file":
                (space.directory / block.argument).write_text(block.text)
            elif block.marker == "server":
                space.serve(block.place, block.text, block.argument)
            elif block.language in INTERPRETERS:
                space.run(block)
            else:
                check_data(space, block)
    return len(local)


def start_cluster(space: Workspace, page: Page, blocks: list[Block]) -> None:
    """Starts three brokers with the page's YAML manifests applied, unless the page has no use for them."""
    manifests = [text for block in blocks if block.language == "yaml" for text in manifests_in(block)]
    if manifests:
        (space.directory / ".applied.yaml").write_text("---\n".join(manifests))
        space.serve(page.name, "millrace local -f .applied.yaml", LOCAL_READY)
    elif any(block.language in INTERPRETERS for block in blocks):
        space.serve(page.name, "millrace local", LOCAL_READY)


def run_on_kubernetes(page: Page) -> int:
    """Returns the number of blocks that were run, against the cluster that KUBECONFIG names."""
    blocks = [block for block in page.blocks if block.marker == "kubernetes"]
    with workspace(KUBERNETES_TIMEOUT_S) as space:
        for block in blocks:
            if block.language not in INTERPRETERS:
                raise Failure(f"{block.place}: a block for Kubernetes must be a script")
            print(block.place, flush=True)
            space.run(block)
    return len(blocks)
