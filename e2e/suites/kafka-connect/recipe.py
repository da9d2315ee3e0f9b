"""Runs the blocks of docs/kafka-connect.md, and copies a file through a source and a sink. The argument is the folder of Connect's jars."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pages
from lib import cluster
from lib.ports import free_port
from lib.program import binary
from lib.wait import DEADLINE_S, until

REST = f"http://127.0.0.1:{free_port()}"
LINES_PER_ROUND = 500
TOPIC = "ingest.lines"


def accepted(path: str, config: dict[str, str]) -> bool:
    """A worker refuses requests while it starts or rebalances."""
    request = urllib.request.Request(REST + path, json.dumps(config).encode(), {"content-type": "application/json"}, method="PUT")
    try:
        urllib.request.urlopen(request, timeout=DEADLINE_S).close()
    except urllib.error.HTTPError as error:
        if error.code not in (404, 409, 503):
            raise
        return False
    except urllib.error.URLError:
        return False
    return True


@contextlib.contextmanager
def worker(libs: str, folder: Path) -> Iterator[None]:
    command = ["java", "-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dlog4j2.level=WARN", "-cp", f"{libs}/*",
               "org.apache.kafka.connect.cli.ConnectDistributed", "worker.properties"]
    log = folder / "worker.log"
    with log.open("w") as output, subprocess.Popen(command, cwd=folder, stdout=output, stderr=output) as process:
        try:
            yield
        except Exception as error:
            error.add_note(log.read_text()[-20_000:])
            raise
        finally:
            process.kill()


def copy_through(local: cluster.Local, folder: Path) -> None:
    source, sink = folder / "source.txt", folder / "sink.txt"
    source.touch()
    sink.touch()
    reads = {"connector.class": "FileStreamSource", "file": str(source), "topic": TOPIC, "exactly.once.support": "required"}
    writes = {"connector.class": "FileStreamSink", "file": str(sink), "topics": TOPIC}
    until("the worker accepts the source", lambda: accepted("/connectors/in/config", reads))
    until("the worker accepts the sink", lambda: accepted("/connectors/out/config", writes))
    sent: list[str] = []
    brokers = local.pids()
    assert len(brokers) == 3, brokers
    for victim in [None, *brokers]:
        lines = [str(len(sent) + number) for number in range(LINES_PER_ROUND)]
        sent.extend(lines)
        with source.open("a") as file:
            file.writelines(f"{line}\n" for line in lines)
        if victim:
            os.kill(victim, signal.SIGKILL)
        # A sink is at-least-once.
        until(f"the sink has {len(sent)} lines", lambda: set(sink.read_text().split()) == set(sent))
    # A second sink reads the whole topic without a failure, so a duplicate would be the source's.
    again = folder / "again.txt"
    again.touch()
    until("the worker accepts a second sink", lambda: accepted("/connectors/again/config", {**writes, "file": str(again)}))
    until("the second sink has the last line", lambda: sent[-1] in again.read_text().split())
    assert again.read_text().split() == sent


def main() -> None:
    blocks = {block.language: block.text for block in pages.read(pages.ROOT / "docs/kafka-connect.md").blocks}
    millrace = binary()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "manifests.yaml").write_text(blocks["yaml"])
        (folder / "connect.properties").write_text(f"{blocks['properties']}listeners={REST}\nplugin.discovery=service_load\n")
        credentials = folder / "data/users/connect"
        with cluster.running(millrace, folder / "data", "--tls", "-f", folder / "manifests.yaml") as local:
            subprocess.run(["sh", "-eu", "-c", blocks["sh"]], cwd=folder, env={**os.environ, "CREDENTIALS": str(credentials)}, check=True)
            with worker(sys.argv[1], folder):
                copy_through(local, folder)
    print("1 passed, 0 failed")


if __name__ == "__main__":
    main()
