"""Runs the MQTT load generator `mbench` in the modes that take one step for each line of their input."""

import contextlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

PROGRAM = Path(__file__).resolve().parents[1] / "peers/bin/mbench"


class Generator:
    def __init__(self, process: subprocess.Popen[str]) -> None:
        assert process.stdin and process.stdout
        self.process, self.input, self.output = process, process.stdin, process.stdout

    def begin(self, *words: object) -> None:
        print(*words, file=self.input, flush=True)

    def result(self) -> Any:
        if not (line := self.output.readline()):
            raise RuntimeError(f"mbench exited with status {self.process.wait()}")
        return json.loads(line)

    def step(self, *words: object) -> Any:
        self.begin(*words)
        return self.result()


@contextlib.contextmanager
def mbench(mode: str, addresses: str, *flags: object) -> Iterator[Generator]:
    command = [str(PROGRAM), mode, "-addresses", addresses, *map(str, flags)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield Generator(process)
        finally:
            process.kill()
