"""Our shovel and RabbitMQ's move the same backlog from one RabbitMQ into a local queue."""

import argparse
import time
from collections.abc import Iterator
from functools import partial
from typing import Any

from lib.links import ALLOW
from lib.servers.peers import Rabbit
from lib.shovelling import Side
from lib.wait import until
from rig import BIN, Line, result, running
from sides import Figures, Samples, Usage, serving

QUEUE = "backlog"


def moved(source: Any, target: Any, messages: int) -> Figures:
    old, new = Side(source), Side(target)
    url = f"amqp://guest:guest@127.0.0.1:{source.port}/"
    result([str(BIN / "abench"), "publish", "-urls", url, "-queue", QUEUE, "-records", str(messages)])
    new.declare(QUEUE)
    uri = old.uri()
    with new.channel() as channel, Usage(target, source) as usage:
        began = time.monotonic()
        new.shovel("move", src_uri=uri, src_queue=QUEUE, dest_queue=QUEUE)
        until("the messages", lambda: channel.queue_declare(QUEUE, passive=True).method.message_count >= messages)
        seconds = time.monotonic() - began
    assert (old.counts(QUEUE)[0], new.counts(QUEUE)[0]) == (0, messages), "each message must have moved once"
    new.http("DELETE", f"parameters/shovel/{new.path}/move")
    new.http("DELETE", f"queues/{new.path}/{QUEUE}")
    target_s, source_s = usage.cpu_s
    return {"rate": messages / seconds, "cpu": messages / target_s, "source": 100 * source_s / seconds}


def row(sizes: argparse.Namespace) -> Iterator[Line]:
    # The suite collects statistics ten times as often as RabbitMQ's default.
    settings = {"collect_statistics_interval": 5000}
    with serving(Rabbit(settings)) as source, serving(Rabbit(settings, ["rabbitmq_shovel"])) as peer, running(1, ALLOW) as cluster:
        Samples(1, *(partial(moved, source, target, max(sizes.messages // 10, 1)) for target in (cluster, peer)))
        samples = Samples(sizes.rounds, *(partial(moved, source, target, sizes.messages) for target in (cluster, peer)))
    yield Line("Messages a second: our shovel, and RabbitMQ's", samples.shown("rate"), "2 times", samples.ratio("rate") >= 2)
    yield Line("Messages for each CPU second of the destination", samples.shown("cpu"))
    yield Line("The source's CPU, % of one core", samples.shown("source"))
