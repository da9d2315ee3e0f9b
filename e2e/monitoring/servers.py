"""Three local brokers, and a Prometheus that scrapes them as the chart's PodMonitor says."""

import contextlib
import json
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1]))
from lib import cluster
from lib.wait import until

HERE = Path(__file__).resolve().parent
DEADLINE_S = 60
PROMETHEUS = "127.0.0.1:9090"
ADMIN_PORTS = (9644, 9645, 9646)


def await_none(problems: Callable[[], list[str]]) -> None:
    """Returns when there are no problems. Exits with those that remain at the deadline."""
    found: list[str] = []

    def are_gone() -> bool:
        found[:] = problems()
        return not found

    try:
        until("the end of the problems", are_gone, DEADLINE_S)
    except AssertionError as error:
        sys.exit("\n".join([str(error), *found]))


def ask(path: str, parameters: dict[str, str]) -> Any:
    """The data of an answer of Prometheus. A request that it refuses ends the test at once."""
    try:
        with urllib.request.urlopen(f"http://{PROMETHEUS}/api/v1/{path}?{urllib.parse.urlencode(parameters)}", timeout=DEADLINE_S) as answer:
            return json.load(answer)["data"]
    except urllib.error.HTTPError as error:
        sys.exit(f"{parameters}: {error.read().decode()}")


def await_data(expression: str) -> None:
    await_none(lambda: [] if ask("query", {"query": expression})["result"] else [f"no data for {expression}"])


def failing_rules() -> list[str]:
    rules = [rule for group in ask("rules", {})["groups"] for rule in group["rules"]]
    return [f"{rule['name']} is {rule['health']}: {rule.get('lastError', '')}" for rule in rules if rule["health"] != "ok"]


@contextlib.contextmanager
def running(binary: str, manifests: str, folder: Path) -> Iterator[None]:
    """`manifests` is the rendered chart."""
    (folder / "pods.json").write_text(json.dumps({"items": [pod(broker, port) for broker, port in enumerate(ADMIN_PORTS)]}))
    subprocess.run([sys.executable, HERE.parent / "scenarios/prometheus.py", folder], input=manifests, text=True, check=True)
    with (
        prometheus(folder),
        cluster.running(binary, folder / "source", "--brokers", "1", "--port-offset", "100", cwd=folder),
        cluster.running(binary, folder / "data", "-f", HERE / "cluster.yaml", "--port-offset", "0", cwd=folder) as local,
    ):
        try:
            yield
        finally:
            # The data is thrown away, and an orderly stop of the brokers would wait for their long failure detection.
            local.kill()


def pod(broker: int, port: int) -> dict[str, Any]:
    labels = {"app.kubernetes.io/name": "millrace", "app.kubernetes.io/component": "broker", "millrace.dev/cluster": "main"}
    return {
        "metadata": {"namespace": "shop", "name": f"main-{broker}", "labels": labels},
        "spec": {"containers": [{"name": "broker", "ports": [{"name": "admin", "containerPort": port}]}]},
        "status": {"podIP": "127.0.0.1"},
    }


@contextlib.contextmanager
def prometheus(folder: Path) -> Iterator[None]:
    command = ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", f"--web.listen-address={PROMETHEUS}"]
    log = folder / "prometheus.log"

    def starting() -> list[str]:
        if process.poll() is not None:
            sys.exit(f"Prometheus has ended:\n{log.read_text()}")
        return [] if "Server is ready to receive web requests" in log.read_text() else [f"Prometheus is not ready:\n{log.read_text()}"]

    with log.open("w") as output, subprocess.Popen(command, cwd=folder, stdout=output, stderr=output) as process:
        try:
            await_none(starting)
            yield
        finally:
            process.kill()
