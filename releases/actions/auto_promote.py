"""Open the change request that promotes a verified release to the next environment.

The user who submitted the first request of the chain counts as its requester.
"""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.errors import InvalidState
from catalog.models import Environment, UserKind, get_system_user
from common.governance import Safeguard, governed
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.audit_events import ReleaseEvent
from releases.changes.auto_promotion import get_following_environment
from releases.context.change import ChangeContext
from releases.errors import AlreadyRequested, IncompatibleModel
from releases.history.promotions import is_former_choice
from releases.models import AutoPromotion, ChangeRequest
from releases.quarantine.lookup import load_release_versions
from releases.states import ChangeRequestState
from releases.workflow.default_reason import build_default_reason
from releases.workflow.skipped_models import skip_if_incompatible


@governed(Safeguard.AUTHOR_RESPONSIBLE)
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
    release = source.release.base or source.release
    draft = ChangeRequest(project=source.project, environment=environment, release=release)
    reason = (
        f"{build_default_reason(ChangeContext(draft)).rstrip('.')}. "
        f"Promoted automatically after {source.label} was deployed to {source.environment.name}."
    )
    try:
        with transaction.atomic():
            _check_promotion(promotion, environment)
            return open_automatic_request(
                source.release,
                environment,
                RequestCause([promotion.initiator_id, *source.caused_by], source.confirmation_ids),
                promotion=promotion,
                reason=reason,
                ticket=source.ticket,
            )
    except InvalidState as error:
        promotion.skip_reason = error.message
        skip_if_incompatible(error)
        is_covered = isinstance(error, AlreadyRequested | IncompatibleModel)
    promotion.save(update_fields=["handled_at", "skip_reason"])
    record(
        ReleaseEvent.AUTO_PROMOTION_SKIPPED,
        subject=source,
        by=get_system_user(),
        release=source.release.version,
        environment=environment.name,
        why=promotion.skip_reason,
        is_covered=is_covered,
    )
    return None


def _check_promotion(promotion: AutoPromotion, environment: Environment) -> None:
    previous = promotion.source.environment
    if not environment.auto_promote:
        raise InvalidState("Auto-promotion was turned off.")
    if get_following_environment(previous) != environment:
        raise InvalidState(
            f"{environment.name} no longer follows {previous.name} in the promotion order."
        )
    if not promotion.initiator.is_active:
        raise InvalidState("The account of the original requester is deactivated.")
    if (
        promotion.source.state != ChangeRequestState.DEPLOYED
        or promotion.source.has_been_rolled_back
    ):
        raise InvalidState(f"It was rolled back in {previous.name}.")
    if promotion.initiator.kind == UserKind.SYSTEM and not promotion.source.caused_by:
        release = promotion.source.release
        if any(map(is_former_choice, load_release_versions(release.base_id or release.pk))):
            raise AlreadyRequested("A better version of its sweep was requested.")
