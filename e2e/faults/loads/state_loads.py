"""The loads of schemas and of standing state: ACLs, contracts and idle connections."""

import functools
import itertools
import os
import struct
from collections.abc import Callable

from clients import MIB, QUEUE_CLIENTS, Client, Kafka, Place, batch, check, text_at
from lib.cluster import Broker
from lib.limits import filled
from lib.wire import pipelined
from lib.wire.pipelined import array, code, string
from load import Load

CHECKED = {"millrace.schema.check": "payload", "max.message.bytes": 2 * MIB}
CREATE_ACLS, DELETE_ACLS = 30, 31
ACLS_OF_REQUEST = 8192
# Those of all five protocols must fit the generator's 20,000 open files.
CONNECTIONS = 3000
THREADS = 4


def checked_topic(load: Load, schema: str, number: int = 0) -> tuple[Place, bytes]:
    """The topic, and the frame that its payloads begin with."""
    subject = f"/subjects/{load.name}-{number}-value"
    load.delete_later(f"{subject}?permanent=true", "REGISTRY")
    load.delete_later(subject, "REGISTRY")
    registered = load.broker.http("REGISTRY", "POST", f"{subject}/versions", {"schemaType": "JSON", "schema": schema})
    return load.topic(CHECKED, number), struct.pack(">BI", 0, registered["id"])


def large_schemas(load: Load) -> None:
    """Fills the registry. A check of one record makes the broker keep the parsed schema."""
    # The shortest names cost the most. A debug build on a busy machine does not parse that many within the registry's 30 seconds.
    digits = 100 if os.environ.get("PROFILE") == "dev" else 1
    properties = filled(MIB - 100, '"properties":{', (f'"{n:0{digits}x}":{{}}' for n in itertools.count()), "}}")
    with load.refusable():
        for number in range(load.size(64)):
            with load.step():
                place, frame = checked_topic(load, f'{{"title":"{load.name}-{number}",{properties}', number)
                load.connect(Kafka, place.leader).produce(place.topic, batch(frame + b"{}"))
    load.hold()


def json_payloads(load: Load) -> None:
    """Small objects take the most memory for each byte."""
    place, frame = checked_topic(load, '{"items":{"type":"object"}}')
    records = batch(frame + filled(MIB, "[", itertools.repeat('{"":0}'), "]").encode())

    def produce() -> None:
        kafka = load.connect(Kafka, place.leader)
        for _ in range(20):
            with load.step():
                kafka.produce(place.topic, records)
            load.pause(1)

    load.in_parallel([produce] * 3)


def delete_acls(broker: Broker, principal: str) -> None:
    with pipelined.Kafka(broker) as kafka:
        answer = kafka.call(DELETE_ACLS, 1, array([b"\1\xff\xff\1" + string(principal) + b"\xff\xff\1\1"]))
        check(code(answer, 8), text_at(answer, 10))


def acls(load: Load) -> None:
    """Up to the bound of 131,072 ACLs with 64 bytes of text."""
    kafka = load.connect(Kafka)
    with load.refusable():
        for part in range(load.size(16)):
            principal = f"User:{load.name}-{part}".ljust(20, "x")
            entries = (b"\2" + string(f"{part * ACLS_OF_REQUEST + n:043}") + b"\3" + string(principal) + string("*") + b"\3\3" for n in range(ACLS_OF_REQUEST))
            with load.step():
                load.undos.append(functools.partial(delete_acls, load.broker, principal))
                answer = kafka.raw.call(CREATE_ACLS, 1, array(entries))
                check(code(answer, 8), text_at(answer, 10))
    load.hold()


def contracts(load: Load) -> None:
    """Up to the bound of 64 MiB. Few large contracts need fewer requests than many small ones."""
    lists = load.chance.choice((("topics",), ("topics", "types", "source_prefixes", "exchanges", "queues")))
    with load.refusable():
        for number in range(load.size(1000)):
            name = f"{load.name}-{number}"
            with load.step():
                load.delete_later(f"/v1/contracts/{name}")
                load.broker.admin("PUT", f"contracts/{name}", {key: [f"{name}-{n}".ljust(249, "x") for n in range(100)] for key in lists})
    load.hold()


def connections(kind: Callable[[Broker, str], Client], load: Load) -> None:
    count = load.size(CONNECTIONS)

    def connect() -> None:
        for _ in range(count // THREADS):
            with load.step():
                load.connect(kind)

    load.in_parallel([connect] * THREADS)
    load.hold()


LOADS: dict[str, Callable[[Load], None]] = {
    "schemas": large_schemas,
    "json-payloads": json_payloads,
    "acls": acls,
    "contracts": contracts,
    "kafka-connections": functools.partial(connections, Kafka),
    **{f"{protocol}-connections": functools.partial(connections, kind) for protocol, kind in QUEUE_CLIENTS.items()},
}
