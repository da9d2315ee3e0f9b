"""What level 10 stores about other brokers: links with their credentials and mirrors, shovels, and federation.

Their source is one more broker of the same binary. Its directory is stored too, so a mirror can go on where it stopped."""

import contextlib
import pathlib
from collections.abc import Iterator
from typing import Any

import pika
import stored_kafka
from contents import Contents
from local_cluster import ADMIN_PORT, AMQP_PORT, KAFKA_PORT, MANAGEMENT_PORT, admin, amqp, eventually, http, management, running_beside
from stored_amqp import drain, open_channel, publish
from stored_groups import end
from stored_kafka import assert_equal, numbered, produce

CONFIG = {"millrace.links.allow": "127.0.0.1,localhost"}
# From the ports of broker 0 to those of the source.
SHIFT = 10
SOURCE_AMQP = f"amqp://guest:guest@127.0.0.1:{AMQP_PORT + SHIFT}"
VHOST = "moving"
SOURCE_MANIFEST = """
apiVersion: millrace.dev/v1
kind: BrokerCluster
metadata: {name: source}
spec: {replicas: 1, storage: {size: 1Gi}, config: {millrace.wal.file.bytes: 1048576}}
"""


@contextlib.contextmanager
def source(binary: str, data: pathlib.Path) -> Iterator[None]:
    folder = data / "source"
    folder.mkdir(exist_ok=True)
    with running_beside(binary, folder, SOURCE_MANIFEST, SHIFT):
        yield
    for file in (folder / "data.log", *folder.glob("data/*.log"), *folder.glob("data/*.properties")):
        file.unlink()


def at_source(path: str, method: str, body: Any) -> None:
    http(f"http://127.0.0.1:{ADMIN_PORT + SHIFT}/v1/{path}", method, body)


def produce_at_source(topic: str, value: str) -> None:
    at_source(f"topics/{topic}/records", "POST", {"records": [{"key": {"text": "key"}, "body": {"text": value}}]})


def declare() -> None:
    management(f"vhosts/{VHOST}", "PUT", {})


def write(part: str) -> None:
    """Needs the source."""
    write_mirrors(part)
    write_rabbit_link(part)
    for name, is_paused in (("running", False), ("paused", True)):
        with amqp(0, VHOST) as connection:
            channel = open_channel(connection)
            for queue in (f"{part}-{name}-from", f"{part}-{name}-to"):
                channel.queue_declare(queue, durable=True)
            publish(channel, f"{part}-{name}-from", f"shovelled by {part}-{name}")
        local = f"amqp:///{VHOST}"
        management(f"parameters/shovel/{VHOST}/{part}-{name}", "PUT", {"value": {
            "src-uri": local, "src-queue": f"{part}-{name}-from", "dest-uri": local, "dest-queue": f"{part}-{name}-to", "paused": is_paused}})
    management(f"parameters/federation-upstream/{VHOST}/{part}", "PUT", {"value": {"uri": SOURCE_AMQP, "max-hops": 2}})
    management(f"policies/{VHOST}/{part}-federated", "PUT", {"pattern": f"^{part}-federated$", "definition": {"federation-upstream": part}})
    eventually(lambda: assert_equal(admin(f"vhosts/{VHOST}/queues/{part}-running-to")["ready"], 1))


def write_mirrors(part: str) -> None:
    topics = [f"{part}-mirror", f"{part}-mirror-promoted"]
    for topic in topics:
        at_source(f"topics/{topic}", "PUT", {"partitions": 1, "configs": {"retention.ms": "-1"}})
        produce_at_source(topic, f"copied to {topic}")
    spec = {"bootstrap": [f"127.0.0.1:{KAFKA_PORT + SHIFT}"], "topics": {"include": [f"{part}-mirror*"], "exclude": ["*.tmp"]}}
    admin(f"links/{part}-kafka", "PUT", {"spec": {"kafka": spec}, "credentials": {"security.protocol": "PLAINTEXT"}})
    eventually(lambda: assert_equal([end(topic) for topic in topics], [1, 1]))

    def promote() -> None:
        report = admin(f"links/{part}-kafka/promote", "POST", {"names": topics[1:]})
        assert report["is_ok"], report

    eventually(promote)
    produce(topics[1], numbered("after-promotion", 1))


def write_rabbit_link(part: str) -> None:
    vhost, api = f"{part}-linked", f"http://127.0.0.1:{MANAGEMENT_PORT + SHIFT}"
    http(f"{api}/api/vhosts/{vhost}", "PUT", {})
    with pika.BlockingConnection(pika.URLParameters(f"{SOURCE_AMQP}/{vhost}")) as connection:
        channel = open_channel(connection)
        channel.queue_declare(vhost, durable=True)
        publish(channel, vhost, f"drained from {vhost}")
    spec = {"url": f"amqp://127.0.0.1:{AMQP_PORT + SHIFT}", "management": api, "vhosts": [vhost], "messages": "drain"}
    admin(f"links/{part}-rabbit", "PUT", {"spec": {"rabbitmq": spec}, "credentials": {"username": "guest", "password": "guest"}})
    eventually(lambda: assert_equal(admin(f"vhosts/{vhost}/queues/{vhost}")["ready"], 1))
    eventually(lambda: assert_equal(admin(f"links/{part}-rabbit")["status"]["state"], "following"))
    admin(f"links/{part}-rabbit/pause", "POST")


def read(parts: tuple[str, ...]) -> Contents:
    """Needs the source. Adds to the mirrors."""
    found: Contents = {}
    for part in parts:
        produce_at_source(f"{part}-mirror", "copied after the start")
        with amqp(1, VHOST) as connection:
            publish(open_channel(connection), f"{part}-running-from", "shovelled after the start")
            found |= drain(connection, f"{part}-running-to", 2) | drain(connection, f"{part}-paused-from", 1)
        # Only the first of the two is in the stored data.
        found[f"shovelled by {part}"] = found.pop(f"message {part}-running-to 01")
        with amqp(1, f"{part}-linked") as connection:
            found |= drain(connection, f"{part}-linked", 1)
    eventually(lambda: assert_equal([end(f"{part}-mirror") for part in parts], [2] * len(parts)))
    for name, record in stored_kafka.read_records([(f"{part}-mirror", 0) for part in parts]).items():
        found[f"mirrored {name}"] = record["value"]
    states = {f"{part}-{kind}": state for part in parts for kind, state in (("kafka", "following"), ("rabbit", "paused"))}
    eventually(lambda: assert_equal({link["name"]: link["status"]["state"] for link in admin("links")}, states))
    for link in admin("links"):
        promoted = [member["name"] for member in link["status"]["members"] if member["state"] == "promoted"]
        found[f"link {link['name']}"] = {"spec": link["spec"], "source": link["status"]["source_id"], "promoted": promoted}
    return found
