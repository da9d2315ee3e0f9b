"""TLS, and a token as the password. Each case starts a broker of its own."""

import contextlib
import os
import subprocess

import cluster
import pytest
import raw
import targets
from targets import HERE, HOST, eventually
from test_clients import Paho

pytestmark = [pytest.mark.only("millrace"), pytest.mark.slow]
OFFSET = int(os.environ["PORT_OFFSET"]) + 10


@contextlib.contextmanager
def configured(folder, keys):
    """Local mode takes no keys of security, so this broker starts from a file."""
    ports = {"kafka": 9092, "peer": 7644, "admin": 9644, "amqp": 5672, "management": 15672, "mqtt": 1883}
    ports = {name: port + OFFSET for name, port in ports.items()}
    fixed = {
        "node.id": 0,
        "cluster.id": "secured",
        "listeners": ",".join(f"{name.upper()}://{HOST}:{port}" for name, port in ports.items()),
        "controller.quorum.voters": f"0@{HOST}:{ports['peer']}",
        "log.dirs": folder / "data",
        "millrace.amqp.guest.loopback": "true",
    }
    (folder / "broker.properties").write_text("".join(f"{key}={value}\n" for key, value in (fixed | keys).items()))
    with subprocess.Popen([cluster.binary(), "broker", "--config", folder / "broker.properties"]) as broker:
        try:
            yield targets.Target(ports)
        finally:
            broker.kill()


def test_paho_uses_tls_on_tcp_and_on_websockets(tmp_path, topic):
    with targets.millrace(tmp_path, OFFSET, 1, None, "--tls") as target:
        admin = target.local.data / "users/admin"
        options = {"login": ("admin", (admin / "password").read_text().strip()), "ca": str(admin / "ca.crt")}
        clients = [Paho(target, "5", transport, **options) for transport in ("tcp", "websockets")]
        for client in clients:
            client.subscribe(topic, 1)
        for sender in clients:
            payload = os.urandom(200_000)
            sender.publish(topic, payload, 1)
            assert [client.message().payload == payload for client in clients] == [True, True]
        for client in clients:
            client.close()


def test_a_connection_ends_with_its_token(tmp_path, topic):
    credentials = tmp_path / "credentials"
    subprocess.run([HERE.parent / "credentials", credentials], check=True)
    provider = {"jwks.endpoint.url": (credentials / "jwks.json").as_uri(), "expected.issuer": "suite", "expected.audience": "brokers"}

    def log_in(key):
        token = subprocess.check_output([HERE.parent / "secured/token", "4", key], env={**os.environ, "CREDENTIALS": str(credentials)}, text=True)
        client = raw.Client(target.port("mqtt"))
        return client if client.connect(topic, "app", token) == 0 else None

    with configured(tmp_path, {f"sasl.oauthbearer.{key}": value for key, value in provider.items()}) as target:
        eventually(lambda: target.api("PUT", "users/app", {"password_hash": "", "tags": ""}) is None)
        target.permit("%2F", "app")
        client = eventually(lambda: log_in("issuer"))
        client.subscribe(topic)
        assert client.ending() == 0xA0
        assert log_in("forger") is None
