"""Rows that set Millrace with TLS or with a backup beside Millrace without it."""

from typing import Any

from meter import Meter
from servers import MillraceWithBackup
from table import Rows
from workloads import produced, producing

RECORD_BYTES = 1000


def tls(server: Any, scale: float) -> Rows:
    return {"Cost of TLS, produce 1 KB RF 3 acks=all": producing(server, "tls-cost", int(400_000 * scale), RECORD_BYTES)}


def backup(server: Any, scale: float) -> Rows:
    """The CPU time includes the upload. A first pass, half as long, is not counted."""

    def upload(topic: str, records: int) -> float:
        rate = produced(server, topic, records, RECORD_BYTES)["mb_s"]
        if isinstance(server, MillraceWithBackup):
            server.await_upload()
        return float(rate)

    records = int(400_000 * scale)
    upload("backup-warm", records // 2)
    with Meter(server.pids()) as meter:
        rate = upload("backup-cost", records)
    return {"Cost of a backup, produce 1 KB RF 3 acks=all": {"MB/s": rate, "broker CPU s/GB": meter.cpu_s / (records * RECORD_BYTES / 1e9)}}
