import pytest

from cluster.base.installation import PACKAGES
from tests.architecture.source import read


@pytest.fixture(scope="session")
def modules():
    return read(*PACKAGES)
