"""Blockers that delay the start of an approved change request; one module per source.

Usually nothing blocks, so all sources are checked in one query, and only those that match load
details. Calendar restrictions (``calendar``) are checked separately, because one freeze may start
when another ends. Code that ends a blocker marks the affected requests (``releases.marking``), so
that they continue immediately.
"""

from collections.abc import Iterator
from datetime import datetime
from functools import cache
from typing import Final

from django.conf import settings

from catalog.statement import rows_of
from releases.models import ChangeRequest
from releases.start_holds.after_a_restore import AFTER_A_RESTORE
from releases.start_holds.hold import Reason, StartHold
from releases.start_holds.overdue_review import OVERDUE_REVIEW
from releases.start_holds.pinned import PINNED
from releases.start_holds.scheduled_time import SCHEDULED_TIME
from releases.start_holds.silent_registry import SILENT_REGISTRY

REASONS: Final[tuple[Reason, ...]] = (
    SCHEDULED_TIME,
    AFTER_A_RESTORE,
    SILENT_REGISTRY,
    OVERDUE_REVIEW,
    PINNED,
)


_of_other_apps: Final[list[Reason]] = []


def ask_also(source: Reason) -> None:
    """Register a blocker source from another app."""
    _of_other_apps.append(source)


def holds_of(change_request: ChangeRequest, at: datetime) -> Iterator[StartHold]:
    """Yield the blockers at that time, except calendar restrictions."""
    sources = (*REASONS, *_of_other_apps)
    params = {
        "at": at,
        "change_request": change_request.pk,
        "kind": change_request.kind,
        "project": change_request.project_id,
        "environment": change_request.environment_id,
        "release": change_request.release_id,
        "not_before": change_request.not_before,
    }
    params |= {name: getattr(settings, name) for source in sources for name in source.settings}
    (row,) = rows_of(_all_in_one(sources), params, binary=True)
    for source, matches in zip(sources, row, strict=True):
        if matches:
            yield from source.said(matches)


@cache
def _all_in_one(sources: tuple[Reason, ...]) -> str:
    return f"SELECT {', '.join(f'ARRAY({source.found})' for source in sources)}"


__all__ = ["REASONS", "Reason", "StartHold", "ask_also", "holds_of"]
