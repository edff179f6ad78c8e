"""The permitted departures from the normal process. Auditors review them, but they fail no control."""

from typing import Final

from assurance.rules.check import CHANGE_COLUMNS_SQL, IN_PERIOD_SQL, IN_PROJECTS_SQL, ControlCheck
from assurance.rules.environment_filter import (
    IS_AUDITED_SQL,
    build_in_environment_sql,
    build_tier_at_sql,
)
from releases.audit_events import ReleaseEvent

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
SELECT number, c.at,
    CASE WHEN is_redeployment THEN 'redeployment' WHEN c.kind = 'rollback' THEN 'rollback' ELSE 'import' END,
    CASE WHEN cr.takes_back_id IS NOT NULL THEN 'Automatic rollback of CR-' || cr.takes_back_id || '.'
        WHEN is_redeployment THEN 'Redeployment of the approved versions, after drift or a failure.'
        WHEN c.kind = 'rollback' THEN 'Rollback to a state that was deployed before.'
        ELSE 'Import of content that was already running.' END, NULL, NULL
FROM audited_changes c JOIN releases_changerequest cr USING (number),
    LATERAL (SELECT cr.restores_id IS NOT NULL AND cr.undoes_id IS NULL AND cr.takes_back_id IS NULL
        AS is_redeployment) effect
WHERE cr.kind = 'rollback' OR cr.imported IS NOT NULL
"""
"""``person_id`` granted or reviewed the exception, and wrote ``comment``."""

# An edit counts where the period applies now, and where it applied before that or any later edit.
_HAD_SCOPE_SQL: Final = """EXISTS (
    SELECT FROM (
        SELECT to_jsonb(period.{column}) AS scope
        UNION ALL SELECT later.facts #> '{{data,changed,{fact},0}}' FROM audit_event later
        WHERE later.stream = e.stream AND later.stream_seq >= e.stream_seq
    ) scopes WHERE scope = '[]' OR {matches})"""
_IN_SCOPE_SQL: Final = " AND ".join(
    _HAD_SCOPE_SQL.format(column=column, fact=fact, matches=matches)
    for column, fact, matches in (
        ("project_ids", "projects", "scope @> to_jsonb(p.id) OR scope ? p.slug"),
        ("tiers", "tiers", "scope ? en.tier"),
        ("environment_names", "environments", "scope ? en.name OR scope ?| en.former_names"),
    )
)

_CALENDAR_EDITS_SQL: Final = f"""
SELECT e.recorded_at AS at, p.slug || '/' || en.name AS environment,
    {build_tier_at_sql("e.recorded_at")} = 'production' AS is_production,
    'The ' || (e.facts #>> '{{object,label}}') || CASE e.type
        WHEN '{ReleaseEvent.PERIOD_LIFTED}' THEN ' was removed.' ELSE ' was edited.' END AS why
FROM releases_period period JOIN audit_event e ON e.stream = 'period/' || period.id
    JOIN catalog_environment en ON en.created_at <= e.recorded_at
        AND e.recorded_at < coalesce(en.retired_at, 'infinity')
    JOIN catalog_project p ON p.id = en.project_id
WHERE (e.type = '{ReleaseEvent.PERIOD_LIFTED}'
        OR e.type = '{ReleaseEvent.PERIOD_CHANGED}' AND e.facts #> '{{data,changed}}' <> '{{}}')
    AND {IN_PERIOD_SQL.format("e.recorded_at")} AND {IN_PROJECTS_SQL.format("p.slug")}
    AND {build_in_environment_sql("e.recorded_at")} AND {_IN_SCOPE_SQL}
"""

EXCEPTIONS_USED_CHECK: Final = ControlCheck(
    name="exceptions-used",
    title="Waivers, overrides, emergency changes, rollbacks and other exceptions",
    cases="permitted exceptions",
    source=(
        "releases_changerequest",
        "releases_waiver",
        "releases_override",
        "releases_review",
        "releases_period",
        "audit_event",
    ),
    needs=("carried", "changes", "records", "audited_changes", "unregistered"),
    informational=True,
    sql=f"""
SELECT {CHANGE_COLUMNS_SQL}, at, true AS holds, string_agg(DISTINCT why, ' ') AS why, 0::bigint AS cases
FROM ({EXCEPTIONS_USED_SQL}) c GROUP BY number, at
UNION ALL
SELECT 'environment', environment, environment, at, true, why, 0
FROM ({_CALENDAR_EDITS_SQL}) edits WHERE {IS_AUDITED_SQL}
UNION ALL
SELECT 'environment', environment, environment, at, true,
    'Version ' || version || ' was deployed in report-only mode, without a release.', 0
FROM unregistered WHERE {IS_AUDITED_SQL}
""",
)
