"""The content that an import of the live state exempts from gates that have nothing to read."""

from collections.abc import Sequence

from catalog.models import ArtifactVersion, Environment
from releases.contents.earlier_requests import ADVERSE_OUTCOME_STATES
from releases.models import ChangeRequest, Evidence, ReleaseItem


def load_imported_digests(environment: Environment) -> set[str]:
    """Return the digests that a completed import has exempted."""
    imports = ChangeRequest.objects.filter(
        environment=environment, imported__isnull=False, deployed_at__isnull=False
    )
    lists = imports.values_list("imported__exempt", flat=True)
    return {digest for digests in lists for digest in digests or ()}


def find_exempt_digests(environment: Environment, versions: Sequence[ArtifactVersion]) -> list[str]:
    """Return the digests that an import submitted now may exempt.

    Only the first import exempts anything, and only content that no earlier decision applies to.
    """
    requests = ChangeRequest.objects.filter(environment=environment)
    if requests.filter(imported__isnull=False, deployed_at__isnull=False).exists():
        return []
    digests, regular = (
        {version.digest for version in versions},
        requests.filter(imported__isnull=True),
    )
    deployed = ReleaseItem.objects.filter(
        release__in=regular.filter(deployed_at__isnull=False, report_only=False).values("release")
    ).values_list("artifact_version__artifact", flat=True)
    refused = ReleaseItem.objects.filter(
        release__in=regular.filter(state__in=ADVERSE_OUTCOME_STATES).values("release"),
        artifact_version__digest__in=digests,
    ).values_list("artifact_version__digest", flat=True)
    reported_under_other_name = (
        Evidence.objects.filter(
            artifact_version__artifact__project=environment.project_id,
            artifact_version__digest__in=digests,
        )
        .exclude(artifact_version__in=versions)
        .values_list("artifact_version__digest", flat=True)
    )
    governed = set(deployed.distinct())
    digests -= {version.digest for version in versions if version.artifact_id in governed}
    return sorted(digests - {*refused, *reported_under_other_name})
