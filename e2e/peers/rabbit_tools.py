"""Rows with RabbitMQ's PerfTest: one publisher and one consumer of persistent messages of 1 KB, both on the first broker."""

import os
import statistics
import subprocess
import tempfile
import urllib.parse
from typing import Any

import tool_output
from table import Figures, Rows
from tool_output import Delivered, Invalid
from tool_runs import Run, run

COMMON = ("--size", 1000, "--flag", "persistent", "--auto-delete", "false", "--confirm", 500, "--qos", 300)
# Client-local is RabbitMQ's default. It puts the queue or its leader on the clients' broker for both servers.
QUEUE_ARGUMENTS = "x-queue-type={},x-queue-leader-locator=client-local"
WARM_S, MEASURED_S = 4, 10
PACED_RATE, PACED_S = 5000, 8
# PerfTest stops by itself after so long, which makes the sample invalid.
STOP_S = 120


def perf_test(server: Any, kind: str, queue: str, *flags: object) -> Run:
    url = urllib.parse.urlsplit(server.urls.split(",")[0])
    # A URI that ends with a slash would name the empty virtual host.
    flags = ("--uri", f"{url.scheme}://{url.netloc}", "--queue", queue, "--queue-args", QUEUE_ARGUMENTS.format(kind), *COMMON, *flags)
    if url.scheme == "amqp":
        return run(server, "perf-test", *flags)
    [ca] = urllib.parse.parse_qs(url.query)["cacertfile"]
    with tempfile.TemporaryDirectory() as folder:
        return run(server, "perf-test", *flags, "--use-default-ssl-context", env={"JAVA_TOOL_OPTIONS": trust(ca, folder)})


def trust(ca: str, folder: str) -> str:
    """JVM options for a trust store with that CA. The store holds no secret, but its format needs a password."""
    store = os.path.join(folder, "trusted.p12")
    subprocess.run(["keytool", "-importcert", "-noprompt", "-file", ca, "-keystore", store, "-storepass", "public"], check=True, capture_output=True)
    return f"-Djavax.net.ssl.trustStore={store} -Djavax.net.ssl.trustStorePassword=public"


def deliver(server: Any, kind: str, queue: str, messages: int, *flags: object) -> tuple[Delivered, float]:
    """The result, and the brokers' CPU microseconds for each message."""
    ran = perf_test(server, kind, queue, "--pmessages", messages, "--cmessages", messages, "--time", STOP_S, *flags)
    return tool_output.perf_test(ran.text), ran.broker_cpu_s / messages * 1e6


def through(server: Any, scale: float, kind: str) -> Figures:
    """A first run warms the server up and finds its rate. The count follows from it, so the client's JIT gets as long on either side."""
    seconds = tool_output.perf_test_seconds(perf_test(server, kind, "warm", "--time", WARM_S).text)
    best = max((second.received_s for second in seconds), default=0)
    if not best:
        raise Invalid(f"nothing was delivered in {WARM_S} s")
    delivered, cpu_us = deliver(server, kind, "measured", max(1, int(best * MEASURED_S * scale)))
    return {"msg/s": delivered.received_s, "broker CPU us/msg": cpu_us, "confirm p99 ms, whole run": delivered.confirm_p99_ms}


def classic(server: Any, scale: float) -> Rows:
    tls = "TLS " if server.urls.startswith("amqps") else ""
    return {f"{tls}PerfTest classic, 1 KB, one broker": through(server, scale, "classic")}


def quorum(server: Any, scale: float) -> Rows:
    return {"PerfTest quorum, 1 KB, 3 replicas": through(server, scale, "quorum")}


def paced(server: Any, scale: float) -> Rows:
    """PerfTest's p99 of the whole run includes the start of its own JVM. The median of its p99 of each later second does not."""
    delivered, cpu_us = deliver(server, "classic", "paced", PACED_RATE * (WARM_S + max(2, int(PACED_S * scale))), "--rate", PACED_RATE)
    # A second without a confirm is reported as 0.
    later = [second.confirm_p99_ms or float("inf") for second in delivered.seconds[WARM_S:]]
    return {f"PerfTest classic at {PACED_RATE}/s, 1 KB, one broker":
            {"confirm p99 ms, median second": statistics.median(later), "confirm p99 ms, whole run": delivered.confirm_p99_ms,
             "msg/s": delivered.received_s, "broker CPU us/msg": cpu_us}}
