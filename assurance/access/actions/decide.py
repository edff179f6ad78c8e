"""Record access review decisions and apply the revocations."""

import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from django.db import transaction
from django.utils import timezone

from assurance.access.access import reviewed
from assurance.access.models import AccessDecision, AccessReview, AccessReviewState, AccessVerdict
from assurance.access.rights import Right, Way
from assurance.audit_events import AccessEvent
from audit.privacy.sealing import SALT
from audit.record import commitment, record
from catalog.actions.end_membership import end_membership
from catalog.actions.remove_team_member import remove_team_member
from catalog.actions.set_portal_permissions import set_portal_permissions
from catalog.errors import DomainError, InvalidInput, NotPermitted, WrongMoment
from catalog.locking import locked
from catalog.models import User
from catalog.permissions import Permission, PortalPermission, require

LONGEST_NOTE: Final = 500


@dataclass(frozen=True)
class Wish:
    """A reviewer's requested verdict and note for one grant."""

    verdict: str
    note: str = ""


def decide_access(
    review: AccessReview, decisions: Mapping[str, Wish], *, by: User
) -> Sequence[str]:
    """Keep or revoke grants, identified by key.

    Decisions are saved even if a revocation fails. A failed revocation is retried with the next
    decision, and the review cannot be signed until it succeeds.

    Returns:
        An error message for each revocation that failed.

    Raises:
        NotPermitted: ``by`` lacks ``manage_members``, is a service account, or holds the grant.
        WrongMoment: The review is already signed.
        InvalidInput: A grant does not exist or a verdict is invalid.
    """
    _decide(review, decisions, by=by)
    return _carry_out(review, by=by)


@transaction.atomic(durable=True)
def _decide(review: AccessReview, wishes: Mapping[str, Wish], *, by: User) -> None:
    project = locked(review.project)
    review = locked(review)
    require(Permission.MANAGE_MEMBERS, by, project)
    if not by.is_person:
        raise NotPermitted("Service accounts cannot review access.")
    if review.state != AccessReviewState.OPEN:
        raise WrongMoment(
            f"Cannot change {review} because it is already signed. Start a new review."
        )
    progress = reviewed(review)
    rights = {right.key: right for right in progress.access.rights}
    decided = []
    for key, requested in wishes.items():
        right = rights.get(key)
        if right is None:
            raise InvalidInput.of(
                "decisions", f"The access grant {key:.120} no longer exists. Reload the page."
            )
        _check(right, requested, by)
        existing = progress.decision_on(right)
        if existing is None or (existing.verdict, existing.note) != (
            requested.verdict,
            requested.note,
        ):
            decided.append(_keep(review, right, requested, by))
    if decided:
        record(
            AccessEvent.DECIDED,
            subject=review,
            by=by,
            count=len(decided),
            decisions=[
                {"right": decision.right, "verdict": str(decision.verdict)} for decision in decided
            ],
        )


def _check(right: Right, requested: Wish, by: User) -> None:
    if right.account.pk == by.pk:
        raise NotPermitted(
            "You cannot review your own access. Ask another user who manages this project's members."
        )
    if requested.verdict not in AccessVerdict.values:
        raise InvalidInput.of(
            "decisions", f"Invalid decision {requested.verdict!r:.40}. Use keep or revoke."
        )
    if len(requested.note) > LONGEST_NOTE or "\x00" in requested.note:
        raise InvalidInput.of("decisions", f"Notes can be at most {LONGEST_NOTE} characters long.")
    if right.way == Way.SUPERUSER and requested.verdict == AccessVerdict.REVOKE:
        raise InvalidInput.of(
            "decisions",
            f"{right.account.display_name} is a superuser, and a project review cannot revoke "
            "that. Keep the grant with a note, and ask an administrator to deactivate the "
            "account.",
        )


def _keep(review: AccessReview, right: Right, requested: Wish, by: User) -> AccessDecision:
    note = requested.note.strip()
    salt = secrets.token_bytes(SALT) if note else b""
    decision, _ = AccessDecision.objects.update_or_create(
        review=review,
        key=right.key,
        defaults={
            "account": right.account,
            "right": right.document,
            "verdict": requested.verdict,
            "note": note,
            "note_salt": salt,
            "note_commitment": commitment("note", note, salt) if note else "",
            "decided_by": by,
            "decided_at": timezone.now(),
        },
    )
    return decision


def _carry_out(review: AccessReview, *, by: User) -> list[str]:
    """Revoke each marked grant in its own transaction and return the error messages."""
    errors = []
    for right in reviewed(review).to_revoke:
        try:
            _revoke(right, by=by)
        except DomainError as error:
            name = right.account.display_name
            errors.append(f"Could not revoke {right.title} from {name}: {error.sentence}")
    return errors


def _revoke(right: Right, *, by: User) -> None:
    if right.way == Way.TEAM and right.team is not None:
        remove_team_member(right.team, right.account, by=by)
    elif right.membership is not None:
        end_membership(right.membership, by=by)
    elif right.way == Way.PORTAL:
        granted = right.account.user_permissions.filter(content_type__app_label="catalog")
        global_codenames = {permission.value.partition(".")[2] for permission in PortalPermission}
        remaining = global_codenames.intersection(granted.values_list("codename", flat=True)) - {
            right.role
        }
        set_portal_permissions(right.account, permissions=remaining, by=by)
