"""Rule: the requester, release creator and registrars of a change cannot approve it, nor an author alone.

A rollback returns to content that ran there, so only its requester is excluded.
"""

from collections.abc import Collection
from typing import Final

from assurance.rules import change_records
from assurance.rules.check import CHANGE_COLUMNS_SQL, ControlCheck
from releases.records.independence import Doubt
from releases.records.notes import DOUBTS, SELF_APPROVED

TITLE: Final = "No user approved a change they requested or a release they created"

VALID_APPROVAL_SQL: Final = "{0}.decision = 'approved' AND {0}.voided_at IS NULL"
"""SQL condition for a valid approval."""

SELF_APPROVAL_SQL: Final = (
    "({signature}.person_id = {change}.requested_by_id"
    " OR ({signature}.person_id = {release}.sealed_by_id AND {change}.kind <> 'rollback'))"
)
"""SQL condition for an approval by the requester or the release creator."""


def is_self_approved(approvers: Collection[str | None], *, requester: str, sealer: str) -> bool:
    """Return whether the requester or the release creator is among the approvers."""
    return requester in approvers or sealer in approvers


CASES_SQL: Final = f"""
SELECT 'change-request/' || a.change_request_id || ' (approval ' || a.id || ')',
    NOT {SELF_APPROVAL_SQL.format(signature="a", change="cr", release="r")}
FROM releases_approval a
    JOIN releases_changerequest cr ON cr.number = a.change_request_id
    JOIN releases_release r ON r.id = cr.release_id
WHERE {VALID_APPROVAL_SQL.format("a")}
"""
"""SQL that lists every valid approval and whether it satisfies the rule."""

_TABLES: Final = ("deployments_deployment", "releases_changerequest", "releases_approval")

REQUESTER_CHECK: Final = ControlCheck(
    name="requester-did-not-sign",
    title="No requester approved their own change",
    cases="deployed changes",
    source=_TABLES,
    needs=("carried", "changes", "standing", "approved_changes"),
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at, own.number IS NULL AS holds,
    'The requester also approved the change.' AS why, 1::bigint AS cases
FROM approved_changes c
    FULL JOIN (SELECT DISTINCT number FROM standing WHERE person_id = requested_by_id) own
        ON own.number = c.number
""",
)


KNOWN_AUTHORS_CHECK: Final = ControlCheck(
    name="authors-known",
    title="Every author of a change has an account, or two people reviewed it",
    cases="deployed changes",
    source=change_records.TABLES,
    needs=(*change_records.NEEDS, "audited_changes"),
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at, nullif(NOT result -> 'doubts' ? '{Doubt.UNKNOWN_AUTHOR}', false) AS holds,
    coalesce(missing, '{DOUBTS[Doubt.UNKNOWN_AUTHOR]}') AS why, 1::bigint AS cases
FROM audited_changes c
""",
)

_DOUBTS_SQL: Final = ", ".join(
    f"CASE WHEN result -> 'doubts' ? '{doubt}' THEN '{message}' END"
    for doubt, message in DOUBTS.items()
)

CONTRIBUTOR_CHECK: Final = ControlCheck(
    name="makers-did-not-sign",
    title="No approver created or registered the release, or approved their own commits alone",
    cases="deployed changes",
    source=change_records.TABLES,
    needs=change_records.NEEDS,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at,
    CASE WHEN result -> 'is_self_approved' = 'true' THEN false WHEN result -> 'doubts' = '[]' THEN true
        END AS holds,
    CASE WHEN result -> 'is_self_approved' = 'true' THEN '{SELF_APPROVED}'
        ELSE concat_ws(' ', missing, {_DOUBTS_SQL}) END AS why, 1::bigint AS cases
FROM records c WHERE has_approver IS NOT FALSE
""",
)

ISSUER_NOTE: Final = "An approver had issued the CI token that built it, and could have used it."
ISSUER_APPROVAL_SQL: Final = (
    "type = 'releases.approved' AND facts #> '{data,issued_ci_token}' = 'true'"
)
"""SQL condition for the audit event of such an approval."""

TOKEN_ISSUER_CHECK: Final = ControlCheck(
    name="token-issuers-approved",
    title="Changes approved by the issuer of the static CI token that built them",
    cases="deployed changes",
    source=(*_TABLES, "audit_event"),
    needs=("carried", "changes"),
    informational=True,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at, true AS holds,
    '{ISSUER_NOTE}' AS why, 0::bigint AS cases
FROM changes c WHERE 'change-request/' || c.number IN (
    SELECT stream FROM audit_event WHERE {ISSUER_APPROVAL_SQL})
""",
)
