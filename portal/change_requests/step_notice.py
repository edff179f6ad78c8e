"""The notice at the top of a change request's page."""

from dataclasses import dataclass, field
from typing import Final

from releases.reasons.reason import Reason

EARLIER_RESULTS_NOTE: Final = (
    "The gates and approvals below are shown as they were before the deployment."
)


@dataclass(frozen=True, kw_only=True)
class NextStep:
    """A status notice with an optional action button."""

    tone: str
    title: str
    text: str = ""
    messages: list[str] = field(default_factory=list)
    reasons: list[Reason] = field(default_factory=list)
    action_url: str = ""
    action_label: str = ""
    is_post: bool = False
    """Whether the button submits to ``action_url``."""
