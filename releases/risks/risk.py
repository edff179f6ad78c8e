"""One risk of a change request."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from common.hooks import Hook
from releases.models import ChangeRequest


class Severity(StrEnum):
    """Train review does not preselect a request with a serious risk."""

    SERIOUS = "serious"
    WARNING = "warning"


@dataclass(frozen=True)
class Risk:
    """An adverse fact that does not block the request, and a link to its details."""

    code: str
    message: str
    url: str = ""
    label: str = ""
    severity: str = Severity.WARNING
    is_evaluated: bool = False
    """Whether only an evaluation finds it. The Overview looks for the others on each load."""

    @property
    def is_serious(self) -> bool:
        return self.severity == Severity.SERIOUS


RiskCollector = Callable[[ChangeRequest, Sequence[Risk]], list[Risk]]

RISK_COLLECTOR: Final = Hook[RiskCollector]("risk collector")
"""Returns all risks of a request, given those that its evaluation found."""


def get_stored_risks(change_request: ChangeRequest) -> list[Risk]:
    """Return the risks at the last evaluation, worst first."""
    return [Risk(**entry) for entry in change_request.risks]


def get_other_notices(change_request: ChangeRequest) -> list[str]:
    """Return the notices that are not risks, such as an upcoming freeze."""
    messages = {entry["message"] for entry in change_request.risks}
    return [notice for notice in change_request.notices if notice not in messages]
