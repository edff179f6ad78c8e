"""Accepted risks, which cover a vulnerability and package throughout a project.

An acceptance is stored on the findings that were accepted, and stays there when they are resolved.
"""

from collections.abc import Collection, Iterable
from datetime import datetime, timedelta
from typing import Final

from django.db.models import QuerySet
from django.utils import timezone

from common.db.compiled_query import compiled_query
from deployments.inventory.feed_matches import FeedMatch
from models_registry.models import Finding
from models_registry.models.finding import VULNERABILITY_KIND, FindingQuerySet

DEFAULT_ACCEPTANCE_PERIOD: Final = timedelta(days=90)


class FindingIndex:
    """Finds the vulnerability finding of a match, even if the advisory has since been given a CVE ID."""

    def __init__(self, findings: Iterable[Finding]) -> None:
        self._rows = {
            (row.project_id, row.facts["package_key"], row.facts["vulnerability"]): row
            for row in findings
        }

    def find(self, project_id: int, match: FeedMatch) -> Finding | None:
        if not self._rows:
            return None
        keys = ((project_id, match.package_key, name) for name in (match.name, *match.identifiers))
        return next(filter(None, map(self._rows.get, keys)), None)

    def find_acceptance(self, project_id: int, match: FeedMatch) -> Finding | None:
        """Return the accepted finding, unless the vulnerability has since become known exploited."""
        finding = self.find(project_id, match)
        if finding and match.is_exploited and not was_accepted_as_exploited(finding):
            return None
        return finding


def was_accepted_as_exploited(finding: Finding) -> bool:
    if finding.accepted_as_exploited is None:
        return bool(finding.facts["known_exploited"])
    return finding.accepted_as_exploited


def load_acceptances(project_ids: Collection[int]) -> list[Finding]:
    """Return the findings whose acceptance has not expired. Runs at most one query."""
    return _load_acceptances(list(project_ids), timezone.now()) if project_ids else []


@compiled_query()
def _load_acceptances(project_ids: list[int], now: datetime) -> QuerySet[Finding]:
    return Finding.objects.filter(
        project__in=project_ids, kind=VULNERABILITY_KIND, accepted_until__gt=now
    )


def get_same_risks(finding: Finding) -> FindingQuerySet:
    """Return the project's other findings about the same vulnerability and package."""
    return Finding.objects.exclude(pk=finding.pk).filter(
        project=finding.project_id,
        kind=VULNERABILITY_KIND,
        facts__package_key=finding.facts["package_key"],
        facts__vulnerability__in=finding.facts["identifiers"],
    )
