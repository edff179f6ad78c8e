"""Select the dashboard's projects. Filters and totals cover all projects, not only one page."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

import orjson
from django.db.models import TextChoices

from catalog.models import User
from catalog.models.visibility import build_visible_project_ids_sql, get_visibility_parameters
from common.db.raw_sql import fetch_rows
from deployments.inventory.exposure import find_problems
from releases.states import ACTIVE_STATES

_SELECTION_SQL: Final = f"""
WITH visible AS MATERIALIZED (
    SELECT id, slug, name FROM catalog_project
    WHERE archived_at IS NULL AND (%(sees_everything)s OR id IN ({build_visible_project_ids_sql()}))
), teams AS MATERIALIZED (
    SELECT t.slug, t.name, array_agg(DISTINCT m.project_id) AS projects
    FROM catalog_membership m JOIN catalog_team t ON t.id = m.team_id
    WHERE m.ended_at IS NULL AND (m.expires_at IS NULL OR m.expires_at > statement_timestamp())
        AND m.project_id = ANY(ARRAY(SELECT id FROM visible))
    GROUP BY t.id
), matching AS MATERIALIZED (
    SELECT * FROM visible
    WHERE (%(name)s = '' OR strpos(lower(name || ' ' || slug), lower(%(name)s)) > 0)
        AND (%(team)s = '' OR id IN (SELECT unnest(projects) FROM teams WHERE slug = %(team)s))
        AND (%(kind)s = '' OR id IN (
            SELECT project_id FROM catalog_artifact
            WHERE kind <> 'dataset' AND (kind = 'model') = (%(kind)s = 'model')
        ))
)
SELECT json_build_array(
    ARRAY(SELECT json_build_array(id, slug, name) FROM matching),
    ARRAY(SELECT json_build_array(slug, name, projects) FROM teams),
    ARRAY(
        SELECT DISTINCT project_id FROM catalog_artifact
        WHERE kind = 'model' AND project_id IN (SELECT id FROM matching)
    ),
    (
        SELECT count(*) FROM releases_changerequest
        WHERE state IN ({", ".join(f"'{state}'" for state in ACTIVE_STATES)})
            AND environment_id = ANY(ARRAY(
                SELECT id FROM catalog_environment WHERE project_id = ANY(ARRAY(SELECT id FROM matching))
            ))
    ),
    (
        SELECT json_build_array(count(*), count(*) FILTER (WHERE owner_id IS NULL))
        FROM model_inventory_inventorymodel
        WHERE lifecycle <> 'retired' AND project_id IN (SELECT id FROM matching)
    )
)::text
"""  # noqa: S608 -- composed of constants


class ProjectKind(TextChoices):
    """What a project ships. A project with both kinds of artifact matches both."""

    SOFTWARE = "software", "Software"
    MODEL = "model", "Models"


@dataclass(frozen=True, kw_only=True)
class DashboardFilter:
    """The filters. Empty values match every project."""

    name: str = ""
    team: str = ""
    kind: str = ""
    only_problems: bool = False


class TeamSummary(NamedTuple):
    """A team and the visible projects in which it has a role."""

    slug: str
    name: str
    project_ids: Sequence[int]


class ProjectSummary(NamedTuple):
    """A project and the team under which it is grouped."""

    pk: int
    slug: str
    name: str
    team: TeamSummary | None
    has_models: bool


@dataclass(frozen=True)
class Totals:
    """Counts for the projects that match every filter except ``only_problems``."""

    projects: int
    projects_with_problems: int
    unscanned_environments: int
    critical_vulnerabilities: int
    pending_changes: int
    models: int
    models_without_owner: int


@dataclass(frozen=True)
class Selection:
    """The matching projects, problems first, and the names of all teams with a visible project."""

    projects: Sequence[ProjectSummary]
    team_names: Mapping[str, str]
    totals: Totals


def select_projects(user: User, filters: DashboardFilter) -> Selection:
    """Return the user's active projects that match the filters."""
    parameters = {"name": filters.name, "team": filters.team, "kind": filters.kind}
    [(document,)] = fetch_rows(_SELECTION_SQL, {**parameters, **get_visibility_parameters(user)})
    rows, team_rows, model_projects, pending_changes, model_counts = orjson.loads(document)
    teams = list(map(TeamSummary._make, team_rows))
    owners, with_models = _assign_teams(teams), set(model_projects)
    with_problems, unscanned, critical = find_problems({pk for pk, _, _ in rows})
    projects = [
        ProjectSummary(pk, slug, name, owners.get(pk), pk in with_models)
        for pk, slug, name in rows
        if pk in with_problems or not filters.only_problems
    ]
    return Selection(
        sorted(
            projects, key=lambda row: (row.pk not in with_problems, row.name.casefold(), row.slug)
        ),
        {team.slug: team.name for team in teams},
        Totals(len(rows), len(with_problems), unscanned, critical, pending_changes, *model_counts),
    )


def _assign_teams(teams: Sequence[TeamSummary]) -> dict[int, TeamSummary]:
    """Assign each project to its team with the fewest projects.

    Otherwise a team that reviews every project, such as security, would form the only group.
    """
    broadest_first = sorted(
        teams, key=lambda team: (len(team.project_ids), team.slug), reverse=True
    )
    return {pk: team for team in broadest_first for pk in team.project_ids}
