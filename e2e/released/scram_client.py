"""A Kafka connection with a SCRAM login. The Python client libraries have neither the APIs of delegation tokens nor their login."""

import base64
import hashlib
import hmac
import io
import secrets
import socket
import struct
from typing import Any

from local_cluster import DEADLINE_S

METADATA, SASL_HANDSHAKE, SASL_AUTHENTICATE, CREATE_TOKEN, RENEW_TOKEN, EXPIRE_TOKEN, DESCRIBE_TOKENS = 3, 17, 36, 38, 39, 40, 41
SASL_AUTHENTICATION_FAILED = 58


def string(text: str) -> bytes:
    return struct.pack(">h", len(text.encode())) + text.encode()


def blob(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


class Answer(io.BytesIO):
    def number(self, size: int) -> int:
        return int.from_bytes(self.read(size), signed=True)

    def string(self) -> str:
        return self.read(max(self.number(2), 0)).decode()

    def blob(self) -> bytes:
        return self.read(self.number(4))

    def principal(self) -> str:
        return f"{self.string()}:{self.string()}"

    def checked(self) -> "Answer":
        error = self.number(2)
        assert error == 0, f"Kafka error {error}"
        return self

    def token(self) -> dict[str, Any]:
        return {"owner": self.principal(), "issued": self.number(8), "expires": self.number(8), "ends": self.number(8),
                "id": self.string(), "hmac": base64.b64encode(self.blob()).decode()}


class Connection:
    """Speaks version 1 of each API, which has no compact fields."""

    def __init__(self, port: int):
        with socket.create_connection(("127.0.0.1", port), DEADLINE_S) as connection:
            self.stream = connection.makefile("rwb")

    def close(self) -> None:
        self.stream.close()

    def call(self, api: int, body: bytes) -> Answer:
        self.stream.write(blob(struct.pack(">hhi", api, 1, 0) + string("released") + body))
        self.stream.flush()
        return Answer(self.stream.read(int.from_bytes(self.stream.read(4)))[4:])

    def log_in(self, user: str, password: str, bits: int, is_token: bool = False) -> bool:
        """RFC 5802, with Kafka's extension for tokens. False if the broker refuses the login."""
        algorithm = f"sha{bits}"
        self.call(SASL_HANDSHAKE, string(f"SCRAM-SHA-{bits}")).checked()
        first = f"n={user},r={secrets.token_hex()}" + (",tokenauth=true" if is_token else "")
        challenge = self._authenticate(f"n,,{first}")
        if challenge is None:
            return False
        fields = dict(field.split("=", 1) for field in challenge.split(","))
        salted = hashlib.pbkdf2_hmac(algorithm, password.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
        final = f"c=biws,r={fields['r']}"
        signed = f"{first},{challenge},{final}".encode()
        key = hmac.digest(salted, b"Client Key", algorithm)
        signature = hmac.digest(hashlib.new(algorithm, key).digest(), signed, algorithm)
        proof = bytes(a ^ b for a, b in zip(key, signature, strict=True))
        verifier = self._authenticate(f"{final},p={base64.b64encode(proof).decode()}")
        expected = hmac.digest(hmac.digest(salted, b"Server Key", algorithm), signed, algorithm)
        assert verifier in (None, f"v={base64.b64encode(expected).decode()}"), "the broker has another server key"
        return verifier is not None

    def _authenticate(self, message: str) -> str | None:
        answer = self.call(SASL_AUTHENTICATE, blob(message.encode()))
        error, text = answer.number(2), answer.string()
        assert error in (0, SASL_AUTHENTICATION_FAILED), text
        return None if error else answer.blob().decode()

    def topic_error(self, topic: str) -> int:
        answer = self.call(METADATA, struct.pack(">i", 1) + string(topic))
        for _ in range(answer.number(4)):
            _broker = answer.number(4), answer.string(), answer.number(4), answer.string()
        _controller, _topics = answer.number(4), answer.number(4)
        return answer.number(2)

    def create_token(self, renewer: str) -> bytes:
        """Returns the token's HMAC."""
        body = struct.pack(">i", 1) + string("User") + string(renewer) + struct.pack(">q", -1)
        return base64.b64decode(self.call(CREATE_TOKEN, body).checked().token()["hmac"])

    def renew_token(self, token: bytes, period_ms: int) -> None:
        self.call(RENEW_TOKEN, blob(token) + struct.pack(">q", period_ms)).checked()

    def expire_token(self, token: bytes) -> None:
        self.call(EXPIRE_TOKEN, blob(token) + struct.pack(">q", -1)).checked()

    def tokens(self) -> list[dict[str, Any]]:
        answer = self.call(DESCRIBE_TOKENS, struct.pack(">i", -1)).checked()
        return [answer.token() | {"renewers": [answer.principal() for _ in range(answer.number(4))]} for _ in range(answer.number(4))]
