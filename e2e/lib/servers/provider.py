"""An identity provider that is only a pair of keys, and the certificates of `suites/credentials`."""

import base64
import json
import subprocess
import time
from pathlib import Path


def encoded(data: bytes) -> bytes:
    return base64.urlsafe_b64encode(data).rstrip(b"=")


class Provider:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        subprocess.run([Path(__file__).resolve().parents[2] / "suites/credentials", folder], check=True)
        keys = {"jwks.endpoint.url": (folder / "jwks.json").as_uri(), "expected.issuer": "suite", "expected.audience": "brokers"}
        # With these a broker takes the tokens.
        self.login_settings = {f"sasl.oauthbearer.{key}": value for key, value in keys.items()}
        # With these it also reads their scopes.
        self.settings = self.login_settings | {"millrace.oauthbearer.scope.prefix": "rabbitmq."}
        # With these it has the certificate `server`, and trusts `client`.
        self.tls_settings = {"ssl.keystore.type": "PEM", "ssl.keystore.location": folder / "server.pem", "ssl.truststore.type": "PEM", "ssl.truststore.location": folder / "ca.crt"}

    def token(self, user: str, *scopes: str, seconds: int = 3600, key: str = "issuer", **further: object) -> str:
        """`key` may also be `forger`. `further` are more claims."""
        now = int(time.time())
        claims = {"sub": user, "iss": "suite", "aud": "brokers", "iat": now, "exp": now + seconds, "scope": " ".join(f"rabbitmq.{one}" for one in scopes)} | further
        text = b".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "first", "typ": "JWT"}, claims))
        signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", self.folder / f"{key}.key"], input=text)
        return (text + b"." + encoded(signature)).decode()
