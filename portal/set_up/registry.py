"""Finds the steps: every module in ``steps`` is one."""

from collections.abc import Sequence
from functools import cache

from common.plugins import load_modules
from portal.set_up import steps
from portal.set_up.step import Step


@cache
def known_steps() -> Sequence[Step]:
    """Return them in their order."""
    found = [module.STEP for module in load_modules(steps)]
    return sorted(found, key=lambda step: step.position)
