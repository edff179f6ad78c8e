"""Map a release to workloads through the target's bindings."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from django.db.models import QuerySet

from catalog.models import ArtifactKind, ArtifactVersion
from common.db.compiled_query import compiled_query
from deployments.delivery.plan import BY_ALIAS_OPTION, is_listed
from deployments.delivery.references import build_variables
from deployments.executors.kubernetes.model_variables import add_variables
from deployments.executors.kubernetes.workload_deployer import WorkloadDeployer
from deployments.executors.kubernetes.workloads import WORKLOADS
from deployments.executors.port import PermanentError
from deployments.models import Target, WorkloadBinding
from models_registry.models import ModelVersion
from releases.models import Release, ReleaseItem


def build_workload_deployers(release: Release, target: Target) -> list[WorkloadDeployer]:
    """Return the desired state of each bound workload, ordered by name.

    Workloads bound to artifacts that are not in the release are left unchanged.

    Raises:
        PermanentError: an image has no binding or URI, a model has an unsupported URI or no format, or
            nothing is bound.
    """
    versions = [item.artifact_version for item in _load_items(release.pk)]
    return add_variables([build() for build in _get_factories(versions, target)], versions, target)


def find_workload_binding_errors(
    versions: Sequence[ArtifactVersion], target: Target
) -> Iterator[str]:
    """Yield an error for each workload that cannot run its version. Makes no external calls."""
    try:
        factories = _get_factories(versions, target)
        build_variables(versions, target)
    except PermanentError as error:
        yield error.sentence
        return
    for factory in factories:
        try:
            factory()
        except PermanentError as error:
            yield error.sentence


def _get_factories(
    versions: Sequence[ArtifactVersion], target: Target
) -> list[Callable[[], WorkloadDeployer]]:
    """Return a placement factory for each bound workload. Calling a factory may raise PermanentError.

    Raises:
        PermanentError: an image has no binding, or nothing is bound.
    """
    by_artifact = {version.artifact_id: version for version in versions}
    bindings = _load_bindings(target.pk, list(by_artifact))
    for binding in bindings:
        binding.target = target
    _require_bindings(versions, bindings, target)
    model_versions = {
        model.artifact_version_id: model
        for model in _load_model_versions([version.pk for version in versions])
        if model.artifact_version_id is not None
    }
    by_workload: dict[tuple[str, str], list[WorkloadBinding]] = defaultdict(list)
    for binding in bindings:
        by_workload[binding.workload, binding.workload_kind].append(binding)
    return [
        partial(WORKLOADS[kind].build_placement, target, group, by_artifact, model_versions)
        for (_, kind), group in sorted(by_workload.items())
    ]


def _require_bindings(
    versions: Sequence[ArtifactVersion], bindings: list[WorkloadBinding], target: Target
) -> None:
    bound = {binding.artifact_id for binding in bindings}
    unbound = sorted(
        version.artifact.name
        for version in versions
        if version.artifact.kind == ArtifactKind.IMAGE and version.artifact_id not in bound
    )
    if unbound:
        raise PermanentError(
            f"The deployment target has no binding for {', '.join(unbound)}. Add a binding for "
            "every image in the release."
        )
    variables = {binding.artifact_name for binding in target.get_model_bindings()}
    if not bindings and not any(
        version.artifact.name in variables or is_listed(version.artifact, target, BY_ALIAS_OPTION)
        for version in versions
    ):
        raise PermanentError(
            "No artifact in this release is bound to a workload, so there is nothing to deploy "
            "or verify. Add a binding to the deployment target."
        )


@compiled_query("artifact")
def _load_bindings(target_id: int, artifacts: list[int]) -> QuerySet[WorkloadBinding]:
    return WorkloadBinding.objects.filter(target=target_id, artifact__in=artifacts)


@compiled_query()
def _load_model_versions(versions: list[int]) -> QuerySet[ModelVersion]:
    return ModelVersion.objects.filter(artifact_version__in=versions)


@compiled_query("artifact_version", "artifact_version__artifact")
def _load_items(release_id: int) -> QuerySet[ReleaseItem]:
    return ReleaseItem.objects.filter(release=release_id)
