"""python3 -m lib.cluster FOLDER: starts a broker for each NAME.properties, with the log NAME.log. This serves suites in shell.

Each file must name an ADMIN listener on 127.0.0.1, without TLS. One line is printed when all are ready. SIGTERM kills them."""

import contextlib
import re
import signal
import sys
from pathlib import Path

from lib.cluster.broker import Broker
from lib.ports import HOST


def configured(node: int, config: Path) -> Broker:
    admin = re.search(rf"^listeners=.*\bADMIN://{HOST}:(\d+)", config.read_text(), re.MULTILINE)
    if not admin:
        sys.exit(f"{config} has no ADMIN listener on {HOST}")
    broker = Broker(node, config.parent, {"ADMIN": int(admin[1])})
    broker.config, broker.log = config, config.with_suffix(".log")
    return broker


def main(folder: str) -> None:
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda *_: sys.exit())
    brokers = [configured(*numbered) for numbered in enumerate(sorted(Path(folder).glob("*.properties")))]
    with contextlib.ExitStack() as running:
        for broker in brokers:
            running.callback(broker.kill)
            broker.launch()
        for broker in brokers:
            broker.await_ready()
        print("ready", flush=True)
        signal.pause()


if __name__ == "__main__":
    main(*sys.argv[1:])
