"""Who is involved in a change request. ``catalog.access.involvement`` adds their delegates.

Involved are the requester, the release creator, commit authors, model trainers, people whose manually
uploaded evidence a gate reads, and issuers of unconfirmed credentials that did any of this. The people who
caused an automatic request count as its requesters.
"""

from collections.abc import Iterable, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from datetime import datetime
from typing import Final

from django.utils import timezone

from catalog.access.delegations import load_delegations
from catalog.access.involvement import Involvement
from catalog.access.issuers import find_issuers
from catalog.artifacts.identity import find_earlier_registrations
from catalog.models import ArtifactKind, ArtifactVersion, User
from models_registry.models import RetrainingRequest
from releases.changes.auto_promotion import get_auto_promotion
from releases.contents.authorship import ReleaseAuthors, match_authors
from releases.contents.change_history import get_credits
from releases.errors import SelfApproval
from releases.models import ChangeKind, ChangeRequest

# Reasons complete the phrase "you …".
_UPLOADED: Final = "manually uploaded evidence that a gate reads"
_PROMOTED: Final = "requested the change that this one promotes automatically"
_ISSUED: Final = "issued an unconfirmed credential that was used for this change"


class ChangeInvolvement(Involvement):
    """The people involved in one change request."""

    def with_uploaders(self, people: Iterable[int]) -> "ChangeInvolvement":
        """Return a copy that includes these uploaders of manual evidence."""
        return self.including(people, _UPLOADED)

    def require_uninvolved(self, user: User, rule: str) -> None:
        """Reject a user who is involved now.

        Args:
            rule: the start of the error message, such as "You cannot waive a gate on your own
                change".

        Raises:
            SelfApproval: the user is involved.
        """
        if reason := self.reason(user.pk, timezone.now()):
            raise SelfApproval(f"{rule}: you {reason}. Ask someone who is not involved.")


def find_involvement(
    change_request: ChangeRequest,
    versions: Sequence[ArtifactVersion],
    authors: ReleaseAuthors,
    earlier_approvers: AbstractSet[int] = frozenset(),
) -> ChangeInvolvement:
    """Return who is involved, except uploaders: those are known once the gates have been evaluated.

    Args:
        earlier_approvers: people who approved before authors of skipped versions counted. The older
            author rule applies to them, so that an upgrade keeps their approvals valid.
    """
    release = change_request.release
    direct = {
        person: f"{contribution} in this release"
        for person, contribution in authors.known.items()
        if person not in earlier_approvers or person in authors.legacy_known
    }
    direct |= _find_trainers(versions)
    issuers = find_issuers(pk for row in (release, *versions) for pk in row.confirmation_ids)
    direct |= dict.fromkeys(issuers.values(), _ISSUED)
    direct[release.sealed_by_id] = "created this release"
    requesters = _find_requesters(change_request)
    return ChangeInvolvement(
        direct | requesters,
        load_delegations(change_request.project_id),
        _get_acts(change_request, requesters),
    )


def limit_to_requesters(
    involvement: ChangeInvolvement, change_request: ChangeRequest
) -> ChangeInvolvement:
    """Return who may not approve a rollback to content that was already approved in the environment."""
    requesters = _find_requesters(change_request)
    acts = [(person, at) for person, at in involvement.acts if person in requesters]
    return replace(involvement, direct=requesters, acts=acts)


def get_recorded_involvement(change_request: ChangeRequest) -> ChangeInvolvement:
    """Return who was involved at the last evaluation; for requests that have started deploying."""
    people = change_request.contributors.values_list("person", flat=True)
    return ChangeInvolvement(
        dict.fromkeys(people, "were involved in this change"),
        load_delegations(change_request.project_id),
        _get_acts(change_request, _find_requesters(change_request)),
    )


def get_model_involvement(version: ArtifactVersion) -> ChangeInvolvement:
    """Return who trained or registered a model version, independently of any change request."""
    direct = find_model_authors([version])
    return ChangeInvolvement(direct, load_delegations(version.artifact.project_id))


def find_model_authors(versions: Sequence[ArtifactVersion]) -> dict[int, str]:
    """Return account id → how it contributed to one of these model versions."""
    return (
        {**match_authors(get_credits(versions)).known, **_find_trainers(versions)}
        if versions
        else {}
    )


def require_independent_verifier(change_request: ChangeRequest, user: User) -> None:
    """Reject an involved user who passes a manual verification in a protected environment.

    Rollbacks are exempt: the person on call must be able to finish one alone.

    Raises:
        SelfApproval: the user is involved.
    """
    environment = change_request.environment
    if environment.protected and change_request.kind != ChangeKind.ROLLBACK:
        get_recorded_involvement(change_request).require_uninvolved(
            user, f"{environment.name} is protected, so you cannot verify your own change"
        )


def _find_requesters(change_request: ChangeRequest) -> dict[int, str]:
    promotion = get_auto_promotion(change_request)
    return {
        **dict.fromkeys(change_request.caused_by, "caused this automatic request"),
        **({promotion.initiator_id: _PROMOTED} if promotion else {}),
        **dict.fromkeys(find_issuers(change_request.confirmation_ids).values(), _ISSUED),
        change_request.requested_by_id: "requested this change",
    }


def _get_acts(
    change_request: ChangeRequest, requesters: Iterable[int]
) -> list[tuple[int, datetime]]:
    release, requested_at = change_request.release, change_request.requested_at
    sealed_at: datetime | None = release.sealed_at  # None in a dry run, whose release is not saved
    promotion = get_auto_promotion(change_request)
    earlier = [promotion.source.requested_at] if promotion else []
    return [
        *((person, at) for person in requesters for at in (requested_at, *earlier)),
        (release.sealed_by_id, sealed_at or requested_at),
    ]


def _find_trainers(versions: Sequence[ArtifactVersion]) -> dict[int, str]:
    """Return who trained, registered or ordered these models, also under an earlier label.

    Prompts and hosted models count as models.
    """
    kinds = {ArtifactKind.MODEL, ArtifactKind.PROMPT, ArtifactKind.HOSTED_MODEL}
    models = [version for version in versions if version.artifact.kind in kinds]
    if not models:
        return {}
    originals = [row for rows in find_earlier_registrations(models).values() for row in rows]
    trainers = dict(match_authors(get_credits(originals)).known)
    by_id = {version.pk: version for version in (*originals, *models)}
    orders = RetrainingRequest.objects.filter(version__artifact_version__in=by_id)
    confirmations = [pk for version in by_id.values() for pk in version.confirmation_ids]
    for person, version_id, confirmation_ids in orders.values_list(
        "requested_by", "version__artifact_version", "confirmation_ids"
    ):
        confirmations += confirmation_ids
        trainers[person] = f"requested the training of {by_id[version_id]}"
    for version in by_id.values():
        kind = version.artifact.get_kind_display().lower()
        trainers[version.registered_by_id] = f"registered the {kind} {version}"
    return dict.fromkeys(find_issuers(confirmations).values(), _ISSUED) | trainers
