"""Create a release train template from environments, without running a train first."""

from collections.abc import Sequence
from typing import NamedTuple

from django.db import transaction

from audit.recording.record import record
from catalog.db.validation import check_fields
from catalog.errors import InvalidInput
from catalog.models import Environment, User
from catalog.permissions import Permission, has_permission, require_permission
from deployments.trains.audit_events import TrainEvent
from deployments.trains.models import MAX_BAKE_SECONDS, MAX_MEMBERS, MAX_STAGES, TrainTemplate


class TemplateStage(NamedTuple):
    """Environments that are deployed in parallel, and the wait after them."""

    environments: Sequence[Environment]
    bake_seconds: int = 0


@transaction.atomic(durable=True)
def create_template(*, name: str, stages: Sequence[TemplateStage], by: User) -> TrainTemplate:
    """Create a template. Like saving a train, this needs permission to submit or deploy everywhere.

    Raises:
        NotPermitted: ``by`` can neither submit changes nor deploy in one of the environments.
        InvalidInput: the name or the stages are invalid.
        InvalidState: an environment is retired.
    """
    environments = [environment for stage in stages for environment in stage.environments]
    for environment in environments:
        can_deploy = has_permission(by, Permission.DEPLOY, environment)
        require_permission(
            Permission.DEPLOY if can_deploy else Permission.SUBMIT_CHANGE, by, environment
        )
    _check_stages(stages, environments)
    template = TrainTemplate(
        name=name.strip(),
        stages=[
            {
                "environments": sorted(environment.pk for environment in stage.environments),
                "bake_seconds": stage.bake_seconds,
            }
            for stage in stages
        ],
        project_ids=sorted({environment.project_id for environment in environments}),
        created_by=by,
    )
    check_fields(template, "name")
    template.save()
    record(TrainEvent.TEMPLATE_SAVED, subject=template, by=by, private={"name": template.name})
    return template


def _check_stages(stages: Sequence[TemplateStage], environments: Sequence[Environment]) -> None:
    if not 0 < len(stages) <= MAX_STAGES or not all(stage.environments for stage in stages):
        message = f"A template needs 1 to {MAX_STAGES} stages, each with at least one environment."
    elif len(environments) > MAX_MEMBERS:
        message = (
            f"A template can have {MAX_MEMBERS} environments, but this one has {len(environments)}."
        )
    elif len(set(environments)) < len(environments):
        message = "An environment can be listed only once in a template."
    elif not all(0 <= stage.bake_seconds <= MAX_BAKE_SECONDS for stage in stages):
        message = f"The bake time must be between 0 and {MAX_BAKE_SECONDS} seconds."
    else:
        return
    raise InvalidInput.for_field("stages", message)
