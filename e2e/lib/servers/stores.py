"""The place of one test in an object store, as brokers and the command line are told of it."""

import json
import ssl
import subprocess
import uuid
from pathlib import Path
from typing import Any

from lib.program import millrace
from lib.servers import object_stores
from lib.servers.proxy import Proxy

FLAGS = {"endpoint": "--endpoint", "credentials.dir": "--keys-dir", "ca.file": "--store-ca-file"}


class Store:
    """`location` has the suffixes of the keys `millrace.object.store.*`."""

    def __init__(self, url: str) -> None:
        self.location = {"url": url}

    def settings(self, prefix: str) -> dict[str, str]:
        return {prefix + suffix: value for suffix, value in self.location.items()}

    def command(self, verb: str, *words: object) -> subprocess.CompletedProcess[str]:
        """Runs `millrace backup list` or `verify`."""
        flags = [f"{flag}={self.location[suffix]}" for suffix, flag in FLAGS.items() if suffix in self.location]
        return millrace("backup", verb, self.location["url"], *flags, *words)

    def listed(self, *words: object) -> Any:
        """One entry for each timeline, the newest last."""
        ended = self.command("list", "-o", "json", *words)
        assert ended.returncode == 0, ended.stderr
        return json.loads(ended.stdout)

    def points(self) -> Any:
        """The points in the window of the newest timeline, each with `number`, `time_ms` and `state`."""
        return self.listed("--points")[-1]["points"]

    def verify(self) -> Any:
        """Fails on any damage."""
        ended = self.command("verify", "-o", "json")
        assert ended.returncode == 0, ended.stdout + ended.stderr
        return json.loads(ended.stdout)


class Folder(Store):
    def __init__(self, path: Path) -> None:
        super().__init__(f"file://{path}")
        self.path = path

    def files(self, kind: str) -> list[Path]:
        """The `points` or the `objects` of all timelines, the oldest first."""
        return sorted((file for file in self.path.glob(f"*/{kind}/*") if "#" not in file.name), key=lambda file: file.name)


class Remote(Store):
    """A new path on a server, behind a proxy of its own. `secret` is a folder for the keys."""

    def __init__(self, scheme: str, secret: Path, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(f"{scheme}://{object_stores.BUCKET}/{uuid.uuid4().hex}")
        is_s3 = scheme == "s3"
        self.proxy, self.secret = Proxy(object_stores.seaweedfs() if is_s3 else object_stores.azurite(), tls), secret
        self.keys = object_stores.S3_KEYS if is_s3 else object_stores.AZURE_KEYS
        self.write_keys(self.keys)
        self.location |= {"endpoint": self.proxy.endpoint + ("" if is_s3 else f"/{object_stores.AZURE_ACCOUNT}"), "credentials.dir": str(secret)}

    def write_keys(self, keys: dict[str, str]) -> None:
        for name, value in keys.items():
            (self.secret / ".new").write_text(value + "\n")
            (self.secret / ".new").replace(self.secret / name)
