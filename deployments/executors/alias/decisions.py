"""Write a verified deployment's decision and link to the version's tags in MLflow."""

from datetime import timedelta
from typing import Final

from django.conf import settings

from deployments.executors.alias.registry_calls import open_registry
from deployments.executors.port import PermanentError, PlannedStep, TransientError
from deployments.executors.work import Work
from deployments.models import StepType
from models_registry.models import ModelVersion
from models_registry.sync.aliases import get_last_alias_update
from models_registry.sync.identity import get_current_model_name
from releases.changes.list_rows import get_change_request_url
from releases.models import ChangeKind

STEP: Final = PlannedStep(StepType.PROMOTE, "Write the decision to MLflow")
MAX_WAIT: Final = timedelta(minutes=1)
RETRY_INTERVAL: Final = timedelta(seconds=10)


def write_decisions(work: Work, alias: str) -> None:
    """Run the step. The tags only inform, so a failure does not undo the verified deployment."""
    for step in work.open(STEP.verb):
        work.begin(step)
        versions = ModelVersion.objects.filter(
            artifact_version__releases=work.change_request.release_id
        )
        try:
            for version in versions.select_related("model__registry"):
                work.confirm()
                _write_tags(work, version, alias)
        except (PermanentError, TransientError) as error:
            if isinstance(error, TransientError) and work.time_since(step, "failing") < MAX_WAIT:
                work.suspend(step, f"Retrying. {error.sentence}", interval=RETRY_INTERVAL)
            work.failed(step, f"The alias is set, but the tags were not written. {error.sentence}")
        else:
            work.done(step, "The decision and its link were written to the version's tags.")


def _write_tags(work: Work, version: ModelVersion, alias: str) -> None:
    request, prefix = work.change_request, _get_prefix(work)
    url = f"{settings.PUBLIC_URL.rstrip('/')}{get_change_request_url(request.number)}"
    tags = {"change_request": request.label, "url": url, "decision": "approved"}
    previous = get_last_alias_update(version.model, alias)
    with open_registry(version.model.registry) as client:
        name = get_current_model_name(client, version.model)
        for key, value in tags.items():
            client.set_version_tag(name, version.number, f"{prefix}.{key}", value)
        if previous is not None and previous.version != version:
            verb = "rolled back" if request.kind == ChangeKind.ROLLBACK else "replaced"
            replaced = f"{verb} by {request.label}"
            client.set_version_tag(name, previous.version.number, f"{prefix}.decision", replaced)


def _get_prefix(work: Work) -> str:
    """Use the environment's original name, so that a rename leaves no outdated tags."""
    return f"gatehouse.{work.target.environment.names[0]}"
