"""The permitted departures from the normal process. Auditors review them, but they fail no control."""

from typing import Final

from assurance.rules.check import CHANGE_COLUMNS_SQL, ControlCheck

EXCEPTIONS_USED_SQL: Final = """
SELECT DISTINCT c.number, c.at, 'waiver' AS code, 'The gate ' || g.name || ' was waived.' AS why,
    w.waived_by_id AS person_id, w.reason AS comment
FROM audited_changes c JOIN releases_gateresult g ON g.change_request_id = c.number
    LEFT JOIN releases_waiver w ON w.id = g.waiver_id
WHERE g.outcome = 'waived'
UNION ALL
SELECT c.number, c.at, 'override', 'A freeze, change window or lock was overridden.', o.given_by_id, o.reason
FROM audited_changes c JOIN releases_override o ON o.change_request_id = c.number
UNION ALL
SELECT c.number, c.at, 'emergency', 'Emergency change, ' || CASE r.outcome
        WHEN 'accepted' THEN 'reviewed and accepted.' WHEN 'follow_up' THEN 'reviewed; follow-up needed.'
        ELSE 'not reviewed yet.' END, r.reviewed_by_id, r.notes
FROM audited_changes c LEFT JOIN releases_review r ON r.change_request_id = c.number
WHERE c.kind = 'emergency'
UNION ALL
SELECT number, c.at, CASE WHEN c.kind = 'rollback' THEN 'rollback' ELSE 'import' END,
    CASE WHEN cr.takes_back_id IS NOT NULL THEN 'Automatic rollback of CR-' || cr.takes_back_id || '.'
        WHEN c.kind = 'rollback' THEN 'Rollback to an earlier release.'
        ELSE 'Import of content that was already running.' END, NULL, NULL
FROM audited_changes c JOIN releases_changerequest cr USING (number)
WHERE cr.kind = 'rollback' OR cr.imported IS NOT NULL
"""
"""``person_id`` granted or reviewed the exception, and wrote ``comment``."""

EXCEPTIONS_USED_CHECK: Final = ControlCheck(
    name="exceptions-used",
    title="Waivers, overrides, emergency changes, rollbacks and imports",
    cases="permitted exceptions",
    source=("releases_changerequest", "releases_waiver", "releases_override", "releases_review"),
    needs=("carried", "changes", "records", "audited_changes"),
    informational=True,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, at, true AS holds, string_agg(DISTINCT why, ' ') AS why, 0::bigint AS cases
FROM ({EXCEPTIONS_USED_SQL}) c GROUP BY number, at
""",
)
