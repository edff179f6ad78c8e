"""Open the change request that promotes a verified release to the next environment.

It is an ordinary request by the system account: gates, approvals and the calendar apply. The user who
submitted the first request of the chain counts as its requester (``releases.approvals.duties``).
"""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.models import Environment, get_system_user
from catalog.permissions import Permission, has_permission
from releases.actions.submit import open_change_request
from releases.audit_events import ReleaseEvent
from releases.changes.auto_promotion import get_following_environment
from releases.errors import Quarantined
from releases.history.promotions import (
    find_promotion_conflict,
    find_request_with_content,
    load_version_changes,
)
from releases.models import AutoPromotion, ChangeRequest, Pin
from releases.policy.baselines.effective import get_effective_policy
from releases.quarantine.lookup import check_not_quarantined
from releases.states import ACTIVE_STATES, ChangeRequestState


@transaction.atomic(durable=True)
def auto_promote(promotion_id: int) -> ChangeRequest | None:
    """Open the request, or record why not. Later calls for the same promotion do nothing."""
    promotion = (
        AutoPromotion.objects.pending()
        .select_for_update(of=("self",))
        .select_related("source__release", "source__environment", "environment", "initiator")
        .filter(pk=promotion_id)
        .first()
    )
    if promotion is None:
        return None
    source, environment = promotion.source, lock_row(promotion.environment)
    promotion.handled_at = timezone.now()
    promotion.skip_reason = _check_settings(promotion, environment) or _check_release(
        source, environment
    )
    if promotion.skip_reason:
        promotion.save()
        record(
            ReleaseEvent.AUTO_PROMOTION_SKIPPED,
            subject=source,
            by=get_system_user(),
            release=source.release.version,
            environment=environment.name,
            why=promotion.skip_reason,
        )
        return None
    return open_change_request(
        source.release,
        environment,
        promotion=promotion,
        reason=f"Promoted automatically after {source.label} was verified in {source.environment.name}.",
        ticket=source.ticket,
        by=get_system_user(),
    )


def _check_settings(promotion: AutoPromotion, environment: Environment) -> str:
    """Return why the environment accepts no automatic promotion now, or an empty string."""
    previous = promotion.source.environment
    if not environment.auto_promote:
        return "Auto-promotion was turned off."
    if get_following_environment(previous) != environment:
        return f"{environment.name} no longer follows {previous.name} in the promotion order."
    if not promotion.initiator.is_active:
        return "The account of the original requester is deactivated."
    if Pin.objects.active().filter(environment=environment).exists():
        return f"{environment.name} is pinned after a rollback."
    # Otherwise one administrator could insert an environment before it and deploy through that.
    if (
        environment.protected
        and not get_effective_policy(environment).always_requires_approval
        and not has_permission(promotion.initiator, Permission.SUBMIT_CHANGE, environment)
    ):
        return (
            f"{environment.name} is protected and can deploy without approval, and the original "
            "requester does not have permission to submit change requests there."
        )
    return ""


def _check_release(source: ChangeRequest, environment: Environment) -> str:
    """Return why this content must not be promoted automatically, or an empty string."""
    if source.state != ChangeRequestState.DEPLOYED:
        return f"It was rolled back in {source.environment.name}."
    try:
        check_not_quarantined(source.release)
    except Quarantined:
        return "It contains quarantined content."  # the error quotes text that a user entered
    changes = load_version_changes(source.release, environment)
    if not changes:
        return f"It is already deployed to {environment.name}."
    if conflict := find_promotion_conflict(changes, environment):
        return conflict.message
    states = [*ACTIVE_STATES, ChangeRequestState.WITHDRAWN]
    other = find_request_with_content(changes, environment, states)
    return (
        f"{other.label} has the same content ({other.get_state_display().lower()})."
        if other
        else ""
    )
