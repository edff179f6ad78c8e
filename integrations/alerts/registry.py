"""Discover the alert source types in ``sources``."""

from functools import cache

from common.plugins import load_modules
from integrations.alerts import sources
from integrations.alerts.base import AlertSourceType


@cache
def get_source_types() -> dict[str, AlertSourceType]:
    source_types = [module.SOURCE for module in load_modules(sources) if hasattr(module, "SOURCE")]
    return {
        source_type.name: source_type
        for source_type in sorted(source_types, key=lambda source_type: source_type.name)
    }


def get_source_type_choices() -> list[tuple[str, str]]:
    """Return the (name, title) pairs of the source types."""
    return [(source_type.name, source_type.title) for source_type in get_source_types().values()]
