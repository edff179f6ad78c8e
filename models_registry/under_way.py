"""Report the open retraining requests of an account or token when its access is removed."""

from functools import partial

from django.urls import reverse

from audit.record import record
from catalog.models import User
from catalog.under_way import Cause, UnderWay, opened_by
from models_registry.audit_events import RetrainingEvent
from models_registry.models import RetrainingRequest
from models_registry.retraining_rules import locked_request, move
from models_registry.states import RetrainingVerb


def retraining_of(cause: Cause) -> list[UnderWay]:
    """Return the open requests that the account or token created. Runs one query."""
    rows = (
        RetrainingRequest.objects.open()
        .filter(opened_by(cause, stream="retraining-request/"), requested_by=cause.account)
        .select_related("model__registry")
        .order_by("pk")
    )
    return [
        UnderWay(
            name=row.label,
            what=f"Training of {row.model.name}: {row.get_state_display().lower()}.",
            address=reverse("models_registry:retraining", args=[row.pk]),
            project_id=row.model.registry.project_id,
            has_begun=_has_begun(row),
            stop=partial(_withdraw, row.pk),
        )
        for row in rows
    ]


def _has_begun(row: RetrainingRequest) -> bool:
    """Return whether the tool may have been called."""
    return row.called_at is not None


def _withdraw(pk: int, *, why: str, by: User) -> bool:
    row = locked_request(pk)
    if not row.is_open or _has_begun(row):
        return False
    move(row, RetrainingVerb.WITHDRAW)
    row.sentence = f"The request was withdrawn because {why}."
    row.save()
    record(
        RetrainingEvent.WITHDRAWN,
        subject=row,
        by=by,
        private={"comment": row.sentence},
        may_go_on=False,
    )
    return True
