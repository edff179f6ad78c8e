"""Finds the systems: every folder in ``systems`` is one."""

from collections.abc import Mapping
from functools import cache

from common.plugins import load_subpackage_modules
from integrations.deployment_gates import systems
from integrations.deployment_gates.system import System


@cache
def known_systems() -> Mapping[str, System]:
    """Return them by name."""
    found = [module.SYSTEM for module in load_subpackage_modules(systems, "system")]
    return {each.name: each for each in sorted(found, key=lambda each: each.name)}
