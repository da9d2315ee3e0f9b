"""Rows with MQTT 3.1.1 clients and payloads of 100 B."""

from typing import Any

from memory import own_bytes
from meter import Meter
from queues import THROUGH_S, abench, drain
from servers import Rabbit
from table import Figures, Rows
from workloads import read_back

from lib.mbench import mbench

# Together they have as many messages in flight as the publishers of A2. Paho's default window is 20.
DEVICES, WINDOW = 100, 20
# These connect before the first measurement, so that what a broker sets up once does not count.
FIRST_CLIENTS = 100


def idle(server: Any, scale: float) -> Rows:
    count = max(1, int(15_000 * scale))
    with mbench("idle", server.mqtt) as clients:
        clients.step("grow", FIRST_CLIENTS)
        before = own_bytes(server)
        clients.step("grow", FIRST_CLIENTS + count)
        grown = own_bytes(server) - before
        with Meter(server.pids()) as meter:
            deliveries = clients.step("check")["deliveries"]
    return {f"MQTT idle, {count:,} connections with a subscription each":
            {"KiB each": grown / count / 1024, "anonymous MB added": grown / 2**20, "broker CPU us/delivery": meter.cpu_s / deliveries * 1e6}}


def into(server: Any, scale: float, kind: str) -> Figures:
    """A first run warms up, and says how many messages take a few seconds. Both runs are read back."""
    def run(records: float) -> Any:
        with mbench("publish", server.mqtt, "-name", kind, "-topic", kind, "-clients", DEVICES, "-window", WINDOW, "-records", int(records)) as devices:
            devices.step("connect")
            with Meter(server.pids()) as meter:
                found = devices.step("publish")
        return found | {"broker_cpu_s": meter.cpu_s}

    queue = f"devices-{kind}"
    abench(server, "bind", "-type", kind, "-queue", queue, "-key", f"{kind}.*")
    warm = run(40_000 * scale)
    found = run(warm["records"] / warm["seconds"] * THROUGH_S * scale)
    records = found["records"]
    if kind == "stream":
        read_back(server, queue, warm["records"] + records)
    else:
        drain(server, warm["records"] + records, "-queue", queue, "-size", 100)
    return {"msg/s": records / found["seconds"], "broker CPU us/msg": found["broker_cpu_s"] / records * 1e6,
            "client CPU us/msg": found["client_cpu_s"] / records * 1e6}


def replicated(server: Any, scale: float) -> Rows:
    """RabbitMQ's figures are those of its quorum queue in both lines."""
    queue = into(server, scale, "quorum")
    return {"MQTT QoS 1 into a topic, 3 replicas, 100 B": queue if isinstance(server, Rabbit) else into(server, scale, "stream"),
            "MQTT QoS 1 into a quorum queue, 3 replicas, 100 B": queue}


def fanout(server: Any, scale: float) -> Rows:
    """A single message costs each server a write to every socket. In a burst, several messages can share one."""
    count, rows = max(1, int(10_000 * scale)), {}
    with mbench("fanout", server.mqtt) as subscribers:
        subscribers.step("grow", count)
        for name, rounds, burst in (("singly", 50, 1), ("in bursts of 10", 15, 10)):
            subscribers.step("send", 3, burst)
            with Meter(server.pids()) as meter:
                found = subscribers.step("send", rounds, burst)
            deliveries = found["deliveries"]
            rows[f"MQTT QoS 0 {name} to {count:,} subscribers, 100 B"] = {
                "broker CPU us/delivery": meter.cpu_s / deliveries * 1e6, "deliveries/s": deliveries / found["seconds"],
                "client CPU us/delivery": found["client_cpu_s"] / deliveries * 1e6}
    return rows
