"""What an environment's history holds against promoting a release there automatically."""

from collections.abc import Sequence
from typing import NamedTuple

from django.db.models import Count

from catalog.models import ArtifactKind, ArtifactVersion, Environment
from releases.contents.deployed_versions import present_in
from releases.contents.earlier_requests import EarlierRequests
from releases.contents.version_changes import VersionChange, build_version_changes
from releases.history.outcomes import VersionOutcomes
from releases.models import ChangeRequest, ModelCandidate, Release
from releases.quarantine.lookup import load_release_versions
from releases.states import ChangeRequestState


class PromotionConflict(NamedTuple):
    """An earlier change request that an automatic promotion must not overrule."""

    number: int
    message: str


def load_version_changes(release: Release, environment: Environment) -> list[VersionChange]:
    """Return the changes that the release would make, without artifacts that are already deployed."""
    versions = load_release_versions(release.pk)
    present = present_in([environment.pk], [version.artifact_id for version in versions])
    changes = build_version_changes(versions, present)
    return [change for change in changes if change.changes_content]


def find_promotion_conflict(
    changes: Sequence[VersionChange], environment: Environment, *, is_reviewed: bool = False
) -> PromotionConflict | None:
    """Return a newer deployment, or an earlier outcome of the same digests under any label.

    Args:
        is_reviewed: approvers decide whether to replace a hotfix of an older version.
    """
    history = VersionOutcomes(EarlierRequests(environment.pk), [change.to for change in changes])
    for change in changes:
        for outcome in (history.of(change.to) or history.of_other_settings(change.to))[:1]:
            state = ChangeRequestState(outcome.state).label.lower()
            result = state if outcome.is_adverse else "deployed and later replaced"
            return PromotionConflict(
                outcome.number, f"The content of {change.to} was in CR-{outcome.number} ({result})."
            )
        for deployed in change.undone:
            if is_reviewed and change.order.is_known_newer(change.to, deployed.version):
                continue
            if is_former_choice(deployed.version, instead_of=change.to):
                continue
            return PromotionConflict(
                deployed.number, f"The newer {deployed.version} is deployed to {environment.name}."
            )
    return None


def is_former_choice(
    version: ArtifactVersion, *, instead_of: ArtifactVersion | None = None
) -> bool:
    """Return whether another version of its sweep is selected. Their numbers say nothing about quality."""
    if version.artifact.kind != ArtifactKind.MODEL:
        return False
    own = ModelCandidate.objects.filter(version__artifact_version=version, is_selected=False)
    selected = ModelCandidate.objects.filter(
        version__model__artifact=version.artifact_id,
        sweep__in=own.values("sweep"),
        is_selected=True,
    )
    if instead_of:
        selected = selected.filter(version__artifact_version=instead_of)
    return selected.exists()


def find_request_with_content(
    changes: Sequence[VersionChange],
    environment: Environment,
    states: Sequence[str],
    *,
    besides: ChangeRequest | None = None,
) -> ChangeRequest | None:
    """Return the newest request in one of the states that contains all of the changed digests."""
    digests, column = {change.to.digest for change in changes}, "release__artifact_versions__digest"
    return (
        ChangeRequest.objects.filter(
            environment=environment, state__in=states, **{f"{column}__in": digests}
        )
        .exclude(pk__in=[besides.pk] if besides else [])
        .alias(matched=Count(column, distinct=True))
        .filter(matched=len(digests))
        .order_by("-number")
        .first()
    )
