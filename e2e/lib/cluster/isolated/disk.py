"""A file system of a broker's own, which can be filled, and can lose what was not synced. Needs root."""

import contextlib
import errno
import fcntl
import os
import pathlib
import shutil
import struct
import subprocess
from collections.abc import Iterator

# Takes room only where it is written.
SIZE_BYTES = 8 << 30
BLOCK_BYTES = 4096
# Of linux/ext4.h: stop at once, and write neither data nor the journal.
EXT4_IOC_SHUTDOWN, NOLOGFLUSH = 0x8004587D, 2


class Disk:
    """ext4 in the file `image`, mounted on `directory`."""

    def __init__(self, image: pathlib.Path, directory: pathlib.Path):
        self.image, self.directory, self.cut = image, directory, False
        with open(image, "wb") as file:
            file.truncate(SIZE_BYTES)
        subprocess.run(["mkfs.ext4", "-q", "-m", "0", image], check=True)
        self.mount()

    def mount(self) -> None:
        subprocess.run(["mount", "-o", "loop,noinit_itable", self.image, self.directory], check=True)

    def unmount(self) -> None:
        subprocess.run(["umount", self.directory], check=True)

    @contextlib.contextmanager
    def full(self, free_bytes: int = 0) -> Iterator[None]:
        """Only `free_bytes` are left meanwhile, and the blocks that the broker frees."""
        ballast = self.directory / "ballast"
        try:
            with open(ballast, "wb") as file:
                size, step = 0, SIZE_BYTES // 8
                if free_bytes:
                    os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(self.directory).free - free_bytes)
                while step >= BLOCK_BYTES and not free_bytes:
                    try:
                        os.posix_fallocate(file.fileno(), size, step)
                        size += step
                    except OSError as error:
                        if error.errno != errno.ENOSPC:
                            raise
                        step //= 2
            yield
        finally:
            ballast.unlink()

    def cut_power(self) -> None:
        """What only memory has is lost, and every call fails until `power_on`."""
        self.cut = True
        directory = os.open(self.directory, os.O_RDONLY)
        try:
            fcntl.ioctl(directory, EXT4_IOC_SHUTDOWN, struct.pack("I", NOLOGFLUSH))
        finally:
            os.close(directory)

    def power_on(self) -> None:
        """Nobody may have a file open."""
        if self.cut:
            self.unmount()
            self.mount()
            self.cut = False
