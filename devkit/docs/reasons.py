"""The reference of reason codes: explanations from the source, edge cases from reasons.toml."""

import tomllib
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
            parts += [f"### `{code}`", code().explanation]
            if code in details:
                parts.append(details[code].strip())
    return "\n\n".join(parts)
