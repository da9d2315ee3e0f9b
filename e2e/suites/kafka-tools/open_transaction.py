"""open_transaction.py TOPIC PRODUCER_ID: writes one transactional record of an hour ago to partition 0, which no coordinator knows of.

No client library does that. The brokers in KAFKA take it only with transaction.partition.verification.enable=false."""

import os
import socket
import struct
import sys
import time

PRODUCE, VERSION, TRANSACTIONAL = 0, 3, 0x10


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def sized(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def batch(producer: int) -> bytes:
    value, at = b"hanging", int(time.time() - 3600) * 1000
    # Attributes, two deltas, a null key, the value and no headers. Lengths are zigzag varints.
    record = bytes([0, 0, 0, 1, 2 * len(value)]) + value + bytes([0])
    checked = struct.pack(">hiqqqhii", TRANSACTIONAL, 0, at, at, producer, 0, 0, 1) + bytes([2 * len(record)]) + record
    return struct.pack(">q", 0) + sized(struct.pack(">ibI", -1, 2, crc32c(checked)) + checked)


def produce(broker: str, topic: str, producer: int) -> int:
    header = struct.pack(">hhi", PRODUCE, VERSION, 1) + string("tools")
    body = string(topic) + struct.pack(">hii", -1, 10_000, 1) + string(topic) + struct.pack(">ii", 1, 0) + sized(batch(producer))
    host, port = broker.split(":")
    with socket.create_connection((host, int(port)), timeout=20) as connection:
        connection.sendall(sized(header + body))
        # The length, the correlation id, one topic and one partition come before the error code.
        answer = connection.makefile("rb").read(4 + 4 + 4 + len(string(topic)) + 4 + 4 + 2)
    return int.from_bytes(answer[-2:], "big", signed=True)


if __name__ == "__main__":
    codes = [produce(broker, sys.argv[1], int(sys.argv[2])) for broker in os.environ["KAFKA"].split(",")]
    sys.exit(0 if 0 in codes else f"error codes {codes}")
