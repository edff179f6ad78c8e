"""Supersede the automatic requests for a model that another request takes over."""

from collections.abc import Sequence

from django.db.models import Exists, OuterRef, QuerySet
from django.db.models.functions import Coalesce

from catalog.models import ArtifactVersion, User, UserKind, get_system_user
from models_registry.inventory.tiers import MODEL_KINDS
from releases.models import (
    ChangeKind,
    ChangeRequest,
    ReleaseItem,
)
from releases.reasons import Effect
from releases.reasons.codes.blockers import AUTOMATIC_ONLY_BLOCKERS
from releases.reasons.stored import get_reasons
from releases.states import (
    REEVALUATED_STATES,
)
from releases.workflow.replaced_requests import lock_requests, supersede


def supersede_automatic_requests(
    change_request: ChangeRequest, versions: Sequence[ArtifactVersion], *, by: User
) -> None:
    """A model that is requested with other items must not also be deployed without them."""
    requests = find_automatic_requests(change_request, versions)
    for request in lock_requests(requests.exclude(pk=change_request.pk)):
        supersede(request, change_request.label, by=by)


def supersede_same_automatic_request(
    unsaved: ChangeRequest, versions: Sequence[ArtifactVersion], *, by: User
) -> None:
    """Make room if the submission adds values or a commit, or if only automatic requests are blocked."""
    if by.kind == UserKind.SYSTEM:
        return
    for request in lock_requests(
        find_automatic_requests(unsaved, versions).filter(release=unsaved.release)
    ):
        codes = {reason.code for reason in get_reasons(request, Effect.BLOCK)}
        has_settings = unsaved.helm_values_id or unsaved.commit not in {"", request.commit}
        if has_settings or codes & AUTOMATIC_ONLY_BLOCKERS:
            unsaved.ticket = unsaved.ticket or request.ticket
            supersede(request, "a request that someone submitted for its release", by=by)


def supersede_sweep_requests(version_ids: Sequence[int], successor: str) -> None:
    """End the open requests for a sweep's former choice, in every environment."""
    releases = ReleaseItem.objects.filter(artifact_version__in=version_ids).values("release")
    supersede_requests(_select_automatic().filter(release__in=releases), successor)


def supersede_requests(requests: QuerySet[ChangeRequest], successor: str) -> None:
    for request in lock_requests(requests):
        supersede(request, successor, by=get_system_user())


def find_automatic_requests(
    change_request: ChangeRequest, versions: Sequence[ArtifactVersion]
) -> QuerySet[ChangeRequest]:
    """Return the automatic requests for a model of this request, if it has all of their content."""
    models = [row.digest for row in versions if row.artifact.kind in MODEL_KINDS]
    if not models or change_request.kind == ChangeKind.ROLLBACK or change_request.imported:
        return ChangeRequest.objects.none()
    items = ReleaseItem.objects.filter(release=OuterRef("own_release"))
    others = items.exclude(artifact_version__digest__in=[row.digest for row in versions])
    requests = _select_automatic().filter(environment=change_request.environment_id)
    return requests.alias(own_release=Coalesce("release__base", "release")).filter(
        Exists(items.filter(artifact_version__digest__in=models)), ~Exists(others)
    )


def _select_automatic() -> QuerySet[ChangeRequest]:
    return ChangeRequest.objects.filter(
        requested_by__kind=UserKind.SYSTEM,
        state__in=REEVALUATED_STATES,
        kind=ChangeKind.PROMOTION,
        train_member=None,
    )
