import pytest
import routes
from lib import targets


def pytest_configure(config):
    config.addinivalue_line("markers", "slow: not in the sample")


@pytest.fixture(scope="session")
def target(tmp_path_factory):
    with targets.started(tmp_path_factory.mktemp(targets.NAME)) as target:
        yield target


@pytest.fixture
def scene(target):
    with routes.scene_on(target) as scene:
        yield scene
