import pytest
from lib import targets
from lib.targets import NAME, fresh
from lib.wire.amqp10_links import FROM_FIRST, Connection


def pytest_configure(config):
    config.addinivalue_line("markers", "slow: not in the sample")
    config.addinivalue_line("markers", "own: RabbitMQ 4.2 lacks the feature, or answers differently")


def pytest_collection_modifyitems(items):
    for item in items:
        if NAME != "millrace" and item.get_closest_marker("own"):
            item.add_marker(pytest.mark.skip(reason=f"not for {NAME}"))


@pytest.fixture(scope="session")
def target(tmp_path_factory):
    with targets.started(tmp_path_factory.mktemp(NAME)) as target:
        yield target


@pytest.fixture
def dial():
    """Opens sockets that end with the case."""
    connections = []

    def dial(target, broker=0, **options):
        connections.append(Connection(target.port("amqp", broker), **options))
        return connections[-1]

    yield dial
    for connection in connections:
        connection.drop()


@pytest.fixture
def connect(target, dial):
    def connect(broker=0, user="guest", password="guest", **options):
        connection = dial(target, broker)
        assert connection.log_in(user, password) == 0
        connection.open(target.vhost, **options)
        return connection

    return connect


@pytest.fixture
def session(connect):
    return connect().session()


@pytest.fixture
def declare(session):
    """Declares a queue through the first broker. The answer is its address."""

    def declare(kind="classic", **arguments):
        address = f"/queues/{fresh('q')}"
        arguments = {"x-" + name.replace("_", "-"): value for name, value in arguments.items()}
        status, body = session.manage("PUT", address, {"arguments": {"x-queue-type": kind, **arguments}})
        assert status == 201, body
        return address

    return declare


@pytest.fixture(params=["classic", "quorum", "stream"])
def kind(request):
    return request.param


@pytest.fixture
def start(kind):
    """The filter with which a receiver gets all messages of the queue."""
    return FROM_FIRST if kind == "stream" else None
