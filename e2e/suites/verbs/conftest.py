import uuid

import pytest
from lib.ports import free_offset
from lib.terminal import Terminal


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    """Three brokers that all tests share."""
    shared = Terminal(tmp_path_factory.mktemp("shared"), 3)
    yield shared
    shared.stop()


@pytest.fixture
def private_cluster(tmp_path_factory):
    """Starts clusters that end with the test. Further arguments go to `millrace local`."""
    started = []

    def start(brokers=1, *arguments, has_plugins=False):
        started.append(Terminal(tmp_path_factory.mktemp("private"), brokers, arguments, has_plugins))
        return started[-1]

    yield start
    for one in started:
        one.stop()


@pytest.fixture
def same_ports():
    """The arguments for a cluster that starts again on its data."""
    with free_offset() as offset:
        yield "--port-offset", offset


@pytest.fixture
def name():
    return "n" + uuid.uuid4().hex[:10]


def pytest_collection_modifyitems(config, items):
    """test_coverage.py judges the whole suite, so it runs last, and only if no tests were selected."""
    guards = [item for item in items if item.path.name == "test_coverage.py"]
    is_whole = not (config.option.file_or_dir or config.option.keyword)
    items[:] = [item for item in items if item not in guards] + (guards if is_whole else [])
