"""Follow docs/getting-started.md step by step, against the demo that `make run` starts."""

import pytest

from tests.support.manual_reader import DOCS, STEP, open_reader


@pytest.mark.timeout(900)
def test_tutorial_works_as_written(browser):
    with open_reader(browser) as reader:
        kinds = reader.follow((DOCS / "getting-started.md").read_text())
        assert kinds == set(STEP.groupindex) - {"sign_in", "choose", "check"}
        assert reader.terminals["server"].communicate(timeout=60) == (None, None)
        assert reader.terminals["server"].returncode == 0
