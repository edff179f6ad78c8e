"""Turn the records from ``queries`` into rows of the change report."""

from collections.abc import Callable, Collection, Iterator, Mapping
from datetime import UTC, datetime
from typing import Any, Final, TypeAlias

from assurance.change_report import queries
from assurance.change_report.row import (
    Approver,
    ChangeException,
    ExceptionCode,
    Independence,
    Person,
    ReportRow,
)
from assurance.rules.approved_before_deployment import REPORT_ONLY_EXCEPTION
from assurance.rules.no_self_approval import ISSUER_NOTE
from assurance.rules.tested_and_reviewed import TESTS_FAILED_EXCEPTION
from common.ticket_keys import find_ticket_keys
from deployments.findings.sync import SUPERSEDED_MESSAGE
from models_registry.models import FindingState
from releases.models import ApprovalDecision, ChangeKind
from releases.states import TestingStatus

Record: TypeAlias = Mapping[str, Any]
People: TypeAlias = Mapping[int, Person]

LEGACY_NOTE: Final = (
    "Recorded before 0.5.0: only the built commits and their versions' authors are listed."
)
CROSS_REVIEW_NOTE: Final = (
    "Cross review: an approver is an author, whose commits another person reviewed."
)
FORMER_AUTHORS_NOTE: Final = (
    "Authors without an account from before the repository's starting commit are not listed."
)
_ORDER: Final = list(ExceptionCode)


def get_user_ids(record: Record) -> Iterator[int | None]:
    """Yield the accounts that the record refers to."""
    yield from (record.get("requested_by_id"), record.get("settled_by_id"))
    yield from (record.get("summary") or {}).get("authors", ())
    yield from (record.get("code_review") or {}).get("reviewers", ())
    yield from (pk for pk, _ in record.get("unmatched_authors") or ())
    yield from (pk for pk, _, _ in record.get("approvals") or ())
    yield from (pk for _, _, pk, _ in record.get("exceptions") or ())


def _build_deployment(key: int, at: datetime, record: Record, people: People) -> ReportRow:
    summary, review = record["summary"] or {}, record["code_review"] or {}
    built = list(dict.fromkeys(commit for _, commit in record["items"] if commit))
    decisions = record["approvals"] or ()
    approvers = [
        Approver(people[pk], datetime.fromisoformat(time))
        for pk, decision, time in decisions
        if decision == ApprovalDecision.APPROVED
    ]
    exceptions = sorted(
        _get_exceptions(record, people), key=lambda row: (_ORDER.index(row.code), row.message)
    )
    tickets = [
        record["ticket"],
        record["incident"],
        *record["tickets"],
        *summary.get("tickets", ()),
    ]
    tickets += find_ticket_keys(f"{record['reason']}\n{record['notes']}")
    authors = _get_authors(record, people)
    independent = _get_independence(
        {row.code for row in exceptions},
        authors,
        is_reviewed=bool(approvers) or review.get("status") == "passed",
    )
    is_cross_review = (
        independent == Independence.YES
        and record["kind"] != ChangeKind.ROLLBACK
        and any(row.person in authors for row in approvers)
    )
    notes = {
        **dict.fromkeys(record["file_warnings"], True),
        f"Not applied: {record['not_applied']}.": record["not_applied"],
        CROSS_REVIEW_NOTE: is_cross_review,
        FORMER_AUTHORS_NOTE: summary.get("has_former_authors"),
        ISSUER_NOTE: record["has_token_issuer"],
        LEGACY_NOTE: not summary,
    }
    return ReportRow(
        pk=key,
        change_request=record["number"],
        deployment=record["deployment"],
        project=record["project"],
        environment=record["environment"],
        service=", ".join(name for name, _ in record["items"]),
        version=record["version"],
        deployed_at=at,
        kind=_get_kind(record),
        result=record["state"],
        reason=record["reason"],
        requested_by=people[record["requested_by_id"]],
        tickets=list(dict.fromkeys(filter(None, tickets))),
        commits=summary.get("commits", built),
        commit_count=summary.get("commit_count", len(built)),
        authors=authors,
        code_review=review.get("status", "not_checked"),
        reviewers=[people[pk] for pk in review.get("reviewers", ())],
        pull_requests=[row["url"] for row in review.get("pull_requests", ()) if row["url"]],
        approvers=approvers,
        confirmed_by=[
            people[pk] for pk, kind, _ in decisions if kind == ApprovalDecision.CONFIRMED
        ],
        tests=TestingStatus(record["tests"]),
        independent=independent,
        exceptions=exceptions,
        notes=[note for note, applies in notes.items() if applies],
    )


def _get_kind(record: Record) -> str:
    if record["is_import"]:
        return "import"
    is_standard = record["is_standard"] and not record["report_only"]
    return "standard" if is_standard and record["kind"] == ChangeKind.PROMOTION else record["kind"]


def _get_authors(record: Record, people: People) -> list[Person]:
    authors = {people[pk] for pk in (record["summary"] or {}).get("authors", ())}
    for pk, author in record["unmatched_authors"] or ():
        names = filter(None, map(author.get, ("email", "login", "mlflow", "name")))
        authors.add(people[pk] if pk else Person(next(names, "Unnamed author")))
    return sorted(authors, key=lambda person: (person.name, person.username or ""))


def _get_exceptions(record: Record, people: People) -> Iterator[ChangeException]:
    if record["report_only"]:
        yield ChangeException(ExceptionCode.REPORT_ONLY, REPORT_ONLY_EXCEPTION)
    if record["tests"] == TestingStatus.FAILED:
        yield ChangeException(ExceptionCode.TESTS_FAILED, TESTS_FAILED_EXCEPTION)
    for code, description, pk, comment in record["exceptions"] or ():
        if not (record["report_only"] and code == ExceptionCode.NOT_APPROVED):
            yield ChangeException(ExceptionCode(code), description, people.get(pk), comment or "")


def _get_independence(
    codes: Collection[ExceptionCode], authors: Collection[Person], *, is_reviewed: bool
) -> Independence:
    if not is_reviewed or ExceptionCode.SELF_APPROVED in codes:
        return Independence.NO
    # In report-only mode, the pipeline deploys whatever it has, whether or not that was reviewed.
    is_unproven = ExceptionCode.REPORT_ONLY in codes or not all(row.pseudonym for row in authors)
    return Independence.UNKNOWN if is_unproven else Independence.YES


def _build_outside_change(key: int, at: datetime, record: Record, people: People) -> ReportRow:
    is_superseded = record["comment"] == SUPERSEDED_MESSAGE
    is_resolved = record["state"] == FindingState.SETTLED and not is_superseded
    status = "Superseded" if is_superseded else FindingState(record["state"]).label
    resolution, comment = "Not resolved.", ""
    if record["settled_at"]:
        time = datetime.fromisoformat(record["settled_at"]).astimezone(UTC)
        # The watcher resolves its findings itself, so a person on one has accepted its risk.
        was_accepted = is_resolved and record["settled_by_id"] and not record["model_id"]
        history = ", after its risk was accepted" if was_accepted else ""
        resolution, comment = f"{status} on {time:%Y-%m-%d %H:%M} UTC{history}.", record["comment"]
    exception = ChangeException(
        ExceptionCode.OUTSIDE_CHANGE,
        f"{record['sentence']} {resolution}",
        people.get(record["settled_by_id"]),
        comment,
    )
    return ReportRow(
        pk=key,
        finding=record["finding"],
        model=record["model_id"],
        project=record["project"],
        environment=record["environment"] or "",
        service=record["service"],
        deployed_at=at,
        kind="outside",
        result=status.lower(),
        exceptions=[exception],
    )


def _build_unregistered(key: int, at: datetime, record: Record, _people: People) -> ReportRow:
    project, _, environment = record["environment"].partition("/")
    message = "The version was deployed in report-only mode, without a release or approval."
    return ReportRow(
        pk=key,
        project=project,
        environment=environment,
        version=record["version"],
        deployed_at=at,
        kind="unregistered",
        result="unknown",
        independent=Independence.NO,
        exceptions=[ChangeException(ExceptionCode.REPORT_ONLY, message)],
    )


ROW_BUILDERS: Final[Mapping[int, Callable[[int, datetime, Record, People], ReportRow]]] = {
    queries.DEPLOYMENT: _build_deployment,
    queries.OUTSIDE: _build_outside_change,
    queries.UNREGISTERED: _build_unregistered,
}
