"""The SQL query and filters for the deployment list."""

from typing import Any, Final

from django.http import QueryDict
from django_filters import rest_framework as filters

from catalog.api.json_list import (
    UTC_TIMESTAMP_SQL,
    JsonListQuery,
    PageFetcher,
    build_state_conditions,
    clean_filters,
    clean_form,
)
from catalog.models import Project, User
from catalog.models.project import environment_name_matches_sql
from catalog.models.visibility import build_visible_project_ids_sql, get_visibility_parameters
from deployments.api.deployment_criteria import DeploymentCriteriaForm
from deployments.models import DeploymentState
from deployments.models.outcome_hook import OUTCOME_SELECTOR


class DeploymentFilter(filters.FilterSet):
    """Declares and validates the filters. ``build_deployment_query`` implements them in SQL."""

    project = filters.CharFilter("environment__project__slug")
    environment = filters.CharFilter("environment__name", "now_or_formerly")
    state = filters.MultipleChoiceFilter(choices=DeploymentState.choices)
    change_request = filters.CharFilter()


_LIST_QUERY: Final = JsonListQuery(
    key="d.id",
    source="deployments_deployment d",
    document=f"""json_build_object(
        'id', d.id,
        'change_request', d.change_request_id,
        'project', p.slug,
        'environment', e.name,
        'release', r.version,
        'state', d.state,
        'report_only', cr.report_only,
        'reason', d.reason,
        'started_at', {UTC_TIMESTAMP_SQL.format("d.started_at")},
        'finished_at', {UTC_TIMESTAMP_SQL.format("d.finished_at")}
    )""",
    joins="""
        JOIN catalog_environment e ON e.id = d.environment_id
        JOIN catalog_project p ON p.id = e.project_id
        JOIN releases_changerequest cr ON cr.number = d.change_request_id
        JOIN releases_release r ON r.id = cr.release_id
    """,
    conditions={
        "change_request": "d.change_request_id = %(change_request)s",
        "ids": "d.id = ANY(%(ids)s::bigint[])",
    },
)
_ENVIRONMENT_CONDITIONS: Final = {
    "project": "en.project_id = (SELECT id FROM catalog_project WHERE slug = %(project)s)",
    "environment": environment_name_matches_sql("en", "%(environment)s"),
}


def build_deployment_query(params: QueryDict, caller: User) -> PageFetcher:
    """Return a function that fetches the matching deployments that the caller can view.

    Raises:
        ValidationError: A filter value is invalid.
    """
    values: dict[str, Any] = clean_filters(DeploymentFilter, params)
    values |= get_visibility_parameters(caller)
    if "change_request" in values:
        number = values["change_request"].upper().removeprefix("CR-")
        values["change_request"] = int(number[:19]) if number.isascii() and number.isdigit() else 0
    conditions = build_state_conditions("d.state", values.pop("state", []))
    limits = [sql for name, sql in _ENVIRONMENT_CONDITIONS.items() if name in values]
    if not values["sees_everything"]:
        limits.append(f"en.project_id = ANY(ARRAY({build_visible_project_ids_sql()}))")
    if limits:
        environments = f"SELECT id FROM catalog_environment en WHERE {' AND '.join(limits)}"  # noqa: S608 -- constants
        conditions.append(f"d.environment_id = ANY(ARRAY({environments}))")
    if not params.keys() & DeploymentCriteriaForm.base_fields:
        return _LIST_QUERY.build_fetcher(conditions, values)
    form = DeploymentCriteriaForm(params)
    criteria = clean_form(form)
    if criteria.keys() & {"show", "kind"}:
        projects = Project.objects.visible_to(caller).values_list("pk", flat=True)
        if "project" in values:
            projects = projects.filter(slug=values["project"])
        values["ids"] = OUTCOME_SELECTOR.load()(list(projects), criteria)
    return _LIST_QUERY.build_fetcher(conditions, values, within=form.select_deployments())
