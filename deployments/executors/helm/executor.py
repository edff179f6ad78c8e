"""The executor for Helm targets."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final

from catalog.models import ArtifactKind, ArtifactVersion
from deployments.executors.approved_rendering import RENDER_FIELDS
from deployments.executors.destinations import Destination, get_namespace_destinations
from deployments.executors.helm import adoption, rollback, rollout, upgrade
from deployments.executors.helm.change import prepare_change
from deployments.executors.helm.dry_run import dry_run_change
from deployments.executors.helm.fields import (
    CHART_SOURCE_FIELD,
    IMAGE_VALUES_FIELD,
    RELEASE_FIELD,
    check_isolation,
)
from deployments.executors.helm.release import (
    HelmRelease,
    filter_by_kind,
    find_content_errors,
)
from deployments.executors.helm.version import require_supported_helm
from deployments.executors.indirect_fields import INDIRECT_FIELDS
from deployments.executors.kubernetes.cluster_errors import translate_cluster_errors
from deployments.executors.kubernetes.jobs import JOBS_KEY
from deployments.executors.kubernetes.plan_step import start_plan
from deployments.executors.model_values import MODEL_VALUES_FIELD
from deployments.executors.port import Document, Done, Executor, PermanentError, PlannedStep, Tested
from deployments.executors.watching import (
    REQUIRED_WATCH_FIELDS,
    ImportSource,
    check_watch,
    verification_steps,
    verify_live_state,
    watch_statement,
)
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepType, Target
from deployments.rendering import RenderError, Rendering
from releases.models import ChangeRequest

_APPROVED_FIELDS: Final = (RELEASE_FIELD, IMAGE_VALUES_FIELD, MODEL_VALUES_FIELD, *RENDER_FIELDS)


class HelmExecutor(Executor):
    """Upgrades a Helm release to the approved manifests, waits for the rollout and compares digests."""

    kind = "helm"
    title = "Helm"
    help = "upgrades a Helm release to an approved manifest diff"
    adverb = "with Helm"
    position = 12
    fields = (
        *REQUIRED_WATCH_FIELDS,
        RELEASE_FIELD,
        CHART_SOURCE_FIELD,
        *_APPROVED_FIELDS[1:],
        *INDIRECT_FIELDS,
    )
    longest_seconds = 2 * 3600
    usual_seconds = 900
    compares_digests = True
    restores_itself = True
    has_dry_run = True
    is_testable = True
    renders = True

    def check(self, target: Target) -> None:
        """Require a namespace and a release that only this project uses."""
        check_isolation(target)
        check_watch(target)

    def destinations(self, target: Target) -> list[Destination]:
        """Return the namespace. The chart is part of the approved release."""
        return get_namespace_destinations(target)

    def in_words(self, target: Target) -> str:
        return _describe(self.signed(target))

    def signed(self, target: Target) -> Document:
        """Return the cluster, the namespace, the release name and the settings that affect the render."""
        values = {field.name: field.of(target) for field in _APPROVED_FIELDS}
        return watch_statement(target) | {name: value for name, value in values.items() if value}

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        return f"{_describe(signed)}, revision {signed['revision']}"

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Report a release that does not have exactly one chart."""
        return find_content_errors(versions)

    def find_written(self, versions: Sequence[ArtifactVersion], target: Target) -> set[str]:
        """Return the chart, the images and the models that are bound to a value."""
        return {
            version.artifact.name
            for version in versions
            if version.artifact.kind in {ArtifactKind.CHART, ArtifactKind.IMAGE}
            or MODEL_VALUES_FIELD.find(target, version.artifact)
        }

    def endpoint(self, target: Target) -> str:
        """Return a name of its own, because a hook keeps the call open for minutes."""
        return f"helm:{target.environment_id}"

    def test(self, target: Target, *, prepare: bool = False) -> Tested:
        """Check Helm's version. The cluster is tested as for every watched target."""
        with _translate_errors():
            version = require_supported_helm()
        return Tested(
            f"Namespace {target.namespace} can be watched. The worker has Helm {version}.",
            values=adoption.read_installed_values(target),
        )

    def read_import_source(self, target: Target) -> ImportSource:
        """Return the chart and values of the installed release."""
        with _translate_errors():
            return adoption.read_installed_release(HelmRelease(target))

    def render(self, change_request: ChangeRequest, target: Target) -> Rendering:
        """Return the deployed revision's manifests, and those of the release's chart."""
        with translate_cluster_errors():
            release = HelmRelease(target)
            return prepare_change(release, change_request, release.read_history()).rendering

    def dry_run(self, change_request: ChangeRequest, target: Target) -> str:
        """Dry-run each object. Helm takes no part, so an unapproved chart changes nothing."""
        with _translate_errors():
            release = HelmRelease(target)
            change = prepare_change(release, change_request, release.read_history())
            hooks = upgrade.select_hooks(change_request, change.history)
            return dry_run_change(release, change, hooks=hooks, heartbeat=lambda: None)

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Return the steps: plan, upgrade, roll out, compare the manifests, verify and run checks."""
        name = RELEASE_FIELD.of(target)
        versions = list(change_request.release.artifact_versions.select_related("artifact"))
        charts = [chart.artifact.name for chart in filter_by_kind(versions, ArtifactKind.CHART)]
        return [
            PlannedStep(StepType.PLAN, "Render the chart and dry-run each object"),
            PlannedStep(StepType.APPLY, f"Upgrade the Helm release {name}", name),
            PlannedStep(StepType.ROLL_OUT, f"Roll out the workloads of {name}", name),
            PlannedStep(
                StepType.VERIFY,
                "Compare Helm's manifests with the approved diff",
                name,
                {"artifacts": charts},
            ),
            *verification_steps(target),
        ]

    def advance(self, work: Work) -> Done:
        """Run the remaining steps."""
        with _translate_errors(work):
            start_plan(work)
            release = HelmRelease(work.target)
            upgrade.upgrade(work, release)
            rollout.roll_out(work, release)
            work.start_verification()
            rollout.verify_manifest(work, release)
            # The manifests contain every digest of the release, but some only in hooks or other kinds.
            digests = work.change_request.release.artifact_versions.values_list("digest", flat=True)
            verified = verify_live_state(work, optional=set(digests), may_remove_workloads=True)
        return Done(
            f"{release}, revision {work.step(StepType.APPLY).record['revision']}. {verified}"
        )

    def describe_stop_limits(self, steps: Sequence[DeploymentStep], target: Target) -> list[str]:
        if not any(step.record.get(JOBS_KEY) for step in steps):
            return []
        return [
            (
                "The chart's hooks are not stopped or undone. Someone with access to the cluster can "
                f"delete their Jobs in the namespace {target.namespace}."
            )
        ]

    def put_back(self, work: Work) -> list[str]:
        """Return the release to its previous revision."""
        if not any(step.verb == StepType.ROLL_BACK for step in work.steps):
            return []
        with _translate_errors(work):
            return rollback.roll_back(work, HelmRelease(work.target))


def _describe(signed: Mapping[str, Any]) -> str:
    return (
        f"Helm release {signed[RELEASE_FIELD.name]} in namespace {signed['namespace']} in cluster "
        f"{signed['cluster']}"
    )


@contextmanager
def _translate_errors(work: Work | None = None) -> Iterator[None]:
    try:
        with translate_cluster_errors(work):
            yield
    except RenderError as error:
        raise PermanentError(error.sentence) from error


EXECUTOR: Final = HelmExecutor()
