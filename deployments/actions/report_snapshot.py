"""Record what a host or scheduled job reports as running."""

from collections.abc import Sequence
from typing import Final, NamedTuple

from django.db import transaction
from django.db.models import Max
from django.utils import timezone

from audit.recording.record import record
from catalog.access.issuers import format_confirmation_hint
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields, run_validator
from catalog.errors import InvalidState, NotPermitted
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from common.governance import Exemption, Safeguard, governed
from deployments.audit_events import DeploymentEvent
from deployments.findings.pending import Detection
from deployments.findings.sidecars import get_allowed_sidecars
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Target
from deployments.models.snapshot_source import (
    DEFAULT_INTERVAL_SECONDS,
    SOURCE_NAME_VALIDATOR,
    SnapshotSource,
)
from deployments.models.target import find_target
from deployments.observation.location import accepts_snapshots
from deployments.sources.attribution import Attribution, ReportedItem
from deployments.sources.detection import (
    add_differing_files,
    compare_report,
    describe_files,
    find_allowed_images,
    get_source_findings,
    update_findings,
)
from deployments.sources.live_state import combine_reports
from deployments.sources.rollouts import find_rollout_digests
from deployments.sources.unverified import explain_unverified, store_items
from models_registry.models import FindingState

MAX_SOURCES: Final = 200
MAX_FIRST_INTERVAL_SECONDS: Final = 24 * 3600
"""The longest interval that the first source of a protected environment gets without a review."""


class RecordedReport(NamedTuple):
    source: SnapshotSource
    why_not: str
    """Why the environment's live state is unknown, if it is."""
    differences: list[str]
    """The titles and places of the report's findings, without accepted risks."""
    unverified: list[str]


@governed(Exemption.RESULTS)
@transaction.atomic(durable=True)
def report_snapshot(
    environment: Environment,
    *,
    source: str,
    items: Sequence[ReportedItem],
    interval_seconds: int = DEFAULT_INTERVAL_SECONDS,
    exclude: Sequence[str] = (),
    dry_run: bool = False,
    by: User,
) -> RecordedReport:
    """Store the report, and update the live state and the source's findings.

    Args:
        interval_seconds: applies only to a new source, as far as it needs no review. See
            ``set_source_interval``.
        exclude: the patterns that the host has left out of its folders.
        dry_run: return the same result, but roll everything back.

    Raises:
        NotPermitted: ``by`` may not report for the environment.
        InvalidState: the environment has no target, Gatehouse observes it, or it has too many sources.
        InvalidInput: the name or the interval is invalid.
    """
    environment = lock_row(environment)
    require_reporter(environment, by)
    target = _get_target(environment)
    if target.reported_until and target.reported_until <= timezone.now():
        combine_reports(environment)  # records the gap, in case no worker has
    row = environment.snapshot_sources.active().filter(name=source).first()
    row = row or _build_source(environment, source, interval_seconds)
    changed_after = row.reported_at if row.pk else target.unregistered_at or timezone.now()
    row.reported_at, row.reported_by = timezone.now(), by
    rollouts, allowed_before = find_rollout_digests(row), find_allowed_images(row)
    approved = get_deployed_state(environment.pk).by_artifact
    attribution = Attribution(row, items, approved, rollouts, get_allowed_sidecars(target))
    found = attribution.build_images()
    store_items(row, found, attribution.registered, approved, rollouts)
    comparisons = {image.place: item.comparison for image, item in found if item.comparison}
    detected = compare_report(row, approved, rollouts, allowed_before, changed_after)
    detected = list(add_differing_files(detected, comparisons))
    _save_source(row, sorted(set(exclude)), by)
    update_findings(row, approved, detected)
    why_not = combine_reports(environment)
    report = RecordedReport(row, why_not, _list_differences(row, detected), explain_unverified(row))
    transaction.set_rollback(dry_run)
    return report


def _save_source(source: SnapshotSource, patterns: list[str], by: User) -> None:
    if not source.pk:
        record(
            DeploymentEvent.SOURCE_ADDED,
            subject=source.environment,
            by=by,
            source=source.name,
            seconds=source.interval_seconds,
        )
    if added := [row for row in patterns if row not in source.excluded_patterns]:
        record(
            DeploymentEvent.SOURCE_EXCLUDED_PATHS,
            subject=source.environment,
            by=by,
            source=source.name,
            patterns=", ".join(added)[:4000],
        )
    source.excluded_patterns = patterns
    source.is_confirmed = not by.confirmation_ids
    source.save()


def _list_differences(source: SnapshotSource, detected: Sequence[Detection]) -> list[str]:
    findings = get_source_findings(source).filter(state=FindingState.ACCEPTED)
    accepted = set(findings.values_list("kind", "place"))
    return [
        f"{kind.title}: {problem.location}"
        + (f": {describe_files(problem.details, limit=20)}" if problem.details else "")
        for kind, problem in detected
        if (kind.name, problem.location) not in accepted
    ]


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def refresh_reported_state(environment_id: int) -> None:
    """Update the live state after a source became overdue or a deployment ended."""
    combine_reports(lock_row(Environment.objects.get(pk=environment_id)))


def require_reporter(environment: Environment, user: User) -> None:
    """Require CI, because one person could otherwise hide a change that they made by hand."""
    require_permission(Permission.SUBMIT_CHANGE, user, environment)
    if user.is_person:
        raise NotPermitted(
            "Only a service account can send snapshots. Create its token under Snapshots in the "
            "environment's settings."
        )
    if environment.protected and user.confirmation_ids:
        raise NotPermitted(
            f"{environment.name} is protected, and this credential is not confirmed. "
            f"{format_confirmation_hint(user.confirmation_ids)}"
        )


def _get_target(environment: Environment) -> Target:
    target = find_target(environment.pk)
    if target is None:
        raise InvalidState(f"{environment.name} has no deployment target. Configure one first.")
    if not accepts_snapshots(target):
        raise InvalidState(
            f"Gatehouse watches {environment.name} itself, so it accepts no snapshots."
        )
    return target


def _build_source(environment: Environment, name: str, seconds: int) -> SnapshotSource:
    run_validator(SOURCE_NAME_VALIDATOR, "source", name)
    source = SnapshotSource(environment=environment, name=name, interval_seconds=seconds)
    check_fields(source, "interval_seconds")
    if environment.snapshot_sources.active().count() >= MAX_SOURCES:
        raise InvalidState(
            f"{environment.name} already has {MAX_SOURCES} sources. Retire some, or use an existing name."
        )
    if environment.protected:
        longest = environment.snapshot_sources.aggregate(seconds=Max("interval_seconds"))["seconds"]
        limit = max(longest, DEFAULT_INTERVAL_SECONDS) if longest else MAX_FIRST_INTERVAL_SECONDS
        source.interval_seconds = min(seconds, limit)
    return source
