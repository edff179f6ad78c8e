"""Record a fix that was made outside Gatehouse."""

from datetime import UTC, datetime, timedelta
from typing import Final

from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields, check_reason
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import Artifact, Environment, User
from catalog.permissions import Permission, require_permission
from common.governance import Exemption, governed
from deployments.executors.later_deployments import find_replacement
from deployments.lifecycle.state_history import record_history
from deployments.manual_fixes.audit_events import ManualFixEvent
from deployments.manual_fixes.findings import find_or_open_finding
from deployments.manual_fixes.models import MAX_TEXT_LENGTH, ManualFix
from deployments.models import Deployment, DeploymentState
from releases.changes.queue import enqueue_dry_run
from releases.context.dry_run import DryRunResult
from releases.models import ChangeKind
from releases.policy.baselines.effective import get_effective_policies

DEFAULT_REVIEW_HOURS: Final = 72


@governed(Exemption.OPERATIONS)
@transaction.atomic(durable=True)
def record_manual_fix(
    environment: Environment,
    *,
    reason: str,
    artifact: str = "",
    version: str = "",
    digest: str = "",
    incident: str = "",
    fixed_at: datetime | None = None,
    by: User,
) -> ManualFix:
    """Record the fix and open its review. Repeating the report returns the first one.

    Args:
        artifact: can be omitted if the environment has only one.
        fixed_at: by default, now.

    Raises:
        NotPermitted: without ``handle_incidents``, or for a service account.
        InvalidState: nothing was deployed to the environment.
        InvalidInput: a field is invalid, or the artifact is not deployed there.
    """
    environment = lock_row(environment)
    require_permission(Permission.HANDLE_INCIDENTS, by, environment)
    if not by.is_person:
        raise NotPermitted("Service accounts cannot record a manual fix. Use a personal token.")
    record_history(environment.pk)  # its lock orders this with a deployment that is ending
    now = timezone.now()
    fix = ManualFix(
        environment=environment,
        artifact=_choose_artifact(environment, artifact),
        reason=check_reason(
            reason,
            required_message="Describe what you changed, and why.",
            max_length=MAX_TEXT_LENGTH,
        ),
        version=version,
        digest=digest,
        incident=incident,
        fixed_at=_check_time(environment, fixed_at or now, now),
        recorded_by=by,
        recorded_at=now,
        review_due_at=now + _get_review_period(environment),
    )
    check_fields(fix, "version", "digest", "incident")
    if earlier := _find_same_report(fix, has_time=fixed_at is not None):
        return earlier
    fix.deployment = _find_fixed_deployment(fix)
    fix.finding = find_or_open_finding(fix)
    fix.save(force_insert=True)
    record(
        ManualFixEvent.RECORDED,
        subject=environment,
        by=by,
        private={"reason": fix.reason},
        what=fix.description,
        fixed_at=fix.fixed_at.isoformat(),
        incident=fix.incident,
        manual_fix=fix.pk,
        finding=fix.finding_id,
    )
    _repeat_failed_dry_runs(environment)
    return fix


def list_fixable_artifacts(environment: Environment) -> list[Artifact]:
    """Return the artifacts that are deployed, or that a failed deployment may have left."""
    items = environment.state_items.filter(ended_by=None, is_applied=True)
    return list(Artifact.objects.filter(pk__in=items.values("artifact")).order_by("name"))


def _choose_artifact(environment: Environment, name: str) -> Artifact:
    artifacts = list_fixable_artifacts(environment)
    if not artifacts:
        raise InvalidState(
            f"Cannot record a fix, because no release is deployed to {environment.name}."
        )
    matches = [row for row in artifacts if name in {"", row.name, row.display_name}]
    if len(matches) != 1:
        names = ", ".join(row.display_name for row in artifacts)
        raise InvalidInput.for_field(
            "artifact", f"Name the artifact that you changed. {environment.name} has: {names}."
        )
    return matches[0]


def _check_time(environment: Environment, at: datetime, now: datetime) -> datetime:
    if at > now:
        raise InvalidInput.for_field(
            "fixed_at", "The time of the fix is in the future. Check its time zone."
        )
    created_at = environment.created_at.astimezone(UTC).replace(second=0, microsecond=0)
    if at < created_at:
        raise InvalidInput.for_field(
            "fixed_at",
            f"{environment.name} was created at {created_at:%Y-%m-%d %H:%M} UTC. Enter a later time.",
        )
    return at.astimezone(UTC)


def _get_review_period(environment: Environment) -> timedelta:
    policy = get_effective_policies([environment])[environment.pk].policy
    return timedelta(hours=policy.emergency.review_within_hours if policy else DEFAULT_REVIEW_HOURS)


def _find_same_report(fix: ManualFix, *, has_time: bool) -> ManualFix | None:
    """Without a time, only the latest fix can be meant, until it is reviewed or replaced."""
    fixes = fix.environment.manual_fixes.filter(artifact=fix.artifact)
    names = ("version", "digest", "reason", "incident", "recorded_by")
    same = fixes.filter(**{name: getattr(fix, name) for name in names})
    if has_time:
        return same.filter(fixed_at=fix.fixed_at).first()
    latest = same.filter(pk__in=fixes.order_by("-fixed_at")[:1], reviewed_at=None).first()
    if latest and find_replacement(fix.environment_id, fix.artifact.name, latest.fixed_at):
        return None
    return latest


def _find_fixed_deployment(fix: ManualFix) -> Deployment | None:
    """A failed rollback or emergency change was an attempt at the same fix, and not its cause."""
    deployments = fix.environment.deployments.filter(
        Q(change_request__kind=ChangeKind.PROMOTION) | Q(state=DeploymentState.SUCCEEDED),
        change_request__release__artifact_versions__artifact=fix.artifact,
        started_at__lte=fix.fixed_at,
    )
    return deployments.order_by("pk").last()


def _repeat_failed_dry_runs(environment: Environment) -> None:
    """The record can resolve a conflict with kubectl. A locked request is retried within a minute."""
    failed = environment.change_requests.open().filter(dry_run__result=DryRunResult.REFUSED)
    for request in failed.select_for_update(of=("self",), no_key=True, skip_locked=True):
        request.dry_run_due_at = timezone.now()
        request.save(update_fields=["dry_run_due_at"])
        enqueue_dry_run(request.number)
