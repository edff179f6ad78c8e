"""Who is involved in a change request. ``catalog.access.involvement`` adds their delegates.

Involved are the requester, the release creator, registrars of the versions that it adds, commit authors,
model trainers, people whose manually uploaded evidence a gate reads, and issuers of unconfirmed credentials
that did any of this. The people who caused an automatic request count as its requesters.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final, Self

from django.db.models import QuerySet
from django.utils import timezone

from catalog.access.delegations import Delegations, load_delegations
from catalog.access.involvement import Involvement, InvolvementDetail
from catalog.access.issuers import find_issuers
from catalog.artifacts.identity import find_earlier_registrations
from catalog.models import (
    ArtifactKind,
    ArtifactVersion,
    EnvironmentUserObjectPermission,
    User,
    UserKind,
)
from catalog.permissions import Permission
from common.db.compiled_query import compiled_values
from models_registry.models import RetrainingRequest
from releases.changes.auto_promotion import get_auto_promotion
from releases.contents.author_credits import get_credits
from releases.contents.authorship import ReleaseAuthors, match_authors
from releases.errors import SelfApproval
from releases.models import ChangeKind, ChangeRequest
from releases.reasons import Ineligibility

type IssuerFinder = Callable[[Iterable[int]], Mapping[int, int]]

_REQUESTED: Final = InvolvementDetail("requested this change", Ineligibility.REQUESTER)
_CAUSED: Final = InvolvementDetail("caused this automatic request", Ineligibility.REQUESTER)
_UPLOADED: Final = InvolvementDetail(
    "manually uploaded evidence that a gate reads", Ineligibility.UPLOADER
)
_PROMOTED: Final = InvolvementDetail(
    "requested the change that this one promotes automatically", Ineligibility.REQUESTER
)
_ISSUED: Final = InvolvementDetail(
    "issued an unconfirmed credential that was used for this change",
    Ineligibility.CREDENTIAL_ISSUER,
)


@dataclass(frozen=True)
class ChangeInvolvement(Involvement):
    """The people involved in one change request.

    Attributes:
        cross_reviewers: under cross review, those who are involved only as authors or trainers.
    """

    cross_reviewers: frozenset[int] = frozenset()

    def including(self, people: Iterable[int], reason: str) -> Self:
        """Return a copy with more people, who are then more than authors."""
        added = dict.fromkeys(people, reason)
        return replace(
            self,
            direct={**self.direct, **added, **self.without_cross_reviewers().direct},
            cross_reviewers=self.cross_reviewers.difference(added),
        )

    def without_cross_reviewers(self) -> Self:
        """Return those who may not approve or waive even together with a second person."""
        direct = {pk: why for pk, why in self.direct.items() if pk not in self.cross_reviewers}
        return replace(self, direct=direct, cross_reviewers=frozenset())

    def with_pull_request_authors(self, people: AbstractSet[int], *, cross_review: bool) -> Self:
        """Add authors whom only the Git provider knows, for example because a squash dropped them."""
        return self.with_authors(
            people, "worked on a pull request in this release", cross_review=cross_review
        )

    def with_authors(self, people: AbstractSet[int], how: str, *, cross_review: bool) -> Self:
        added = dict.fromkeys(
            people - self.direct.keys(), InvolvementDetail(how, Ineligibility.AUTHOR)
        )
        reviewers = self.cross_reviewers.union(added if cross_review else ())
        return replace(self, direct={**self.direct, **added}, cross_reviewers=reviewers)

    def with_uploaders(self, people: Iterable[int]) -> ChangeInvolvement:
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
    added: Sequence[ArtifactVersion],
    authors: ReleaseAuthors,
    earlier_approvers: AbstractSet[int] = frozenset(),
    *,
    get_issuers: IssuerFinder,
    delegations: Delegations,
    cross_review: bool = False,
) -> ChangeInvolvement:
    """Return who is involved, except uploaders: those are known once the gates have been evaluated.

    Args:
        versions: the release's versions.
        added: the versions that the change adds or includes.
        earlier_approvers: people who approved before authors of skipped versions counted. The older
            author rule applies to them, so that an upgrade keeps their approvals valid.
    """
    release = change_request.release
    writers = {
        person: InvolvementDetail(f"{contribution} in this release", Ineligibility.AUTHOR)
        for person, contribution in {**authors.known, **authors.other_roles}.items()
        if person not in earlier_approvers or person in authors.legacy_known
    }
    # Released verifiers reject an approval by the registrar of any model in the release.
    models = [version for version in versions if version.artifact.kind == ArtifactKind.MODEL]
    requesters = _find_requesters(change_request, get_issuers)
    confirmations = [pk for row in (release, *release.sources) for pk in row.confirmation_ids]
    declarers = {credit.author for credit in authors.declared}
    others = {
        **{person: why for person, why in writers.items() if person in declarers},
        **_find_registrars([*added, *models], confirmations, get_issuers),
        **{
            source.sealed_by_id: InvolvementDetail(
                f"created release {source}", Ineligibility.RELEASE_CREATOR
            )
            for source in release.sources
        },
        release.sealed_by_id: InvolvementDetail(
            "created this release", Ineligibility.RELEASE_CREATOR
        ),
        **requesters,
    }
    return ChangeInvolvement(
        writers | others,
        delegations,
        _get_acts(change_request, requesters),
        frozenset(writers.keys() - others if cross_review else ()),
    )


def limit_to_requesters(
    involvement: ChangeInvolvement,
    change_request: ChangeRequest,
    relabeled: Sequence[ArtifactVersion],
    get_issuers: IssuerFinder,
) -> ChangeInvolvement:
    """Return only the requesters, and the registrars of the ``relabeled`` versions."""
    requesters = _find_requesters(change_request, get_issuers)
    registrars = _find_registrars(relabeled, (), get_issuers)
    acts = [(person, at) for person, at in involvement.acts if person in requesters]
    return replace(
        involvement, direct=registrars | requesters, acts=acts, cross_reviewers=frozenset()
    )


def get_recorded_involvement(change_request: ChangeRequest) -> ChangeInvolvement:
    """Return who was involved at the last evaluation; for requests that have started deploying."""
    people = dict(change_request.contributors.values_list("person", "may_approve"))
    return ChangeInvolvement(
        dict.fromkeys(people, "were involved in this change"),
        load_delegations(change_request.project_id),
        _get_acts(change_request, _find_requesters(change_request)),
        frozenset(person for person, may_approve in people.items() if may_approve),
    )


def admit_authors_if_needed(
    involvement: ChangeInvolvement, change_request: ChangeRequest, permission: Permission
) -> ChangeInvolvement:
    """Let the authors of a cross-reviewed change follow it up if nobody else has the permission."""
    if not involvement.cross_reviewers or not change_request.rules:
        return involvement
    others = (
        EnvironmentUserObjectPermission.objects.with_permission(permission.codename)
        .filter(content_object_id=change_request.environment_id, user__kind=UserKind.PERSON)
        .exclude(user__in=involvement.get_involved(timezone.now()))
    )
    return involvement if others.exists() else involvement.without_cross_reviewers()


def get_model_involvement(version: ArtifactVersion) -> ChangeInvolvement:
    """Return who trained or registered a model version, independently of any change request."""
    direct = find_model_authors([version])
    return ChangeInvolvement(direct, load_delegations(version.artifact.project_id))


def find_model_authors(versions: Sequence[ArtifactVersion]) -> dict[int, str]:
    """Return account id → how it contributed to one of these model versions, under any label."""
    if not versions:
        return {}
    labels = [
        row for rows in (versions, *find_earlier_registrations(versions).values()) for row in rows
    ]
    return {**match_authors(get_credits(labels)).known, **_find_registrars(labels)}


def require_independent_verifier(change_request: ChangeRequest, user: User) -> None:
    """Reject an involved user who passes a manual verification in a protected environment.

    Rollbacks are exempt: the person on call must be able to finish one alone.

    Raises:
        SelfApproval: the user is involved.
    """
    environment = change_request.environment
    if environment.protected and change_request.kind != ChangeKind.ROLLBACK:
        involvement = get_recorded_involvement(change_request)
        admit_authors_if_needed(involvement, change_request, Permission.DEPLOY).require_uninvolved(
            user, f"{environment.name} is protected, so you cannot verify your own change"
        )


def _find_requesters(
    change_request: ChangeRequest, get_issuers: IssuerFinder = find_issuers
) -> dict[int, str]:
    promotion = get_auto_promotion(change_request)
    return {
        **dict.fromkeys(change_request.caused_by, _CAUSED),
        **({promotion.initiator_id: _PROMOTED} if promotion else {}),
        **dict.fromkeys(get_issuers(change_request.confirmation_ids).values(), _ISSUED),
        change_request.requested_by_id: _REQUESTED,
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
        *((source.sealed_by_id, source.sealed_at) for source in release.sources),
    ]


def _find_registrars(
    versions: Sequence[ArtifactVersion],
    confirmation_ids: Iterable[int] = (),
    get_issuers: IssuerFinder = find_issuers,
) -> dict[int, str]:
    """Return who registered these versions or ordered their training, and who issued their credentials."""
    found: dict[int, str] = {}
    confirmations = [*confirmation_ids, *(pk for row in versions for pk in row.confirmation_ids)]
    if models := {row.pk: row for row in versions if row.artifact.kind == ArtifactKind.MODEL}:
        for person, version_id, ids in _load_training_requests(list(models)):
            confirmations += ids
            found[person] = InvolvementDetail(
                f"requested the training of {models[version_id]}", Ineligibility.REGISTRAR
            )
    for version in reversed(versions):
        kind = version.artifact.get_kind_display().lower()
        found[version.registered_by_id] = InvolvementDetail(
            f"registered the {kind} {version}", Ineligibility.REGISTRAR
        )
    return dict.fromkeys(get_issuers(confirmations).values(), _ISSUED) | found


@compiled_values
def _load_training_requests(versions: list[int]) -> QuerySet[RetrainingRequest, Any]:
    requests = RetrainingRequest.objects.filter(version__artifact_version__in=versions)
    return requests.values_list("requested_by", "version__artifact_version", "confirmation_ids")
