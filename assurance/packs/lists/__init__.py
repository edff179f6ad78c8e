"""The CSV lists in evidence packs, grouped by the app whose tables they query."""

from collections.abc import Sequence
from typing import Final

from assurance.packs.lists import (
    catalog,
    deployments,
    log,
    models_registry,
    outside_changes,
    release_contents,
    releases,
    validations,
)
from assurance.packs.population import PopulationSource

SOURCES: Final[Sequence[PopulationSource]] = (
    log.SOURCE,
    catalog.SOURCE,
    models_registry.SOURCE,
    releases.SOURCE,
    release_contents.SOURCE,
    validations.SOURCE,
    deployments.SOURCE,
    outside_changes.SOURCE,
)


def get_column_descriptions() -> dict[str, str]:
    """Return the column descriptions of all lists, by column name."""
    return {name: meaning for source in SOURCES for name, meaning in source.columns.items()}
