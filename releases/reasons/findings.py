"""The single findings of a serious risk, which are what a person accepts."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from hashlib import sha256
from typing import Final, NamedTuple, Self

import orjson

FINDING_ID_LENGTH: Final = 16
FINDING_ID_PATTERN: Final = f"[0-9a-f]{{{FINDING_ID_LENGTH}}}"


@dataclass(frozen=True)
class RiskFinding:
    """One resource, vulnerability, failed test or decision. Only its ID is stored.

    Attributes:
        id: the same in every report and evaluation that has this finding.
        label: its name, without personal data.
        since: when Gatehouse learned of it; None if it follows from the request itself.
    """

    id: str
    label: str = field(default="", compare=False)
    since: datetime | None = field(default=None, compare=False)

    @classmethod
    def of(cls, *identity: object, label: str = "", since: datetime | None = None) -> Self:
        """Changing what a rule passes as the identity asks the approvers of open requests again."""
        digest = sha256(orjson.dumps(identity, option=orjson.OPT_SORT_KEYS)).hexdigest()
        return cls(digest[:FINDING_ID_LENGTH], label, since)


class Coverage(StrEnum):
    """How a person's decision relates to a risk."""

    SEEN = "seen"
    PARTLY_SEEN = "partly_seen"
    COVERED = "covered"
    """It was known at the time, but nothing records that it was shown."""


class RiskReviewer(NamedTuple):
    user_id: int
    coverage: str


def get_ids(findings: Iterable[RiskFinding]) -> frozenset[str]:
    return frozenset(finding.id for finding in findings)
