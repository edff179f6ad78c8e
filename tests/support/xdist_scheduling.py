"""Scheduling for pytest-xdist: a file's tests stay in one process, and files start in order.

A file that is split between processes sets up its shared fixtures in each of them. `--dist loadgroup`
has no effect here: pytest-xdist 3.8 writes the group into a field that pytest 9.2 no longer has.

Only workers collect tests, so the first worker writes a plan for the scheduler to read.
"""

import json
from functools import cached_property
from pathlib import Path

from xdist.scheduler import LoadScopeScheduling

SHARED_FIXTURE = "_stack"
"""Starts a whole Gatehouse installation. All files that use it run in the same process."""


def write_plan(items, path: Path) -> None:
    """Record the group of each file."""
    groups = {_file(item.nodeid): _file(item.nodeid) for item in items}
    for item in items:
        if SHARED_FIXTURE in item.fixturenames:
            groups[_file(item.nodeid)] = SHARED_FIXTURE
    path.write_text(json.dumps(groups))


def _file(nodeid: str) -> str:
    return nodeid.split("::", 1)[0]


class ByFile(LoadScopeScheduling):
    def __init__(self, config, log, plan_path: Path):
        super().__init__(config, log)
        self.plan_path = plan_path
        config.option.loadscopereorder = False

    @cached_property
    def plan(self) -> dict:
        return json.loads(self.plan_path.read_text())

    def _split_scope(self, nodeid: str) -> str:
        return self.plan[_file(nodeid)]
