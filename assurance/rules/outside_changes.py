"""Rule: nothing changes an environment without a change request, and Gatehouse would have seen it."""

from typing import Final

from assurance.rules.check import IN_PERIOD_SQL, IN_PROJECTS_SQL, ControlCheck
from assurance.rules.environment_filter import (
    HAS_NAME_SQL,
    IS_AUDITED_SQL,
    build_had_tier_sql,
    build_tier_at_sql,
)
from assurance.rules.manual_fixes_reviewed import REVIEW_STATUS_SQL
from deployments.actions.record_observation_gap import OBSERVATION_GAP_MESSAGE
from deployments.findings.kinds.manual_fix import KIND as MANUAL_FIX
from deployments.findings.kinds.unapproved_image import KIND as UNAPPROVED
from deployments.findings.kinds.unbound_workload import KIND as UNBOUND
from deployments.findings.leftovers import LEFT_BY
from deployments.findings.registry import get_finding_kinds
from deployments.findings.transitions import SUPERSEDED_KEY
from deployments.observation.polling import (
    MAX_READING_AGE,
    OVERDUE_SOURCE_MESSAGE,
    POLLING_GAP_MESSAGE,
    get_polled_kinds,
)
from models_registry.models import FindingKind
from models_registry.models.finding import PRODUCTION_STAGE

BRIEF_GAP_MINUTES: Final = 15
"""Allows for restarts and upgrades. A change that outlasts a gap is found when the gap ends."""

_LEGACY_SUPERSEDED_COMMENT: Final = "The problem has changed and is tracked as a new finding."
"""The only mark that 0.6.0 and earlier left on a superseded finding."""
_KINDS: Final = (
    *(kind.name for kind in get_finding_kinds().values() if kind.is_outside_change),
    FindingKind.ALIAS_SET.value,
    FindingKind.ALIAS_MOVED.value,
    FindingKind.ALIAS_REMOVED.value,
    FindingKind.VERSION_CHANGED.value,
    FindingKind.FILES_CHANGED.value,
)
_LEGACY_IS_STOPPED_SQL: Final = "strpos(f.sentence, 'is scaled to zero') > 0"
"""Findings from 0.6.0 and earlier have only their message."""
_AT_SQL: Final = f"CASE f.kind WHEN '{MANUAL_FIX.name}' THEN fix.fixed_at ELSE f.found_at END"
"""A person's report does not move the time of a change that Gatehouse observed."""
_IS_STARTING_STATE_SQL: Final = f"""f.kind IN ('{UNBOUND.name}', '{UNAPPROVED.name}') AND EXISTS (
    SELECT FROM (
        SELECT imported, deployed_at FROM releases_changerequest
        WHERE environment_id = f.environment_id AND deployed_at IS NOT NULL ORDER BY deployed_at LIMIT 1
    ) first, jsonb_array_elements(first.imported -> 'containers') container
    WHERE f.found_at <= first.deployed_at
        AND (f.facts -> 'images' ? (container ->> 'image')
            OR f.facts -> 'digests' ? (container ->> 'digest')))"""
"""The finding is about an image that the environment's first deployment, an import, then approved."""


def _build_in_environment_sql(since: str, until: str) -> str:
    had_tier = build_had_tier_sql("%(tier)s", since, until)
    return f"{HAS_NAME_SQL} AND (%(tier)s::text IS NULL OR {had_tier})"


def build_outside_changes_sql(tier_until: str = "f.found_at") -> str:
    """Select the changes made outside Gatehouse that were detected in, or reported for, the period.

    A workload that crashes was not changed, unlike one that was deleted or scaled to zero. MLflow's
    Production stage needs no environment. A version that a deployment left belongs to that deployment.

    Args:
        tier_until: until when a later tier of the environment also matches.
    """
    return f"""
SELECT f.id AS finding, {_AT_SQL} AS at, f.found_at, p.slug AS project, en.name AS environment,
    f.kind, to_jsonb(fix) || jsonb_build_object('review', {REVIEW_STATUS_SQL},
        'is_late', coalesce(fix.reviewed_at, statement_timestamp()) > fix.review_due_at) AS manual_fix,
    coalesce(m.name, nullif(a.registry_name, ''), a.name, f.place) AS service, f.sentence, f.state,
    f.settled_at, f.settled_by_id, f.comment, f.model_id,
    f.facts ? '{SUPERSEDED_KEY}' OR f.comment = '{_LEGACY_SUPERSEDED_COMMENT}' AS is_superseded,
    a.id AS artifact_id, en.id IS NULL OR {build_tier_at_sql(_AT_SQL)} = 'production' AS is_production
FROM models_registry_finding f
    LEFT JOIN manual_fixes_manualfix fix ON fix.finding_id = f.id
    LEFT JOIN catalog_environment en ON en.id = f.environment_id
    LEFT JOIN models_registry_registeredmodel m ON m.id = f.model_id
    JOIN catalog_project p ON p.id = coalesce(en.project_id, f.project_id)
    LEFT JOIN catalog_artifact a ON a.id = coalesce(m.artifact_id,
        (SELECT id FROM catalog_artifact WHERE project_id = p.id AND name = f.facts ->> 'artifact'))
WHERE (f.kind IN {_KINDS} AND f.environment_id IS NOT NULL AND NOT f.facts ? '{LEFT_BY}'
            AND NOT ({_IS_STARTING_STATE_SQL})
        OR f.kind = '{FindingKind.STAGE_CHANGED}'
            AND '{PRODUCTION_STAGE}' IN (f.facts ->> 'before', f.facts ->> 'after')
        OR f.kind = 'not_running' AND (f.facts @> '{{"is_there": false}}' OR f.facts @> '{{"value": ""}}'
            OR coalesce((f.facts -> 'is_stopped')::boolean, {_LEGACY_IS_STOPPED_SQL})))
    AND {IN_PERIOD_SQL.format(_AT_SQL)} AND {IN_PROJECTS_SQL.format("p.slug")}
    AND ({_build_in_environment_sql(_AT_SQL, tier_until)}
        OR en.id IS NULL AND %(environment)s::text IS NULL AND %(tier)s::text = 'production')
"""


OUTSIDE_CHANGES_SQL: Final = build_outside_changes_sql()

_START: Final = "greatest(en.created_at, %(since)s::timestamptz)"
_GAP_START: Final = "greatest(gap.since, %(since)s::timestamptz)"
_END: Final = "least(%(until)s::timestamptz, en.retired_at, statement_timestamp())"
_BRIEF: Final = f"interval '{BRIEF_GAP_MINUTES} minutes'"


def build_unwatched_sql(tier_until: str = f"least(gap.until, {_END})") -> str:
    """Select the parts of the period in which Gatehouse could not have seen a change to an environment.

    They are the time before the first observation (except for a quick setup), the recorded gaps, and a
    gap that is not recorded yet because the watcher or the workers are still down.
    """
    return f"""
SELECT p.slug AS project, en.name AS environment, en.id AS environment_id, {_GAP_START} AS since,
    least(gap.until, {_END}) AS until, gap.reason,
    coalesce(gap.until - gap.since < {_BRIEF}, false) AS is_brief
FROM catalog_environment en JOIN catalog_project p ON p.id = en.project_id, LATERAL (
    SELECT en.created_at AS since, first.at AS until,
        'The environment had no deployment target that Gatehouse watches, and no snapshot job.' AS reason
    FROM (SELECT min(seen_at) AS at FROM deployments_snapshot WHERE environment_id = en.id) first
    WHERE first.at IS NULL OR first.at >= en.created_at + {_BRIEF}
    UNION ALL
    SELECT s.seen_at, (SELECT min(later.seen_at) FROM deployments_snapshot later
        WHERE later.environment_id = en.id AND later.seen_at >= s.seen_at AND later.id > s.id
            AND later.is_known), s.why_not
    FROM deployments_snapshot s WHERE s.environment_id = en.id AND NOT s.is_known
        AND (SELECT is_known FROM deployments_snapshot
            WHERE environment_id = en.id AND seen_at <= s.seen_at AND id < s.id
            ORDER BY seen_at DESC, id DESC LIMIT 1) IS NOT FALSE
    UNION ALL
    SELECT greatest(last.seen_at,
            CASE WHEN is_polled THEN t.polled_at ELSE coalesce(reported_until, lease_until) END), NULL,
        CASE WHEN reported_until IS NOT NULL THEN '{OVERDUE_SOURCE_MESSAGE}'
            WHEN is_polled THEN '{POLLING_GAP_MESSAGE}' ELSE '{OBSERVATION_GAP_MESSAGE}' END
    FROM (SELECT seen_at, is_known FROM deployments_snapshot WHERE environment_id = en.id
            ORDER BY seen_at DESC, id DESC LIMIT 1) last,
        (SELECT polled_at, reported_until, executor = ANY(ARRAY{get_polled_kinds()}) AS is_polled
            FROM deployments_target WHERE environment_id = en.id) t,
        (SELECT max(lease_until) AS lease_until FROM deployments_watcher) watcher
    WHERE last.is_known AND statement_timestamp() >
        CASE WHEN is_polled THEN t.polled_at + interval '{MAX_READING_AGE}'
            ELSE coalesce(reported_until, lease_until) END
) gap
WHERE {_GAP_START} < least(gap.until, {_END})
    AND {IN_PROJECTS_SQL.format("p.slug")} AND {_build_in_environment_sql(_GAP_START, tier_until)}
"""


UNWATCHED_SQL: Final = build_unwatched_sql()

REQUESTED_ENVIRONMENTS_SQL: Final = (
    "SELECT environment_id FROM releases_changerequest WHERE number = ANY(%(numbers)s::bigint[])"
)
"""The environments whose gaps concern a model, given its change requests."""

OUTSIDE_CHANGES_CHECK: Final = ControlCheck(
    name="outside-changes",
    title="No change was made outside Gatehouse",
    cases="changes made outside Gatehouse",
    source=("models_registry_finding",),
    sql=f"""
SELECT CASE WHEN model_id IS NULL THEN 'finding' ELSE 'model' END AS about,
    coalesce(model_id, finding)::text AS id, concat_ws('/', project, environment) AS label, at,
    false AS holds, sentence || CASE state WHEN 'open' THEN ' Not resolved.'
        ELSE CASE WHEN state = 'accepted' THEN ' Risk accepted on '
            WHEN is_superseded THEN ' Superseded on ' ELSE ' Resolved on ' END
            || to_char(settled_at AT TIME ZONE 'UTC', 'YYYY-MM-DD') || '.' END AS why, 1::bigint AS cases
FROM ({OUTSIDE_CHANGES_SQL}) outside WHERE {IS_AUDITED_SQL}
""",
)

WATCHED_CHECK: Final = ControlCheck(
    name="environments-watched",
    title="Environments were watched for changes made outside Gatehouse",
    cases="environments",
    source=("catalog_environment", "deployments_snapshot"),
    sql=f"""
SELECT 'environment' AS about, project || '/' || environment AS id, project || '/' || environment AS label,
    gap.since AS at, CASE WHEN gap.since IS NULL THEN true END AS holds,
    'Changes made outside Gatehouse could be missing. ' || coalesce(gap.reason, '') AS why, 1::bigint AS cases
FROM (
    SELECT p.slug AS project, en.name AS environment,
        {build_had_tier_sql("'production'", _START, _END)} AS is_production
    FROM catalog_environment en JOIN catalog_project p ON p.id = en.project_id
    WHERE {_START} < {_END} AND {IN_PROJECTS_SQL.format("p.slug")}
        AND {_build_in_environment_sql(_START, _END)}
) environments LEFT JOIN (
    SELECT DISTINCT ON (project, environment) project, environment, since, reason
    FROM ({UNWATCHED_SQL}) gaps WHERE NOT is_brief ORDER BY project, environment, until - since DESC
) gap USING (project, environment)
WHERE {IS_AUDITED_SQL}
""",
)
