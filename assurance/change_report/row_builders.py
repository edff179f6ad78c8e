"""Turn the records from ``queries`` into rows of the change report."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Final

from assurance.change_report import queries
from assurance.change_report.row import (
    Approver,
    ChangeException,
    ExceptionCode,
    Person,
    ReportRow,
)
from assurance.rules.approved_before_deployment import REPORT_ONLY_EXCEPTION
from assurance.rules.no_self_approval import ISSUER_NOTE
from assurance.rules.tested_and_reviewed import TESTS_FAILED_EXCEPTION
from common.text_lists import join_first
from common.ticket_keys import find_ticket_keys
from models_registry.models import FindingState
from releases.models import ChangeKind
from releases.models.review import ReviewOutcome
from releases.reasons.stored import parse_reason
from releases.records.independence import Doubt, IndependenceResult
from releases.records.notes import (
    DOUBTS,
    RECONSTRUCTED,
    SELF_APPROVED,
    describe_corrections,
    describe_holds,
    describe_reviewers,
    describe_statements,
    explain_independence,
    get_statement_user_ids,
)
from releases.rules.risks.classification import EXPECTED_IN_ROLLBACK
from releases.states import Independence, TestingStatus

type Record = Mapping[str, Any]
type People = Mapping[int, Person]

_REVIEWING_AUTHOR_NOTE: Final = (
    "A reviewer is also an author: of another pull request, a suggestion or a branch update."
)
_BOT_PUSHES_NOTE: Final = (
    "No code reviewer: the change has only pushes by a bot that the policy allows."
)
_ORDER: Final = list(ExceptionCode)


def get_user_ids(record: Record) -> Iterator[int | None]:
    """Yield the accounts that the record refers to."""
    yield from (record.get("requested_by_id"), record.get("settled_by_id"))
    if fix := record.get("manual_fix"):
        yield from (fix["recorded_by_id"], fix["reviewed_by_id"])
    if "decisions" in record:
        result = _get_result(record)
        yield from (*result["authors"], *result["merged_by"], *get_statement_user_ids(result))
        yield from (record["code_review"] or {}).get("reviewers", ())
        yield from (pk for row in record["decisions"] for pk in (row["user"], *row["principals"]))
        yield from (pk for risk in record["risks"] or () for pk, _ in risk.get("reviewers", ()))
        yield from (pk for _, _, pk, _ in record["remarks"] or ())
        yield (record["review"] or {}).get("by")


def _get_result(record: Record) -> IndependenceResult:
    result: IndependenceResult = (
        record["corrections"][-1][2] if record["corrections"] else record["result"]
    )
    return result


def _build_deployment(key: int, at: datetime, record: Record, people: People) -> ReportRow:
    result, commits, review = _get_result(record), record["commits"], record["code_review"] or {}
    approvers = [
        Approver(
            people[row["user"]],
            datetime.fromisoformat(row["at"]),
            [people[pk] for pk in row["principals"]],
        )
        for row in record["decisions"]
        if row["is_approval"]
    ]
    exceptions = sorted(
        _get_exceptions(record, people), key=lambda row: (_ORDER.index(row.code), row.message)
    )
    tickets = [record["ticket"], record["incident"], *record["tickets"], *commits["tickets"]]
    tickets += find_ticket_keys(f"{record['reason']}\n{record['notes']}")
    corrections = [
        (datetime.fromisoformat(time), cause, after) for time, cause, after in record["corrections"]
    ]
    names = {pk: people[pk].name for pk in get_statement_user_ids(result)}
    exempt = review.get("exempt_commits", [])
    notes = {
        _describe_immediate_rollback(record, people): record["is_immediate"],
        "A user stopped the deployment.": record["was_stopped"],
        describe_holds(record["holds"]): record["holds"],
        **dict.fromkeys(_describe_risks(record, people), True),
        **dict.fromkeys(record["file_warnings"], True),
        f"Not applied: {record['not_applied']}.": record["not_applied"],
        **dict.fromkeys(explain_independence(result), True),
        **dict.fromkeys(describe_statements(result, names), True),
        **{text: code == queries.FALLBACK for code, text, _, _ in record["remarks"] or ()},
        _REVIEWING_AUTHOR_NOTE: review.get("status") == "passed"
        and {*review["reviewers"]} & {*result["authors"]},
        _BOT_PUSHES_NOTE: review.get("status") == "passed" and not review["reviewers"],
        _describe_exempt_commits(exempt): exempt,
        ISSUER_NOTE: record["has_token_issuer"],
        RECONSTRUCTED: record["is_reconstructed"],
    }
    return ReportRow(
        pk=key,
        change_request=record["number"],
        deployment=record["deployment"],
        project=record["project"],
        environment=record["environment"],
        service=", ".join(record["artifacts"]),
        version=record["version"],
        deployed_at=at,
        kind=_get_kind(record),
        result=record["state"],
        reason=record["reason"],
        requested_by=people[record["requested_by_id"]],
        tickets=list(dict.fromkeys(filter(None, tickets))),
        commits=commits["ids"],
        commit_count=commits["count"],
        authors=_get_authors(result, people),
        merged_by=[people[pk] for pk in result["merged_by"]],
        exempt_commits=exempt,
        code_review=review.get("status", "not_checked"),
        reviewers=[people[pk] for pk in review.get("reviewers", ())],
        pull_requests=[row["url"] for row in review.get("pull_requests", ()) if row["url"]],
        approvers=approvers,
        confirmed_by=[people[row["user"]] for row in record["decisions"] if not row["is_approval"]],
        tests=TestingStatus(record["tests"]),
        independent=Independence(result["independent"]),
        independence_basis=result.get("basis", ""),
        exceptions=exceptions,
        notes=[note for note, applies in notes.items() if applies],
        people_in_notes=[people[pk] for pk in names],
        corrections=list(dict.fromkeys(describe_corrections(record["result"], corrections))),
        is_reconstructed=record["is_reconstructed"],
        needs_repository=result["independent"] == Independence.UNKNOWN
        and Doubt.BOT in result["doubts"],
    )


def _describe_immediate_rollback(record: Record, people: People) -> str:
    review = record["review"]
    if not (review and review["by"]):
        return "Immediate rollback, as the policy allows. Not reviewed yet."
    outcome = ReviewOutcome(review["outcome"]).label.lower()
    return f"Immediate rollback, as the policy allows. Reviewed by {people[review['by']].name}: {outcome}."


def _describe_risks(record: Record, people: People) -> Iterator[str]:
    """Accepting a risk follows the policy, so it is a note and not an exception."""
    expected = EXPECTED_IN_ROLLBACK if record["kind"] == ChangeKind.ROLLBACK else ()
    for risk in map(parse_reason, record["risks"] or ()):
        if risk.findings and risk.code not in expected:
            names = {pk: people[pk].name for pk, _ in risk.reviewers if pk in people}
            reviewers = describe_reviewers(risk, names) or "No approval covers it."
            yield f"Serious risk: {risk.message} {reviewers}"


def _get_kind(record: Record) -> str:
    if record["is_import"]:
        return "import"
    is_standard = record["is_standard"] and not record["report_only"]
    return "standard" if is_standard and record["kind"] == ChangeKind.PROMOTION else record["kind"]


def _describe_exempt_commits(exempt: Sequence[Mapping[str, str]]) -> str:
    commits = join_first([f"{row['commit'][:8]} by {row['bot']}" for row in exempt])
    return f"Exempt from code review, as pushes that the policy allows: {commits}."


def _get_authors(result: IndependenceResult, people: People) -> list[Person]:
    authors = {people[pk] for pk in result["authors"]}
    for identity in result["unmatched"]:
        names = filter(None, map(identity.get, ("email", "login", "mlflow")))
        authors.add(Person(next(names, "Unnamed author")))
    return sorted(authors, key=lambda person: (person.name, person.username or ""))


def _get_exceptions(record: Record, people: People) -> Iterator[ChangeException]:
    if record["report_only"]:
        yield ChangeException(ExceptionCode.REPORT_ONLY, REPORT_ONLY_EXCEPTION)
    if record["tests"] == TestingStatus.FAILED:
        yield ChangeException(ExceptionCode.TESTS_FAILED, TESTS_FAILED_EXCEPTION)
    result = _get_result(record)
    if result["is_self_approved"]:
        yield ChangeException(ExceptionCode.SELF_APPROVED, SELF_APPROVED)
    if Doubt.UNKNOWN_AUTHOR in result["doubts"]:
        yield ChangeException(ExceptionCode.UNKNOWN_AUTHOR, DOUBTS[Doubt.UNKNOWN_AUTHOR])
    if (review := record["review"]) and review["is_late"]:
        state = "was completed after its deadline" if review["by"] else "is overdue"
        subject = "immediate rollback" if record["is_immediate"] else "emergency change"
        message = f"The review of this {subject} {state}."
        yield ChangeException(ExceptionCode.REVIEW_OVERDUE, message, people.get(review["by"]))
    yield from _get_remarks(record, people)


def _get_remarks(record: Record, people: People) -> Iterator[ChangeException]:
    omitted = {queries.FALLBACK}
    if record["report_only"]:
        omitted.add(ExceptionCode.NOT_APPROVED)
    if record["is_immediate"]:  # it has a note instead
        omitted |= {ExceptionCode.ROLLBACK, ExceptionCode.REDEPLOYMENT}
    for code, description, pk, comment in record["remarks"] or ():
        if code not in omitted:
            yield ChangeException(ExceptionCode(code), description, people.get(pk), comment or "")


def _build_outside_change(key: int, at: datetime, record: Record, people: People) -> ReportRow:
    is_superseded = record["is_superseded"]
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
    row = ReportRow(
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
    return _add_manual_fix(row, record["manual_fix"], people) if record["manual_fix"] else row


def _add_manual_fix(row: ReportRow, fix: Record, people: People) -> ReportRow:
    """The review came after the change, so the reviewer is not an approver."""
    fixed_at, recorded_at = (
        f"{datetime.fromisoformat(fix[name]).astimezone(UTC):%Y-%m-%d %H:%M} UTC"
        for name in ("fixed_at", "recorded_at")
    )
    reviewer = people.get(fix["reviewed_by_id"])
    late = ChangeException(ExceptionCode.REVIEW_OVERDUE, fix["review"], reviewer, fix["notes"])
    review = f"{fix['review']} {reviewer.name}: {fix['notes']}" if reviewer else fix["review"]
    return replace(
        row,
        version=fix["version"],
        reason=fix["reason"],
        tickets=[fix["incident"]] if fix["incident"] else [],
        authors=[people[fix["recorded_by_id"]]],
        independent=Independence.NO,
        exceptions=[*row.exceptions, late] if fix["is_late"] else row.exceptions,
        notes=[
            f"Self-reported manual fix, made on {fixed_at} and recorded on {recorded_at}.",
            review,
        ],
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
