"""Save a train's structure as a template, and delete a template."""

from django.db import transaction

from audit.recording.record import record
from catalog.db.validation import check_fields
from catalog.errors import NotFound, NotPermitted
from catalog.models import User
from catalog.permissions import is_administrator
from deployments.trains import transitions
from deployments.trains.audit_events import TrainEvent
from deployments.trains.models import ReleaseTrain, TrainTemplate
from deployments.trains.states import TrainState


@transaction.atomic(durable=True)
def save_template(train: ReleaseTrain, *, name: str, by: User) -> TrainTemplate:
    """Save the stages, environments and bake times. An environment is kept in its first stage only."""
    train, members = transitions.lock_train_for("save", train, list(TrainState), by)
    members.sort(key=lambda member: member.stage.position)
    first_stages = {m.change_request.environment_id: m.stage for m in reversed(members)}
    template = TrainTemplate(
        name=name.strip(),
        stages=[
            {
                "environments": sorted(pk for pk, first in first_stages.items() if first == stage),
                "bake_seconds": stage.bake_seconds,
            }
            for stage in sorted(set(first_stages.values()), key=lambda stage: stage.position)
        ],
        project_ids=sorted({member.change_request.project_id for member in members}),
        created_by=by,
    )
    check_fields(template, "name")
    template.save()
    record(TrainEvent.TEMPLATE_SAVED, subject=template, by=by, private={"name": template.name})
    return template


def can_delete_template(user: User, template: TrainTemplate) -> bool:
    return template.created_by_id == user.pk or is_administrator(user)


@transaction.atomic(durable=True)
def delete_template(template: TrainTemplate, *, by: User) -> None:
    """Delete the template. Trains that were started from it are not affected."""
    locked = TrainTemplate.objects.select_for_update().filter(pk=template.pk).first()
    if locked is None:
        raise NotFound("The template has already been deleted.")
    if not can_delete_template(by, locked):
        raise NotPermitted(
            "Only the user who saved a template, or an administrator, can delete it."
        )
    record(TrainEvent.TEMPLATE_DELETED, subject=locked, by=by)
    locked.delete()
