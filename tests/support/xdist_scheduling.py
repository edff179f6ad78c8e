"""Scheduling for pytest-xdist: a group of tests stays in one process, and groups start in order.

A group that is split between processes sets up its fixtures in each of them. `--dist loadgroup`
has no effect here: pytest-xdist 3.8 writes the group into a field that pytest 9.2 no longer has.

Only workers collect tests, so the first worker writes a plan for the scheduler to read.
"""

import json
from functools import cached_property
from pathlib import Path

from xdist.scheduler import LoadScopeScheduling

from tests.support.ordering import group_tests

SHARED_FIXTURE = "_stack"
"""Starts a whole Gatehouse installation. All files that use it run in the same process."""


def write_plan(items, path: Path) -> None:
    """Record the group of each test."""
    groups = {}
    for tests in group_tests(items):
        is_sharing = any(SHARED_FIXTURE in item.fixturenames for item in tests)
        name = SHARED_FIXTURE if is_sharing else tests[0].nodeid
        groups |= {item.nodeid: name for item in tests}
    path.write_text(json.dumps(groups))


class ByGroup(LoadScopeScheduling):
    def __init__(self, config, log, plan_path: Path):
        super().__init__(config, log)
        self.plan_path = plan_path
        config.option.loadscopereorder = False

    @cached_property
    def plan(self) -> dict:
        return json.loads(self.plan_path.read_text())

    def _split_scope(self, nodeid: str) -> str:
        return self.plan[nodeid]
