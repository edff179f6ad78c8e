"""Discover the setup steps in the ``steps`` package."""

from collections.abc import Sequence
from functools import cache

from common.plugins import load_modules
from portal.setup import steps
from portal.setup.step import SetupStep


@cache
def get_setup_steps() -> Sequence[SetupStep]:
    discovered = [module.STEP for module in load_modules(steps)]
    return sorted(discovered, key=lambda step: step.position)
