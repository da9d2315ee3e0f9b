import contextlib

import pika
import pytest
from lib import targets
from lib.ports import HOST
from lib.wire.stomp import Raw


def pytest_configure(config):
    config.addinivalue_line("markers", "slow: left out of the sample")
    config.addinivalue_line("markers", "differs(reason, always=True): RabbitMQ 4.2 fails the case, for this reason")
    config.addinivalue_line("markers", "own: needs Millrace's settings or brokers")


def pytest_collection_modifyitems(items):
    for item in items if targets.NAME == "rabbitmq" else []:
        if item.get_closest_marker("own"):
            item.add_marker(pytest.mark.skip)
        elif differs := item.get_closest_marker("differs"):
            item.add_marker(pytest.mark.xfail(reason=differs.args[0], strict=differs.kwargs.get("always", True)))


@pytest.fixture(scope="session")
def target(tmp_path_factory):
    with targets.started(tmp_path_factory.mktemp("target")) as target:
        yield target


@pytest.fixture
def dial(target):
    with contextlib.ExitStack() as stack:
        yield lambda broker=0: stack.enter_context(contextlib.closing(Raw(target.port("stomp", broker))))


@pytest.fixture
def connect(target, dial):
    def connect(broker=0, **headers):
        client = dial(broker)
        connected = client.log_in(**{"host": target.vhost} | headers)
        assert connected.command == "CONNECTED", connected
        return client

    return connect


@pytest.fixture
def client(connect):
    return connect()


@pytest.fixture
def name():
    return targets.fresh("n")


@pytest.fixture
def queue(name):
    return f"/queue/{name}"


@pytest.fixture
def amqp(target):
    with pika.BlockingConnection(pika.ConnectionParameters(HOST, target.port("amqp", 2), target.vhost)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        yield channel
