"""Read the text that version 0.5.0 and earlier stored instead of reasons."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from releases.models import ChangeRequest
from releases.reasons import Blocker, Effect, Notice, Reason, Risk, Wait
from releases.states import RETRY_HINT

_GATE_RISKS: Final = (Risk.GATE_WARNING, Risk.MANUAL_EVIDENCE, Risk.UNCONFIRMED_CREDENTIAL)
"""The page used to look for these on each load."""


def read_legacy_reasons(request: ChangeRequest) -> Iterator[Reason]:
    for text in request.blocking:
        blocker = Blocker.GATE_SOURCE_UNAVAILABLE if RETRY_HINT in text else Blocker.LEGACY_BLOCKER
        yield blocker("{detail}", detail=text)
    for text in request.held_by:
        wait = Wait.RELEASE_TRAIN if text.startswith("Release train ") else Wait.LEGACY_WAIT
        yield wait("{detail}", detail=text)
    yield from map(read_legacy_risk, request.risks)
    risks = {row["message"] for row in request.risks}
    for text in () if request.is_final else request.notices:
        if text not in risks:
            yield Notice.LEGACY_NOTICE("{detail}", detail=text)


def read_legacy_risk(row: Mapping[str, Any]) -> Reason:
    """Return the reason of an entry in ``ChangeRequest.risks``."""
    return Reason(
        row["code"],
        Effect.RISK,
        "{detail}",
        {"detail": row["message"]},
        severity=row["severity"],
        url=row.get("url", ""),
        label=row.get("label", ""),
        is_live=not row.get("is_evaluated") and row["code"] not in _GATE_RISKS,
    )
