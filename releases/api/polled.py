"""Hand-written SQL queries for a change request and its verdict, which clients poll frequently."""

from datetime import datetime
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

from django.db.models import DateTimeField

from catalog.errors import NotFound
from catalog.models import User
from catalog.statement import rows_of
from catalog.visibility import project_is_visible_sql, visibility_parameters
from releases.clearance.turn import BLOCKER
from releases.models import ChangeRequest

_TIMES: Final = {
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
_IN_UTC: Final = """to_char({} AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')"""

_DOCUMENT: Final = (Path(__file__).parent / "change_request.sql").read_text(encoding="utf-8")

# Each detail is looked up only in the states where it is relevant.
_STANDING: Final = f"""
SELECT cr.state, cr.blocking, cr.rules, cr.held_by,
    CASE WHEN cr.state = 'rejected' THEN (
        SELECT ARRAY[a.person_name, a.comment] FROM releases_approval a
        WHERE a.change_request_id = cr.number AND a.decision = 'rejected' ORDER BY a.id DESC LIMIT 1
    ) END,
    CASE WHEN cr.state IN ('failed', 'errored', 'deploying', 'verifying') THEN (
        SELECT d.reason FROM deployments_deployment d
        WHERE d.change_request_id = cr.number ORDER BY d.id DESC LIMIT 1
    ) END,
    CASE WHEN cr.state IN ('queued', 'deploying') THEN cr.check_again_at END,
    CASE WHEN cr.state = 'queued' THEN {BLOCKER} END
FROM releases_changerequest cr
WHERE cr.number = %(number)s AND {project_is_visible_sql("cr.project_id")}
"""  # noqa: S608 -- composed of constants


class Standing(NamedTuple):
    """The columns from which a verdict is built."""

    state: str
    blocking: Any
    rules: Any
    held_by: Any
    rejection: list[str] | None
    deployment_reason: str | None
    check_again_at: datetime | None = None
    blocked_by: int | None = None


def document_of(number: int, *, caller: User) -> str:
    """Return the change request as JSON.

    Raises:
        NotFound: The request does not exist or the caller cannot view its project.
    """
    return str(_row(_document(ChangeRequest.ASKED), number, caller)[0])


def standing_of(number: int, *, caller: User) -> Standing:
    """Return the data for a verdict.

    Raises:
        NotFound: The request does not exist or the caller cannot view its project.
    """
    return Standing(*_row(_STANDING, number, caller))


@cache
def _document(field_names: tuple[str, ...]) -> str:
    """Build the query for a change request, including the given requester fields."""
    return _DOCUMENT.format(
        visible=project_is_visible_sql("cr.project_id"),
        blocker=BLOCKER,
        asked=", ".join(f"'{name}', {_column(name)}" for name in field_names),
        **{name: _IN_UTC.format(column) for name, column in _TIMES.items()},
    )


def _column(name: str) -> str:
    column = f"cr.{name}"
    is_time = isinstance(ChangeRequest._meta.get_field(name), DateTimeField)
    return _IN_UTC.format(column) if is_time else column


def _row(sql: str, number: int, caller: User) -> tuple[Any, ...]:
    rows = rows_of(sql, visibility_parameters(caller) | {"number": number})
    if not rows:
        raise NotFound(
            f"Change request CR-{number} does not exist, or you do not have permission to view it."
        )
    return rows[0]
