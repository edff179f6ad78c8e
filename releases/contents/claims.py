"""Versions that a person registered. Every field of such a version is that person's claim."""

from collections.abc import Collection, Iterable
from typing import NamedTuple

from django.db.models import F, Q, QuerySet

from catalog.access.issuers import find_issuers
from catalog.models import ArtifactVersion, User, UserKind
from releases.contents.version_changes import VersionChange
from releases.models import ApprovalDecision, ReleaseItem


class Claim(NamedTuple):
    """A version, and the person who registered it or issued the unconfirmed credential that did."""

    version: ArtifactVersion
    person: User

    @property
    def method(self) -> str:
        is_direct = self.version.registered_by_id == self.person.pk
        return "manually" if is_direct else "with an unconfirmed credential"


def get_new_versions(steps: Iterable[VersionChange]) -> list[ArtifactVersion]:
    """Return the versions that are not deployed yet, including new labels of a deployed digest."""
    return [step.to for step in steps if {row.version.pk for row in step.present} != {step.to.pk}]


def find_claims(versions: Collection[ArtifactVersion]) -> list[Claim]:
    """Return the claims among the versions; one query, unless a credential is unconfirmed."""
    issuers = find_issuers(pk for version in versions for pk in version.confirmation_ids)
    ids = {*issuers.values(), *(version.registered_by_id for version in versions)}
    people = User.objects.filter(kind=UserKind.PERSON).in_bulk(ids)
    return [
        Claim(version, people[pk])
        for version in dict.fromkeys(versions)
        for pk in dict.fromkeys(
            [version.registered_by_id, *map(issuers.get, version.confirmation_ids)]
        )
        if pk in people
    ]


def find_unseen_claims(environment_id: int, versions: Collection[ArtifactVersion]) -> list[Claim]:
    """Return the claims that no approver of the environment has accepted yet."""
    claims = find_claims(versions)
    seen = find_approved_versions(environment_id, (claim.version for claim in claims))
    return [claim for claim in claims if claim.version.pk not in seen]


def find_approved_versions(environment_id: int, versions: Iterable[ArtifactVersion]) -> set[int]:
    """Return the IDs of those that were approved there. Another label of a digest is another claim."""
    if not (ids := [version.pk for version in versions]):
        return set()
    items = get_approved_items(environment_id).filter(artifact_version__in=ids)
    return set(items.values_list("artifact_version", flat=True))


def get_approved_items(environment_id: int) -> QuerySet[ReleaseItem]:
    """Return the items that were deployed there with the approval of someone but their registrar."""
    approver, registrar = (
        "release__change_requests__approvals__person",
        F("artifact_version__registered_by"),
    )
    return ReleaseItem.objects.filter(
        # A negated lookup would not apply to the same approval.
        Q(**{f"{approver}__lt": registrar}) | Q(**{f"{approver}__gt": registrar}),
        release__change_requests__environment=environment_id,
        release__change_requests__deployed_at__isnull=False,
        release__change_requests__approvals__decision=ApprovalDecision.APPROVED,
        release__change_requests__approvals__voided_at=None,
    )
