"""A link and MirrorMaker 2 copy the same backlog from one Kafka."""

import argparse
import contextlib
import http.client
import itertools
import json
import time
from collections.abc import Iterator
from functools import partial
from typing import Any

from confluent_kafka import KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, OffsetSpec
from lib.links import ALLOW, Link, kafka_spec
from lib.ports import free_port
from lib.servers.peers import PEERS, Server, kafka_java, output
from lib.wait import DEADLINE_S, until
from rig import RECORDS_PER_MB, Line, kbench, result, running
from sides import Figures, Samples, Usage, kafka, release_jvm, serving
from warm_up import warm

TOPIC, PARTITIONS = "backlog", 12
BYTES = "org.apache.kafka.connect.converters.ByteArrayConverter"


class MirrorMaker(Server):
    """One worker of Kafka Connect. It outlasts the samples, so that its compiler is warm."""

    def __init__(self, source: Any, target: Any) -> None:
        super().__init__()
        self.source, self.target, self.port = source, target, free_port()
        self.aliases = (f"copy{number}" for number in itertools.count())

    def start(self) -> None:
        settings = {
            "bootstrap.servers": self.target.address,
            "listeners": f"http://127.0.0.1:{self.port}",
            "key.converter": BYTES,
            "value.converter": BYTES,
            "offset.storage.file.filename": self.folder / "offsets",
            "plugin.discovery": "service_load",
        }
        properties = self.folder / "worker.properties"
        properties.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        jvm = [kafka_java()[0], *release_jvm(), f"-Dlog4j2.configurationFile={PEERS}/conf/tools-log4j2.yaml"]
        self.spawn([*jvm, "-cp", f"{output(PEERS / 'bin/jars', 'mirror-maker')}/*", "org.apache.kafka.connect.cli.ConnectStandalone", properties], [self.port])
        until("the worker", lambda: self.ask("GET", "/health")[0] == 200)

    def ask(self, method: str, path: str, body: Any = None) -> tuple[int, bytes]:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE_S)) as connection:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
            answer = connection.getresponse()
            return answer.status, answer.read()

    @contextlib.contextmanager
    def copying(self) -> Iterator[str]:
        """Runs a new connector during the block, and gives the name of its copy."""
        alias = next(self.aliases)
        config = {
            "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
            "source.cluster.alias": alias,
            "target.cluster.alias": "target",
            "source.cluster.bootstrap.servers": self.source.address,
            "target.cluster.bootstrap.servers": self.target.address,
            "topics": TOPIC,
            "replication.factor": "1",
            "offset-syncs.topic.replication.factor": "1",
            "sync.topic.acls.enabled": "false",
        }
        status, text = self.ask("PUT", f"/connectors/{alias}/config", config)
        assert status == 201, text
        yield f"{alias}.{TOPIC}"
        status, text = self.ask("DELETE", f"/connectors/{alias}")
        assert status == 204, text


def await_copy(server: Any, topic: str, records: int) -> None:
    admin = AdminClient(server.kafka)
    until(f"the topic {topic}", lambda: topic in admin.list_topics(timeout=DEADLINE_S).topics)

    def copied() -> int:
        ends = admin.list_offsets({TopicPartition(topic, partition): OffsetSpec.latest() for partition in range(PARTITIONS)})
        try:
            return sum(end.result(DEADLINE_S).offset for end in ends.values())
        except KafkaException:
            # A new partition may have no leader yet.
            return 0

    until(f"the records of {topic}", lambda: copied() >= records)
    assert copied() == records, f"{topic} has more records than its source"


def linked(source: Any, megabytes: int) -> Figures:
    with running(1, ALLOW) as target:
        with Usage(target, source) as usage:
            began = time.monotonic()
            Link(target, "old", kafka_spec(source, topics={"include": [TOPIC]})).put()
            await_copy(target, TOPIC, megabytes * RECORDS_PER_MB)
            seconds = time.monotonic() - began
    broker_s, source_s = usage.cpu_s
    return {"whole": megabytes / broker_s, "alone": megabytes / broker_s, "source": source_s * 1000 / megabytes, "rate": megabytes / seconds}


def mirrored(maker: MirrorMaker, megabytes: int) -> Figures:
    with contextlib.ExitStack() as connector, Usage(maker, maker.target, maker.source) as usage:
        began = time.monotonic()
        await_copy(maker.target, connector.enter_context(maker.copying()), megabytes * RECORDS_PER_MB)
        seconds = time.monotonic() - began
    maker_s, broker_s, source_s = usage.cpu_s
    return {"whole": megabytes / (maker_s + broker_s), "alone": megabytes / maker_s, "source": source_s * 1000 / megabytes, "rate": megabytes / seconds}


def row(sizes: argparse.Namespace) -> Iterator[Line]:
    with kafka() as source, kafka() as target, serving(MirrorMaker(source, target)) as maker:
        result(kbench(source, "produce", "-topic", TOPIC, "-partitions", PARTITIONS, "-records", sizes.backlog_mb * RECORDS_PER_MB))
        sides = partial(linked, source, sizes.backlog_mb), partial(mirrored, maker, sizes.backlog_mb)
        jvms = [process.pid for server in (source, target, maker) for process in server.processes]
        is_warm = warm("MirrorMaker 2", jvms, partial(Samples, 1, *sides))
        samples = Samples(sizes.rounds, *sides)
    yield Line("MB for each CPU second: a link, and MirrorMaker 2 with its target", samples.shown("whole"), "3 times", samples.ratio("whole") >= 3)
    yield Line("The same without the CPU time of MirrorMaker 2's target", samples.shown("alone"))
    yield Line("MB/s: a link, and MirrorMaker 2", samples.shown("rate"))
    yield Line("The source's CPU for a copied GB, s", samples.shown("source", 1))
    assert is_warm, "the JVMs did not get warm, so the figures understate MirrorMaker 2"
