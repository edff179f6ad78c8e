"""Change the interval of a snapshot source, or retire it."""

from collections.abc import Mapping
from typing import Any

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields, check_reason
from catalog.errors import InvalidState
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from catalog.protection.review import cancel_proposals, require_second_approver, reviewed_action
from common.governance import Safeguard, governed
from deployments.actions.report_snapshot import require_reporter
from deployments.audit_events import DeploymentEvent
from deployments.models.snapshot_source import RETIRE_ACTION, SET_INTERVAL_ACTION, SnapshotSource
from deployments.sources.detection import get_source_findings
from deployments.sources.live_state import combine_reports
from deployments.sources.pool import record_retirement
from deployments.status.observation import end_observation


@governed(Safeguard.SECOND_PERSON)
@reviewed_action(SET_INTERVAL_ACTION)
def set_source_interval(source: SnapshotSource, *, seconds: int, by: User) -> SnapshotSource:
    """Set how often the source has to report.

    Raises:
        NotPermitted: ``by`` may not report for the environment.
        InvalidInput: the interval is out of range.
        InvalidState: the source is retired.
        ApprovalRequired: a protected environment's interval would rise. A proposal was saved.
    """
    environment = lock_row(source.environment)
    require_reporter(environment, by)
    source = _reload(source, environment)
    combine_reports(environment)  # a longer interval must not hide a gap that has begun
    before, source.interval_seconds = source.interval_seconds, seconds
    check_fields(source, "interval_seconds")
    if seconds > before:
        _review(
            environment,
            f"Raise the interval of the snapshot source {source} in {environment}",
            {"interval in seconds": before},
            {"interval in seconds": seconds},
        )
    source.save(update_fields=["interval_seconds"])
    cancel_proposals(SET_INTERVAL_ACTION, source, "The source's interval has changed.")
    record(
        DeploymentEvent.SOURCE_CHANGED,
        subject=environment,
        by=by,
        source=source.name,
        seconds=seconds,
    )
    combine_reports(environment)
    return source


@governed(Safeguard.SECOND_PERSON)
@reviewed_action(RETIRE_ACTION)
def retire_source(source: SnapshotSource, *, reason: str, by: User) -> SnapshotSource:
    """Stop expecting reports from the source, and close its findings. Another report adds it anew.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: the reason is empty.
        InvalidState: the source is already retired.
        ApprovalRequired: the environment is protected, so the change was saved as a proposal.
    """
    environment = lock_row(source.environment)
    require_permission(Permission.MANAGE_PROJECT, by, environment.project)
    reason = check_reason(reason, required_message="Enter a reason for retiring the source.")
    source = _reload(source, environment)
    changes = get_source_findings(source).exclude(facts__has_key="is_there").order_by("pk")
    _review(
        environment,
        f"Retire the snapshot source {source} in {environment}",
        {"state": "in use", "drift": " ".join(row.sentence for row in changes) or None},
        {"state": "retired", "reason": reason},
    )
    combine_reports(environment)  # records a gap that has begun
    source.refresh_from_db(fields=["retired_at"])
    if source.retired_at:  # other sources had replaced it
        return source
    message = record_retirement(source, reason=reason, by=by)
    if environment.snapshot_sources.active().exists():
        combine_reports(environment)
    else:
        end_observation(environment, reason=message)
    return source


def _reload(source: SnapshotSource, environment: Environment) -> SnapshotSource:
    if current := environment.snapshot_sources.active().filter(pk=source.pk).first():
        return current
    raise InvalidState(f"The source {source} is retired.")


def _review(
    environment: Environment, summary: str, before: Mapping[str, Any], after: Mapping[str, Any]
) -> None:
    if environment.protected:
        require_second_approver(
            summary=summary,
            before=before,
            after=after,
            permission=Permission.MANAGE_PROJECT,
            project=environment.project,
            environments=[environment],
        )
