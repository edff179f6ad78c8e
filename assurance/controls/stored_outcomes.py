"""Derive and count the stored outcomes of the checks on change requests.

Only the outcome of each record is stored. The records that a page shows are evaluated again, together
with the stale ones, so their text is always current.
"""

import heapq
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final, NamedTuple

from assurance.change_facts.staleness import find_stale_changes, get_version
from assurance.controls.checks import get_all_checks, get_shared_ctes
from assurance.controls.scope import ControlScope
from assurance.rules.check import IN_PROJECTS_SQL, PERIOD_END_SQL, PERIOD_START_SQL, ControlCheck
from assurance.rules.environment_filter import (
    IS_AUDITED_SQL,
    REQUEST_TIER_SQL,
    build_in_scope_sql,
)
from catalog.models import Project
from common.db.raw_sql import fetch_with_custom_plan
from releases.records.corrections import update_records
from releases.records.model_reviews import BACKFILL_SQL

STORED_CHECKS: Final = tuple(
    check for check in get_all_checks().values() if check.is_about_changes and "models" not in check.needs
)  # fmt: skip
_VERDICTS: Final = (True, False, None)
"""The values of ``holds``. An outcome is its check's index times three, plus its verdict's index."""

# These outcomes depend on the clock, on other requests' approvals, or on a registry and its reviews.
_IS_VOLATILE_SQL: Final = """(cr.kind = 'rollback'
    OR EXISTS (SELECT FROM releases_review WHERE change_request_id = cr.number AND reviewed_at IS NULL)
    OR EXISTS (SELECT FROM releases_releaseitem i
            JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
            JOIN catalog_artifact a ON a.id = v.artifact_id
        WHERE i.release_id = cr.release_id AND (a.kind IN ('model', 'prompt') OR EXISTS (
            SELECT FROM models_registry_modelversion WHERE artifact_version_id = v.id)) OFFSET 0))"""

_RECORDS_SQL: Final = " UNION ALL ".join(
    f"""SELECT id::bigint AS number, at,
        {index * len(_VERDICTS)} + CASE holds WHEN true THEN 0 WHEN false THEN 1 ELSE 2 END AS outcome
    FROM ({check.sql}) c WHERE about = 'change-request'"""  # noqa: S608 -- constants
    for index, check in enumerate(STORED_CHECKS)
)
DERIVATION_SQL: Final = f"""
WITH {", ".join(get_shared_ctes(STORED_CHECKS, is_limited=True))}
SELECT number, cr.project_id, cr.environment_id, cr.statement_id, coalesce(c.is_production, false),
    {REQUEST_TIER_SQL}, first_at, last_at,
    CASE WHEN c.number IS NULL OR NOT {_IS_VOLATILE_SQL} THEN outcomes END
FROM (
    SELECT number, min(at) AS first_at, max(at) AS last_at, array_agg(outcome ORDER BY outcome) AS outcomes
    FROM ({_RECORDS_SQL}) records GROUP BY number
) results JOIN releases_changerequest cr USING (number) LEFT JOIN changes c USING (number)
    JOIN catalog_environment en ON en.id = cr.environment_id
""".replace(IS_AUDITED_SQL, "true")  # noqa: S608 -- constants
VERSION: Final = get_version(DERIVATION_SQL + BACKFILL_SQL)
"""With the backfill, so that the sweep visits every request whose rows an earlier release stored."""

# Changes with the same outcomes are counted as a group. Those that reach into the time of the group's
# latest ones are listed too. A change that is only partly in the period has to be evaluated again.
_GROUPS_SQL: Final = f"""
WITH stored AS (
    SELECT number, first_at, last_at, {IS_AUDITED_SQL} AS is_audited,
        CASE WHEN first_at >= {PERIOD_START_SQL} AND last_at < {PERIOD_END_SQL} THEN outcomes END AS outcomes
    FROM assurance_changefacts cr
        LEFT JOIN catalog_environment en ON en.id = cr.environment_id
        LEFT JOIN catalog_project p ON p.id = cr.project_id
    WHERE number <> ALL(%(stale)s::bigint[]) AND last_at >= {PERIOD_START_SQL} AND first_at < {PERIOD_END_SQL}
        AND {IN_PROJECTS_SQL.format("p.slug")} AND {build_in_scope_sql("cr.tier")}
), groups AS MATERIALIZED (
    SELECT *, (SELECT at FROM unnest(starts) at ORDER BY at DESC OFFSET %(shown)s LIMIT 1) AS cutoff FROM (
        SELECT outcomes, is_audited, count(*) AS size, array_agg(number) AS numbers,
            array_agg(first_at) AS starts, array_agg(last_at) AS ends
        FROM stored GROUP BY outcomes, is_audited
    ) grouped
)
SELECT outcomes, is_audited, size, change.*
FROM groups, unnest(numbers, starts, ends) change (number, first_at, last_at)
WHERE outcomes IS NULL OR cutoff IS NULL OR last_at >= cutoff
"""  # noqa: S608 -- constants


type _Group = tuple[bytes, bool]
"""The outcomes of a change, and whether the checks for audited environments count it."""


class _Change(NamedTuple):
    number: int
    first_at: datetime
    last_at: datetime


@dataclass(frozen=True)
class StoredOutcomes:
    """The change requests of a scope, split into those to evaluate and the counts of all others.

    Attributes:
        counts: The number of records by check name and value of ``holds``.
    """

    to_evaluate: list[int]
    counts: Counter[tuple[str, bool | None]]


def derive_outcomes(
    numbers: Collection[int], *, delivery_version: int
) -> Iterator[tuple[Any, ...]]:
    """Yield the ``ChangeFacts`` of the change requests, as values in field order."""
    parameters = {**ControlScope(projects=None).parameters, "changes": list(numbers)}
    for number, *values, outcomes in fetch_with_custom_plan(DERIVATION_SQL, parameters):
        yield number, VERSION, delivery_version, *values, outcomes and bytes(outcomes)


def count_stored_outcomes(
    checks: Sequence[ControlCheck], parameters: Mapping[str, Any], *, shown: int
) -> StoredOutcomes:
    """Count the current outcomes, except for changes that may have a check's latest ``shown`` records."""
    slugs = parameters["projects"]
    projects = slugs and list(Project.objects.filter(slug__in=slugs).values_list("pk", flat=True))
    to_evaluate = set(find_stale_changes(projects, controls=VERSION))
    update_records(to_evaluate)
    sizes: dict[_Group, int] = {}
    latest: defaultdict[_Group, list[_Change]] = defaultdict(list)
    values = {**parameters, "stale": list(to_evaluate), "shown": shown}
    for outcomes, is_audited, size, *columns in fetch_with_custom_plan(_GROUPS_SQL, values):
        if outcomes is None:
            to_evaluate.add(columns[0])
        else:
            sizes[outcomes, is_audited] = size
            latest[outcomes, is_audited].append(_Change(*columns))
    records = {group: _decode(group) for group in sizes}
    for check in checks:
        for holds in _VERDICTS if check.informational else (False, None):
            groups = [group for group in sizes if (check.name, holds) in records[group]]
            to_evaluate |= _pick_latest([row for group in groups for row in latest[group]], shown)
    counts: Counter[tuple[str, bool | None]] = Counter()
    for group, size in sizes.items():
        remaining = size - sum(change.number in to_evaluate for change in latest[group])
        counts.update({record: count * remaining for record, count in records[group].items()})
    return StoredOutcomes(list(to_evaluate), counts)


def _decode(group: _Group) -> Counter[tuple[str, bool | None]]:
    outcomes, is_audited = group
    pairs = (divmod(outcome, len(_VERDICTS)) for outcome in outcomes)
    return Counter(
        (STORED_CHECKS[index].name, _VERDICTS[verdict])
        for index, verdict in pairs
        if is_audited or "audited_changes" not in STORED_CHECKS[index].needs
    )


def _pick_latest(changes: Sequence[_Change], count: int) -> set[int]:
    """Return the changes that can have one of the latest records, given that each has at least one."""
    starts = heapq.nlargest(count, (change.first_at for change in changes))
    return {change.number for change in changes if starts and change.last_at >= starts[-1]}
