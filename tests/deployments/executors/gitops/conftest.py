import pytest

from tests.support.fake_forge import FakeForge
from tests.support.programs import find_program
from tests.support.suites import require


@pytest.fixture
def forge(tmp_path):
    require(find_program("git"), reason="git is not installed")
    with FakeForge(tmp_path) as forge:
        yield forge
