"""Add the change report to a pack."""

from codecs import BOM_UTF8
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Final

from assurance.change_report.csv_export import COLUMNS, iter_csv
from assurance.change_report.row import ExceptionCode, Person, ReportRow
from assurance.change_report.rows import iter_rows, load_request_rows
from assurance.change_report.scope import ReportScope
from assurance.change_report.unwatched import find_unwatched
from assurance.packs.change_summary import CHANGE_REPORT_PATH, ChangeSummary
from assurance.packs.completeness import CompletenessStatement, PackFile
from assurance.packs.lists.model_record import ARTIFACT_ID_SQL
from assurance.packs.scope import PackScope
from assurance.packs.snapshot import DatabaseSnapshot
from assurance.packs.zip_file import PackZipArchive

_MEANINGS: Final = {
    "approvers": "Names of the approvers, with the times of their approvals (UTC)",
    "authors": "Names of the authors; packs do not identify authors without an account",
    "code_review": "passed, failed, inconclusive or not_checked",
    "commit_count": "Number of commits in the change",
    "commits": "IDs of the commits; a long list is shortened",
    "confirmed_by": "Names of those who endorsed the change as the second person",
    "corrections": "Dated discoveries after the deployment, which the other columns include",
    "deployed_at": "Time the deployment started, or an outside change was detected or reportedly made (UTC)",
    "environment": "Current name of the environment",
    "exception_details": "Descriptions and resolutions of the exceptions",
    "exceptions": f"Any of: {', '.join(ExceptionCode.values)}",
    "exempt_commits": "IDs of the commits that an allowed bot pushed without a review",
    "independent": "Whether someone other than its author approved every part: yes, no or unknown",
    "kind": "promotion, standard, emergency, rollback, import, unregistered, outside or not_watched",
    "merged_by": "Names of those who only merged commits, according to the Git provider",
    "notes": "Facts that are not exceptions, such as when an environment was not watched",
    "pull_requests": "URLs of the pull requests",
    "reason": "The requester's reason for the change",
    "requested_by": "Name of the requester",
    "result": "State of the deployment; for an outside change: open, accepted, superseded or resolved",
    "reviewers": "Names of those who approved the pull requests",
    "service": "Names of the artifacts",
    "tests": "passed, failed, waived or not_checked",
    "tickets": "Linked tickets and incidents",
    "version": "Version of the release",
}


def add_change_report(
    archive: PackZipArchive,
    snapshot: DatabaseSnapshot,
    statement: CompletenessStatement,
    scope: PackScope,
    requested_at: datetime,
    renew_lease: Callable[[], None],
) -> None:
    """Stream the report into the archive, and leave its summary in the statement."""
    selection = ReportScope(
        projects=(scope.project,) if scope.project else None,
        environment=scope.environment,
        tier=scope.tier,
        since=scope.since,
        until=scope.until,
        numbers=scope.selected_numbers,
        artifact=snapshot.one(f"SELECT {ARTIFACT_ID_SQL}", scope.parameters),
    )
    # An open gap ends at the time of the request, so that a rebuild gives the same file.
    until = min(scope.until or requested_at, requested_at)
    unwatched = find_unwatched(replace(selection, until=until), snapshot.all)
    summary = statement.changes = ChangeSummary(
        unwatched, is_selection=selection.numbers is not None and not scope.model
    )
    rows = summary.collect(_make_erasable(iter_rows(selection, snapshot.all), statement.people))
    with archive.open_member(CHANGE_REPORT_PATH) as out:
        out.write(BOM_UTF8)  # for Excel; verifiers read the other lists' headers without one
        for chunk in iter_csv(rows, unwatched):
            out.write(chunk.encode())
            renew_lease()
    statement.files.append(
        PackFile(
            CHANGE_REPORT_PATH,
            "Deployments, changes made outside Gatehouse and unwatched environments",
            summary.count + len(unwatched),
            (
                "deployments_deployment",
                "models_registry_finding",
                "deployments_snapshot",
                "audit_event",
            ),
            columns=statement.describe_columns(COLUMNS, _MEANINGS),
        )
    )


def load_sample_rows(
    snapshot: DatabaseSnapshot, statement: CompletenessStatement, numbers: Sequence[int]
) -> dict[int | None, ReportRow]:
    """Return the report's row for each sampled change request, whether or not it was deployed."""
    rows = _make_erasable(load_request_rows(numbers, snapshot.all), statement.people)
    return {row.change_request: row for row in rows}


def _make_erasable(rows: Iterable[ReportRow], pseudonyms: set[str]) -> Iterator[ReportRow]:
    """Collect the pseudonyms by which an erasure finds the pack, and drop the names that have none."""
    for row in rows:
        people = [row.requested_by, *row.authors, *row.reviewers, *row.confirmed_by, *row.merged_by]
        people += row.people_in_notes
        people += [person for item in row.approvers for person in item.on_behalf_of]
        people += [item.person for item in row.approvers] + [item.person for item in row.exceptions]
        pseudonyms.update(person.pseudonym for person in people if person and person.pseudonym)
        authors = [
            person if person.pseudonym else Person("Unknown author") for person in row.authors
        ]
        yield replace(row, authors=authors)
