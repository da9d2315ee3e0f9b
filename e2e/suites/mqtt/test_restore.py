"""A cluster that is restored from a backup has the sessions and the retained messages."""

import contextlib
import os
import subprocess

import cluster
import pytest
from raw import Client
from targets import HOST, START_DEADLINE_S, eventually

pytestmark = [pytest.mark.only("millrace"), pytest.mark.slow]
PORTS = {name: port + int(os.environ["PORT_OFFSET"]) + 15 for name, port in {"KAFKA": 9092, "ADMIN": 9644, "PEER": 7644, "MQTT": 1883}.items()}


@contextlib.contextmanager
def broker(folder, name, keys):
    fixed = {
        "node.id": 0,
        "cluster.id": name,
        "listeners": ",".join(f"{listener}://{HOST}:{port}" for listener, port in PORTS.items()),
        "controller.quorum.voters": f"0@{HOST}:{PORTS['PEER']}",
        "log.dirs": folder / name,
        "millrace.amqp.guest.loopback": "true",
    }
    (folder / "broker.properties").write_text("".join(f"{key}={value}\n" for key, value in (fixed | keys).items()))
    with subprocess.Popen([cluster.binary(), "broker", "--config", folder / "broker.properties"]) as process:
        try:
            eventually(lambda: connect("probe"), START_DEADLINE_S).disconnect()
            yield
        finally:
            process.terminate()


def connect(client_id, **options):
    client = Client(PORTS["MQTT"])
    assert client.connect(client_id, "guest", "guest", **options) == 0
    return client


def test_a_restored_cluster_resumes_a_session_and_has_the_retained_messages(tmp_path):
    store, lasting = tmp_path / "store", {"clean": False, "session_expiry": 300}
    store.mkdir()
    with broker(tmp_path, "first", {"millrace.object.store.url": store.as_uri(), "millrace.backup.enable": "true"}):
        connect("device", **lasting).subscribe("orders/+", 2).disconnect()
        publisher = connect("publisher")
        publisher.publish("orders/1", b"queued", 2)
        publisher.publish("state/1", b"retained", retain=True)
        command = [cluster.binary(), "backup", "create", "point", "--wait", "--admin", f"http://{HOST}:{PORTS['ADMIN']}"]
        subprocess.run(command, check=True, timeout=START_DEADLINE_S)
    with broker(tmp_path, "restored", {"millrace.restore.url": store.as_uri(), "millrace.restore.backup": "point"}):
        device = connect("device", **lasting)
        assert device.connack.session_present
        queued = device.message()
        # A session that was rebuilt from its queue's bindings would have QoS 1.
        assert (queued.payload, queued.qos) == (b"queued", 2)
        retained = connect("reader").subscribe("state/#").message()
        assert (retained.payload, retained.retain) == (b"retained", True)
