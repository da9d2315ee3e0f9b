"""A local cluster, and the command line pointed at it. Needs pika and PyYAML."""

import contextlib
import json
import os
import pty
import re
import select
import subprocess
import urllib.request
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pika
import yaml
from lib import cluster
from lib.program import binary
from lib.wait import DEADLINE_S

MILLRACE = binary()
# The arguments of each command that has succeeded, for the check that a suite runs every command.
COMMANDS: list[list[str]] = []

# None removes a variable.
Variables = dict[str, str | None] | None


def rows(text: str) -> list[dict[str, str]]:
    """The first table in `text`, by column head."""
    head, *lines = text.split("\n\n")[0].splitlines()
    columns = list(re.finditer(r"\S+( \S+)*", head))
    ends = [*(column.start() for column in columns[1:]), None]
    return [{column[0]: line[column.start() : end].strip() for column, end in zip(columns, ends, strict=True)} for line in lines]


class Terminal:
    def __init__(self, folder: Path, brokers: int, arguments: Sequence[object] = (), has_plugins: bool = False) -> None:
        inherited = {key: value for key, value in os.environ.items() if not key.startswith("MILLRACE_")}
        self.local = cluster.start(MILLRACE, folder / "data", "--brokers", brokers, *arguments, env=inherited, has_plugins=has_plugins)
        self.server, self.log, self.data, self.pid = self.local.process, self.local.log, self.local.data, self.local.pid
        scheme = "https" if "--tls" in arguments else "http"
        self.offset = offset = self.local.offset
        self.kafka = ",".join(f"127.0.0.1:{9092 + offset + broker}" for broker in range(brokers))
        self.amqp = f"amqp://guest:guest@127.0.0.1:{5672 + offset}/"
        self.admin = f"{scheme}://127.0.0.1:{9644 + offset}"
        self.management = f"{scheme}://guest:guest@127.0.0.1:{15672 + offset}"
        self.registry = f"{scheme}://127.0.0.1:{8081 + offset}"
        self.env = inherited | {
            "MILLRACE_ADMIN": self.admin,
            "MILLRACE_MANAGEMENT": self.management,
            "MILLRACE_REGISTRY": self.registry,
            "XDG_CONFIG_HOME": str(folder / "config"),
        }
        self.spawned: list[subprocess.Popen[str]] = []

    def stop(self) -> None:
        for process in self.spawned:
            process.terminate()
            try:
                process.wait(DEADLINE_S)
            except subprocess.TimeoutExpired:
                process.kill()
        self.local.stop()

    def variables(self, changes: Variables) -> dict[str, str]:
        return {key: value for key, value in {**self.env, **(changes or {})}.items() if value is not None}

    def run(
        self, *words: object, stdin: str | bytes = "", env: Variables = None, check: bool = True, binary: bool = False
    ) -> subprocess.CompletedProcess[Any]:
        command = [MILLRACE, *map(str, words)]
        given = stdin.encode() if isinstance(stdin, str) else stdin
        ended = subprocess.run(command, input=given, env=self.variables(env), capture_output=True, timeout=DEADLINE_S, check=False)
        errors = ended.stderr.decode()
        assert "panicked" not in errors, errors
        assert ended.returncode == 0 or not check, f"{command}: {errors}"
        if ended.returncode == 0:
            COMMANDS.append(command[1:])
        return subprocess.CompletedProcess(command, ended.returncode, ended.stdout if binary else ended.stdout.decode(), errors)

    def fails(self, *words: object, **options: Any) -> str:
        ended = self.run(*words, check=False, **options)
        assert ended.returncode > 0, f"{words} has ended with {ended.returncode}: {ended.stdout}"
        return str(ended.stderr)

    def table(self, *words: object, **options: Any) -> list[dict[str, str]]:
        return rows(self.run(*words, **options).stdout)

    def json(self, *words: object, **options: Any) -> Any:
        return json.loads(self.run(*words, "-o", "json", **options).stdout)

    def json_lines(self, *words: object, **options: Any) -> list[Any]:
        return [json.loads(line) for line in self.run(*words, "-o", "json", **options).stdout.splitlines()]

    def yaml(self, *words: object, **options: Any) -> list[Any]:
        return list(yaml.safe_load_all(self.run(*words, "-o", "yaml", **options).stdout))

    def spawn(self, *words: object, env: Variables = None) -> subprocess.Popen[str]:
        """Starts a command with three pipes. It ends with the cluster at the latest."""
        command, pipe = [MILLRACE, *map(str, words)], subprocess.PIPE
        self.spawned.append(subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, env=self.variables(env)))
        return self.spawned[-1]

    def terminal(self, *words: object, answer: str = "", env: Variables = None, redirected: str | None = None, is_typed: bool = True) -> tuple[int, str]:
        """Runs a command on a terminal, and answers its question. `redirected` names a stream that goes to /dev/null instead."""
        ours, theirs = pty.openpty()
        stdin, stdout, stderr = (subprocess.DEVNULL if stream == redirected else theirs for stream in ("stdin", "stdout", "stderr"))
        # An interactive shell gives each command a process group.
        command, group = [MILLRACE, *map(str, words)], 0 if is_typed else None
        process = subprocess.Popen(command, stdin=stdin, stdout=stdout, stderr=stderr, text=True, env=self.variables(env), process_group=group)
        self.spawned.append(process)
        os.close(theirs)
        screen = b""
        # Linux reports the end of a terminal as an error.
        with contextlib.suppress(OSError):
            while select.select([ours], [], [], DEADLINE_S)[0] and (more := os.read(ours, 65536)):
                screen += more
                if screen.endswith(b"[y/N] "):
                    os.write(ours, answer.encode() + b"\n")
        os.close(ours)
        return process.wait(DEADLINE_S), screen.decode().replace("\r\n", "\n")

    def http(self, method: str, path: str, body: Any = None) -> Any:
        """A request to the admin API."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.admin}/{path}", data, {"Content-Type": "application/json"}, method=method)
        with urllib.request.urlopen(request, timeout=DEADLINE_S) as response:
            return json.loads(response.read() or "null")

    def channel(self, vhost: str = "") -> Any:
        opened = pika.BlockingConnection(pika.URLParameters(self.amqp + vhost)).channel()
        opened.confirm_delivery()
        return opened
