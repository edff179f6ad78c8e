"""Report the open retraining requests of an account or token when its access is removed."""

from functools import partial

from django.urls import reverse

from audit.recording.record import record
from catalog.accounts.in_progress import UnfinishedWorkItem, WorkInitiator, build_initiator_filter
from catalog.models import User
from models_registry.audit_events import RetrainingEvent
from models_registry.models import RetrainingRequest
from models_registry.retraining.rules import apply_retraining_transition, lock_retraining_request
from models_registry.states import RetrainingTransition


def list_open_retraining(cause: WorkInitiator) -> list[UnfinishedWorkItem]:
    """Return the open requests that the account or token created. Runs one query."""
    rows = (
        RetrainingRequest.objects.open()
        .filter(
            build_initiator_filter(cause, stream="retraining-request/"), requested_by=cause.account
        )
        .select_related("model__registry")
        .order_by("pk")
    )
    return [
        UnfinishedWorkItem(
            name=row.label,
            what=f"Training of {row.model.name}: {row.get_state_display().lower()}.",
            url=reverse("models_registry:retraining", args=[row.pk]),
            project_id=row.model.registry.project_id,
            has_begun=_has_started(row),
            stop=partial(_withdraw, row.pk),
        )
        for row in rows
    ]


def _has_started(row: RetrainingRequest) -> bool:
    """Return whether the tool may have been called."""
    return row.called_at is not None


def _withdraw(pk: int, *, reason: str, by: User) -> bool:
    row = lock_retraining_request(pk)
    if not row.is_open or _has_started(row):
        return False
    apply_retraining_transition(row, RetrainingTransition.WITHDRAW)
    row.sentence = f"The request was withdrawn because {reason}."
    row.save()
    record(
        RetrainingEvent.WITHDRAWN,
        subject=row,
        by=by,
        private={"comment": row.sentence},
        may_go_on=False,
    )
    return True
