"""The executor for SageMaker targets. An endpoint is a pointer to an endpoint configuration."""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from catalog.models import ArtifactVersion
from deployments.executors.aws_account import AWS_FIELDS
from deployments.executors.aws_executor import AwsExecutor
from deployments.executors.model_uris import (
    find_model_digest,
    get_model_uri,
    require_unchanged_files,
)
from deployments.executors.pointer_map import PointerMapField
from deployments.executors.pointer_steps import get_pointer
from deployments.executors.port import Done, PermanentError, Pointer, PointerState, Tested
from deployments.executors.sagemaker.endpoints import (
    Endpoint,
    NotReadableYet,
    SageMaker,
    Serving,
    UnsupportedConfig,
)
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepType, Target

ENDPOINTS_FIELD: Final = PointerMapField(
    name="endpoints",
    label="Endpoints",
    help='the endpoint of each model, such as {"fraud-model": "fraud-production"}.',
    pattern=r"[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?",
    rule="an endpoint name of up to 63 letters, digits and hyphens",
)
_UPDATED_FROM: Final = "updated_from"
"""In an apply step's record: the endpoint's configuration and modification time before the update."""


class SageMakerExecutor(AwsExecutor):
    """Updates an existing endpoint to a copy of its configuration with the approved model data."""

    kind = "sagemaker"
    title = "SageMaker"
    help = "updates endpoints to the approved models"
    adverb = "on SageMaker"
    position = 16
    pointer_kind = "Endpoint"
    pointer_field = ENDPOINTS_FIELD
    fields = (*AWS_FIELDS, ENDPOINTS_FIELD)
    longest_seconds = 24 * 3600
    usual_seconds = 3600  # an update starts new instances

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Also reject models that are not in S3."""
        return super().obstacles(versions, target) + [
            f"SageMaker cannot load {version}. Register a version whose URI is a .tar.gz file or "
            "a folder in S3."
            for _, version in self.match_versions(versions, target)
            if not re.fullmatch(r"s3://[^/@]+/.+", get_model_uri(version))
        ]

    def test(self, target: Target, *, prepare: bool = False) -> Tested:
        """Read each endpoint, its configuration and its model."""
        sagemaker = SageMaker.connect(target)
        found = [_get_template(sagemaker, pointer)[0] for pointer in self.get_pointers(target)]
        statuses = " ".join(f"Endpoint {endpoint.name} is {endpoint.status}." for endpoint in found)
        return Tested(f"Connected to SageMaker. {statuses} Write permissions were not tested.")

    def preview(self, target: Target, pointer: Pointer, version: ArtifactVersion) -> str:
        _, template = _get_template(SageMaker.connect(target), pointer)
        image = template.container.get("Image")
        return f"{pointer.location} will serve {get_model_uri(version)} with the image {image}."

    def read(self, target: Target, pointer: Pointer) -> PointerState:
        sagemaker = SageMaker.connect(target)
        if (endpoint := sagemaker.get_endpoint(pointer.name)) is None:
            return PointerState()
        status = f"The endpoint's status is {endpoint.status}."
        has_failed = not endpoint.is_changing and endpoint.status != "InService"
        state = PointerState(
            value=endpoint.config,
            revision=endpoint.modified_at,
            pending=status if endpoint.is_changing else "",
            error=f"{status} {endpoint.failure}".strip() if has_failed else "",
        )
        try:
            serving = sagemaker.get_serving(endpoint.config)
        except UnsupportedConfig:
            return state
        name = serving.model["ModelName"]
        return replace(
            state,
            description=f"{serving.uri or 'no model data'} (configuration {endpoint.config})",
            digest=find_model_digest(target, pointer.artifact, uri=serving.uri, name=name),
            uri=serving.uri,
        )

    def prepare(
        self, work: Work, step: DeploymentStep, pointer: Pointer, version: ArtifactVersion
    ) -> str:
        """Create the model and the endpoint configuration. Neither starts an instance."""
        sagemaker = SageMaker.connect(work.target)
        _, template = _get_template(sagemaker, pointer)
        work.confirm()
        try:
            return sagemaker.copy_config(
                pointer.name, template, uri=get_model_uri(version), digest=version.digest
            )
        except NotReadableYet as error:
            if work.is_past_deadline:
                raise
            work.suspend(step, error.sentence)

    def describe_stop_limits(self, steps: Sequence[DeploymentStep], target: Target) -> list[str]:
        return [
            (
                "Gatehouse cannot interrupt an endpoint update. It restores the previous configuration "
                "once SageMaker has finished it."
            )
        ]

    def move(self, work: Work, pointer: Pointer, value: str, current: PointerState) -> None:
        """Update the endpoint, at most once.

        If a worker dies after the call and SageMaker then rolls back, only the modification time shows
        that the update was tried.
        """
        origin = [current.value, current.revision]
        for step in work.open(StepType.APPLY):
            if get_pointer(step) == pointer:
                if step.record.get(_UPDATED_FROM, origin) != origin:
                    raise PermanentError(f"{pointer.location} changed during the deployment.")
                work.remember(step, **{_UPDATED_FROM: origin})
        SageMaker.connect(work.target).update_endpoint(pointer.name, value)

    def verify(
        self, work: Work, step: DeploymentStep, pointer: Pointer, version: ArtifactVersion
    ) -> None:
        require_unchanged_files(work, version)

    def advance(self, work: Work) -> Done:
        """Run the remaining steps, and give SageMaker's reason if it undid an update."""
        try:
            return super().advance(work)
        except PermanentError as error:
            if reason := _explain_rollback(work):
                raise PermanentError(reason) from error
            raise


def _get_template(sagemaker: SageMaker, pointer: Pointer) -> tuple[Endpoint, Serving]:
    if (endpoint := sagemaker.get_endpoint(pointer.name)) is None:
        raise PermanentError(
            f"{pointer.location} does not exist. Create it with its image, role and instances first."
        )
    return endpoint, sagemaker.get_serving(endpoint.config)


def _explain_rollback(work: Work) -> str:
    """Describe an updated endpoint that is back in service with its previous configuration."""
    for step in work.steps:
        if _UPDATED_FROM not in step.record:
            continue
        config, modified_at = step.record[_UPDATED_FROM]
        endpoint = SageMaker.connect(work.target).get_endpoint(get_pointer(step).name)
        if (
            endpoint is not None
            and (endpoint.status, endpoint.config) == ("InService", config)
            and endpoint.modified_at != modified_at
        ):
            reason = endpoint.failure or "Check its CloudWatch alarms and logs."
            return f"Endpoint {endpoint.name} rolled back to {config} in SageMaker. {reason}"
    return ""


EXECUTOR: Final = SageMakerExecutor()
