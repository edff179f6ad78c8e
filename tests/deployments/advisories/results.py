"""Read what matching stored."""

from deployments.advisories.coverage import load_coverage
from deployments.advisories.models import Match


def matches(*fields):
    return sorted(Match.objects.current().values_list(*fields or ["name"], flat=len(fields) < 2))


def gaps(report):
    coverage = load_coverage([report.pk])[report.pk]
    return [f"{gap.code} {gap.subject}".strip() for gap in coverage.gaps]
