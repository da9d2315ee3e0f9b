"""The cluster's feature level, by the Kafka API that `kafka-features.sh` uses."""

import contextlib
import pathlib

from kafka import KafkaAdminClient

FEATURE = "millrace.version"


def levels(brokers: str) -> tuple[int, int]:
    """The finalized level, and the newest one that the broker which answers supports."""
    with contextlib.closing(KafkaAdminClient(bootstrap_servers=brokers)) as client:
        feature = client.describe_features()[FEATURE]
    return feature["finalized"][1], feature["supported"][1]


def finalize(brokers: str, level: int) -> None:
    """Raises an error if the cluster refuses."""
    with contextlib.closing(KafkaAdminClient(bootstrap_servers=brokers)) as client:
        answer = client.update_features({FEATURE: level})
    assert answer == {FEATURE: "OK"}, answer


def of_release(folder: pathlib.Path) -> int:
    """The level of the data in a folder that `record` wrote."""
    prefix = f"feature {FEATURE} "
    return max(int(item.removeprefix(prefix)) for item in (folder / "surface.txt").read_text().splitlines() if item.startswith(prefix))
