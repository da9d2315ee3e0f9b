"""store.py ADDRESS FOLDER: an S3 server on loopback, behind two faulty proxies with TLS on ADDRESS.

Writes the certificate and the keys into FOLDER, and prints both endpoints. The second proxy takes no write until a line arrives on
standard input. At the end of the input it prints the counts of requests and faults."""

import json
import ssl
import subprocess
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
from lib.servers import object_stores, proxy

FAULT_RATE = 0.02


def certify(address: str, folder: Path) -> ssl.SSLContext:
    request = ["openssl", "req", "-x509", "-days", "2", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"]
    authority = ["-keyout", "ca.key", "-out", "ca.crt", "-subj", "/CN=ca"]
    server = ["-CA", "ca.crt", "-CAkey", "ca.key", "-keyout", "tls.key", "-out", "tls.crt", "-subj", "/CN=store",
              "-addext", "basicConstraints=critical,CA:FALSE", "-addext", f"subjectAltName=IP:{address}"]
    for options in (authority, server):
        subprocess.run([*request, *options], cwd=folder, check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "tls.crt", folder / "tls.key")
    return context


def main(address: str, folder: Path) -> None:
    (folder / "keys").write_text("".join(f"{name}={value}\n" for name, value in object_stores.S3_KEYS.items()))
    tls = certify(address, folder)
    first, second = (proxy.Proxy(object_stores.seaweedfs(), tls, address) for _ in range(2))
    first.rates = second.rates = dict.fromkeys(proxy.FAULTS, FAULT_RATE)
    second.is_read_only = True
    print(first.endpoint, second.endpoint, flush=True)
    for _ in sys.stdin:
        second.is_read_only = False
    print(json.dumps(first.counts + second.counts), file=sys.stderr)


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
