"""Set or replace an environment's deployment target."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Self

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import collect_field_errors, raise_if_errors
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from catalog.protection.arguments import storable
from catalog.protection.destinations import DestinationCheck
from catalog.protection.review import reviewed_action
from common.governance import Safeguard, governed
from deployments.admission.location import check_target_change
from deployments.audit_events import DeploymentEvent
from deployments.delivery.plan import BY_ALIAS_OPTION, MODEL_VALUES_OPTION
from deployments.errors import InvalidTarget
from deployments.executors.port import Executor
from deployments.executors.registry import get_executors, target_fields
from deployments.executors.secrets import bind_target_secrets
from deployments.lifecycle.queue import enqueue_environment_reevaluation
from deployments.models import Target
from deployments.observation.location import get_watched_location
from deployments.protection.aliases import claim_default_alias, drop_unneeded_alias
from deployments.protection.files import scan_before_saving
from deployments.protection.repositories import identify_before_saving
from deployments.protection.targets import describe_target, review_target_change
from deployments.status.observation import TARGET_CHANGED_MESSAGE, end_observation
from deployments.targets.change_lock import require_no_deployment_in_progress
from deployments.targets.connection_test import queue_connection_test
from releases.states import PIPELINE_EXECUTOR

MIN_TIMEOUT_SECONDS = 10


@storable("TargetSpec")
@dataclass(init=False)
class TargetSpec:
    """The settings of a target: executor kind, timeout and executor-specific fields."""

    executor: str
    timeout_seconds: int | None
    fields: dict[str, Any]

    def __init__(self, *, executor: str, timeout_seconds: int | None = None, **fields: Any) -> None:
        unknown = set(fields) - set(target_fields())
        if unknown:
            raise TypeError(f"No executor has a field {', '.join(sorted(unknown))}.")
        self.executor = executor
        self.timeout_seconds = timeout_seconds
        self.fields = fields

    @classmethod
    def of(cls, target: Target, **changes: Any) -> Self:
        """Return the target's settings with these changes. Another executor gets its own timeout."""
        executor = changes.pop("executor", target.executor)
        timeout = target.timeout_seconds if executor == target.executor else None
        current = {field.name: field.of(target) for field in _get_executor(executor).fields}
        return cls(executor=executor, timeout_seconds=timeout, **current | changes)


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("set_target")
def set_target(environment: Environment, spec: TargetSpec, *, by: User) -> Target:
    """Set or replace the target and keep its bindings. Invalidates the approvals of open change requests.

    Raises:
        NotPermitted: without ``manage_project``.
        DeploymentInProgress: a deployment to the environment is in progress.
        InvalidTarget, InvalidInput: a field is invalid, or refers to another project's resource.
        ApprovalRequired: the change needs a second user's approval and was saved as a proposal.
    """
    lock_row(environment.project)  # its secrets and registries decide what overlaps
    environment = lock_row(environment)
    require_permission(Permission.MANAGE_PROJECT, by, environment.project)
    require_no_deployment_in_progress(environment)
    executor = _get_executor(spec.executor)
    target = Target.objects.filter(environment=environment).first()
    before = describe_target(target)
    target = target or Target(revision=0)
    target.environment = environment
    previous_location = get_watched_location(target)
    _apply_spec(target, executor, spec)
    _validate_target(target, executor)
    check_target_change(target)
    bind_target_secrets(target, by=by)
    identify_before_saving(target)
    scan_before_saving(target)
    destinations = DestinationCheck(environment.project_id)
    target.revision += 1
    target.polled_at = None
    target.save()
    executor.after_save(target)
    _update_alias(target, before)
    review_target_change(
        target,
        destinations,
        summary=f"Change the deployment target of {environment}",
        before=before,
        after=describe_target(target),
        by=by,
    )
    record(
        DeploymentEvent.TARGET_SET,
        subject=target,
        by=by,
        what=executor.in_words(target),
        revision=target.revision,
    )
    if previous_location != get_watched_location(target):
        end_observation(environment, reason=TARGET_CHANGED_MESSAGE)
    queue_connection_test(target)
    enqueue_environment_reevaluation(environment.pk)
    return target


def _update_alias(target: Target, before: Mapping[str, Any]) -> None:
    """A target that begins to load a model by alias needs one, and one that names versions does not."""
    added = {name for name, value in target.options.items() if value and name not in before}
    if BY_ALIAS_OPTION in added:
        claim_default_alias(target.environment)
    elif MODEL_VALUES_OPTION in added:
        drop_unneeded_alias(target.environment)


def _get_executor(kind: str) -> Executor:
    kinds = get_executors()
    if kind not in list(kinds):
        raise InvalidTarget.for_field("executor", f"Use one of {', '.join(kinds)}.")
    return kinds[kind]


def _apply_spec(target: Target, executor: Executor, spec: TargetSpec) -> None:
    """Copy the executor's fields from the spec to the target, and clear all other fields."""
    target.executor = executor.kind
    timeout = spec.timeout_seconds
    target.timeout_seconds = executor.usual_seconds if timeout is None else timeout
    needed = {field.name for field in executor.fields}
    for field in target_fields().values():
        is_needed = field.name in needed
        field.put(target, spec.fields.get(field.name, field.empty) if is_needed else field.empty)


def _validate_target(target: Target, executor: Executor) -> None:
    errors = collect_field_errors(target, "timeout_seconds")
    for field in executor.fields:
        errors |= field.complaints(target)
    raise_if_errors(errors)
    if not MIN_TIMEOUT_SECONDS <= target.timeout_seconds <= executor.longest_seconds:
        raise InvalidTarget.for_field(
            "timeout_seconds",
            f"Enter a timeout from {MIN_TIMEOUT_SECONDS} to {executor.longest_seconds} "
            "seconds for this executor.",
        )
    if target.environment.report_only and executor.kind != PIPELINE_EXECUTOR:
        raise InvalidTarget.for_field(
            "executor",
            f"{target.environment.name} is report-only, which needs a Pipeline target. Enforce its "
            "policy first.",
        )
    executor.check(target)
