"""Discover the setup steps in the ``steps`` package."""

from collections.abc import Sequence
from functools import cache

from common.plugins import load_modules
from portal.set_up import steps
from portal.set_up.step import Step


@cache
def known_steps() -> Sequence[Step]:
    """Return the steps in order."""
    discovered = [module.STEP for module in load_modules(steps)]
    return sorted(discovered, key=lambda step: step.position)
