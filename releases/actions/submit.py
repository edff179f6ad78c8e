"""Open a change request: ask for a release to be put on an environment."""

from datetime import datetime, timedelta
from typing import Any

from django.db import transaction
from django.utils import timezone

from audit.record import record
from catalog.errors import AlreadyExists, InvalidInput
from catalog.models import Environment, User
from catalog.permissions import Permission, require
from catalog.validation import check_fields
from releases.audit_events import ReleaseEvent
from releases.bars import refuse_barred
from releases.baselines.effective import effective_policy
from releases.calendar.environment_calendar import calendar_of
from releases.history import check_rollback
from releases.models import ChangeKind, ChangeRequest, Release
from releases.policy_document import Policy
from releases.settling import settle
from releases.states import UNDER_WAY, ChangeRequestState

LATEST_START = timedelta(days=90)
DEFAULT_TTL = timedelta(days=14)
NEXT_WINDOW = "next_window"


@transaction.atomic(durable=True)
def submit(
    release: Release,
    environment: Environment,
    *,
    when: str = "",
    takes_back: ChangeRequest | None = None,
    by: User,
    **asked: Any,
) -> ChangeRequest:
    """Open a change request and evaluate its gates at once.

    Args:
        when: ``next_window`` to begin when the environment's next change window opens; no time is given then.
        takes_back: the change that failed; once for each.
        asked: what the requester fills in: a ``reason``, and what else ``ChangeRequest.ASKED`` names.

    Raises:
        NotPermitted: ``by`` may not ask for changes to this environment.
        InvalidInput: another project's release, no reason, a time that has passed, an impossible kind.
        AlreadyExists: the same release is on its way to this environment already.
        Barred: it contains what was found to be bad.
    """
    return open_change_request(
        release, environment, when=when, takes_back=takes_back, by=by, **asked
    )


def open_change_request(
    release: Release,
    environment: Environment,
    *,
    when: str = "",
    takes_back: ChangeRequest | None = None,
    by: User,
    **asked: Any,
) -> ChangeRequest:
    """Do the work of ``submit`` inside the transaction of another action."""
    # The environment's row orders two people who ask for the same thing at once.
    locked = (
        Environment.objects.select_for_update(of=("self",), no_key=True)
        .select_related("project")
        .get(pk=environment.pk)
    )
    require(Permission.SUBMIT_CHANGE, by, locked)
    if when == NEXT_WINDOW:
        asked["not_before"] = _next_window(locked, asked.get("not_before"))
    change_request = _filled_in(release, locked, asked)
    policy = effective_policy(locked).policy
    _check(change_request, policy)
    _refuse_second(release, locked, takes_back)
    refuse_barred(release)
    now = timezone.now()
    change_request.takes_back = takes_back
    change_request.requested_by = by
    change_request.state_since = now
    change_request.expires_at = max(now, change_request.not_before or now) + _time_to_live(policy)
    change_request.save(force_insert=True)
    record(
        ReleaseEvent.SUBMITTED,
        subject=change_request,
        by=by,
        private={"reason": change_request.reason},
        after=str(ChangeRequestState.SUBMITTED),
        kind=change_request.kind,
        **({"incident": change_request.incident} if change_request.incident else {}),
        release=release.version,
        content_digest=release.content_digest,
        environment=locked.name,
    )
    settle(change_request, by=by, why="it was submitted")
    return change_request


def _next_window(environment: Environment, not_before: datetime | None) -> datetime:
    if not_before is not None:
        raise InvalidInput.of("when", "Give a time, or ask for the next change window: not both.")
    now = timezone.now()
    opens = calendar_of(environment, at=now).next_window(now)
    if opens is None:
        raise InvalidInput.of("when", f"{environment.name} has no change window that is to come.")
    return opens


def _filled_in(release: Release, environment: Environment, asked: dict[str, Any]) -> ChangeRequest:
    unknown = asked.keys() - set(ChangeRequest.ASKED)
    if unknown:
        raise TypeError(f"One does not ask with {', '.join(sorted(unknown))}.")
    return ChangeRequest(
        project=environment.project,
        environment=environment,
        release=release,
        **{name: each.strip() if isinstance(each, str) else each for name, each in asked.items()},
    )


def _check(change_request: ChangeRequest, policy: Policy | None) -> None:
    release, environment = change_request.release, change_request.environment
    if release.project_id != environment.project_id:
        raise InvalidInput.of("release", "The release belongs to another project.")
    check_fields(change_request, *ChangeRequest.ASKED)
    now, not_before = timezone.now(), change_request.not_before
    if not_before is not None and not now < not_before < now + LATEST_START:
        raise InvalidInput.of(
            "not_before", f"The time lies in the future, at most {LATEST_START.days} days from now."
        )
    is_emergency = change_request.kind == ChangeKind.EMERGENCY
    if is_emergency and policy and policy.emergency.needs_incident and not change_request.incident:
        raise InvalidInput.of(
            "incident", f"The policy of {environment.name} asks which incident an emergency mends."
        )
    if change_request.kind == ChangeKind.ROLLBACK:
        versions = list(release.artifact_versions.select_related("artifact"))
        if problems := check_rollback(release, versions, environment):
            raise InvalidInput.of("release", " ".join(problems))


def _refuse_second(
    release: Release, environment: Environment, takes_back: ChangeRequest | None
) -> None:
    same = ChangeRequest.objects.filter(
        release=release, environment=environment, state__in=UNDER_WAY
    )
    other = same.first() or (getattr(takes_back, "taken_back_by", None) if takes_back else None)
    if other is not None:
        raise AlreadyExists(
            f"{other.label} already asks for release {release.version} on {environment.name}. "
            "Follow that one, or withdraw it first.",
            extra={"change_request": other.number},
        )


def _time_to_live(policy: Policy | None) -> timedelta:
    hours = policy.request_ttl_hours if policy else None
    return timedelta(hours=hours) if hours else DEFAULT_TTL
