"""Object stores that run on loopback with static keys. Each is started once, at its first use, and ends with the tests."""

import atexit
import base64
import contextlib
import email.utils
import functools
import hmac
import http.client
import json
import shutil
import subprocess
import tempfile
from pathlib import Path

from lib.ports import free_port
from lib.wait import until

HERE = Path(__file__).parent
BUCKET = "backups"
S3_KEYS = {"AWS_ACCESS_KEY_ID": "millrace", "AWS_SECRET_ACCESS_KEY": "the-secret-of-the-tests"}
AZURE_ACCOUNT, AZURE_SECRET = "millrace", b"the-secret-of-the-tests"
AZURE_KEYS = {"AZURE_STORAGE_ACCOUNT_NAME": AZURE_ACCOUNT, "AZURE_STORAGE_ACCOUNT_KEY": base64.b64encode(AZURE_SECRET).decode()}


def scratch() -> Path:
    folder = tempfile.mkdtemp(prefix="millrace-store-")
    atexit.register(shutil.rmtree, folder)
    return Path(folder)


def serve(folder: Path, command: list[str], env: dict[str, str] | None = None) -> None:
    with (folder / "log").open("w") as log:
        process = subprocess.Popen(command, cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=env)
    atexit.register(process.wait)
    atexit.register(process.kill)


def status(port: int, method: str, path: str, headers: dict[str, str] | None = None, body: bytes | None = None) -> int:
    """0 if nothing answers."""
    with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
        connection.request(method, path, body, headers or {})
        return connection.getresponse().status
    return 0


def installed(*command: object) -> str:
    ended = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, text=True, check=False)
    assert ended.returncode == 0, f"{command[0]} could not install a store; SeaweedFS needs micromamba, and Azurite needs npm"
    return ended.stdout.strip()


def seaweedfs(server: int = 0) -> int:
    """The port of an S3 server that has BUCKET. Another number starts another server."""
    return seaweedfs_ports(server)["s3.port"]


def seaweedfs_file(method: str, path: str, body: bytes | None = None) -> bytes:
    """Reads, replaces or deletes an object of the first server without a signature. `path` begins with the bucket."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", seaweedfs_ports(0)["filer.port"])) as connection:
        connection.request(method, f"/buckets{path}", body)
        response = connection.getresponse()
        assert response.status < 300, (method, path, response.status)
        return response.read()


@functools.cache
def seaweedfs_ports(_server: int) -> dict[str, int]:
    programs, folder = installed(HERE / "seaweedfs"), scratch()
    keys = {"accessKey": S3_KEYS["AWS_ACCESS_KEY_ID"], "secretKey": S3_KEYS["AWS_SECRET_ACCESS_KEY"]}
    user = {"name": "millrace", "credentials": [keys], "actions": ["Read", "Write", "List"]}
    (folder / "s3.json").write_text(json.dumps({"identities": [user]}))
    ports = {f"{part}.port{kind}": free_port() for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
    options = ports | {
        "dir": folder,
        "ip": "127.0.0.1",
        "ip.bind": "127.0.0.1",
        "master.telemetry": "false",
        "master.volumeSizeLimitMB": 1024,
        "volume.max": 64,
        "filer.localSocket": folder / "filer.socket",
        "s3.localSocket": folder / "s3.socket",
        "s3.config": folder / "s3.json",
        "s3.port.iceberg": 0,
    }
    serve(folder, [f"{programs}/weed", "server", "-s3", *(f"-{name}={value}" for name, value in options.items())], env={})
    # A file is accepted once the volumes are up, and its folder is the bucket.
    until("the S3 server's volumes", lambda: status(ports["filer.port"], "PUT", f"/buckets/{BUCKET}/ready", body=bytes(5000)) == 201)
    # The bucket gets volumes of its own with its first file. An upload that breaks off meanwhile can leave it without any.
    until("the bucket's volumes", lambda: status(ports["filer.port"], "PUT", f"/buckets/{BUCKET}/grown", body=bytes(5000)) == 201)
    until("the S3 server", lambda: status(ports["s3.port"], "GET", "/healthz") == 200)
    return ports


@functools.cache
def azurite() -> int:
    """The port of Azure's emulator, which has the container BUCKET."""
    program, folder, port = installed(HERE / "azurite"), scratch(), free_port()
    accounts = f"AZURITE_ACCOUNTS={AZURE_ACCOUNT}:{AZURE_KEYS['AZURE_STORAGE_ACCOUNT_KEY']}"
    options = ["--blobHost", "127.0.0.1", "--blobPort", str(port), "--silent", "--disableTelemetry", "--skipApiVersionCheck"]
    serve(folder, ["env", accounts, program, *options])
    headers = {"x-ms-date": email.utils.formatdate(usegmt=True), "x-ms-version": "2023-11-03"}
    signed = ["PUT", *[""] * 11, *(f"{name}:{value}" for name, value in headers.items()), f"/{AZURE_ACCOUNT}" * 2 + f"/{BUCKET}", "restype:container"]
    signature = base64.b64encode(hmac.digest(AZURE_SECRET, "\n".join(signed).encode(), "sha256")).decode()
    headers["Authorization"] = f"SharedKey {AZURE_ACCOUNT}:{signature}"
    created = until("Azure's emulator", lambda: status(port, "PUT", f"/{AZURE_ACCOUNT}/{BUCKET}?restype=container", headers))
    assert created == 201, created
    return port
