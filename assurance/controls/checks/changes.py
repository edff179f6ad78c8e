"""Compliance checks that the change report shares: tests, authors, reviews and outside changes."""

from typing import Final

from assurance.rules import exceptions_used, no_self_approval, outside_changes, tested_and_reviewed
from assurance.rules.check import ControlCheckGroup
from assurance.rules.environment_filter import IS_AUDITED_SQL
from assurance.rules.manual_fixes_reviewed import MANUAL_FIXES_REVIEWED_CHECK

SOURCE: Final = ControlCheckGroup(
    shared={
        "audited_changes": f"SELECT * FROM records WHERE {IS_AUDITED_SQL}",
    },
    checks=(
        tested_and_reviewed.TESTS_CHECK,
        tested_and_reviewed.CODE_REVIEW_CHECK,
        tested_and_reviewed.FALLBACKS_CHECK,
        no_self_approval.KNOWN_AUTHORS_CHECK,
        exceptions_used.EXCEPTIONS_USED_CHECK,
        outside_changes.OUTSIDE_CHANGES_CHECK,
        outside_changes.WATCHED_CHECK,
        MANUAL_FIXES_REVIEWED_CHECK,
    ),
)
