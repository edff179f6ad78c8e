"""The sentences in which pages, reports and controls explain a change record."""

from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Final

from common.text_lists import join_with_and
from releases.contents.stored_summary import AuthorSource
from releases.models import CorrectionCause
from releases.reasons import Reason
from releases.reasons.findings import Coverage
from releases.reasons.reason import CODES
from releases.records.independence import Doubt, IndependenceResult
from releases.states import Independence

SELF_APPROVED: Final = (
    "An approver also contributed to the change, for example as an author or the release creator."
)
DOUBTS: Final[dict[str, str]] = {
    Doubt.UNKNOWN_AUTHOR: (
        "An author is unknown, and could be an approver. Link any unmatched authors to accounts."
    ),
    Doubt.BOT: (
        "A commit has the address of a bot, which the approver could have used. To show who wrote it, "
        "connect and confirm the repository, and match its usernames."
    ),
    Doubt.SKIPPED_HISTORY: (
        "This first release skips earlier commits, which the approver could have written. Add the "
        "addresses of their authors to accounts, or give the auditor their earlier reviews."
    ),
}
"""Each with its remedy."""
RECONSTRUCTED: Final = (
    "Reconstructed from the data of an earlier Gatehouse version. Some facts can be missing."
)
_COVERED_DOUBTS: Final[dict[str, str]] = {
    Doubt.UNKNOWN_AUTHOR: "An author is unknown, so two people reviewed the change.",
    Doubt.BOT: "A commit has the address of a bot, and two people reviewed the change.",
    Doubt.SKIPPED_HISTORY: "This first release skips earlier commits, and two people reviewed it.",
}
_CROSS_REVIEW: Final = (
    "Cross review: an approver is an author or their delegate, "
    "and another person reviewed that work."
)
_RESTS_ON_ADDRESSES: Final = (
    "Independence rests on commit addresses, which anyone can set. No connected and confirmed "
    "repository showed who pushed the commits."
)
_RESTS_ON_REGISTRY_NAME: Final = (
    "Independence rests on the trainer's name in the model registry. "
    "Nobody vouched for the version."
)
_COVERAGE: Final = {
    Coverage.SEEN: "Seen and accepted by {names}.",
    Coverage.PARTLY_SEEN: "{names} saw only some of its findings.",
    Coverage.COVERED: "Covered by the decision of {names}, with no record that it was shown.",
}


def describe_reviewers(risk: Reason, names: Mapping[int, str]) -> str:
    sentences = []
    for coverage, template in _COVERAGE.items():
        ids = dict.fromkeys(row.user_id for row in risk.reviewers if row.coverage == coverage)
        if people := [names[pk] for pk in ids if pk in names]:
            sentences.append(template.format(names=join_with_and(people)))
    return " ".join(sentences)


def describe_holds(codes: Sequence[str]) -> str:
    meanings = " ".join(CODES[code].meaning for code in codes)
    return f"Success was reported while the request had no clearance. {meanings}"


def explain_independence(result: IndependenceResult) -> Iterator[str]:
    """Yield what is not an exception, but explains the result."""
    if result["is_cross_review"]:
        yield _CROSS_REVIEW
    if result.get("basis") == AuthorSource.ADDRESSES and result["independent"] != Independence.NO:
        yield _RESTS_ON_ADDRESSES
    if result.get("rests_on_registry_name") and result["independent"] == Independence.YES:
        yield _RESTS_ON_REGISTRY_NAME
    yield from (_COVERED_DOUBTS[doubt] for doubt in result["covered_doubts"])
    if result["independent"] == Independence.UNKNOWN:
        yield from (
            f"Independence is not shown. {DOUBTS[doubt]}"
            for doubt in result["doubts"]
            if doubt != Doubt.UNKNOWN_AUTHOR
        )


def describe_statements(result: IndependenceResult, names: Mapping[int, str]) -> Iterator[str]:
    for author, declarer in result.get("statements", ()):
        name = names[author] if author else "someone without an account"
        yield (
            f"After the decision, {names[declarer]} named {name} as an author. This does not count "
            "until another person confirms it on the version's page."
        )


def get_statement_user_ids(result: IndependenceResult) -> set[int]:
    return {pk for statement in result.get("statements", ()) for pk in statement if pk}


def describe_corrections(
    recorded: IndependenceResult, corrections: Sequence[tuple[datetime, str, IndependenceResult]]
) -> Iterator[str]:
    """Yield a dated sentence for each correction that changed what reports show."""
    before = recorded
    for at, cause, result in corrections:
        if result != before:
            old, new = before["independent"], result["independent"]
            effect = f" Independent changed from {old} to {new}." if old != new else ""
            time = f"{at.astimezone(UTC):%Y-%m-%d %H:%M} UTC"
            yield f"Corrected on {time}: {CorrectionCause(cause).label}{effect}"
        before = result
