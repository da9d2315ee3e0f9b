import os

import feature_level
import pytest
from local_cluster import HERE


@pytest.fixture
def binary():
    return os.environ["MILLRACE"]


@pytest.fixture(params=sorted(archive.parent.name for archive in HERE.glob("*/data.tar.xz")) or ["none-is-recorded"])
def release(request):
    """The folder that `record` wrote."""
    return HERE / request.param


@pytest.fixture
def level(release):
    return feature_level.of_release(release)
