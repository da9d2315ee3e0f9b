"""The speed of the store and the relay without a broker. A cold read cannot be faster."""

import contextlib
import hashlib
import hmac
import http.client
import os
import time
from concurrent.futures import ThreadPoolExecutor

from lib.servers import object_stores

BLOCK_BYTES = 4 << 20
BLOCKS = 32
READERS = 16
PATH = f"/{object_stores.BUCKET}/bare-reads"


def mb_per_s(port: int, total_mb: int) -> float:
    """Reads ranges of the size that a broker reads."""
    request(port, "PUT", body=os.urandom(BLOCK_BYTES) * BLOCKS)

    def read(number: int) -> int:
        start = number % BLOCKS * BLOCK_BYTES
        return len(request(port, "GET", {"Range": f"bytes={start}-{start + BLOCK_BYTES - 1}"}))

    began = time.monotonic()
    with ThreadPoolExecutor(READERS) as pool:
        total = sum(pool.map(read, range(max(READERS, total_mb * 10**6 // BLOCK_BYTES))))
    return total / 1e6 / (time.monotonic() - began)


def request(port: int, method: str, headers: dict[str, str] | None = None, body: bytes | None = None) -> bytes:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
        connection.request(method, PATH, body, signed(port, method) | (headers or {}))
        answer = connection.getresponse()
        content = answer.read()
    if answer.status not in (200, 206):
        raise RuntimeError(f"the store answers {answer.status}: {content[:200]!r}")
    return content


def signed(port: int, method: str) -> dict[str, str]:
    """The headers of AWS Signature Version 4."""
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    headers = {"host": f"127.0.0.1:{port}", "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": now}
    names, scope = ";".join(headers), f"{now[:8]}/us-east-1/s3/aws4_request"
    canonical = "\n".join([method, PATH, "", *(f"{name}:{value}" for name, value in headers.items()), "", names, "UNSIGNED-PAYLOAD"])
    text = "\n".join(["AWS4-HMAC-SHA256", now, scope, hashlib.sha256(canonical.encode()).hexdigest()])
    key = f"AWS4{object_stores.S3_KEYS['AWS_SECRET_ACCESS_KEY']}".encode()
    for part in (*scope.split("/"), text):
        key = hmac.digest(key, part.encode(), "sha256")
    credential = f"{object_stores.S3_KEYS['AWS_ACCESS_KEY_ID']}/{scope}"
    return headers | {"Authorization": f"AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders={names}, Signature={key.hex()}"}
