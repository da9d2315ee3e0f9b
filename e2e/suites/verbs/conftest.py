import os
import uuid

import pytest
from harness import Cluster

OFFSET = int(os.environ["PORT_OFFSET"])


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    """Three brokers that all tests share."""
    shared = Cluster(tmp_path_factory.mktemp("shared"), OFFSET, 3)
    yield shared
    shared.stop()


@pytest.fixture
def private_cluster(tmp_path_factory):
    """Starts clusters that end with the test. Further arguments go to `millrace local`."""
    started = []

    def start(brokers=1, *arguments):
        started.append(Cluster(tmp_path_factory.mktemp("private"), OFFSET + 10 * (len(started) + 1), brokers, arguments))
        return started[-1]

    yield start
    for one in started:
        one.stop()


@pytest.fixture
def name():
    return "n" + uuid.uuid4().hex[:10]


def pytest_collection_modifyitems(config, items):
    """test_coverage.py judges the whole suite, so it runs last, and only if no tests were selected."""
    guards = [item for item in items if item.path.name == "test_coverage.py"]
    is_whole = not (config.option.file_or_dir or config.option.keyword)
    items[:] = [item for item in items if item not in guards] + (guards if is_whole else [])
