"""Start blockers: an allowlist that cannot be updated, and an overdue break-glass review."""

from collections.abc import Iterator, Sequence
from typing import Final

from releases.blockers import BlockerSource, StartBlocker
from releases.reasons import Wait
from releases.states import OPEN_STATES

_OPEN: Final = ", ".join(f"'{state}'" for state in sorted(OPEN_STATES))

# An empty message stands for the review. As with emergency reviews, only promotions wait for it.
_SQL: Final = f"""
SELECT enforcement.error FROM admission_enforcement enforcement
WHERE enforcement.environment_id = %(environment)s AND enforcement.mode = 'enforce'
    AND enforcement.probe = 'rejected' AND enforcement.error <> ''
    AND EXISTS (
        SELECT FROM releases_changerequest WHERE number = %(change_request)s AND state IN ({_OPEN})
    )
UNION
SELECT '' FROM admission_breakglass
WHERE %(kind)s = 'promotion' AND environment_id = %(environment)s
    AND reviewed_at IS NULL AND review_due_at <= %(at)s
"""  # noqa: S608 -- composed of constants


def _build_blockers(errors: Sequence[str]) -> Iterator[StartBlocker]:
    for error in sorted(errors):
        if error:
            reason = Wait.ALLOWLIST_UNAVAILABLE(
                "The cluster would reject the images, because its allowlist cannot be updated. {error}",
                error=error,
            ).with_advice("This request continues once that is fixed, or enforcement is lowered.")
        else:
            reason = Wait.OVERDUE_BREAK_GLASS_REVIEW(
                "The review of a break-glass in this environment is overdue."
            ).with_advice(
                "This request continues once an approver completes it on the admission enforcement page."
            )
        yield StartBlocker(reason)


ADMISSION_BLOCKER: Final = BlockerSource(sql=_SQL, build_blockers=_build_blockers)
