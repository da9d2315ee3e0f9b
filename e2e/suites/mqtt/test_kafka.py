"""One binding takes the messages of devices into a Kafka topic."""

import subprocess
from collections import defaultdict

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from lib.ports import HOST
from lib.program import binary
from lib.wait import DEADLINE_S
from lib.wire import packets

pytestmark = pytest.mark.only("millrace")
PARTITIONS, DEVICES, MESSAGES = 4, 9, 40


def test_each_device_keeps_its_order_in_one_partition(connect, target, topic):
    command = [binary(), "topic", "put", topic, "--partitions", str(PARTITIONS), "--admin", f"{HOST}:{target.port('admin')}"]
    subprocess.run(command, check=True)
    target.declare(topic, f"{topic}.#", {"x-queue-type": "stream", "x-topic": topic})
    target.await_everywhere(f"bindings/{target.vhost}/e/amq.topic/q/{topic}")

    devices = [connect(broker=n) for n in range(DEVICES)]
    window = 10
    for first in range(0, MESSAGES, window):
        for number, device in enumerate(devices):
            device.send(b"".join(packets.publish(5, f"{topic}/{number}", b"%d" % n, 1, n + 1, user=[("unit", "°C")]) for n in range(first, first + window)))
        for device in devices:
            assert [device.expect(packets.PUBACK).reason for _ in range(window)] == [0] * window

    consumer = Consumer({"bootstrap.servers": f"{HOST}:{target.port('kafka')}", "group.id": topic, "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in range(PARTITIONS)])
    records = consumer.consume(DEVICES * MESSAGES, DEADLINE_S)
    consumer.close()
    values, partitions = defaultdict(list), defaultdict(set)
    for record in records:
        assert dict(record.headers())["unit"] == "°C".encode()
        values[record.key().decode()].append(int(record.value()))
        partitions[record.key()].add(record.partition())
    assert values == {f"{topic}.{number}": list(range(MESSAGES)) for number in range(DEVICES)}
    assert all(len(used) == 1 for used in partitions.values())
    assert len(set.union(*partitions.values())) > 1
