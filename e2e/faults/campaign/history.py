"""What clients did and saw, an event a line, in the order in which it was written down. Events:

    send PRODUCER N                      records up to number N have been handed to the client library
    ack PRODUCER PARTITION N OFFSET      record N was acknowledged at that offset, or at one the client does not know (None)
    refuse PRODUCER PARTITION N ERROR    it was refused; it may be in the log nevertheless
    seek READER PARTITION                the reader begins anew, wherever it likes
    read READER PARTITION OFFSET PRODUCER N
    end PARTITION OFFSET                 what a client was told the end of the partition is
    final PARTITION OFFSET PRODUCER N    what the partition holds in the end, from its start
    publish QUEUE N / confirm QUEUE N / deliver QUEUE N
    connect WORKER QUEUE BROKER          a worker of that queue has connected to that broker
    take WORKER QUEUE N AGAIN            a message was given to a worker, for the first time (0) or again (1)
    count QUEUE N ACQUIRED FAILED ANSWER what that delivery of a quorum queue says of earlier ones (all, and the failed), and
                                         what the worker is about to say: ack, nack, or reject, which is a failure
    overdraw QUEUE WORKER                a worker of AMQP 1.0 got more deliveries than it had granted credit for
    leave QUEUE                          the channel of a worker ends, with whatever it holds
    finish QUEUE N                       it is about to be acknowledged
    settle QUEUE N                       the broker has answered behind its acknowledgement: it is gone for good
    unsettle QUEUE                       power was lost, and a classic queue does not wait for the disk with acknowledgements
    retains QUEUE / retained QUEUE N     the queue has x-retain; what it has retained in the end
    fault NAME / heal                    a fault begins; everything serves again
    pause BROKER                         the fault stops that broker
    wipe QUEUE                           the broker of a classic queue has lost its disk
    copy QUEUE / revert QUEUE            that disk is about to be copied; the copy has replaced it
    salvage QUEUE LOST                   the queue was salvaged, and its report admits at most so many lost messages
    use NAME EVENT ...                   an event of the mixed load or of MQTT: see outcomes.py
    watch GRACE PATIENCE                 the limits of health.py and revival.py, in seconds
    served TIME SUBJECT...               these partitions, queues and uses have served a client since the last such event
    report TIME BROKER ROUTE SUBJECT=STATE...  the broker calls these subjects up or down
    suspend / resume TIME                a full or slow disk holds clients up meanwhile
    expect TIME CAUSE SUBJECT...         these subjects must serve again
    usage CAUSE BROKER USED LIVE         the bytes on a disk after a drain, and the live ones
    tiered PARTITION OFFSET              no disk has the records below that offset
    point                                the backup has everything so far
    restored                             the further events are from a cluster that is restored from that point

An event is written after what it tells has happened, but for `send`, `publish`, `leave`, `finish`, `pause` and `copy`, which are
written before."""

import collections
import pathlib
import threading


class History:
    """Appends events to a file, in the order in which threads tell them. No client waits for the disk."""

    def __init__(self, path: pathlib.Path):
        self.path, self.told, self.ended = path, collections.deque(), threading.Event()
        self.writer = threading.Thread(target=self.write, daemon=True)
        self.writer.start()

    def add(self, *event) -> None:
        self.told.append(event)

    def write(self) -> None:
        with open(self.path, "w") as file:
            last = False
            while not last:
                last = self.ended.wait(0.1)
                while self.told:
                    file.write(" ".join(map(str, self.told.popleft())) + "\n")

    def close(self) -> None:
        self.ended.set()
        self.writer.join()
