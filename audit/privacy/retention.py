"""Retention periods by data class, with defaults in ``retention.json``.

Entries, leaves and the tree belong to no class. They are never deleted, so all proofs stay valid.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from typing import Final

from audit.privacy.models import RetentionPeriod

_DEFAULTS_FILE: Final = Path(__file__).parent / "retention.json"


@dataclass(frozen=True)
class RetentionClass:
    """A class of data with one retention period.

    Attributes:
        name: The identifier used in URLs and events.
        title: The display name.
        what: A one-sentence description.
        days: The retention period, or None for indefinite retention.
        fields: The private value fields that the class covers.
        preset: The default period in days.
    """

    name: str
    title: str
    what: str
    days: int | None
    fields: tuple[str, ...] = ()
    preset: int | None = None

    @property
    def period(self) -> str:
        return format_retention_period(self.days)


def format_retention_period(days: int | None) -> str:
    return "indefinite" if days is None else f"{days} days"


@cache
def get_default_retention_classes() -> Sequence[RetentionClass]:
    definitions = json.loads(_DEFAULTS_FILE.read_text(encoding="utf-8"))["classes"]
    return tuple(
        RetentionClass(
            **definition
            | {"fields": tuple(definition.get("fields", ())), "preset": definition["days"]}
        )
        for definition in definitions
    )


def get_retention_classes() -> list[RetentionClass]:
    """Return the retention classes with their current periods, in one query."""
    overrides = {period.name: period.days for period in RetentionPeriod.objects.all()}
    return [
        replace(default, days=overrides.get(default.name, default.days))
        for default in get_default_retention_classes()
    ]
