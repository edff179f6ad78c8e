"""Read the text that version 0.5.0 and earlier stored instead of reasons."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from releases.reasons import Blocker, Effect, Notice, Reason, Wait
from releases.states import RETRY_HINT


def read_legacy_reasons(
    blocking: Sequence[str],
    held_by: Sequence[str],
    risks: Sequence[Mapping[str, Any]] = (),
    notices: Sequence[str] = (),
) -> Iterator[Reason]:
    for text in blocking:
        blocker = Blocker.GATE_SOURCE_UNAVAILABLE if RETRY_HINT in text else Blocker.LEGACY_BLOCKER
        yield blocker("{detail}", detail=text)
    for text in held_by:
        wait = Wait.RELEASE_TRAIN if text.startswith("Release train ") else Wait.LEGACY_WAIT
        yield wait("{detail}", detail=text)
    yield from map(read_legacy_risk, risks)
    repeated = {row["message"] for row in risks}
    for text in notices:
        if text not in repeated:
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
    )
