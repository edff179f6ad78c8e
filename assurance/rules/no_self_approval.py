"""Rule: the requester, release creator and authors of a change cannot approve it."""

from collections.abc import Collection
from typing import Final

from assurance.controls.check import ControlCheck

TITLE: Final = "No user approved a change they requested or a release they created"

VALID_APPROVAL_SQL: Final = "{0}.decision = 'approved' AND {0}.voided_at IS NULL"
"""SQL condition for a valid approval."""

SELF_APPROVAL_SQL: Final = (
    "{signature}.person_id IN ({change}.requested_by_id, {release}.sealed_by_id)"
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
    needs=("carried", "changes", "standing"),
    sql="""
SELECT 'change-request' AS about, s.number::text AS id, s.label, s.at,
    NOT bool_or(s.person_id = s.requested_by_id) AS holds,
    'The requester also approved the change.' AS why, 1::bigint AS cases
FROM standing s GROUP BY s.number, s.label, s.at
""",
)

# The contributors are the users that the approval gate excluded, so the report cannot miss a kind
# of author that the gate knows. The rest of the query finds authors whose email or login was linked
# to their account after the deployment. As in the gate, each author maps to one account: the first
# matching name decides, and a linked identity takes precedence over an account's own email.
CONTRIBUTOR_CHECK: Final = ControlCheck(
    name="makers-did-not-sign",
    title="No approver created the release, or wrote or registered its content",
    cases="deployed changes",
    source=(*_TABLES, "releases_contributor", "catalog_artifactversion", "catalog_identity"),
    needs=("carried", "changes", "standing"),
    sql="""
WITH names AS (
    SELECT id AS person_id, 'email' AS kind, lower(email) AS name, false AS linked
    FROM catalog_user WHERE email <> ''
    UNION SELECT user_id, kind, lower(value), true FROM catalog_identity
), authors AS (
    SELECT DISTINCT c.number, author, n.kind, lower(n.name) AS name, n.rank
    FROM changes c JOIN releases_releaseitem i ON i.release_id = c.release_id
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
        CROSS JOIN LATERAL jsonb_array_elements(v.authors) author
        CROSS JOIN LATERAL (VALUES ('email', author ->> 'email', 1), ('scm_login', author ->> 'login', 2),
            ('mlflow', author ->> 'mlflow', 3)) n (kind, name, rank)
), makers AS (
    SELECT c.number, k.person_id FROM changes c JOIN releases_contributor k ON k.change_request_id = c.number
    UNION (SELECT DISTINCT ON (a.number, a.author) a.number, n.person_id
        FROM authors a JOIN names n ON n.kind = a.kind AND n.name = a.name
        ORDER BY a.number, a.author, a.rank, n.linked DESC)
    UNION SELECT number, sealed_by_id FROM changes
    UNION SELECT c.number, v.registered_by_id FROM changes c
        JOIN releases_releaseitem i ON i.release_id = c.release_id
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
        JOIN catalog_artifact a ON a.id = v.artifact_id AND a.kind = 'model'
)
SELECT 'change-request' AS about, s.number::text AS id, s.label, s.at,
    NOT bool_or(m.person_id IS NOT NULL) AS holds,
    'An approver also contributed to the change, for example as an author or the release creator.' AS why,
    1::bigint AS cases
FROM standing s LEFT JOIN makers m ON m.number = s.number AND m.person_id = s.person_id
GROUP BY s.number, s.label, s.at
""",
)
