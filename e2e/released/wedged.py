"""wedged.py RELEASED CURRENT: three brokers of release 0.2.0 stay full after a drain, and an upgrade must free them.

The brokers have the default sizes. The feature level is not raised, and the disks get no more space."""

import contextlib
import pathlib
import shutil
import signal
import sys
import tempfile

import pika

import space
from admin import QUEUES, Admin
from backlog import Backlog
from lib.cluster.isolated import Brokers, Failure, wait_for

PATIENCE_S = 90
RESERVE_BYTES = 128 << 20
BACKLOG_BYTES = 256 << 20
# One message stays in this queue all the time.
IDLE = "idle"


def publish(brokers: Brokers, queue: str, body: bytes) -> bool:
    """Returns whether the message was confirmed."""
    with contextlib.suppress(pika.exceptions.AMQPError), pika.BlockingConnection(pika.URLParameters(brokers.amqp(0))) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.basic_publish("", queue, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
        return True
    return False


def replace(brokers: Brokers, broker: int) -> None:
    old = brokers.processes[broker]
    brokers.signal(broker, signal.SIGTERM)
    wait_for(f"broker {broker} serves again", PATIENCE_S,
             lambda: brokers.processes[broker] is not old and brokers.ready(broker) and brokers.whole())


def upgrade(brokers: Brokers, current: str) -> None:
    def used_bytes() -> list[int]:
        return [space.used_bytes(brokers.data(broker)) for broker in range(brokers.count)]

    admin = Admin(brokers, PATIENCE_S)
    admin.put_queue(IDLE, "quorum")
    backlog = Backlog(admin, "quorum")
    wait_for("the idle queue takes its message", PATIENCE_S, lambda: publish(brokers, IDLE, b"old"))
    with contextlib.ExitStack() as small:
        for disk in brokers.disks.values():
            small.enter_context(disk.full(RESERVE_BYTES + BACKLOG_BYTES))
        backlog.fill(2 * BACKLOG_BYTES)
        backlog.consume()
        if publish(brokers, IDLE, b"refused"):
            raise Failure("the release takes messages after the drain, so this run shows nothing")
        print(f"after the drain, the release blocks publishers and uses {[used >> 20 for used in used_bytes()]} MiB", flush=True)

        brokers.binary = current
        for broker in range(brokers.count):
            replace(brokers, broker)
        wait_for("publishers resume", PATIENCE_S, lambda: publish(brokers, IDLE, b"new"))
        # Two files of the write-ahead log have 128 MiB at this size.
        wait_for("the disks are free again", PATIENCE_S, lambda: max(used_bytes()) < space.FIXED_BYTES + (16 << 20))
        print(f"after the upgrade, the brokers use {[used >> 20 for used in used_bytes()]} MiB", flush=True)
    with pika.BlockingConnection(pika.URLParameters(brokers.amqp(0))) as connection:
        if (first := connection.channel().basic_get(IDLE)[2]) != b"old":
            raise Failure(f"the idle queue begins with {first!r}: {admin.get(f'{QUEUES}/{IDLE}')}")


def main() -> None:
    released, current = sys.argv[1:]
    directory = pathlib.Path(tempfile.mkdtemp(prefix="wedged-"))
    brokers = Brokers(released, directory, 3)
    try:
        brokers.network.up()
        brokers.configure(own_disks=True)
        brokers.add_keys([f"millrace.raft.snapshot.log.bytes={16 << 20}", f"millrace.wal.file.bytes={64 << 20}"])
        brokers.start(PATIENCE_S)
        upgrade(brokers, current)
    except Failure as failure:
        sys.exit(f"FAILED: {failure} (logs and data are in {directory})")
    finally:
        brokers.stop()
        brokers.network.down()
        for disk in brokers.disks.values():
            disk.unmount()
    shutil.rmtree(directory)


if __name__ == "__main__":
    main()
