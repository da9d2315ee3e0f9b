"""A load at a fixed rate that runs beside other work: the mode `steady` of kbench or abench."""

import contextlib
import json
import os
import subprocess
from collections.abc import Iterator
from typing import Any

from servers import HERE
from tool_output import Invalid


class Steady:
    """The generator ends by itself on an error, a lost message or a stall, so no read waits for ever."""

    def __init__(self, name: str, process: "subprocess.Popen[str]") -> None:
        self.name, self.process = name, process

    def read(self, event: str) -> dict[str, Any]:
        """The next line, which must be that event: `ready`, then each `window`, then `end`."""
        assert self.process.stdout
        line = self.process.stdout.readline()
        if not line:
            raise Invalid(f"the load {self.name} ended with status {self.process.wait()}")
        found: dict[str, Any] = json.loads(line)
        if found["event"] != event:
            raise Invalid(f"the load {self.name} printed {found['event']} in place of {event}")
        return found

    def check(self) -> None:
        if status := self.process.poll():
            raise Invalid(f"the load {self.name} ended with status {status}")

    def finish(self) -> None:
        """Ends the load before its duration."""
        assert self.process.stdin
        self.process.stdin.close()


@contextlib.contextmanager
def running(generator: str, name: str, *flags: object) -> Iterator[Steady]:
    command = [os.path.join(HERE, "bin", generator), "steady", "-until-eof", *map(str, flags)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield Steady(name, process)
        finally:
            process.kill()


def to_topic(server: Any, topic: str, *flags: object) -> contextlib.AbstractContextManager[Steady]:
    return running("kbench", topic, "-brokers", server.bootstrap, "-topic", topic, "-rf", server.replicas, *flags)


def to_queue(server: Any, kind: str, queue: str, *flags: object) -> contextlib.AbstractContextManager[Steady]:
    return running("abench", queue, "-urls", server.urls, "-type", kind, "-queue", queue, *flags)
