"""The SQL of the change report. It is built from the compliance checks, so that both always agree."""

import re
from typing import Final

from assurance.change_report.row import ExceptionCode
from assurance.controls.checks import changes, deployments
from assurance.rules import no_self_approval, production_approved, tested_and_reviewed
from assurance.rules.exceptions_used import EXCEPTIONS_USED_SQL
from assurance.rules.outside_changes import OUTSIDE_CHANGES_SQL
from deployments.lifecycle.job_inputs import FILE_WARNINGS_KEY
from deployments.models.deployment import HOLDS_KEY
from releases.contents.not_applied import NOT_APPLIED_SQL
from releases.records.corrections import MAY_BE_OUTDATED_SQL

_SHARED: Final = {**deployments.SOURCE.shared, **changes.SOURCE.shared}

DEPLOYMENT, OUTSIDE, UNREGISTERED = range(3)
SOURCES: Final = (
    f"""SELECT at, deployment AS id, NULL AS data FROM ({_SHARED["carried"]}) c
        WHERE %(numbers)s::bigint[] IS NULL OR number = ANY(%(numbers)s::bigint[])""",
    f"""SELECT at, finding AS id, to_json(c)::text AS data FROM ({OUTSIDE_CHANGES_SQL}) c
        WHERE %(numbers)s::bigint[] IS NULL OR artifact_id = %(artifact)s::bigint""",
    f"""SELECT at, event AS id, to_json(c)::text AS data FROM ({_SHARED["unregistered"]}) c
        WHERE %(numbers)s::bigint[] IS NULL""",
)
"""The parts of the population. A row's key is its ID times their number, plus its part's index."""


def build_population_sql(*, is_ascending: bool) -> str:
    """Return SQL for the time, key and data of the ``limit`` rows that follow ``at`` and ``key``."""
    order, follows = ("ASC", ">") if is_ascending else ("DESC", "<")
    parts = (
        f"""(SELECT at, id * {len(SOURCES)} + {index} AS key, data FROM ({sql}) part
        WHERE %(at)s::timestamptz IS NULL
            OR at {follows}= %(at)s AND (at <> %(at)s OR id * {len(SOURCES)} + {index} {follows} %(key)s)
        ORDER BY at {order}, id {order} LIMIT %(limit)s)"""
        for index, sql in enumerate(SOURCES)
    )
    return f"{' UNION ALL '.join(parts)} ORDER BY at {order}, key {order} LIMIT %(limit)s"


_ALL_DEPLOYMENTS: Final = re.sub(r"%\(\w+\)s", "NULL", _SHARED["carried"])
_APPROVED: Final = production_approved.PRODUCTION_APPROVED_CHECK
FALLBACK: Final = "fallback"
"""Among a deployment's ``remarks``, the one code that is a note and not an ``ExceptionCode``."""
_CTES: Final = {
    name: sql for name, sql in _SHARED.items() if name in {*_APPROVED.needs, "records"}
} | {
    "carried": f"SELECT * FROM ({_ALL_DEPLOYMENTS}) c WHERE deployment = ANY(%(ids)s::bigint[])",
    "audited_changes": "SELECT * FROM records",
    "remarks": f"""SELECT number, code, why, person_id, comment FROM ({EXCEPTIONS_USED_SQL}) c
        UNION SELECT id::bigint, '{ExceptionCode.NOT_APPROVED}', why, NULL, NULL
        FROM ({_APPROVED.sql}) c WHERE NOT holds
        UNION SELECT number, CASE WHEN is_fallback THEN '{FALLBACK}' ELSE '{ExceptionCode.CODE_REVIEW}' END,
            CASE WHEN is_fallback THEN {tested_and_reviewed.FALLBACK_NOTE_SQL} ELSE problem END, NULL, NULL
        FROM ({tested_and_reviewed.CODE_REVIEWS_SQL}) c WHERE status <> 'passed'
    """,
}

DEPLOYMENTS_SQL: Final = f"""
WITH {", ".join(f"{name} AS MATERIALIZED ({sql})" for name, sql in _CTES.items())}
SELECT to_json(row)::text FROM (
    SELECT c.deployment, c.state, number, c.kind, c.report_only, c.requested_by_id, details.*,
        remarks.list AS remarks
    FROM carried c
        FULL JOIN (SELECT number, json_agg(json_build_array(code, why, person_id, comment)) AS list
            FROM remarks GROUP BY number) remarks USING (number),
        LATERAL (
            SELECT (SELECT slug FROM catalog_project WHERE id = cr.project_id) AS project,
                (SELECT name FROM catalog_environment WHERE id = cr.environment_id) AS environment,
                r.version, r.notes, cr.reason, cr.ticket, cr.incident, cr.imported IS NOT NULL AS is_import,
                rec.is_reconstructed, rec.commits, rec.result, rec.code_review, rec.tests,
                jsonb_path_query_array(rec.risks, '$[*] ? (exists(@.findings))') AS risks,
                rec.authorship -> 'decisions' AS decisions, {MAY_BE_OUTDATED_SQL} AS may_be_outdated,
                ARRAY(SELECT json_build_array(recorded_at, cause, result) FROM releases_recordcorrection
                    WHERE record_id = cr.number ORDER BY position) AS corrections,
                CASE WHEN rec.authorship -> 'decisions' = '[]' THEN (
                    SELECT document #> '{{standard,result}}' = 'true'
                    FROM releases_statement WHERE id = cr.statement_id) END AS is_standard,
                (SELECT bool_or({no_self_approval.ISSUER_APPROVAL_SQL}) FROM audit_event
                    WHERE stream = 'change-request/' || cr.number) AS has_token_issuer,
                ARRAY(SELECT t.number FROM tickets_ticket t WHERE t.change_request_id = cr.number) AS tickets,
                cr.is_immediate, (SELECT json_build_object('outcome', outcome, 'by', reviewed_by_id,
                        'is_late', coalesce(reviewed_at, statement_timestamp()) > due_at)
                    FROM releases_review WHERE change_request_id = cr.number) AS review,
                (SELECT stopped_at IS NOT NULL FROM deployments_deployment WHERE id = c.deployment)
                    AS was_stopped,
                {NOT_APPLIED_SQL} AS not_applied,
                ARRAY(SELECT jsonb_array_elements_text(s.record -> '{FILE_WARNINGS_KEY}')
                    FROM deployments_deploymentstep s WHERE s.deployment_id = c.deployment) AS file_warnings,
                ARRAY(SELECT jsonb_array_elements_text(s.record -> '{HOLDS_KEY}')
                    FROM deployments_deploymentstep s WHERE s.deployment_id = c.deployment) AS holds,
                ARRAY(SELECT (
                        SELECT (SELECT coalesce(nullif(registry_name, ''), name)
                            FROM catalog_artifact WHERE id = v.artifact_id)
                        FROM catalog_artifactversion v WHERE v.id = i.artifact_version_id)
                    FROM releases_releaseitem i WHERE i.release_id = r.id ORDER BY i.id) AS artifacts
            FROM releases_changerequest cr JOIN releases_release r ON r.id = cr.release_id
                LEFT JOIN releases_changerecord rec ON rec.change_request_id = cr.number
            WHERE cr.number = c.number OFFSET 0
        ) details
) row
"""
"""One JSON object for each deployment in ``ids``."""

REQUESTS_SQL: Final = DEPLOYMENTS_SQL.replace(
    _CTES["carried"],
    f"""SELECT d.id AS deployment, cr.state, coalesce(d.started_at, 'infinity') AS at,
        {deployments.REQUEST_COLUMNS_SQL}
    FROM releases_changerequest cr JOIN catalog_environment en ON en.id = cr.environment_id
        LEFT JOIN releases_changerecord rec ON rec.change_request_id = cr.number
        LEFT JOIN deployments_deployment d ON d.change_request_id = cr.number
    WHERE cr.number = ANY(%(ids)s::bigint[])""",
)
"""The same for the change requests in ``ids``, whether or not they were deployed."""

PEOPLE_SQL: Final = """
SELECT id, pseudonym, username, full_name, first_name, last_name FROM catalog_user
WHERE id = ANY(%(ids)s::bigint[])
"""
