"""Reads and writes the file `recorded`. As a script it records RabbitMQ's answers.

A line has PUBLISHER/MESSAGE>CONSUMER, a tab, and the answers by route in JSON. The answer of `classic` is whole.
The others have only the fields that differ from it, and null for a field that they lack.
"""

import json
import tempfile
from collections import defaultdict
from pathlib import Path

import routes
from lib import targets

FILE = Path(__file__).with_name("recorded")
Recording = dict[str, dict[str, routes.Answer]]


def read() -> Recording:
    recording: Recording = {}
    for line in FILE.read_text().splitlines():
        case, text = line.split("\t")
        changes = json.loads(text)
        recording[case] = {route: {k: v for k, v in (changes["classic"] | change).items() if v is not None} for route, change in changes.items()}
    return recording


def write(recording: Recording) -> None:
    lines = []
    for case, answers in recording.items():
        base = answers["classic"]
        changes = {route: {k: answer.get(k) for k in base | answer if answer.get(k) != base.get(k)} for route, answer in answers.items()}
        lines.append(f"{case}\t{json.dumps({**changes, 'classic': base}, sort_keys=True, separators=(',', ':'), ensure_ascii=False)}\n")
    FILE.write_text("".join(sorted(lines)))


def main() -> None:
    recording: Recording = defaultdict(dict)
    with tempfile.TemporaryDirectory() as folder, targets.started(Path(folder)) as target:
        for publisher, route, consumer in routes.CASES:
            with routes.scene_on(target) as scene:
                answers, _ = routes.carry(scene, publisher, route, consumer, routes.names_on(publisher, route))
            for name, answer in answers.items():
                recording[f"{publisher}/{name}>{consumer}"][route] = answer
    write(recording)


if __name__ == "__main__":
    main()
