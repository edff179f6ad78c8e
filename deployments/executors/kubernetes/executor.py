"""The executor for Kubernetes targets."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from catalog.models import ArtifactKind, ArtifactVersion
from deployments.checks.base import CHECK_KEY
from deployments.checks.registry import get_check_title
from deployments.clients.cluster import ClusterRejected
from deployments.delivery.plan import Delivery
from deployments.executors.destinations import Destination, get_namespace_destinations
from deployments.executors.dry_run_message import DryRunMessage
from deployments.executors.indirect_fields import INDIRECT_FIELDS
from deployments.executors.kubernetes import (
    apply_step,
    approval_statement,
    canary,
    connection_test,
    migration_step,
    model_variables,
    plan_step,
    post_deploy_checks,
    rollback_step,
    rollout_step,
    verify_step,
)
from deployments.executors.kubernetes.cluster_errors import translate_cluster_errors
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.kubernetes.deployer_factory import (
    build_workload_deployers,
    find_workload_binding_errors,
)
from deployments.executors.kubernetes.images import ContainerWorkloadDeployer
from deployments.executors.kubernetes.inference_service_deployer import InferenceServiceDeployer
from deployments.executors.kubernetes.migration_field import MIGRATION_FIELD
from deployments.executors.kubernetes.target_fields import CHECKS_FIELD
from deployments.executors.kubernetes.workload_deployer import WorkloadDeployer
from deployments.executors.live_workloads import list_live_workloads, require_in_scope
from deployments.executors.ownership import append_warnings, warn_about_owners
from deployments.executors.port import (
    Document,
    Done,
    Executor,
    PermanentError,
    PlannedStep,
    Tested,
)
from deployments.executors.watching import REQUIRED_WATCH_FIELDS, check_watch
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepType, Target
from releases.models import ChangeKind, ChangeRequest
from releases.models.target_warnings import TargetWarnings


class KubernetesExecutor(Executor):
    """Deploys with server-side apply, waits for the rollout and compares digests."""

    kind = "kubernetes"
    title = "Kubernetes"
    help = "deploys to a cluster and compares digests"
    adverb = "on a cluster"
    position = 10
    fields = (*REQUIRED_WATCH_FIELDS, MIGRATION_FIELD, *INDIRECT_FIELDS)
    longest_seconds = 2 * 3600
    binds_workloads = True
    compares_digests = True
    restores_itself = True
    has_dry_run = True
    is_testable = True

    def check(self, target: Target) -> None:
        """Require a namespace that the project may use, and a timeout longer than the checks."""
        check_watch(target)

    def destinations(self, target: Target) -> list[Destination]:
        """Return the namespace and the bound workloads."""
        return get_namespace_destinations(target)

    def in_words(self, target: Target) -> str:
        return f"namespace {target.namespace} in cluster {target.cluster}"

    def signed(self, target: Target) -> Document:
        """Return the cluster, namespace and bindings, and the migration Job if it is set."""
        migration = MIGRATION_FIELD.of(target)
        optional = {MIGRATION_FIELD.name: migration} if migration else {}
        return approval_statement.build_statement_target(target) | optional

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        description = approval_statement.describe_statement_target(signed)
        if migration := signed.get(MIGRATION_FIELD.name):
            return f"{description}; first, a migration Job runs {shlex.join(migration['command'])}"
        return description

    def obstacles(self, versions: Sequence[ArtifactVersion], target: Target) -> list[str]:
        """Report unbound images, and models that KServe cannot load."""
        return list(dict.fromkeys(find_workload_binding_errors(versions, target)))

    def find_written(self, versions: Sequence[ArtifactVersion], target: Target) -> set[str]:
        """Return the bound artifacts. An image without a binding is an obstacle."""
        names = {row.artifact.name for row in versions if row.artifact.kind == ArtifactKind.IMAGE}
        names |= {binding.artifact_name for binding in target.get_model_bindings()}
        if any(row.artifact.kind == ArtifactKind.MODEL for row in versions):
            names.update(target.bindings.values_list("artifact__name", flat=True))
        return names

    def read_delivery(self, versions: Sequence[ArtifactVersion], target: Target) -> Delivery:
        """Also read which versions the workloads name."""
        with translate_cluster_errors():
            return model_variables.read_delivery(
                versions, target, self.find_written(versions, target)
            )

    def endpoint(self, target: Target) -> str:
        return f"cluster:{target.cluster_id}"

    def test(self, target: Target, *, prepare: bool = False) -> Tested:
        """Check the cluster, namespace and permissions, and list the workloads."""
        with translate_cluster_errors():
            return connection_test.run_connection_test(
                get_cluster_client(target), target.namespace, prepare=prepare
            )

    def dry_run(self, change_request: ChangeRequest, target: Target) -> str:
        """Run the same validation as a deployment's plan step."""
        with translate_cluster_errors():
            placements = _placements(change_request, target)
            cluster = get_cluster_client(target)
            require_in_scope(cluster, target, (placement.workload for placement in placements))
            bound = {placement.workload for placement in placements}
            live = [item for item in list_live_workloads(cluster, target) if item.workload in bound]
            warnings = warn_about_owners((item.body for item in live), self.kind)
            try:
                _, message = plan_step.dry_run_workloads(
                    cluster, placements, change_request, heartbeat=lambda: None
                )
            except ClusterRejected as rejected:  # such as a conflict with the owner
                raise PermanentError(append_warnings(rejected.message, warnings)) from rejected
            migration = migration_step.dry_run(cluster, change_request, target, placements)
        return DryRunMessage(
            append_warnings(f"{message} {migration}".strip(), warnings),
            TargetWarnings(warnings, message.warnings.has_cluster_warnings),
        )

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Return the steps: plan, migrate, apply, roll out, shift traffic, verify, and run checks.

        A rollback skips gradual traffic shifting, because its model has served here before and the
        current one is faulty.
        """
        plan = PlannedStep(StepType.PLAN, "Read the live state and dry-run the change")
        try:
            placements = _placements(change_request, target)
        except PermanentError:
            return [plan]  # the plan step reports the error
        is_gradual = change_request.kind != ChangeKind.ROLLBACK
        checks = [
            PlannedStep(StepType.VERIFY, f"Check: {get_check_title(check)}", "", {CHECK_KEY: check})
            for check in CHECKS_FIELD.of(target)
        ]
        migration = migration_step.plan_steps(change_request, target, placements)
        return [plan, *migration, *_build_steps(placements, is_gradual=is_gradual), *checks]

    def advance(self, work: Work) -> Done:
        """Run the remaining steps."""
        with translate_cluster_errors(work):
            plan_step.start_plan(work)
            placements = self._placements(work)
            cluster = get_cluster_client(work.target)
            if work.open(StepType.PLAN):
                require_in_scope(
                    cluster, work.target, (placement.workload for placement in placements)
                )
                if delivery := self.read_delivery(work.versions, work.target).serialize():
                    work.remember(work.step(StepType.PLAN), **delivery)
            plan_step.plan(work, cluster, placements)
            migration_step.migrate(work, cluster, placements)
            apply_step.apply(work, cluster, placements)
            rollout_step.roll_out(work, cluster, placements)
            canary.shift_traffic(work, cluster, placements)
            work.start_verification()
            verify_step.verify(work, cluster, placements)
            post_deploy_checks.run_checks(work)
        return Done(verify_step.summarize_verification(placements))

    def describe_stop_limits(self, steps: Sequence[DeploymentStep], target: Target) -> list[str]:
        return migration_step.describe_stop_limits(steps, target)

    def put_back(self, work: Work) -> list[str]:
        """Restore the previous version of every changed workload."""
        if not any(step.verb == StepType.ROLL_BACK for step in work.steps):
            return []  # nothing was applied, and the release may not even match the bindings
        with translate_cluster_errors(work):
            return rollback_step.roll_back_workloads(
                work, get_cluster_client(work.target), self._placements(work)
            )

    @staticmethod
    def _placements(work: Work) -> list[WorkloadDeployer]:
        return _placements(work.change_request, work.target)


def _placements(change_request: ChangeRequest, target: Target) -> list[WorkloadDeployer]:
    """Return the desired state of each workload.

    A rollback restores a version that Gatehouse deployed, so it overrides later changes by other
    field managers.
    """
    placements = build_workload_deployers(change_request.release, target)
    if change_request.kind != ChangeKind.ROLLBACK:
        return placements
    return [placement.with_forced_ownership() for placement in placements]


def _build_steps(
    placements: Sequence[WorkloadDeployer], *, is_gradual: bool
) -> Iterator[PlannedStep]:
    for placement in placements:
        content = "model" if isinstance(placement, InferenceServiceDeployer) else "images"
        if isinstance(placement, ContainerWorkloadDeployer) and placement.variables:
            content = "versions"
        yield PlannedStep(
            StepType.APPLY, f"Apply the approved {content} to {placement.name}", placement.name
        )
    for placement in placements:
        yield PlannedStep(StepType.ROLL_OUT, f"Roll out {placement.name}", placement.name)
    models = [
        placement
        for placement in placements
        if isinstance(placement, InferenceServiceDeployer) and placement.percents
    ]
    for placement in models:
        for percent in placement.percents if is_gradual else ():
            title = f"Route {percent}% of the traffic to the new model of {placement.name}"
            yield PlannedStep(StepType.SHIFT, title, placement.name, {"percent": percent})
    for placement in models:
        yield PlannedStep(
            StepType.PROMOTE,
            f"Route all traffic to the new model of {placement.name}",
            placement.name,
        )
    for placement in placements:
        title = f"Compare {placement.name} with the approved version"
        yield PlannedStep(
            StepType.VERIFY, title, placement.name, {"artifacts": placement.artifacts}
        )


EXECUTOR: Final = KubernetesExecutor()
