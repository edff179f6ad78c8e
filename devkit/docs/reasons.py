"""The reference of reason codes: explanations from the source, edge cases from reasons.toml."""

import tomllib
from collections import Counter
from pathlib import Path
from typing import Final

from releases.reasons import ApprovalNeed, Blocker, Ineligibility, Notice, Risk, Wait
from releases.reasons.reason import ReasonCode

DETAILS: Final = Path(__file__).with_name("reasons.toml")
_SECTIONS: Final[dict[str, type[ReasonCode]]] = {
    "Blockers": Blocker,
    "Waits": Wait,
    "Needs for approval": ApprovalNeed,
    "Risks": Risk,
    "Ineligible approvers": Ineligibility,
    "Notices": Notice,
}
_RISK_STEP_COUNTS: Final = Counter(risk.next_step for risk in Risk)


def render_reasons(details_file: Path = DETAILS) -> str:
    """Return a section for each effect. Each code has a heading, because messages link to it.

    Raises:
        ValueError: the file has details for a code that does not exist.
    """
    details = tomllib.loads(details_file.read_text(encoding="utf-8"))
    known = {str(code) for codes in _SECTIONS.values() for code in codes}
    if unknown := sorted(details.keys() - known):
        raise ValueError(f"{details_file.name} has unknown reason codes: {', '.join(unknown)}.")
    parts = []
    for title, codes in _SECTIONS.items():
        parts += [f"## {title}", f"Effect `{next(iter(codes)).effect}`. {codes.__doc__}"]
        for code in sorted(codes):
            parts += [f"### `{code}`", _describe(code)]
            if code in details:
                parts.append(details[code].strip())
    return "\n\n".join(parts)


def _describe(code: ReasonCode) -> str:
    """Return what the code means, with its next step only if the reader has not seen it.

    Messages end with their next step, except for risks. A step that several risks share, such as
    "Read the diff", adds nothing to a description.
    """
    reason = code()
    if isinstance(code, Risk) and _RISK_STEP_COUNTS[code.next_step] == 1:
        return reason.explanation
    return reason.message
