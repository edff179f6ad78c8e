"""One row of the inbox table, for any kind of item."""

from dataclasses import dataclass
from datetime import datetime

from catalog.templatetags.status_styles import StatusStyle
from releases.model_review.comparison.row_summary import ScoreSummary
from releases.reasons import Reason


@dataclass(frozen=True, slots=True)
class InboxRow:
    """A change request, train, finding, condition or configuration change.

    Attributes:
        key: Identifies the row across polls, so that it keeps the keyboard focus.
        label: The item's short name, such as ``CR-12``, if it has one.
        reason: Why the item exists, in its author's words.
        ask: What the user must do or is waiting for, unless the section's title says so.
        risk: The worst risk that the request adds.
        scores: Each changed model's score beside the champion's.
        gates: The most serious gate outcome, labeled with its count.
        approvals: The progress, such as ``1 of 2``.
        approver_groups: The unmet rules that the user can approve for.
        is_nested: Whether the request belongs to the train above it.
    """

    key: str
    url: str
    title: str
    when: datetime | None
    label: str = ""
    environment: str = ""
    reason: str = ""
    ask: str = ""
    risk: Reason | None = None
    scores: tuple[ScoreSummary, ...] = ()
    badges: tuple[StatusStyle, ...] = ()
    gates: StatusStyle | None = None
    approvals: str = ""
    approver_groups: str = ""
    is_nested: bool = False
