"""Rows with kafka-producer-perf-test and kafka-consumer-perf-test. The clients keep their defaults: acks=all and idempotence."""

import pathlib
from typing import Any

import tool_output
from table import Figures, Rows
from tool_runs import run
from workloads import kbench

RECORD_BYTES = 1000
TRANSACTION_MS = 100


def create(server: Any, name: str, config: str = "") -> str:
    """A new topic of 12 partitions for this turn."""
    prefix = server.topic(name)
    kbench(server, "topics", "-prefix", prefix, "-count", "1", "-partitions", "12", "-rf", str(server.replicas), "-topic-config", config)
    return f"{prefix}-0"


def client_flags(server: Any, topic: str, records: int, *properties: str) -> list[object]:
    """The properties go into a file, because the producer's tool keeps only the last of several --command-property options."""
    if server.ca:
        properties += ("security.protocol=SSL", "ssl.truststore.type=PEM", f"ssl.truststore.location={server.ca}")
    config = pathlib.Path(server.dir, "client.properties")
    config.write_text("\n".join(properties))
    return ["--bootstrap-server", server.bootstrap, "--topic", topic, "--num-records", records, "--command-config", config]


def figures(records: int, records_s: float, cpu_s: float) -> Figures:
    return {"broker CPU s/GB": cpu_s / (records * RECORD_BYTES / 1e9), "MB/s": records_s * RECORD_BYTES / 1e6}


def produce(server: Any, topic: str, records: int, *flags: object) -> Figures:
    """Without --payload-file the tool makes random capital letters."""
    if "--payload-file" not in flags:
        flags += ("--record-size", RECORD_BYTES)
    ran = run(server, "kafka-tool", "producer-perf-test", *client_flags(server, topic, records, "acks=all"), "--throughput", -1, *flags)
    produced = tool_output.producer(ran.text, records)
    return figures(records, produced.records_s, ran.broker_cpu_s) | {"produce p99 ms": produced.p99_ms}


def consume(server: Any, topic: str, records: int, *properties: str) -> Figures:
    ran = run(server, "kafka-tool", "consumer-perf-test", *client_flags(server, topic, records, *properties), "--group", topic,
              "--timeout", 60_000)
    return figures(records, tool_output.consumer(ran.text, records), ran.broker_cpu_s)


def write_and_read(server: Any, scale: float) -> Rows:
    topic, records = create(server, "perf"), int(1_000_000 * scale)
    tls = "TLS " if server.ca else ""
    written = produce(server, topic, records)
    return {f"{tls}kafka-consumer-perf-test, {scale:g} GB just written, one broker": consume(server, topic, records),
            f"{tls}kafka-producer-perf-test, 1 KB, one broker": written}


def transactions(server: Any, scale: float) -> Rows:
    topic, records = create(server, "perf-transactions"), int(500_000 * scale)
    row = f"Transactions of {TRANSACTION_MS} ms, 1 KB, one broker:"
    return {f"{row} kafka-producer-perf-test": produce(server, topic, records, "--transaction-duration-ms", TRANSACTION_MS),
            f"{row} kafka-consumer-perf-test, read_committed": consume(server, topic, records, "isolation.level=read_committed")}
