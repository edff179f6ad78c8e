"""A change request as a list row, shared by the inbox, project pages and other lists."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import lru_cache
from typing import Any, Final, NamedTuple, Self

import orjson
from django.core.exceptions import EmptyResultSet
from django.db import connection
from django.db.models import QuerySet
from django.urls import reverse

from catalog.models import User
from catalog.models.user import UserKind
from common.db.raw_sql import fetch_rows
from common.text_lists import join_first, join_with_and
from releases.changes.overtaking import OVERTAKEN_BY_SQL
from releases.models import ChangeRequest
from releases.states import ChangeRequestState

LIST_RELATED_FIELDS: Final = ("project", "environment", "release", "requested_by")
"""The ``select_related`` fields that keep a list of change requests at one query."""

# The ORM selects and orders the rows. Building model instances for five tables was slower than the
# rest of the page, so the columns are read with SQL.
_LIST_SQL: Final = """
SELECT cr.number, cr.state, cr.kind, cr.requested_at, cr.blocking, cr.rules,
    r.version, p.name, p.risk_tier, e.name,
    coalesce(nullif(u.full_name, ''), nullif(btrim(u.first_name || ' ' || u.last_name), ''), u.username),
    u.kind, cr.held_until, left(cr.reason, 200), cr.report_only, cr.not_applied, {extra}
FROM unnest({chosen}) WITH ORDINALITY AS chosen (number, place)
JOIN releases_changerequest cr ON cr.number = chosen.number
JOIN catalog_project p ON p.id = cr.project_id
JOIN catalog_environment e ON e.id = cr.environment_id
JOIN releases_release r ON r.id = cr.release_id
JOIN catalog_user u ON u.id = cr.requested_by_id
ORDER BY chosen.place
"""


class RequestSummary(NamedTuple):
    """The fields of a change request that lists show."""

    number: int
    state: str
    kind: str
    requested_at: datetime
    blocking: list[str]
    rules: list[dict[str, Any]]
    release: str
    project: str
    risk: str
    environment: str
    requested_by: str
    account_kind: str
    held_until: datetime | None
    reason: str
    report_only: bool = False
    not_applied: Sequence[int] = ()
    overtaken_by: int | None = None
    """Loaded for the inbox only."""
    details: Any = None
    """The value of the ``details_sql`` passed to ``load_summaries_by_number``."""

    @classmethod
    def of(cls, request: ChangeRequest) -> Self:
        """Build it from an instance loaded with ``LIST_RELATED_FIELDS``."""
        return cls(
            number=request.number,
            state=request.state,
            kind=request.kind,
            requested_at=request.requested_at,
            blocking=request.blocking,
            rules=request.rules,
            release=request.release.version,
            project=request.project.name,
            risk=request.project.risk_tier,
            environment=request.environment.name,
            requested_by=request.requested_by.display_name,
            account_kind=request.requested_by.kind,
            held_until=request.held_until,
            reason=request.reason,
            report_only=request.report_only,
            not_applied=request.not_applied,
        )


def load_request_summaries(requests: QuerySet[ChangeRequest]) -> list[RequestSummary]:
    """Load change requests for a list, in the queryset's order; one query."""
    try:
        chosen, parameters = requests.values_list("number").query.sql_with_params()
    except EmptyResultSet:
        return []
    with connection.cursor() as cursor:
        cursor.execute(_LIST_SQL.format(chosen=f"ARRAY({chosen})", extra="NULL, NULL"), parameters)
        return _build_summaries(cursor.fetchall())


def load_summaries_by_number(
    numbers: Iterable[int], details_sql: str = "NULL"
) -> list[RequestSummary]:
    """Load the change requests with these numbers, in the given order; one query."""
    query = _LIST_SQL.format(chosen="%s::bigint[]", extra=f"{OVERTAKEN_BY_SQL}, {details_sql}")
    return _build_summaries(fetch_rows(query, [list(numbers)]))


def _build_summaries(rows: Iterable[tuple[Any, ...]]) -> list[RequestSummary]:
    return [
        RequestSummary._make((*row[:4], orjson.loads(row[4]), orjson.loads(row[5]), *row[6:]))
        for row in rows
    ]


@dataclass(frozen=True)
class RequestRow:
    """The context for ``components/request_row.html``."""

    label: str
    url: str
    state: str
    release: str
    project: str
    environment: str
    requested_by: str
    requested_by_kind: str
    when: datetime
    kind: str
    risk: str
    reason: str
    ask: str = ""
    report_only: bool = False
    not_applied: Sequence[int] = ()


def build_request_row(
    change_request: ChangeRequest | RequestSummary, *, ask: str = "", with_risk: bool = True
) -> RequestRow:
    """Build the row.

    Args:
        ask: a message that tells the reader what to do.
        with_risk: off on a project's page, which already shows the risk tier.
    """
    summary = (
        change_request
        if isinstance(change_request, RequestSummary)
        else RequestSummary.of(change_request)
    )
    return RequestRow(
        label=f"CR-{summary.number}",
        url=get_change_request_url(summary.number),
        state=summary.state,
        release=summary.release,
        project=summary.project,
        environment=summary.environment,
        requested_by=summary.requested_by,
        requested_by_kind=_to_avatar_kind(summary.account_kind),
        when=summary.requested_at,
        kind=summary.kind,
        risk=summary.risk if with_risk else "",
        reason=summary.reason,
        ask=ask,
        report_only=summary.report_only,
        not_applied=summary.not_applied,
    )


@lru_cache(maxsize=4096)
def get_change_request_url(number: int) -> str:
    return reverse("portal:change-request", args=[number])


def get_avatar_kind(user: User) -> str:
    """Return the avatar type: person or service."""
    return _to_avatar_kind(user.kind)


def _to_avatar_kind(kind: str) -> str:
    return "person" if kind == UserKind.PERSON else "service"


def awaits_risk_acceptance(rules: list[dict[str, Any]]) -> bool:
    """For a request that awaits approval, return whether it does so although its rules are met."""
    return bool(rules) and not any(rule["missing"] for rule in rules)


def describe_needed_approval(change_request: ChangeRequest | RequestSummary, user: User) -> str:
    """Return a message that names the rules waiting for this user's approval."""
    if awaits_risk_acceptance(change_request.rules):
        return "Needs your decision on a new serious risk."
    if is_listed(change_request.rules, "can_confirm", user):
        return "Needs your endorsement."
    titles = get_approvable_rules(change_request.rules, user)
    return f"Needs your approval for {join_with_and(titles)}." if titles else "Needs your approval."


def is_listed(rules: list[dict[str, Any]], group: str, user: User) -> bool:
    """Return whether the user is in this group of any rule, such as ``can_confirm``."""
    return any(row["username"] == user.username for rule in rules for row in rule.get(group, ()))


def describe_second_person(rule: Mapping[str, Any]) -> str:
    """Say why an unmet rule may need more people than its count; empty if it does not."""
    authors, endorsers = (
        [row["name"] for row in rule.get(group, ())]
        for group in ("unreviewed_authors", "can_confirm")
    )
    parts = [
        f"{join_first(authors)} cannot be the only approver of their own work." if authors else "",
        "An author is unknown, so two people must review." if rule.get("needs_two_people") else "",
        "A member of this rule must approve, and any other approver can be the additional person."
        if rule.get("accepts_any_approver")
        else "",
        f"{join_first(endorsers)} can endorse." if endorsers else "",
    ]
    return " ".join(filter(None, parts)) if rule["missing"] else ""


def get_approvable_rules(rules: list[dict[str, Any]], user: User) -> list[str]:
    """Return the titles of the unmet rules that this user can approve for."""
    return [
        rule["title"]
        for rule in rules
        if rule["missing"]
        and user.username in {approver["username"] for approver in rule["eligible"]}
    ]


def summarize_blockers(change_request: ChangeRequest | RequestSummary) -> str:
    """Summarize the request's blockers in one message, for lists."""
    if change_request.state == ChangeRequestState.BLOCKED and change_request.blocking:
        first, *others = change_request.blocking
        more = f" And {len(others)} more." if others else ""
        return f"{first}{more}"
    if change_request.state == ChangeRequestState.AWAITING_APPROVAL:
        if awaits_risk_acceptance(change_request.rules):
            return "Awaiting acceptance of a serious risk."
        missing = [rule["title"] for rule in change_request.rules if rule["missing"]]
        return f"Awaiting approval from {join_with_and(missing)}." if missing else ""
    if change_request.state == ChangeRequestState.SCHEDULED and change_request.held_until:
        return f"Starts on {change_request.held_until:%Y-%m-%d %H:%M} UTC at the earliest."
    return ""
