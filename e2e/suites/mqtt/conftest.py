from pathlib import Path

import pytest
from lib import targets
from lib.targets import NAME, fresh
from lib.wire.mqtt import Client


def pytest_configure(config):
    config.addinivalue_line("markers", "slow: not in the sample")
    config.addinivalue_line("markers", "only(*targets): needs what only these targets have")


def pytest_collection_modifyitems(items):
    """A case in known-TARGET must fail, so the list cannot go stale. A reason that starts with `sometimes` allows a pass."""
    lines = Path(__file__).with_name(f"known-{NAME}").read_text().splitlines() if NAME != "millrace" else []
    known = dict(line.split("\t") for line in lines if not line.startswith("#"))
    for item in items:
        if any(NAME not in mark.args for mark in item.iter_markers("only")):
            item.add_marker(pytest.mark.skip(reason=f"not for {NAME}"))
        elif reason := known.get(item.name) or known.get(item.originalname):
            item.add_marker(pytest.mark.xfail(reason=reason, strict=not reason.startswith("sometimes")))


@pytest.fixture(scope="session")
def target(tmp_path_factory):
    with targets.started(tmp_path_factory.mktemp(NAME)) as target:
        yield target


@pytest.fixture
def topic():
    """A first level that no other case uses."""
    return fresh("t")


@pytest.fixture
def name():
    """A client id or group name that no other case uses."""
    return fresh("c")


@pytest.fixture
def dial(target):
    """Opens sockets that end with the case."""
    clients = []

    def dial(version=5, broker=0):
        clients.append(Client(target.port("mqtt", broker), version))
        return clients[-1]

    yield dial
    for client in clients:
        client.drop()


@pytest.fixture
def connect(target, dial):
    def connect(client_id=None, version=5, broker=0, user=None, password="guest", **options):
        client = dial(version, broker)
        reason = client.connect(fresh("c") if client_id is None else client_id, user or target.mqtt_user, password, **options)
        assert reason == 0, client.connack
        return client

    return connect


@pytest.fixture
def resume(connect, name):
    """Connects to the case's lasting session."""

    def resume(version=5, **options):
        return connect(name, version, clean=False, **({"session_expiry": 300} if version == 5 else {}) | options)

    return resume
