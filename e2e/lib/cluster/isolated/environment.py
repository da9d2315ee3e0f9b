"""The speed of the brokers' disks and DNS, and their system clocks. environment.c applies the settings inside each broker."""

import contextlib
import os
import pathlib
import struct
import subprocess
from collections.abc import Iterable, Iterator

# struct settings of environment.c.
SETTINGS = struct.Struct("qqq")


def host(broker: int) -> str:
    return f"broker-{broker}.campaign.test"


class Environment:
    def __init__(self, directory: pathlib.Path, subnet: str, brokers: int) -> None:
        self.library, self.subnet = directory / "environment.so", subnet
        self.files = [directory / f"broker-{broker}.environment" for broker in range(brokers)]
        source = pathlib.Path(__file__).with_suffix(".c")
        subprocess.run(["cc", "-std=gnu23", "-Wall", "-O1", "-shared", "-fPIC", "-o", self.library, source, "-ldl"], check=True)
        for file in self.files:
            file.write_bytes(bytes(SETTINGS.size))

    def variables(self, broker: int) -> dict[str, str]:
        """The environment variables of a broker's process."""
        return {**os.environ, "LD_PRELOAD": str(self.library), "FAULT_SETTINGS": str(self.files[broker]),
                "FAULT_SUBNET": self.subnet}

    @contextlib.contextmanager
    def changed(self, brokers: Iterable[int], sync_ms: int = 0, lookup_ms: int = 0, clock_s: int = 0) -> Iterator[None]:
        files = [self.files[broker] for broker in brokers]
        try:
            overwrite(files, SETTINGS.pack(sync_ms, lookup_ms, clock_s))
            yield
        finally:
            overwrite(files, bytes(SETTINGS.size))


def overwrite(files: list[pathlib.Path], content: bytes) -> None:
    """In place: the brokers have the files mapped."""
    for file in files:
        with file.open("r+b") as opened:
            opened.write(content)
