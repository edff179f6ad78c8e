"""Set or replace an environment's deployment target."""

from dataclasses import dataclass
from typing import Any

from audit.record import record
from catalog.locking import locked
from catalog.models import Environment, User
from catalog.permissions import Permission, require
from catalog.protection.arguments import storable
from catalog.protection.review import reviewed_action
from catalog.validation import complaints_of, refuse
from deployments.audit_events import DeploymentEvent
from deployments.errors import TargetRefused
from deployments.executors.port import Executor
from deployments.executors.registry import known_executors, target_fields
from deployments.models import Target
from deployments.protection.targets import describe_target, review_target_change
from deployments.queue import nudge_reevaluation_of
from deployments.secrets import bind_target_secrets
from deployments.status.observation import TARGET_CHANGED, end_observation, watched_location
from deployments.target_lock import refuse_while_carried_out
from deployments.testing import want_test

SHORTEST = 10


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


@reviewed_action("set_target")
def set_target(environment: Environment, spec: TargetSpec, *, by: User) -> Target:
    """Set or replace the target and keep its bindings. Invalidates the approvals of open change requests.

    Raises:
        NotPermitted: without ``manage_project``.
        DeploymentInProgress: a deployment to the environment is in progress.
        InvalidTarget, InvalidInput: a field is invalid, or refers to another project's resource.
        ApprovalRequired: the change needs a second user's approval and was saved as a proposal.
    """
    environment = locked(environment)
    require(Permission.MANAGE_PROJECT, by, environment.project)
    refuse_while_carried_out(environment)
    executor = _chosen(spec.executor)
    target = Target.objects.filter(environment=environment).first()
    before = describe_target(target)
    target = target or Target(revision=0)
    target.environment = environment
    previous_location = watched_location(target)
    _fill(target, executor, spec)
    _check(target, executor)
    bind_target_secrets(target, by=by)
    target.revision += 1
    target.save()
    if (after := describe_target(target)) != before:
        summary = f"Change the deployment target of {environment}"
        review_target_change(target, summary=summary, before=before, after=after, by=by)
    record(
        DeploymentEvent.TARGET_SET,
        subject=target,
        by=by,
        what=executor.in_words(target),
        revision=target.revision,
    )
    if previous_location != watched_location(target):
        end_observation(environment, reason=TARGET_CHANGED)
    want_test(target)
    nudge_reevaluation_of(environment.pk)
    return target


def _chosen(kind: str) -> Executor:
    kinds = known_executors()
    if kind not in list(kinds):
        raise TargetRefused.of("executor", f"Use one of {', '.join(kinds)}.")
    return kinds[kind]


def _fill(target: Target, executor: Executor, spec: TargetSpec) -> None:
    """Copy the executor's fields from the spec to the target, and clear all other fields."""
    target.executor = executor.kind
    timeout = spec.timeout_seconds
    target.timeout_seconds = executor.usual_seconds if timeout is None else timeout
    for field in target_fields().values():
        is_needed = field in executor.fields
        field.put(target, spec.fields.get(field.name, field.empty) if is_needed else field.empty)


def _check(target: Target, executor: Executor) -> None:
    errors = complaints_of(target, "timeout_seconds")
    for field in executor.fields:
        errors |= field.complaints(target)
    refuse(errors)
    if not SHORTEST <= target.timeout_seconds <= executor.longest_seconds:
        raise TargetRefused.of(
            "timeout_seconds",
            f"Enter a timeout from {SHORTEST} to {executor.longest_seconds} seconds for this executor.",
        )
    executor.check(target)
