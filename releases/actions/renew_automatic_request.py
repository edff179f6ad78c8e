"""Replace an automatic request whose added chart or images are not the deployed ones any more."""

from django.db import transaction

from catalog.db.locking import lock_row
from catalog.errors import DomainError
from catalog.models import Environment, UserKind
from common.governance import Safeguard, governed
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.changes.auto_promotion import get_auto_promotion
from releases.changes.locking import lock_change_request
from releases.history.superseding import find_superseding_request
from releases.models import ChangeRequest
from releases.reasons import Blocker, Effect
from releases.reasons.codes.blockers import AUTOMATIC_ONLY_BLOCKERS
from releases.reasons.stored import get_reasons
from releases.states import ChangeRequestState
from releases.workflow.automatic_requests import supersede_requests
from releases.workflow.skipped_models import skip_if_incompatible


@governed(Safeguard.AUTHOR_RESPONSIBLE)
@transaction.atomic(durable=True)
def renew_automatic_request(number: int) -> ChangeRequest | None:
    """The new request has the same causes, and needs its own approvals. If it is refused, this one stays."""
    environment = lock_row(Environment.objects.get(change_requests=number))
    request = lock_change_request(number)
    if not _is_outdated(request) or find_superseding_request(request):
        return None
    try:
        with transaction.atomic():
            successor = open_automatic_request(
                request.release,
                environment,
                RequestCause(request.caused_by, request.confirmation_ids),
                replaces=request,
                promotion=get_auto_promotion(request),
                reason=request.reason,
                ticket=request.ticket,
            )
    except DomainError as error:
        skip_if_incompatible(error)
        return None
    supersede_requests(ChangeRequest.objects.open().filter(pk=number), successor.label)
    return successor


def _is_outdated(request: ChangeRequest) -> bool:
    if request.requested_by.kind != UserKind.SYSTEM or request.state != ChangeRequestState.BLOCKED:
        return False
    codes = {reason.code for reason in get_reasons(request, Effect.BLOCK)}
    if codes & AUTOMATIC_ONLY_BLOCKERS:  # its successor would be blocked too
        return False
    return Blocker.OUTDATED_ADDITIONS in codes and not hasattr(request, "train_member")
