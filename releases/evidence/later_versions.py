"""Find the requests that a report affects because their change includes an earlier version."""

from django.db.models import Exists, F, OuterRef, Q, QuerySet

from catalog.models import ArtifactVersion
from common.db.arrays import is_in_subquery
from releases.models import ChangeRequest, ReleaseItem
from releases.models.change_request import AWAITS_DEPLOYER
from releases.states import REEVALUATED_STATES


def find_later_items(versions: QuerySet[ArtifactVersion]) -> QuerySet[ReleaseItem]:
    """Select the items of undeployed requests that are newer than any build of the versions' commits."""
    versions = versions.order_by()
    pairs = versions.exclude(commit="").filter(artifact__versions__commit=F("commit"))
    builds = versions.values("pk").union(pairs.values("artifact__versions")).order_by()
    earlier = ArtifactVersion.objects.filter(
        is_in_subquery("pk", builds),
        artifact=OuterRef("artifact_version__artifact"),
        pk__lt=OuterRef("artifact_version"),
    )
    undeployed = ChangeRequest.objects.filter(
        Q(state__in=REEVALUATED_STATES) | AWAITS_DEPLOYER,
        project__in=versions.values("artifact__project"),
    )
    releases = undeployed.order_by().values("release")
    return ReleaseItem.objects.filter(
        is_in_subquery("release", releases), Exists(earlier)
    ).order_by()
