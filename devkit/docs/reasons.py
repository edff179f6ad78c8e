"""The reference of reason codes."""

from typing import Final

from releases.reasons import ApprovalNeed, Blocker, Ineligibility, Notice, Risk, Wait
from releases.reasons.reason import ReasonCode

_SECTIONS: Final[dict[str, type[ReasonCode]]] = {
    "Blockers": Blocker,
    "Waits": Wait,
    "Needs for approval": ApprovalNeed,
    "Risks": Risk,
    "Ineligible approvers": Ineligibility,
    "Notices": Notice,
}


def render_reasons() -> str:
    """Return a section for each effect. Each code has a heading, because messages link to it."""
    parts = []
    for title, codes in _SECTIONS.items():
        parts += [f"## {title}", f"Effect `{next(iter(codes)).effect}`. {codes.__doc__}"]
        for code in sorted(codes):
            parts += [f"### `{code}`", code().explanation]
    return "\n\n".join(parts)
