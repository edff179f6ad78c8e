"""One row of the inbox table, for any kind of item."""

from dataclasses import dataclass
from datetime import datetime

from catalog.templatetags.status_styles import StatusStyle
from releases.model_review.comparison.row_summary import ScoreSummary
from releases.reasons import Reason


@dataclass(frozen=True, slots=True)
class InboxRow:
    """A change request, train, finding, condition or configuration change.

    A row has two lines and one status. Longer text is cut, and the item's page has all of it.

    Attributes:
        key: Identifies the row across polls, so that it keeps the keyboard focus.
        label: The item's short name, such as ``CR-12``, if it has one.
        tags: What sets the request apart from an ordinary promotion, such as ``Rollback``.
        reason: Why the item exists, in its author's words.
        scores: Each changed model's score beside the champion's. They replace ``reason``.
        ask: What the user must do, or who or what the item waits for.
        risk: The worst risk that the request adds.
        is_nested: Whether the request belongs to the train above it.
    """

    key: str
    url: str
    title: str
    when: datetime | None
    label: str = ""
    environment: str = ""
    tags: tuple[str, ...] = ()
    reason: str = ""
    scores: tuple[ScoreSummary, ...] = ()
    status: StatusStyle | None = None
    ask: str = ""
    risk: Reason | None = None
    is_nested: bool = False
