"""Asks the query of docs/autoscaling.md while the group `billing` has a backlog, and after it."""

import pages
import yaml
from confluent_kafka import TopicPartition
from servers import ask, await_data
from workload import consumer

ASKED_HERE = "e2e/monitoring/run asks this rule's query"
TARGET = "/ 30"


def query(target_s: float, group: str) -> str:
    (block,) = [block for block in pages.read(pages.ROOT / "docs/autoscaling.md").blocks if block.argument == ASKED_HERE]
    expression: str = yaml.safe_load(block.text)["spec"]["groups"][0]["rules"][0]["expr"]
    assert expression.count(TARGET) == 1, expression
    return expression.replace(TARGET, f"/ {target_s}").replace('"billing"', f'"{group}"')


def check() -> None:
    """The targets are far below and far above every lag of the test, so that no result depends on time."""
    low, high = 0.001, 1_000_000
    # `billing` has one member, and commits on two of the three partitions.
    await_data(f"{query(high, 'billing')} == 1")
    await_data(f"{query(low, 'billing')} == 2")
    assert not ask("query", {"query": query(low, "packing")})["result"]
    with consumer("packing") as packing:
        packing.commit(offsets=[TopicPartition("orders", partition, 10) for partition in range(3)], asynchronous=False)
        await_data(f"{query(low, 'packing')} == 3")
        ends = [packing.get_watermark_offsets(TopicPartition("orders", partition))[1] for partition in range(3)]
        packing.commit(offsets=[TopicPartition("orders", *place) for place in enumerate(ends)], asynchronous=False)
        await_data(f"{query(low, 'packing')} == 0")
