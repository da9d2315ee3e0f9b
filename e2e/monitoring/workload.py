"""Clients that give every panel something to show. expected.yaml has the resulting figures."""

import contextlib
import json
import time
import urllib.request
from collections.abc import Iterator

import confluent_kafka
import pika
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from pika.adapters.blocking_connection import BlockingChannel
from servers import ADMIN_PORTS, DEADLINE_S, ask, await_data, await_none
from traffic import declare_contract, declare_failures, limit_producer, open_transaction, send_events, take

BOOTSTRAP = "127.0.0.1:9092"
KAFKA = {"bootstrap.servers": BOOTSTRAP}
QUORUM: dict[str, object] = {"x-queue-type": "quorum"}
QUEUES: dict[str, dict[str, object]] = {
    "jobs.dead": QUORUM,
    "jobs": {**QUORUM, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "jobs.dead",
             "x-delayed-retry-type": "all", "x-delayed-retry-min": 3_600_000},
    "payments": {**QUORUM, "x-group-key": "customer", "x-max-parked": 100},
    "fed": {**QUORUM, "x-source-topic": "orders.dlq"},
    "refunds": {**QUORUM, "x-dead-letter-exchange": "absent", "x-dead-letter-strategy": "at-least-once"},
    "mail": {"x-queue-type": "classic"},
    "idle": {"x-queue-type": "classic"},
}


@contextlib.contextmanager
def running() -> Iterator[None]:
    """Sends the same messages twice, with a scrape in between, so that the counters have a rate."""
    with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", heartbeat=0)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for queue, arguments in QUEUES.items():
            channel.queue_declare(queue, durable=True, arguments=arguments)
        await_none(unsettled_shards)
        channel.basic_consume("idle", lambda *_: None)
        park(channel)
        hold(channel)
        take_restart_permit(broker=1)
        limit_producer(BOOTSTRAP, "throttled")
        produce()
        publish(channel)
        copier = open_transaction(BOOTSTRAP, "noise")
        with lagging_groups():
            exceed_quota()
            await_data("millrace_dead_letter_queue_messages_total")
            await_scrape()
            produce()
            publish(channel)
            await_scrape()
            await_data('millrace_group_held_back_seconds{group="audit",topic="noise",transactional_id="copier"}')
            yield
        copier.abort_transaction(DEADLINE_S)


def reject_records(group: str, topic: str) -> None:
    """A member of the share group rejects the first records that it receives."""
    with confluent_kafka.ShareConsumer({**KAFKA, "group.id": group, "share.acknowledgement.mode": "explicit"}) as member:
        member.subscribe([topic])

        def reject() -> list[str]:
            records = list(member.poll(0.1))
            for record in records:
                member.acknowledge(record, confluent_kafka.AcknowledgeType.REJECT)
            return [] if records else ["the share group has received no record"]

        await_none(reject)
        member.commit_sync()


def hold_share_dead_letter() -> None:
    """A share group rejects a record, and its dead-letter topic does not exist."""
    settings = {"share.auto.offset.reset": "earliest", "errors.deadletterqueue.topic.name": "dlq.absent"}
    entries = [ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET) for name, value in settings.items()]
    group = ConfigResource(ConfigResource.Type.GROUP, "shipping", incremental_configs=entries)
    admin = AdminClient(dict(KAFKA))
    admin.incremental_alter_configs([group])[group].result()
    reject_records("shipping", "orders.dlq")
    await_data('millrace_share_waiting_dead_letters{group="shipping"} > 0')


def fail_records() -> None:
    """The group `invoices` gets a dead letter, and the share group `accounts` parks a key."""
    admin = AdminClient(dict(KAFKA))
    admin.create_topics([NewTopic("bills", 1)])["bills"].result(DEADLINE_S)
    await_data('millrace_topic_records_total{topic="bills"}')
    declare_failures(ADMIN_PORTS[0], "invoices", "bills")
    declare_failures(ADMIN_PORTS[0], "accounts", "bills", share=True, ordered=True, park={"max_keys": 10, "dead_letter_at_limit": False})
    producer = confluent_kafka.Producer({**KAFKA})
    producer.produce("invoices.failed", b"bill", headers={"millrace-source": "bills:0:0", "millrace-error": "no such customer"})
    producer.produce("bills", b"bill", key=b"4711")
    assert producer.flush(DEADLINE_S) == 0
    group = ConfigResource(ConfigResource.Type.GROUP, "accounts", incremental_configs=[
        ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)])
    admin.incremental_alter_configs([group])[group].result()
    reject_records("accounts", "bills")
    await_data('millrace_group_dead_letters{group="invoices"} == 1 and millrace_group_oldest_dead_letter_seconds > 0')
    await_data('ALERTS{alertname="MillraceGroupKeysParked",alertstate="firing",group="accounts"}')


def lose_a_record() -> None:
    """The alert on retention fires while the record is there, and the one on losses when it is gone."""
    def keep(hours: int) -> None:
        spec = {"partitions": 1, "configs": {"retention.ms": str(hours * 3_600_000)}}
        url = f"http://127.0.0.1:{ADMIN_PORTS[0]}/v1/topics/aging"
        urllib.request.urlopen(urllib.request.Request(url, json.dumps(spec).encode(), {"content-type": "application/json"}, method="PUT")).close()

    keep(10)
    producer = confluent_kafka.Producer({**KAFKA})
    producer.produce("aging", b"six hours old", timestamp=int(time.time() - 6 * 3600) * 1000)
    assert producer.flush(DEADLINE_S) == 0
    with consumer("late") as late:
        late.commit(offsets=[TopicPartition("aging", 0, 0)], asynchronous=False)
    await_data('ALERTS{alertname="MillraceRetentionAtRisk",alertstate="firing",group="late"}')
    await_data('14000 < millrace_group_time_to_loss_seconds{group="late"} <= 14400 and millrace_group_lost_records_total == 0')
    overtaken = 'ALERTS{alertname="MillraceGroupOvertaken",alertstate="firing",group="late"}'
    assert not ask("query", {"query": overtaken})["result"]
    keep(1)
    await_data(overtaken)


def fill_ledgers() -> None:
    declare_contract(ADMIN_PORTS[0])
    with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", heartbeat=0)) as connection:
        for event_id in ("evt-1", "evt-2"):
            send_events(connection.channel(), event_id)
            await_scrape()


def unsettled_shards() -> list[str]:
    """A new shard hands its leadership to the preferred broker, whose counters start at 0."""
    with urllib.request.urlopen(f"http://127.0.0.1:{ADMIN_PORTS[0]}/v1/shards", timeout=DEADLINE_S) as answer:
        shards = json.load(answer)
    return [f"the preferred broker does not lead {shard}" for shard in shards if shard["leader"] != shard["preferred"]]


def take_restart_permit(broker: int) -> None:
    body = json.dumps({"broker": broker, "holder": "workload", "ttl_ms": 1_800_000}).encode()
    request = urllib.request.Request(f"http://127.0.0.1:{ADMIN_PORTS[0]}/v1/restart-permit", body, {"content-type": "application/json"})
    urllib.request.urlopen(request, timeout=DEADLINE_S).close()


def await_scrape() -> None:
    await_data(f"count(timestamp(millrace_controller_active) > {time.time()}) == 3")


def produce() -> None:
    producer = confluent_kafka.Producer({**KAFKA, "enable.idempotence": True})
    for topic, partitions, records in (("orders", 3, 10), ("orders.dlq", 1, 1), ("retries", 1, 2)):
        for partition in range(partitions):
            for _ in range(records):
                producer.produce(topic, bytes(1000), partition=partition)
    assert producer.flush(DEADLINE_S) == 0
    producer.close()


def publish(channel: BlockingChannel) -> None:
    for queue, messages in (("jobs", 10), ("mail", 3)):
        for _ in range(messages):
            channel.basic_publish("", queue, b"body")
    for _ in range(2):
        channel.basic_ack(take(channel, "jobs"))
    channel.basic_reject(take(channel, "jobs"), requeue=False)  # dead-lettered
    for _ in range(3):
        channel.basic_reject(take(channel, "jobs"), requeue=True)  # delayed
    take(channel, "jobs")  # unacknowledged
    channel.basic_reject(take(channel, "mail"), requeue=False)  # dropped
    channel.basic_publish("", "absent", b"body")


def park(channel: BlockingChannel) -> None:
    for _ in range(3):
        channel.basic_publish("", "payments", b"body", pika.BasicProperties(headers={"customer": "4711"}))
    channel.basic_reject(take(channel, "payments"), requeue=False)
    # The later messages of the key are parked when a delivery reaches them.
    assert channel.basic_get("payments")[0] is None


def hold(channel: BlockingChannel) -> None:
    channel.basic_publish("", "refunds", b"body")
    channel.basic_reject(take(channel, "refunds"), requeue=False)


@contextlib.contextmanager
def lagging_groups() -> Iterator[None]:
    """`billing` has one member, is overtaken on partition 1, and has no commit on partition 2."""
    with consumer("audit") as audit, consumer("billing") as billing:
        audit.commit(offsets=[TopicPartition("orders", 0, 9), TopicPartition("orders.dlq", 0, 0), TopicPartition("noise", 0, 0)],
                     asynchronous=False)
        billing.commit(offsets=[TopicPartition("orders", 0, 8), TopicPartition("orders", 1, 2)], asynchronous=False)
        admin = AdminClient(KAFKA)
        for deletion in admin.delete_records([TopicPartition("orders", 1, 6)]).values():
            deletion.result(DEADLINE_S)
        billing.subscribe(["orders"])

        def joining() -> list[str]:
            billing.poll(0)
            return [] if billing.assignment() else ["billing has no assignment"]

        await_none(joining)
        yield


def consumer(group: str) -> contextlib.closing[confluent_kafka.Consumer]:
    return contextlib.closing(confluent_kafka.Consumer({**KAFKA, "group.id": group, "enable.auto.commit": False, "log_level": 3}))


def exceed_quota() -> None:
    """Produces until a throttle is counted, because a new quota takes effect after a moment."""
    producer = confluent_kafka.Producer({**KAFKA, "client.id": "throttled"})

    def unthrottled() -> list[str]:
        producer.produce("noise", bytes(2000))
        return [] if ask("query", {"query": "millrace_kafka_quota_throttle_ms_total"})["result"] else ["no throttle was counted"]

    await_none(unthrottled)
    producer.purge()
    producer.close()
