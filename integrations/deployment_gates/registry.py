"""Discover the CI system adapters in ``systems``."""

from collections.abc import Mapping
from functools import cache

from common.plugins import load_subpackage_modules
from integrations.deployment_gates import systems
from integrations.deployment_gates.system import System


@cache
def known_systems() -> Mapping[str, System]:
    """Return the CI system adapters by name."""
    adapters = [module.SYSTEM for module in load_subpackage_modules(systems, "system")]
    return {adapter.name: adapter for adapter in sorted(adapters, key=lambda adapter: adapter.name)}
