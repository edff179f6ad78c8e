"""Change requests as inbox rows, nested under their release trains."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import Final

from django.template.defaultfilters import pluralize
from django.urls import reverse

from catalog.models import User
from catalog.templatetags.status_styles import StatusStyle, get_status_style
from catalog.templatetags.ui import after_name
from deployments.trains.states import FINISHED_STATES
from portal.inbox.explanation import select_warning
from portal.inbox.row import InboxRow
from portal.inbox.section import InboxSection
from releases.changes.list_rows import RequestSummary, load_summaries_by_number
from releases.clearance.pipeline_start import NO_RUN_WAITS_SQL, DispatchState
from releases.reasons.stored import REASONS_COLUMN
from releases.states import (
    FINAL_STATES,
    NOT_APPLICABLE,
    OPEN_STATES,
    PIPELINE_EXECUTOR,
    GateVerdict,
)

_DETAILS_SQL: Final = f"""json_build_object(
    'gates', ARRAY(SELECT CASE WHEN g.applicable THEN g.outcome ELSE '{NOT_APPLICABLE}' END
        FROM releases_gateresult g WHERE g.change_request_id = cr.number),
    'risk', cr.risks -> 0, 'reasons', {REASONS_COLUMN}, 'scores', cr.summary -> 'scores',
    'dispatch', (SELECT coalesce(d.state, '{DispatchState.MANUAL}') FROM deployments_target target
        LEFT JOIN deployments_dispatch d ON d.change_request_id = cr.number
        WHERE target.environment_id = cr.environment_id AND target.executor = '{PIPELINE_EXECUTOR}'
          AND cr.imported IS NULL AND {NO_RUN_WAITS_SQL}),
    'train', (SELECT json_build_array(train.id, train.name) FROM trains_trainmember member
        JOIN trains_releasetrain train ON train.id = member.train_id
        WHERE member.change_request_id = cr.number
          AND train.state NOT IN ({", ".join(f"'{state}'" for state in FINISHED_STATES)})))"""  # noqa: S608 -- composed of constants
_GATE_LABELS: Final = {
    GateVerdict.FAIL: "{count} gate{s} failed",
    GateVerdict.ERROR: "{count} gate{s} errored",
    GateVerdict.INCONCLUSIVE: "{count} gate{s} inconclusive",
    GateVerdict.WAIVED: "{count} gate{s} waived",
    GateVerdict.WARN: "{count} gate warning{s}",
    GateVerdict.PASS: "{count} gate{s} passed",
    NOT_APPLICABLE: "No gate applies",
}
"""Most serious first."""


def load_requests(numbers: Iterable[int]) -> dict[int, RequestSummary]:
    """Load change requests with their gate outcomes, worst risks and trains; one query."""
    return {row.number: row for row in load_summaries_by_number(numbers, _DETAILS_SQL)}


def build_request_rows(
    section: InboxSection, requests: Sequence[tuple[RequestSummary, str]], user: User
) -> Iterator[InboxRow]:
    """Yield the rows for requests and their notes. A train takes the place of its first request."""
    trains: dict[tuple[int, str], list[InboxRow]] = {}
    groups: list[tuple[tuple[int, str] | None, list[InboxRow]]] = []
    for request, note in requests:
        row = _build_row(section, request, note, user)
        if not request.details["train"]:
            groups.append((None, [row]))
            continue
        pk, name = request.details["train"]
        if (pk, name) not in trains:
            groups.append(((pk, name), trains.setdefault((pk, name), [])))
        trains[pk, name].append(row)
    for train, rows in groups:
        if train:
            yield InboxRow(
                key=f"{section.name}-RT-{train[0]}",
                label=f"RT-{train[0]}",
                url=reverse(section.train_route, args=[train[0]]),
                title=train[1],
                reason="Release train",
                when=None,
            )
        yield from sorted(rows, key=attrgetter("when"))


def _build_row(section: InboxSection, request: RequestSummary, note: str, user: User) -> InboxRow:
    is_open = request.state in OPEN_STATES
    return InboxRow(
        key=f"CR-{request.number}",
        label=f"CR-{request.number}",
        url=section.get_url(request, note),
        title=f"{request.project} {after_name(request.release, request.project)}",
        environment=request.environment,
        when=request.requested_at,
        tags=tuple(_list_tags(request)),
        reason=request.reason,
        scores=tuple(request.details["scores"] or ()) if is_open else (),
        status=_choose_status(section, request),
        ask=section.describe(request, note, user),
        risk=None if request.state in FINAL_STATES else select_warning(request),
        is_nested=bool(request.details["train"]),
    )


def _list_tags(request: RequestSummary) -> Iterator[str]:
    if request.kind != "promotion":
        yield get_status_style(request.kind).label
    if request.report_only:
        yield get_status_style("report_only").label
    if request.not_applied:
        yield get_status_style("items_not_applied").label


def _choose_status(section: InboxSection, request: RequestSummary) -> StatusStyle | None:
    if request.overtaken_by:
        return StatusStyle("warn", "versions", f"Overtaken by CR-{request.overtaken_by}")
    if section.shows_state:
        return get_status_style(request.state)
    return _summarize_gates(request.details["gates"])


def _summarize_gates(outcomes: list[str]) -> StatusStyle | None:
    for verdict, label in _GATE_LABELS.items():
        if count := outcomes.count(verdict):
            text = label.format(count=count, s=pluralize(count))
            return replace(get_status_style(verdict), label=text)
    return None
