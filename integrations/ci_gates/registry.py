"""Discover the CI system adapters in ``systems``."""

from collections.abc import Mapping
from functools import cache

from common.plugins import load_subpackage_modules
from integrations.ci_gates import systems
from integrations.ci_gates.base import CiSystemAdapter


@cache
def get_ci_systems() -> Mapping[str, CiSystemAdapter]:
    adapters = [module.SYSTEM for module in load_subpackage_modules(systems, "system")]
    return {adapter.name: adapter for adapter in sorted(adapters, key=lambda adapter: adapter.name)}
