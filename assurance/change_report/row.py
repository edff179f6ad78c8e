"""One row of the change report."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from django.db.models import TextChoices

from releases.states import Independence, TestingStatus


class ExceptionCode(TextChoices):
    """How a change departed from the normal process, in display order."""

    OUTSIDE_CHANGE = "outside_change", "Outside Gatehouse"
    REPORT_ONLY = "report_only", "Report-only"
    NOT_APPROVED = "not_approved", "Not approved"
    SELF_APPROVED = "self_approved", "Self-approved"
    TESTS_FAILED = "tests_failed", "Failed tests"
    CODE_REVIEW = "code_review", "Code review"
    UNKNOWN_AUTHOR = "unknown_author", "Unknown author"
    REVIEW_OVERDUE = "review_overdue", "Review overdue"
    EMERGENCY = "emergency", "Emergency"
    WAIVER = "waiver", "Waiver"
    OVERRIDE = "override", "Override"
    ROLLBACK = "rollback", "Rollback"
    REDEPLOYMENT = "redeployment", "Redeployment"
    IMPORT = "import", "Import"


@dataclass(frozen=True, slots=True)
class Person:
    """An account. An author without one has no username or pseudonym, and is named as in Git."""

    name: str
    username: str | None = None
    pseudonym: str | None = None


@dataclass(frozen=True, slots=True)
class Approver:
    person: Person
    approved_at: datetime
    on_behalf_of: Sequence[Person] = ()

    @property
    def label(self) -> str:
        principals = " and ".join(person.name for person in self.on_behalf_of)
        return f"{self.person.name} as delegate of {principals}" if principals else self.person.name


@dataclass(frozen=True, slots=True)
class ChangeException:
    """``person`` granted, reviewed or resolved the exception, and wrote ``comment``."""

    code: ExceptionCode
    description: str
    person: Person | None = None
    comment: str = ""

    @property
    def message(self) -> str:
        source = ": ".join(filter(None, [self.person.name if self.person else "", self.comment]))
        return f"{self.description} ({source})" if source else self.description


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportRow:
    """A deployment, or a change that has no change request.

    Attributes:
        pk: identifies the row in pagination cursors.
        deployed_at: when the deployment started, or when an outside change was detected. For a
            self-reported change, when it was made.
        kind: a ``ChangeKind``, ``standard``, ``import``, ``unregistered`` or ``outside``.
        result: the deployment's state. For an outside change: open, accepted, superseded or resolved.
        commits: at most ``MAX_COMMITS`` of the ``commit_count`` IDs.
        exempt_commits: each ``commit`` that an allowed ``bot`` pushed without a review.
        notes: facts for the auditor that are not exceptions.
        corrections: the dated discoveries that the row includes.
        needs_repository: whether a connected repository could show that it is independent.
    """

    pk: int
    project: str
    environment: str
    deployed_at: datetime
    kind: str
    result: str
    service: str = ""
    version: str = ""
    change_request: int | None = None
    deployment: int | None = None
    finding: int | None = None
    model: int | None = None
    reason: str = ""
    requested_by: Person | None = None
    tickets: Sequence[str] = ()
    commits: Sequence[str] = ()
    commit_count: int = 0
    authors: Sequence[Person] = ()
    merged_by: Sequence[Person] = ()
    code_review: str = "not_checked"
    exempt_commits: Sequence[Mapping[str, str]] = ()
    reviewers: Sequence[Person] = ()
    pull_requests: Sequence[str] = ()
    approvers: Sequence[Approver] = ()
    confirmed_by: Sequence[Person] = ()
    tests: TestingStatus = TestingStatus.NOT_CHECKED
    independent: Independence = Independence.UNKNOWN
    independence_basis: str = ""
    exceptions: Sequence[ChangeException] = ()
    notes: Sequence[str] = ()
    people_in_notes: Sequence[Person] = ()
    corrections: Sequence[str] = ()
    is_reconstructed: bool = False
    needs_repository: bool = False
