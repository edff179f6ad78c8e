"""What an executor needs to watch a namespace read-only, and to verify its deployments there.

An executor adds ``WATCH_FIELDS`` to its fields, and calls ``check_watch`` in ``check``,
``watch_statement`` in ``signed``, ``verification_steps`` in ``steps`` and ``verify_live_state`` in
``advance``. All of them do nothing for a target without a cluster.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, Protocol, runtime_checkable

from deployments.audit_events import DeploymentEvent
from deployments.checks.base import CHECK_KEY
from deployments.checks.registry import get_check_title
from deployments.clients.cluster import ClusterAccessDenied
from deployments.delivery.plan import Delivery
from deployments.errors import InvalidTarget
from deployments.executors.kubernetes import post_deploy_checks
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.kubernetes.target_fields import (
    CHECKS_FIELD,
    CLUSTER_FIELD,
    NAMESPACE_FIELD,
    SIDECARS_FIELD,
    validate_namespace,
)
from deployments.executors.live_comparison import Comparison, compare_live_state
from deployments.executors.live_models import compare_live_models
from deployments.executors.live_workloads import translate_read_errors
from deployments.executors.port import Document, PermanentError, PlannedStep, TransientError
from deployments.executors.registry import get_executor
from deployments.executors.selectors import SELECTOR_FIELD
from deployments.executors.work import Work
from deployments.models import DeploymentStep, StepType, Target

_OPTIONAL_FIELDS: Final = (SELECTOR_FIELD, SIDECARS_FIELD, CHECKS_FIELD)
WATCH_FIELDS: Final = (
    replace(CLUSTER_FIELD, missing=""),
    replace(NAMESPACE_FIELD, missing=""),
    *_OPTIONAL_FIELDS,
)
REQUIRED_WATCH_FIELDS: Final = (CLUSTER_FIELD, NAMESPACE_FIELD, *_OPTIONAL_FIELDS)
"""The same fields for an executor that cannot work without a cluster."""

LIVE_STATE_KEY: Final = "live_state"
"""Marks the step that compares the namespace with the release."""
_MAX_LISTED_DIFFERENCES: Final = 3


@dataclass(frozen=True, kw_only=True)
class SourceArtifact:
    """An artifact version other than an image, such as a chart, that an import registers."""

    name: str
    kind: str
    version: str
    digest: str
    uri: str


@dataclass(frozen=True, kw_only=True)
class ImportSource:
    """What an executor needs, besides the images, to return to the imported state.

    Attributes:
        summary: a sentence for the approver, such as "Helm release shop, revision 3."
        values: becomes ``ChangeRequest.values``.
        facts: canonical JSON, such as a commit. Approved, and stored in
            ``ChangeRequest.imported["source"]["facts"]``.
        images: every image reference in the manifests, also in hooks and custom resources.
        test_images: those of the chart's tests.
    """

    summary: str
    artifacts: Sequence[SourceArtifact] = ()
    values: Mapping[str, Any] | None = None
    facts: Document = field(default_factory=dict)
    images: Sequence[str] = ()
    test_images: Sequence[str] = ()


@runtime_checkable
class ReadsImportSource(Protocol):
    """An executor whose deployments depend on more than images."""

    def read_import_source(self, target: Target) -> ImportSource | None:
        """Read the source of the live state without side effects. Runs in a worker.

        It is read again before the import completes, and has to be equal then.

        Raises:
            PermanentError: the live state cannot be imported, for the given reason.
            TransientError: the target did not respond.
        """


def is_watched(target: Target) -> bool:
    return target.cluster_id is not None and not get_executor(target).is_polled


def check_watch(target: Target) -> None:
    """Require a namespace that the project may use, and a timeout longer than the checks.

    Raises:
        InvalidTarget: a field is invalid.
    """
    if not is_watched(target):
        for given in (NAMESPACE_FIELD, SELECTOR_FIELD, CHECKS_FIELD):
            if given.of(target):
                raise InvalidTarget.for_field(
                    CLUSTER_FIELD.name,
                    f"Select the cluster to watch, or clear the field {given.label}.",
                )
        return
    if not target.namespace:
        raise InvalidTarget.for_field(
            NAMESPACE_FIELD.name, "Enter the namespace to watch, or clear the cluster."
        )
    validate_namespace(target)
    minutes = sum(check.get("minutes", 0) for check in CHECKS_FIELD.of(target))
    if minutes * 60 >= target.timeout_seconds:
        raise InvalidTarget.for_field(
            "timeout_seconds",
            f"The post-deploy checks take {minutes} minutes. Set a longer timeout.",
        )


def watch_statement(target: Target) -> Document:
    """Return the watch settings for the approval statement. Empty if the target is not watched."""
    if target.cluster is None:
        return {}
    optional = {option.name: option.of(target) for option in _OPTIONAL_FIELDS}
    return {
        "cluster": target.cluster.name,
        "server": target.cluster.server,
        "namespace": target.namespace,
        **{name: value for name, value in optional.items() if value},
    }


def describe_watch(signed: Mapping[str, Any]) -> str:
    """Describe a ``watch_statement`` as the end of a phrase. Empty if the target is not watched."""
    if not signed.get("cluster"):
        return ""
    selector = f" ({signed['selector']})" if "selector" in signed else ""
    return f", verified in namespace {signed['namespace']}{selector} in cluster {signed['cluster']}"


def verification_steps(target: Target) -> list[PlannedStep]:
    """Return the steps that ``verify_live_state`` runs: the comparison, then the post-deploy checks."""
    if not is_watched(target):
        return []
    title = f"Compare namespace {target.namespace} with the approved release"
    return [
        PlannedStep(StepType.VERIFY, title, "", {LIVE_STATE_KEY: True}),
        *(
            PlannedStep(StepType.VERIFY, f"Check: {get_check_title(check)}", "", {CHECK_KEY: check})
            for check in CHECKS_FIELD.of(target)
        ),
    ]


def verify_live_state(
    work: Work, *, optional: Collection[str] = (), may_remove_workloads: bool = False
) -> str:
    """Suspend until the namespace runs the release's digests, is healthy and passes the checks.

    The containers that run the release are bound when the deployment succeeds. Models and prompts are
    compared where a workload names them. Other items are not verified, unless another step does so.

    Args:
        optional: the digests of images that no workload has to run, such as that of a Helm hook.
        may_remove_workloads: whether the approved change can delete a bound container.

    Returns:
        A summary of what was verified. Empty if the target is not watched.

    Raises:
        PermanentError: a rollout or a check failed, or the release was not running by the deadline.
        TransientError: the cluster did not respond.
        DeploymentSuspended: the release is not running yet.
    """
    step = next((step for step in work.steps if LIVE_STATE_KEY in step.record), None)
    if step is None:
        return ""
    work.start_verification()
    if step.is_open:
        work.begin(step)
        _compare(work, step, optional, may_remove_workloads=may_remove_workloads)
    post_deploy_checks.run_checks(work)
    return step.sentence.removesuffix(".")


def _compare(
    work: Work, step: DeploymentStep, optional: Collection[str], *, may_remove_workloads: bool
) -> None:
    versions, delivery = work.versions, Delivery.from_steps(work.steps)
    with translate_read_errors():
        try:
            cluster = get_cluster_client(work.target)
            result = compare_live_state(
                cluster,
                work.target,
                versions,
                optional=optional,
                heartbeat=work.keep,
            )
            compare_live_models(cluster, work.target, versions, delivery, result)
        except ClusterAccessDenied as error:  # the change is applied, so its outcome is unknown
            raise TransientError(error.message) from error
    if not may_remove_workloads:
        result.differences += [
            f"{kind} {name} or its container {container} does not exist. Restore it, or remove "
            "the binding."
            for kind, name, container in result.removed
        ]
    if result.differences:
        message = summarize_differences(result.differences)
        if work.is_past_deadline:
            raise PermanentError(f"The release was not running before the timeout. {message}")
        work.suspend(step, f"Waiting for the release to run. {message}")
    names = {version.artifact.name for version in versions} - delivery.skipped.keys()
    compared = result.compared | result.models
    work.done(
        step,
        _format_result(result),
        event=DeploymentEvent.VERIFIED if compared else None,
        keep_in_mind={
            "artifacts": sorted(compared),
            "uncompared": sorted(names - compared),
            "bind": [[*match.key, match.version.artifact.name] for match in result.matches],
            "unbind": [list(key) for key in result.removed],
        },
        workload=f"Namespace {work.target.namespace}",
        images=", ".join(sorted(compared))[:1000],
        pods=len(result.pods),
    )


def summarize_differences(differences: Sequence[str]) -> str:
    """Join the first few differences, and count the others."""
    more = len(differences) - _MAX_LISTED_DIFFERENCES
    listed = " ".join(differences[:_MAX_LISTED_DIFFERENCES])
    return f"{listed} ({more} more not shown.)" if more > 0 else listed


def _format_result(result: Comparison) -> str:
    sentences = [
        f"The approved {what} were verified for {', '.join(sorted(names))}."
        for what, names in (("digests", result.compared), ("references", result.models))
        if names
    ]
    return " ".join(sentences) or "The release has no image whose digest could be compared."
