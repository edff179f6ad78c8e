"""The shared query through which checks read change records, with their latest corrections."""

from typing import Final

NOT_RECORDED: Final = (
    "The record of this change is still being reconstructed. Try again in a few minutes."
)
TABLES: Final = ("deployments_deployment", "releases_changerecord", "releases_recordcorrection")
NEEDS: Final = ("carried", "changes", "records")

RECORDS_SQL: Final = f"""
SELECT c.number, c.at, c.kind, c.report_only, c.is_production, rec.tests, rec.was_deployed_earlier,
    rec.code_review, coalesce(rec.authorship -> 'is_import' = 'true', false) AS is_import,
    rec.authorship -> 'decisions' @> '[{{"is_approval": true}}]' AS has_approver,
    coalesce((SELECT result FROM releases_recordcorrection WHERE record_id = c.number
        ORDER BY position DESC LIMIT 1), rec.result) AS result,
    CASE WHEN rec.result IS NULL THEN '{NOT_RECORDED}' END AS missing
FROM changes c LEFT JOIN releases_changerecord rec ON rec.change_request_id = c.number
"""
"""Without a record, ``missing`` says why a check is not shown."""
