"""What the command line offers: verbs, flags, their values and their environment variables."""

import pathlib
import re
import subprocess
from collections.abc import Iterator

from local_cluster import MANAGEMENT_PORT

# Not in any help text, but pods and local mode use them.
HIDDEN = {"verb millrace await-rack": ["await-rack"], "flag millrace broker --exit-with-parent": ["broker", "--exit-with-parent"]}
AMQPCTL = ["amqpctl", "--management", f"http://guest:guest@127.0.0.1:{MANAGEMENT_PORT}"]
AMQPCTL_OPTION = "amqpctl-option "


def call(binary: str, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([binary, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False)


def offered(binary: str, recorded: set[str]) -> set[str]:
    """Needs a running cluster for the options of amqpctl."""
    items = set(from_help(binary, []))
    items |= {item for item, words in HIDDEN.items() if call(binary, *words, "--help").returncode == 0}
    items |= {f"amqpctl-verb {verb}" for verb in re.findall(r"^ +([a-z_]+)\b", call(binary, *AMQPCTL).stdout, re.MULTILINE)}
    for item in recorded:
        if item.startswith(AMQPCTL_OPTION) and call(binary, *AMQPCTL, "list_queues", *item.split()[1:]).returncode == 0:
            items.add(item)
    return items


def from_help(binary: str, path: list[str]) -> Iterator[str]:
    text = call(binary, *path, "--help").stdout
    name = " ".join(["millrace", *path])
    yield f"verb {name}"
    # An entry is a line that begins with a flag, and the deeper lines that describe it.
    for entry in re.split(r"^(?= {2}-\w| {6}--\w)", text.partition("\nOptions:\n")[2], flags=re.MULTILINE)[1:]:
        flags = re.findall(r"--?\w[\w-]*", re.split(r" {2}| [<\[]|\n", entry.strip())[0])
        yield from (f"flag {name} {flag}" for flag in flags)
        yield from (f"environment {name} {variable}" for variable in re.findall(r"\[env:\s+(\w+)", entry))
        values = re.findall(r"[\w-]+", "".join(re.findall(r"\[possible\s+values:([^]]*)]", entry)))
        values += re.findall(r"^ +- ([\w-]+)", entry, re.MULTILINE)
        yield from (f"flag {name} {flags[-1]} {value}" for value in values)
    commands = text.partition("\nCommands:\n")[2].partition("\n\n")[0]
    for verb in re.findall(r"^ {2}([\w-]+)", commands, re.MULTILINE):
        if verb != "help":
            yield from from_help(binary, [*path, verb])


def candidates(tree: pathlib.Path) -> set[str]:
    """The options of amqpctl in a release's source, each with a value if it takes one."""
    source = (tree / "operator/cli/src/verb/amqpctl/words.rs").read_text()
    valued, _, plain = source.partition("const FLAGS")
    values = {"vhost": "/", "formatter": "json", "format": "json", "apply-to": "queues", "default-queue-type": "quorum"}
    pair = r'\("(-[\w-]+)", "([\w-]+)"\)'
    return ({f"{AMQPCTL_OPTION}{option} {values.get(name, '10')}" for option, name in re.findall(pair, valued)}
            | {AMQPCTL_OPTION + option for option, _ in re.findall(pair, plain)})
