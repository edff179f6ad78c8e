"""Prepare prompts and hosted models for display, alone or compared with another version."""

from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

from django.utils import timezone

from catalog.artifacts.definition_diff import DiffSection, compare_definitions, format_definition
from catalog.artifacts.definitions import DEFINED_KINDS
from catalog.models import ArtifactKind, ArtifactVersion, Definition
from releases.contents.hosted_models import get_end_of_life

END_OF_LIFE_WARNING: Final = timedelta(days=90)


@dataclass(frozen=True)
class DefinitionDisplay:
    """A prompt or hosted model.

    Attributes:
        sections: The whole definition, or its differences from ``previous``.
        ends_on: The end of life, if it is near or past.
    """

    version: ArtifactVersion
    sections: list[DiffSection]
    ends_on: date | None
    previous: ArtifactVersion | None = None

    @property
    def is_claimed(self) -> bool:
        """Whether the content is a provider's, which Gatehouse cannot verify."""
        return self.version.artifact.kind == ArtifactKind.HOSTED_MODEL


def display_definition(version: ArtifactVersion | None) -> DefinitionDisplay | None:
    """Return the whole definition, or None for other kinds of artifacts; at most one query."""
    if version is None or version.artifact.kind not in DEFINED_KINDS:
        return None
    definition = Definition.objects.get(pk=version.pk)
    return DefinitionDisplay(version, format_definition(definition.document), _ends_on(definition))


def display_definition_changes(
    pairs: list[tuple[ArtifactVersion, ArtifactVersion | None]],
) -> list[DefinitionDisplay]:
    """Compare each version with the one that it replaces, changed ones first; one query."""
    stored = Definition.objects.in_bulk([item.pk for pair in pairs for item in pair if item])
    changes = [
        DefinitionDisplay(
            new,
            compare_definitions(stored[old.pk].document if old else "", stored[new.pk].document),
            _ends_on(stored[new.pk]),
            previous=old,
        )
        for new, old in pairs
    ]
    return sorted(changes, key=lambda change: not change.sections)


def _ends_on(definition: Definition) -> date | None:
    day = get_end_of_life(definition)
    return day if day and day <= timezone.now().date() + END_OF_LIFE_WARNING else None
