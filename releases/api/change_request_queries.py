"""Hand-written SQL queries for a change request and its verdict, which clients poll frequently."""

from datetime import datetime
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

import orjson
from django.db.models import DateTimeField

from catalog.errors import NotFound
from catalog.models import User
from catalog.models.visibility import build_project_is_visible_sql, get_visibility_parameters
from common.db.raw_sql import fetch_rows
from releases.api.reasons import explain_status, serialize_reasons
from releases.clearance.pipeline_start import NO_RUN_WAITS_SQL
from releases.clearance.queue_order import BLOCKING_REQUEST_SQL
from releases.contents.not_applied import NOT_APPLIED_SQL
from releases.models import ChangeRequest
from releases.reasons.stored import REASONS_COLUMN
from releases.states import RETRY_HINT, ChangeRequestState

_TIMESTAMP_COLUMNS: Final = {
    "state_since": "cr.state_since",
    "requested_at": "cr.requested_at",
    "expires_at": "cr.expires_at",
    "held_until": "cr.held_until",
    "deployed_at": "cr.deployed_at",
    "given_at": "a.given_at",
    "voided_at": "a.voided_at",
    "waived_at": "w.waived_at",
    "waiver_expires_at": "w.expires_at",
    "ended_at": "w.ended_at",
    "due_at": "rv.due_at",
    "reviewed_at": "rv.reviewed_at",
    "overridden_at": "o.given_at",
    "written_at": "c.written_at",
    "settled_at": "c.settled_at",
    "started_at": "d.started_at",
    "finished_at": "d.finished_at",
}
_UTC_FORMAT_SQL: Final = """to_char({} AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')"""

_DETAIL_SQL: Final = (Path(__file__).parent / "change_request.sql").read_text(encoding="utf-8")

# Each detail is looked up only in the states where it is relevant. When report-only mode ends, a queued
# request is being checked, even before a worker gets to it.
_STATUS_COLUMNS: Final = f"""CASE WHEN cr.report_only AND cr.state = 'queued'
        AND NOT (SELECT report_only FROM catalog_environment WHERE id = cr.environment_id)
        THEN 'checking' ELSE cr.state END,
    cr.blocking, cr.rules, cr.held_by,
    CASE WHEN cr.state = 'rejected' THEN (
        SELECT ARRAY[a.person_name, a.comment] FROM releases_approval a
        WHERE a.change_request_id = cr.number AND a.decision = 'rejected' ORDER BY a.id DESC LIMIT 1
    ) END,
    CASE WHEN cr.state IN ('failed', 'errored', 'deploying', 'verifying') THEN (
        SELECT concat_ws(' ', NULLIF(d.reason, ''), (
            SELECT max(NULLIF(s.record ->> 'warning', '')) FROM deployments_deploymentstep s
            WHERE s.deployment_id = d.id AND s.state = 'running'
        ), (
            SELECT max(s.record ->> 'outage') || ' {RETRY_HINT}' FROM deployments_deploymentstep s
            WHERE s.deployment_id = d.id AND s.state IN ('pending', 'running')
                AND d.state = 'running' AND d.tries > 0
        )) FROM deployments_deployment d
        WHERE d.change_request_id = cr.number ORDER BY d.id DESC LIMIT 1
    ) WHEN cr.state = 'superseded' THEN (
        SELECT max(facts -> 'data' ->> 'by_request') FROM audit_event
        WHERE stream = 'change-request/' || cr.number AND type = 'releases.superseded'
    ) WHEN cr.state = 'deployed'
        THEN nullif(concat_ws(' ', cr.notices ->> 0, 'Not applied: ' || {NOT_APPLIED_SQL} || '.'), '') END,
    CASE WHEN cr.state IN ('queued', 'deploying') THEN cr.check_again_at END,
    turn.blocker,
    cr.environment_id, CASE WHEN cr.report_only THEN cr.would_block END,
    CASE WHEN cr.dry_run ->> 'result' = 'no_answer' THEN cr.dry_run ->> 'sentence' END,
    CASE WHEN cr.state = 'deployed' AND cr.kind = 'rollback' THEN (
        SELECT string_agg(m.name || '@' || o.alias, ', ' ORDER BY o.id)
        FROM models_registry_aliasorder o JOIN models_registry_registeredmodel m ON m.id = o.model_id
        WHERE o.change_request = cr.number AND o.state NOT IN ('set', 'overtaken')
    ) END,
    {REASONS_COLUMN},
    CASE WHEN {NO_RUN_WAITS_SQL} THEN (
        SELECT ARRAY[state, detail, url] FROM deployments_dispatch WHERE change_request_id = cr.number
    ) END"""  # noqa: S608 -- composed of constants

_STATUS_SQL: Final = f"""
SELECT {_STATUS_COLUMNS} FROM releases_changerequest cr,
    LATERAL (SELECT CASE WHEN cr.state = 'queued' THEN {BLOCKING_REQUEST_SQL} END AS blocker) turn
WHERE cr.number = %(number)s AND {build_project_is_visible_sql("cr.project_id")}
"""  # noqa: S608 -- composed of constants


class RequestStatusRow(NamedTuple):
    """The columns from which a verdict is built."""

    state: str
    blocking: Any
    rules: Any
    held_by: Any
    rejection: list[str] | None
    deployment_reason: str | None
    """The deployment's progress or failure, its rolled back or unapplied parts, or the newer request."""
    check_again_at: datetime | None = None
    blocked_by: int | None = None
    environment_id: int = 0
    would_block: Any = None
    """None unless the request is report-only."""
    outage: str | None = None
    """Why the last dry run or rendering did not finish."""
    pending_aliases: str | None = None
    """The aliases that a deployed rollback has not moved yet."""
    reasons: Any = None
    dispatch: list[str] | None = None
    """The arguments of ``explain_dispatch``."""

    @property
    def is_report_only(self) -> bool:
        return self.would_block is not None and self.state != ChangeRequestState.CHECKING


def fetch_change_request_json(number: int, *, caller: User) -> str:
    """Return the change request as JSON.

    Raises:
        NotFound: The request does not exist or the caller cannot view its project.
    """
    body, *status = _fetch_row(_build_detail_query(ChangeRequest.REQUESTER_FIELDS), number, caller)
    reasons = orjson.dumps(serialize_reasons(*explain_status(RequestStatusRow(*status)))).decode()
    return f'{body[:-1]}, "reasons" : {reasons}}}'


def fetch_request_status(number: int, *, caller: User) -> RequestStatusRow:
    """Return the data for a verdict.

    Raises:
        NotFound: The request does not exist or the caller cannot view its project.
    """
    return RequestStatusRow(*_fetch_row(_STATUS_SQL, number, caller))


@cache
def _build_detail_query(field_names: tuple[str, ...]) -> str:
    """Build the query for a change request, including the given requester fields."""
    return _DETAIL_SQL.format(
        visible=build_project_is_visible_sql("cr.project_id"),
        status=_STATUS_COLUMNS,
        blocker=BLOCKING_REQUEST_SQL,
        asked=", ".join(f"'{name}', {_build_column_sql(name)}" for name in field_names),
        **{name: _UTC_FORMAT_SQL.format(column) for name, column in _TIMESTAMP_COLUMNS.items()},
    )


def _build_column_sql(name: str) -> str:
    column = f"cr.{name}"
    is_time = isinstance(ChangeRequest._meta.get_field(name), DateTimeField)
    return _UTC_FORMAT_SQL.format(column) if is_time else column


def _fetch_row(sql: str, number: int, caller: User) -> tuple[Any, ...]:
    rows = fetch_rows(sql, get_visibility_parameters(caller) | {"number": number})
    if not rows:
        raise NotFound(
            f"Change request CR-{number} does not exist, or you do not have permission to view it."
        )
    return rows[0]
