"""What an environment's live state leaves out, although it may be in sync."""

from collections import defaultdict
from datetime import timedelta
from typing import Final, NamedTuple

from django.db.models import Q
from django.utils import timezone

from catalog.models import Environment

REPLACED_DAYS: Final = 7


class CoverageNotes(NamedTuple):
    replaced: list[str]
    """The sources that were recently retired without a person. Permanent hosts, the oldest, come first."""
    exclusions: list[tuple[tuple[str, ...], list[str]]]
    """Each set of ``snapshot --exclude`` patterns, with the sources that use it."""
    days: int = REPLACED_DAYS


def load_coverage_notes(environment: Environment) -> CoverageNotes:
    """Runs one query."""
    since = timezone.now() - timedelta(days=REPLACED_DAYS)
    sources = environment.snapshot_sources.filter(
        Q(retired_at=None) | Q(was_replaced=True, retired_at__gt=since)
    )
    rows = sources.order_by("pk").values_list("name", "was_replaced", "excluded_patterns")
    is_gone, exclusions = {}, defaultdict(list)
    for name, was_replaced, patterns in rows:
        is_gone[name] = was_replaced  # a host that reports again has a later row
        if patterns and not was_replaced:
            exclusions[tuple(patterns)].append(name)
    return CoverageNotes([name for name in is_gone if is_gone[name]], list(exclusions.items()))
