"""Claim an author identity as your own, and confirm or reject someone else's claim."""

from django.db import transaction
from django.utils import timezone

from audit.recording.data_subjects import personal_name, personal_text
from audit.recording.record import record
from catalog.access.affected_projects import reevaluate_authorship
from catalog.access.delegations import load_delegations
from catalog.access.involvement import Involvement
from catalog.artifacts.unmatched_authors import find_projects_of_author, find_unmatched_authors
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_row
from catalog.db.validation import reject_duplicates
from catalog.errors import InvalidInput, NotPermitted
from catalog.models import Environment, Identity, IdentityClaim, Project, User
from catalog.permissions import (
    GlobalPermission,
    Permission,
    get_permitted_environment_ids,
    has_global_permission,
    has_permission,
    require_permission,
)
from common.governance import Safeguard, governed


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def claim_identity(project: Project, *, kind: str, value: str, by: User) -> IdentityClaim:
    """Count as this author at once. The author stays unknown until someone else confirms the claim.

    Raises:
        NotPermitted: for a service account.
        InvalidInput: the project has no such unmatched author.
    """
    lock_row(by)
    require_permission(Permission.VIEW_PROJECT, by, project)
    if not by.is_person:
        raise NotPermitted("Service accounts cannot request a match.")
    value = value.strip().lower()
    unmatched = find_unmatched_authors(project, with_optional=True)
    if (kind, value) not in {(row.kind, row.value) for row in unmatched}:
        raise InvalidInput.for_field("value", f"This is not an unmatched author of {project.name}.")
    claim, is_new = IdentityClaim.objects.get_or_create(user=by, kind=kind, value=value)
    if is_new:
        _record(CatalogEvent.IDENTITY_CLAIMED, claim, by)
    return claim


@governed(Safeguard.SECOND_PERSON)
@transaction.atomic(durable=True)
def confirm_identity_claim(claim: IdentityClaim, *, by: User) -> Identity:
    """Link the identity. The user who claimed it and the one who confirms it are two people.

    Raises:
        NotPermitted: see ``_require_may_decide``.
        InvalidInput: another user has claimed it too.
        AlreadyExists: it is linked already.
    """
    claim = lock_row(claim)
    _require_may_decide(claim, by)
    if (
        IdentityClaim.objects.filter(kind=claim.kind, value=claim.value)
        .exclude(pk=claim.pk)
        .exists()
    ):
        raise InvalidInput.for_field(
            "value", "Several users requested this match. Reject the wrong requests first."
        )
    with reject_duplicates("value", "This identity is already linked to an account."):
        identity = Identity.objects.create(user=claim.user, kind=claim.kind, value=claim.value)
    _record(CatalogEvent.IDENTITY_ADDED, claim, by)
    claim.delete()
    return identity


@governed(Safeguard.SECOND_PERSON)
@transaction.atomic(durable=True)
def reject_identity_claim(claim: IdentityClaim, *, by: User) -> None:
    """End a mistaken claim. Users cannot end their own, which could let them approve their own commits.

    Raises:
        NotPermitted: see ``_require_may_decide``.
    """
    claim = lock_row(claim)
    _require_may_decide(claim, by)
    _record(CatalogEvent.IDENTITY_CLAIM_REJECTED, claim, by)
    claim.delete()


def _require_may_decide(claim: IdentityClaim, user: User) -> None:
    """Identities apply to all projects, so the user needs a say in each one that this author works in."""
    if claim.user_id == user.pk:
        raise NotPermitted("You cannot verify or reject your own match request. Ask a colleague.")
    projects = list(find_projects_of_author((claim.kind, claim.value)))
    approves_in = Environment.objects.filter(
        pk__in=get_permitted_environment_ids(user, Permission.APPROVE_CHANGE)
    )
    has_say = bool(projects) and all(
        has_permission(user, Permission.MANAGE_MEMBERS, project)
        or approves_in.filter(project=project).exists()
        for project in projects
    )
    if not user.is_person or not (
        has_say or has_global_permission(user, GlobalPermission.MANAGE_USERS)
    ):
        raise NotPermitted(
            "To decide this match, you must be allowed to manage users, or to approve changes or manage "
            "members in every project that has this author."
        )
    for project in projects:
        if Involvement({claim.user_id: ""}, load_delegations(project.pk)).reason(
            user.pk, timezone.now()
        ):
            raise NotPermitted(
                "You cannot decide the match request of a user whose delegate you are."
            )


def _record(event: CatalogEvent, claim: IdentityClaim, by: User) -> None:
    person = claim.user
    private = {"person": personal_name(person), "identity": personal_text(person, claim.value)}
    record(event, subject=person, by=by, private=private, kind=claim.kind)
    reevaluate_authorship(person)
