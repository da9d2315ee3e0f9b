"""`--limit` holds through crashes, and the job reports the true count."""

import contextlib
import os
import signal

import pika
import pytest
from confluent_kafka import TopicPartition
from kafka_clients import consumer_of, send
from lib.wait import DEADLINE_S, until

TOTAL, LIMIT = 600, 360


def eventually(cluster, path, holds):
    def look():
        with contextlib.suppress(OSError):
            found = cluster.http("GET", path)
            return holds(found) and found

    return until(path, look)


def run_through_crashes(cluster, brokers, store, query, action, rate, await_more=None):
    """Kills each broker once during the job."""
    cluster.http("PUT", f"v1/dead-letters/{store}/jobs/j{query}", {"action": action, "limit": LIMIT, "rate": rate})
    jobs, done = f"v1/dead-letters/{store}/jobs{query}", 0
    for broker in brokers:
        done = eventually(cluster, jobs, lambda found, done=done: found[0]["done"] >= min(done + 40, LIMIT))[0]["done"]
        victim = cluster.pid(broker)
        if await_more:
            await_more()
        os.kill(victim, signal.SIGKILL)
        until("the restart", lambda victim=victim: len(set(cluster.local.pids()) - {victim}) == len(set(brokers)))
        done = eventually(cluster, jobs, bool)[0]["done"]
    return eventually(cluster, jobs, lambda found: found[0]["state"] not in ("waiting", "running"))[0]


def numbers(cluster, queue):
    ready = eventually(cluster, f"v1/vhosts/%2F/queues/{queue}", lambda found: found.get("unacked") == 0)["ready"]
    with cluster.channel().connection as connection:
        deliveries = connection.channel().consume(queue, auto_ack=True, inactivity_timeout=DEADLINE_S)
        return {int(next(deliveries)[2]) for _ in range(ready)}


@pytest.mark.parametrize(
    ("verb", "kind", "brokers", "rate"),
    [
        ("move", "quorum", [0, 1, 2], 50),
        ("replay", "classic", [0, 1, 2], 50),
        ("move", "classic", [0, 0], 50),
        ("replay", "quorum", [0, 0], 100),
        ("drop", "quorum", [0, 0], 100),
    ],
)
def test_a_job_on_a_queue_takes_exactly_its_limit(private_cluster, verb, kind, brokers, rate):
    cluster = private_cluster(len(set(brokers)))
    channel = cluster.channel()
    channel.queue_declare("dead", durable=True, arguments={"x-queue-type": kind})
    to_dead = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"}
    channel.queue_declare("work", durable=True, arguments={"x-queue-type": "quorum", **to_dead})
    with channel.connection as connection:
        unconfirmed = connection.channel()
        for number in range(TOTAL):
            unconfirmed.basic_publish("", "work", str(number), pika.BasicProperties(delivery_mode=2, expiration="0"))
        eventually(cluster, "v1/vhosts/%2F/queues/dead", lambda found: found.get("ready") == TOTAL)
        # The confirm of a later message shows that the letters are on the disk.
        channel.basic_publish("", "dead", str(TOTAL), pika.BasicProperties(delivery_mode=2))
        channel.queue_delete("work")
        channel.queue_declare("work", durable=True, arguments={"x-queue-type": "quorum"})

    def await_more():
        """The stored progress is then behind the queue."""
        path = "v1/vhosts/%2F/queues/dead"
        ready = eventually(cluster, path, lambda found: found.get("ready"))["ready"]
        eventually(cluster, path, lambda found: 0 < (found.get("ready") or 0) <= max(ready - 15, TOTAL + 1 - LIMIT))

    job = run_through_crashes(cluster, brokers, "dead", "?vhost=%2F", {"replay_to": "work"} if verb == "move" else verb, rate, await_more)
    left = numbers(cluster, "dead")
    assert (job["state"], job["done"], TOTAL + 1 - len(left)) == ("done", LIMIT, LIMIT), job
    assert numbers(cluster, "work") == (set() if verb == "drop" else set(range(TOTAL)) - left)


def test_a_job_on_a_topic_takes_exactly_its_limit(private_cluster):
    cluster = private_cluster()
    for topic in ("work.dlq", "work"):
        cluster.run("topic", "put", topic, "--partitions", 1)
    assert send(cluster, "work.dlq", range(TOTAL)) == []
    job = run_through_crashes(cluster, [0, 0], "work.dlq", "", {"replay_to": "work"}, 100)
    with consumer_of(cluster, "reader") as consumer:
        offsets = consumer.get_watermark_offsets(TopicPartition("work", 0), DEADLINE_S)
    assert (job["state"], job["done"], offsets) == ("done", LIMIT, (0, LIMIT)), job
