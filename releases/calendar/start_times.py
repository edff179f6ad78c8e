"""The earliest start of a change request, and the expiry that follows from it."""

from datetime import UTC, datetime, timedelta

from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from releases.calendar.environment_calendar import load_environment_calendar
from releases.models import ChangeRequest
from releases.policy.document import Policy

MAX_START_DELAY = timedelta(days=90)
DEFAULT_CHANGE_REQUEST_TTL = timedelta(days=14)
NEXT_CHANGE_WINDOW = "next_window"


def resolve_start_time(
    environment: Environment, not_before: datetime | None, when: str
) -> datetime | None:
    """Return the requested start in UTC, the form in which the approval statement hashes it.

    Raises:
        InvalidInput: the time is out of range, or no change window is upcoming.
    """
    if when == NEXT_CHANGE_WINDOW:
        not_before = _get_next_window_start(environment, not_before)
    if not_before is None:
        return None
    now = timezone.now()
    if not now < not_before < now + MAX_START_DELAY:
        raise InvalidInput.for_field(
            "not_before",
            f"The start time must be in the future and at most {MAX_START_DELAY.days} days from now.",
        )
    return not_before.astimezone(UTC)


def require_may_reschedule(change_request: ChangeRequest, user: User) -> None:
    """Require ``submit_change`` and, for another account's request, ``deploy_to_environment``."""
    require_permission(Permission.SUBMIT_CHANGE, user, change_request.environment)
    if change_request.requested_by_id != user.pk:
        require_permission(Permission.DEPLOY, user, change_request.environment)


def get_request_expiry(not_before: datetime | None, policy: Policy | None) -> datetime:
    """Return when a request with this earliest start expires."""
    now, hours = timezone.now(), policy.request_ttl_hours if policy else None
    ttl = timedelta(hours=hours) if hours else DEFAULT_CHANGE_REQUEST_TTL
    return max(now, not_before or now) + ttl


def _get_next_window_start(environment: Environment, not_before: datetime | None) -> datetime:
    if not_before is not None:
        raise InvalidInput.for_field(
            "when", "Specify either a start time or the next change window, not both."
        )
    now = timezone.now()
    opens = load_environment_calendar(environment, at=now).find_next_window(now)
    if opens is None:
        raise InvalidInput.for_field("when", f"{environment.name} has no upcoming change window.")
    return opens
