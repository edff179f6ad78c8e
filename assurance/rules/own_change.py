"""Nobody signs their own change: not who asked for it, sealed its release, or made something in it."""

from collections.abc import Collection
from typing import Final

from assurance.controls.check import Check

TITLE: Final = "Nobody signed a change that they asked for, or a release that they sealed"

COUNTS: Final = "{0}.decision = 'approved' AND {0}.voided_at IS NULL"
"""SQL: whether a signature counts."""

SIGNED_OWN: Final = "{signature}.person_id IN ({change}.requested_by_id, {release}.sealed_by_id)"
"""SQL: whether who signed had asked for the change or sealed its release."""


def is_own(signers: Collection[str | None], *, requester: str, sealer: str) -> bool:
    """Return whether one of those who signed had asked for the change or sealed its release."""
    return requester in signers or sealer in signers


CASES: Final = f"""
SELECT 'change-request/' || a.change_request_id || ' (signature ' || a.id || ')',
    NOT {SIGNED_OWN.format(signature="a", change="cr", release="r")}
FROM releases_approval a
    JOIN releases_changerequest cr ON cr.number = a.change_request_id
    JOIN releases_release r ON r.id = cr.release_id
WHERE {COUNTS.format("a")}
"""
"""SQL over all signatures that count: each, and whether the rule holds."""

_TABLES: Final = ("deployments_deployment", "releases_changerequest", "releases_approval")

OF_REQUESTERS: Final = Check(
    name="requester-did-not-sign",
    title="Nobody signed a change that they asked for",
    cases="changes carried out",
    source=_TABLES,
    needs=("carried", "changes", "standing"),
    sql="""
SELECT 'change-request' AS about, s.number::text AS id, s.label, s.at,
    NOT bool_or(s.person_id = s.requested_by_id) AS holds,
    'Who asked for it also signed it.' AS why, 1::bigint AS cases
FROM standing s GROUP BY s.number, s.label, s.at
""",
)

# The contributors are the people whom the approval gate itself excluded (releases.eligibility), so the report
# cannot miss a kind of author that the gate knows. The rest of the query finds authors whose address or login
# was linked to their account only after the deployment. As in the gate, an author is one account: the first
# name that matches decides, and a linked identity takes precedence over an account's own address.
OF_MAKERS: Final = Check(
    name="makers-did-not-sign",
    title="Nobody signed what they sealed, wrote or registered",
    cases="changes carried out",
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
