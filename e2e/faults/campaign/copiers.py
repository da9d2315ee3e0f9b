"""The processes of ../copier: the proxy, the feeder, the copiers and the readers."""

import collections
import itertools
import pathlib
import signal
import subprocess
import threading

PROTOCOLS = ("v1", "v2")
# Transactional ids, each with its protocol.
COPIERS = {f"{protocol}-{number}": protocol for protocol in PROTOCOLS for number in range(2)}
READERS = ("reader-0", "reader-1")
# Ends each whole line of the history.
LINE_END = " ;"


class Clients:
    """Every client goes through the proxy. A copier or reader that ends is started again."""

    def __init__(self, program: str, directory: pathlib.Path, brokers: str, seed: int) -> None:
        self.program, self.directory, self.bootstrap = program, directory, brokers
        self.history = directory / "history"
        self.history.touch()
        self.seeds = itertools.count(seed)
        self.launched: list[subprocess.Popen[str]] = []
        self.running: dict[str, subprocess.Popen[str]] = {}
        self.starts = 0
        self.commits: collections.Counter[str] = collections.Counter()
        self.counted_bytes = 0
        self.lock, self.ended = threading.Lock(), threading.Event()
        self.guard = threading.Thread(target=self.keep_alive, daemon=True)
        self.proxy = self.launch("proxy", "proxy")
        assert self.proxy.stdout
        self.bootstrap = self.proxy.stdout.readline().strip()

    def command(self, mode: str, *flags: str) -> list[str]:
        return [self.program, mode, "-brokers", self.bootstrap, "-history", str(self.history), *flags]

    def launch(self, mode: str, name: str, *flags: str) -> subprocess.Popen[str]:
        with open(self.directory / f"{name}.log", "a") as log:
            command = self.command(mode, "-name", name, "-seed", str(next(self.seeds)), *flags)
            process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        self.launched = [*(p for p in self.launched if p.poll() is None), process]
        return process

    def ask(self, mode: str, *flags: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.command(mode, *flags), capture_output=True, text=True, check=False)

    def start(self, rate: int) -> None:
        self.feeder = self.launch("feed", "feeder", "-rate", str(rate))
        for name in (*COPIERS, *READERS):
            self.replace(name)
        self.guard.start()

    def replace(self, name: str) -> None:
        """Starts a successor, and leaves the present process alone."""
        with self.lock:
            self.starts += 1
            self.running[name] = self.launch("copy", name, "-protocol", COPIERS[name]) if name in COPIERS else self.launch("read", name)

    def keep_alive(self) -> None:
        while not self.ended.wait(0.1):
            for name, process in list(self.running.items()):
                if process.poll() is not None:
                    self.replace(name)

    def cut_off(self, name: str) -> None:
        """The proxy passes nothing of this client. An empty name ends that."""
        print(name, file=self.proxy.stdin, flush=True)

    def note(self, event: str) -> None:
        with open(self.history, "a") as history:
            history.write(f"\n{event}{LINE_END}\n")

    def count_commits(self) -> collections.Counter[str]:
        """Acknowledged commits so far, by protocol."""
        with open(self.history, "rb") as history:
            history.seek(self.counted_bytes)
            lines = history.read().rpartition(b"\n")[0]
        self.counted_bytes += len(lines)
        self.commits.update(line.split()[1] for line in lines.decode().splitlines() if line.startswith("commit ") and line.endswith(LINE_END))
        return self.commits.copy()

    def end_feeding(self) -> None:
        assert self.feeder.stdin
        self.feeder.stdin.close()

    def kill(self, spare_proxy: bool = False) -> None:
        self.ended.set()
        if self.guard.is_alive():
            self.guard.join()
        for process in self.launched:
            if not (spare_proxy and process is self.proxy):
                process.send_signal(signal.SIGKILL)
                process.wait()
