"""A topic-fed queue gets each record of its topic, or counts it, or makes a dead letter of it."""

import contextlib
import json
import os
import re
import signal
import subprocess
import urllib.request
from pathlib import Path

import confluent_kafka
import pika
import pytest
from lib import cluster as local_mode
from lib.ports import free_offset
from lib.wait import eventually

MILLRACE = os.environ["MILLRACE"]
CLAIM = contextlib.ExitStack()
OFFSET = CLAIM.enter_context(free_offset())
KAFKA, AMQP, ADMIN = (port + OFFSET for port in (9092, 5672, 9644))
DEADLINE_S = 60
# A shard takes commands of half a file of the write-ahead log.
MANIFEST = """
apiVersion: millrace.dev/v1
kind: BrokerCluster
metadata: {name: shop}
spec:
  replicas: 3
  storage: {size: 1Gi}
  config: {log.retention.check.interval.ms: 500, log.initial.task.delay.ms: 500, millrace.wal.file.bytes: 1048576}
"""
LARGE = b"x" * 900_000


@pytest.fixture(scope="module")
def local(tmp_path_factory):
    work = tmp_path_factory.mktemp("overtaken")
    (work / "cluster.yaml").write_text(MANIFEST)
    with local_mode.running(MILLRACE, work / "data", "-f", work / "cluster.yaml", "--port-offset", OFFSET) as running:
        yield running


def await_equal(read, expected):
    def is_equal():
        assert read() == expected
        return True

    eventually(is_equal, DEADLINE_S)


def admin(path, method="GET", body=None):
    request = urllib.request.Request(f"http://127.0.0.1:{ADMIN}/v1/{path}", body and json.dumps(body).encode(),
                                     {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=DEADLINE_S) as answer:
        return json.load(answer)


def millrace(*words):
    return subprocess.run([MILLRACE, *words], env=os.environ | {"MILLRACE_ADMIN": f"127.0.0.1:{ADMIN}"}, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=True).stdout


def queue(name):
    return admin(f"vhosts/%2F/queues/{name}")


def skipped(name):
    """The count of the admin API, and those of the brokers that export the metric."""
    pages = "".join(urllib.request.urlopen(f"http://127.0.0.1:{ADMIN + broker}/metrics").read().decode() for broker in range(3))
    series = re.findall(rf'^millrace_queue_source_skipped_records_total{{vhost="/",queue="{name}"}} (\d+)', pages, re.MULTILINE)
    return queue(name).get("skipped_records", 0), [int(value) for value in series]


def produce(topic, values, partition=0):
    errors = []
    producer = confluent_kafka.Producer({"bootstrap.servers": f"127.0.0.1:{KAFKA}", "enable.idempotence": True})
    for value in values:
        producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: errors.append(error))
    producer.flush(DEADLINE_S)
    assert errors == [None] * len(values)


def numbers(start, stop, width=1):
    return [str(number).encode().ljust(width) for number in range(start, stop)]


def feed(name, values, **arguments):
    """A topic with these records, and a queue of the same name that is fed from it."""
    admin(f"topics/{name}", "PUT", {"partitions": 1})
    produce(name, values)
    arguments = {f"x-{key.replace('_', '-')}": value for key, value in arguments.items()}
    admin(f"vhosts/%2F/queues/{name}", "PUT", {"kind": "quorum", "arguments": {"x-source-topic": name, "x-source-offset": "first", **arguments}})


def consume(name, last):
    """The headers and bodies of the messages up to the one with the body `last`."""
    found = []
    with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", AMQP)) as connection:
        channel = connection.channel()
        for method, properties, body in channel.consume(name, inactivity_timeout=DEADLINE_S):
            assert method, f"{name} ends after {len(found)} messages"
            channel.basic_ack(method.delivery_tag)
            found.append((properties.headers, body))
            if body == last:
                return found


def bodies(name, last):
    return [body for _, body in consume(name, last)]


def test_a_full_queue_counts_what_retention_deletes(local):
    feed("aging", numbers(0, 1000), max_length=10)
    await_equal(lambda: queue("aging")["ready"], 10)
    millrace("topic", "put", "aging", "--config", "retention.ms=1000")
    await_equal(lambda: admin("topics/aging/offsets")[0]["start"], 1000)
    millrace("topic", "put", "aging", "--config", "retention.ms=-1")
    produce("aging", [b"new"])
    await_equal(lambda: skipped("aging"), (990, [990]))
    assert "has skipped 990 records" in millrace("queue", "show", "aging")
    assert bodies("aging", b"new") == [*numbers(0, 10), b"new"]
    assert skipped("aging") == (990, [990])


def test_a_queue_that_reads_on_delivers_or_counts_each_record(local):
    values = numbers(0, 100, 100_000)
    feed("reading", values, max_length=2)
    await_equal(lambda: queue("reading")["ready"], 2)
    millrace("topic", "trim", "reading", "--before", "90", "--yes")
    found = bodies("reading", values[-1])
    assert found == values[: len(found) - 10] + values[90:]
    await_equal(lambda: skipped("reading"), (100 - len(found), [100 - len(found)]))


def test_a_partition_that_is_added_while_the_queue_is_full_counts_too(local):
    feed("growing", numbers(0, 2), max_length=2)
    await_equal(lambda: queue("growing")["ready"], 2)
    admin("topics/growing", "PUT", {"partitions": 2})
    produce("growing", numbers(2, 10), partition=1)
    millrace("topic", "trim", "growing", "--partition", "1", "--before", "7", "--yes")
    found = bodies("growing", b"9")
    await_equal(lambda: skipped("growing"), (10 - len(found), [10 - len(found)]))


def test_small_records_all_arrive_although_no_command_holds_them_together(local):
    values = numbers(0, 9, 200_000)
    feed("together", values)
    assert bodies("together", values[-1]) == values


@pytest.mark.parametrize(("kind", "body", "count"), [("classic", LARGE, 0), ("quorum", b"", 1), (None, None, 1)], ids=["classic", "quorum", "none"])
def test_a_record_that_is_too_large_becomes_a_dead_letter_or_is_counted(local, kind, body, count):
    name, dead, target = f"large-{kind}", f"dead-{kind}", {}
    if kind:
        admin(f"vhosts/%2F/queues/{dead}", "PUT", {"kind": kind})
        target = {"dead_letter_exchange": "", "dead_letter_routing_key": dead}
    feed(name, [b"before", LARGE, b"after"], **target)
    assert bodies(name, b"after") == [b"before", b"after"]
    if kind:
        assert queue(dead)["ready"] == 1
        ((headers, _),) = consume(dead, body)
        assert (headers["x-first-death-queue"], headers["x-first-death-reason"], headers["x-stream-offset"]) == (name, "maxlen", 1)
        assert headers.get("x-omitted-bytes", 0) == len(LARGE) - len(body)
    await_equal(lambda: skipped(name), (count, [count]))
    await_equal(lambda: sum("too large" in line and name in line for log in local.data.glob("*.log") for line in log.read_text().splitlines()), 1)


def test_the_count_outlives_the_leader_and_a_restart_of_all_brokers(local):
    feed("lasting", numbers(0, 100), max_length=10)
    await_equal(lambda: queue("lasting")["ready"], 10)
    millrace("topic", "trim", "lasting", "--before", "95", "--yes")
    produce("lasting", [b"new"])
    await_equal(lambda: skipped("lasting"), (85, [85]))
    for victims in (f"broker-{queue('lasting')['leader']}", "broker-"):
        await_equal(lambda: len(local.pids()), 3)
        killed = [pid for pid in local.pids() if victims in Path(f"/proc/{pid}/cmdline").read_text()]
        assert killed
        for pid in killed:
            os.kill(pid, signal.SIGKILL)
        await_equal(lambda killed=killed: set(killed) & set(local.pids()), set())
        await_equal(lambda: skipped("lasting"), (85, [85]))
    assert bodies("lasting", b"new") == [*numbers(0, 10), *numbers(95, 100), b"new"]
    await_equal(lambda: skipped("lasting"), (85, [85]))
