"""Write a verified deployment's decision and link to the version's tags in MLflow."""

from datetime import timedelta
from typing import Final

from deployments.executors.alias.registry_calls import open_registry
from deployments.executors.port import PermanentError, PlannedStep, TransientError
from deployments.executors.work import Work
from deployments.models import StepType
from models_registry.models import ModelVersion
from models_registry.sync.identity import get_current_model_name
from releases.model_review.decision_tags import build_decision_tags

STEP: Final = PlannedStep(StepType.PROMOTE, "Write the decision to MLflow")
MAX_WAIT: Final = timedelta(minutes=1)
RETRY_INTERVAL: Final = timedelta(seconds=10)
_NOT_WRITTEN: Final = "The alias is set, but the tags were not written. They will be written later."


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
            work.failed(step, f"{_NOT_WRITTEN} {error.sentence}")
        else:
            work.done(step, "The decision and its link were written to the version's tags.")


def _write_tags(work: Work, version: ModelVersion, alias: str) -> None:
    tags_by_version = build_decision_tags(work.change_request, version, alias)
    with open_registry(version.model.registry) as client:
        name = get_current_model_name(client, version.model)
        for number, tags in tags_by_version.items():
            for key, value in tags.items():
                client.set_version_tag(name, number, key, value)
