"""Rule: the requester, release creator and registrars of a change cannot approve it, nor an author alone.

A rollback returns to content that ran there, so only its requester is excluded.
"""

from collections.abc import Collection
from typing import Final

from assurance.rules.check import CHANGE_COLUMNS_SQL, ControlCheck
from catalog.artifacts.author_accounts import DEPENDENCY_BOTS, MERGE_COMMITTERS
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE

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

_PROVIDERS: Final = ", ".join(f"'{name}'" for name in sorted(MERGE_COMMITTERS | DEPENDENCY_BOTS))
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

# An email or login can be linked to its account after the deployment. As in the gate, each author maps
# to one account: the first matching name decides, and a linked identity takes precedence over an
# account's own email. Requests from 0.4.0 and earlier did not record their unknown authors, so all of
# the release's count. So do those of a changed version to which a person or a registry may have added
# authors since.
UNMATCHED_AUTHORS_SQL: Final = f"""
WITH names AS (
    SELECT id AS person_id, 'email' AS kind, lower(email) AS name, false AS linked
    FROM catalog_user WHERE email <> ''
    UNION SELECT user_id, kind, lower(value), true FROM catalog_identity
), requests AS MATERIALIZED (
    SELECT c.number, cr.release_id, cr.unknown_authors, cr.running, cr.imported IS NOT NULL AS is_import
    FROM changes c JOIN releases_changerequest cr USING (number) WHERE cr.kind <> 'rollback'
), lists AS MATERIALIZED (
    SELECT number, is_import, unknown_authors AS authors FROM requests WHERE unknown_authors <> '[]'
    UNION ALL
    SELECT q.number, is_import, coalesce(nullif(v.authors, '[]'), '[{{}}]')
    FROM requests q JOIN releases_releaseitem i USING (release_id)
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
    WHERE q.unknown_authors IS NULL OR (
        (v.authors_named_by <> '{{}}' OR v.authors @? '$[*].mlflow')
        AND NOT q.running @> jsonb_build_array(jsonb_build_object('digest', v.digest)))
), authors AS MATERIALIZED (
    SELECT DISTINCT ON (list.authors, author) list.authors, author, n.person_id
    FROM (SELECT DISTINCT authors FROM lists) list
        CROSS JOIN LATERAL jsonb_array_elements(list.authors) author
        CROSS JOIN LATERAL (VALUES ('email', author ->> 'email', 1), ('scm_login', author ->> 'login', 2),
            ('mlflow', author ->> 'mlflow', 3)) a (kind, name, rank)
        LEFT JOIN names n ON n.kind = a.kind AND n.name = lower(a.name)
    WHERE coalesce(substring(lower(author ->> 'email') FROM '([^+]+)@users.noreply.github.com$'),
        lower(author ->> 'email'), '') NOT IN ({_PROVIDERS})
    ORDER BY list.authors, author, n.person_id IS NULL, a.rank, n.linked DESC
)
SELECT * FROM (
    SELECT DISTINCT number, is_import, author, person_id FROM lists JOIN authors USING (authors)
) a WHERE person_id IS NOT NULL OR EXISTS (SELECT FROM releases_gateresult g
    WHERE g.change_request_id = number AND g.name = '{KNOWN_AUTHORS_GATE}' AND g.outcome <> 'pass' OFFSET 0)
"""
"""The authors that a request may not have matched, with their account today, or NULL if still unknown."""

# An import deploys nothing, and the authors of an image in a cluster cannot be known.
KNOWN_AUTHORS_CHECK: Final = ControlCheck(
    name="authors-known",
    title="Every author of a change has an account",
    cases="deployed changes",
    source=("releases_changerequest", "catalog_artifactversion", "catalog_identity"),
    needs=("carried", "changes", "audited_changes", "unmatched_authors"),
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, c.at,
    CASE WHEN number NOT IN (SELECT number FROM unmatched_authors WHERE person_id IS NULL AND NOT is_import)
        THEN true END AS holds,
    'An author is unknown, and could be an approver. Link any unmatched authors to accounts.' AS why,
    1::bigint AS cases
FROM audited_changes c
""",
)

# The contributors are the users that the approval gate excluded, so the check cannot miss a kind
# of author that the gate knows.
CONTRIBUTOR_CHECK: Final = ControlCheck(
    name="makers-did-not-sign",
    title="No approver created or registered the release, or approved their own commits alone",
    cases="deployed changes",
    source=(*_TABLES, "releases_contributor", "catalog_artifactversion", "catalog_identity"),
    needs=("carried", "changes", "standing", "approved_changes", "unmatched_authors"),
    sql=f"""
WITH requests AS MATERIALIZED (
    SELECT number FROM changes WHERE kind <> 'rollback'
), doubts AS MATERIALIZED (
    SELECT s.number, CASE WHEN k.may_approve THEN 'cross review' ELSE 'excluded' END AS cause FROM standing s
        JOIN releases_contributor k ON k.change_request_id = s.number AND k.person_id = s.person_id
    UNION SELECT s.number, 'excluded' FROM standing s JOIN requests USING (number)
        JOIN releases_release r ON r.id = s.release_id AND r.sealed_by_id = s.person_id
    UNION SELECT s.number, 'excluded' FROM standing s JOIN requests USING (number)
        JOIN releases_releaseitem i ON i.release_id = s.release_id
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id AND v.registered_by_id = s.person_id
        JOIN catalog_artifact a ON a.id = v.artifact_id AND a.kind = 'model'
    UNION SELECT number, 'linked later' FROM unmatched_authors JOIN standing s USING (number, person_id)
    WHERE NOT EXISTS (SELECT FROM releases_contributor k
        WHERE k.change_request_id = s.number AND k.person_id = s.person_id)
    UNION SELECT number, 'unknown' FROM unmatched_authors JOIN approved_changes USING (number)
    WHERE person_id IS NULL AND NOT is_import
), conflicts AS MATERIALIZED (
    SELECT d.number, bool_and(d.cause = 'unknown') AS is_unproven
    FROM doubts d JOIN releases_changerequest cr USING (number), LATERAL (
        SELECT count(*) AS people FROM releases_approval a
        WHERE a.change_request_id = d.number AND a.decision <> 'rejected' AND a.voided_at IS NULL
    ) reviewed
    WHERE CASE d.cause
        WHEN 'cross review' THEN people <= (
            SELECT sum((rule ->> 'required')::int) FROM jsonb_array_elements(cr.rules) rule)
        WHEN 'linked later' THEN people < 2 OR NOT cr.rules @> '[{{"needs_two_people": true}}]'
        WHEN 'unknown' THEN people < 2
        ELSE true END
    GROUP BY d.number
)
SELECT {CHANGE_COLUMNS_SQL}, c.at,
    CASE WHEN is_unproven THEN NULL ELSE conflicts.number IS NULL END AS holds,
    CASE WHEN is_unproven THEN 'Independence is unproven: an unknown author could be the only approver.'
    ELSE 'An approver also contributed to the change, for example as an author or the release creator.'
    END AS why,
    1::bigint AS cases
FROM approved_changes c FULL JOIN conflicts ON conflicts.number = c.number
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
