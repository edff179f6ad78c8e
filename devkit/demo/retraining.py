"""Demo retraining. The training pipeline is fictional and is never called."""

from typing import Final

from catalog.models import Project, User
from common.triggers.base import RunRef
from models_registry.actions.request_retraining import request_retraining
from models_registry.actions.retraining_progress import (
    claim_retraining,
    record_call_attempt,
    record_run_started,
)
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from models_registry.models import (
    RegisteredModel,
    RetrainingRequest,
    RetrainingTrigger,
    TriggerKind,
)

_PROJECT_API_URL: Final = "https://gitlab.demo.example/api/v4/projects/7"
_PIPELINES_URL: Final = "https://gitlab.demo.example/credit-scoring/training/-/pipelines"
_HOLDER: Final = "worker"


def create_retraining_trigger(project: Project, *, by: User) -> RetrainingTrigger:
    """Create the project's retraining trigger.

    A pipeline started with a trigger token cannot be polled, so no worker tries to contact it.
    """
    spec = TriggerSpec(
        kind=TriggerKind.GITLAB_TRIGGER,
        address=_PROJECT_API_URL,
        ref="main",
        secret=f"{project.slug}.training",
        parameters={"LOANS": "newest"},
        cooldown_seconds=12 * 3600,
        timeout_seconds=7 * 24 * 3600,
    )
    return create_trigger(project, None, spec, by=by)


def start_retraining(
    model: RegisteredModel, reason: str, pipeline: int, *, by: User
) -> RetrainingRequest:
    request = request_retraining(model, reason=reason, by=by)
    if claim_retraining(request.pk, holder=_HOLDER) is None:
        raise RuntimeError(
            "Cannot load the demo: another worker has claimed the retraining request."
        )
    record_call_attempt(request, holder=_HOLDER)
    started_run = RunRef(str(pipeline), f"{_PIPELINES_URL}/{pipeline}")
    record_run_started(request, started_run, looks=False, holder=_HOLDER)
    return request
