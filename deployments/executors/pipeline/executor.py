"""The executor for deployments that a pipeline run performs."""

from collections.abc import Mapping
from typing import Any, Final

from catalog.secrets.stored import describe_own_secrets, is_own_secret
from common.triggers.credentials import find_app_error
from common.triggers.kinds import TriggerKind
from deployments.errors import InvalidTarget
from deployments.executors.destinations import Destination
from deployments.executors.pipeline.trigger import (
    TRIGGER_FIELD,
    describe_trigger,
    get_trigger,
    summarize_trigger,
)
from deployments.executors.port import Document, PlannedStep
from deployments.executors.reported import ReportedExecutor
from deployments.executors.watching import (
    WATCH_FIELDS,
    describe_watch,
    verification_steps,
)
from deployments.models import StepType, Target
from releases.models import ChangeRequest
from releases.states import PIPELINE_EXECUTOR


class PipelineExecutor(ReportedExecutor):
    """A request stays queued until a run passes the CI gate. With a trigger, a worker starts that run.

    The timeout applies to runs that send no heartbeats.
    """

    kind = PIPELINE_EXECUTOR
    title = "Pipeline"
    help = "your pipeline deploys with gatehouse deploy or a CI gate; no credentials needed"
    adverb = "by your pipeline"
    position = 25
    fields = (TRIGGER_FIELD, *WATCH_FIELDS)
    longest_seconds = 24 * 3600
    usual_seconds = 3600
    is_attested = True

    def check(self, target: Target) -> None:
        project, trigger = target.environment.project, get_trigger(target)
        if trigger and trigger.uses_app:
            if error := find_app_error(project.pk, trigger.address):
                raise InvalidTarget.for_field(TRIGGER_FIELD.name, error)
        elif trigger and not is_own_secret(project, trigger.secret.name):
            raise InvalidTarget.for_field(TRIGGER_FIELD.name, describe_own_secrets(project))
        super().check(target)

    def destinations(self, target: Target) -> list[Destination]:
        """Triggers can share a job, which asks for clearance. A webhook target's receiver does not ask."""
        destinations, trigger = super().destinations(target), get_trigger(target)
        if trigger and trigger.kind == TriggerKind.WEBHOOK:
            destinations.append(
                Destination(
                    "signing key", "the signing secret", secret=trigger.secret, is_read_only=True
                )
            )
        return destinations

    def signed(self, target: Target) -> Document:
        trigger = TRIGGER_FIELD.of(target)
        return super().signed(target) | ({"trigger": summarize_trigger(trigger)} if trigger else {})

    def in_words(self, target: Target) -> str:
        return _describe(self.signed(target))

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        return f"{_describe(signed)}, revision {signed['revision']}"

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Wait for the result, and verify it if the target is watched."""
        return [PlannedStep(StepType.ATTEST, "Deploy in the pipeline"), *verification_steps(target)]


def _describe(statement: Mapping[str, Any]) -> str:
    trigger = (
        f" (trigger: {describe_trigger(statement['trigger'])})" if "trigger" in statement else ""
    )
    return f"pipeline deployment{trigger}{describe_watch(statement)}"


EXECUTOR: Final = PipelineExecutor()
