"""The SQL query and filters for change request lists."""

from typing import Any, Final

from django.db.models import QuerySet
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
from releases.forms.change_criteria import UNFINISHED_STATES, ChangeCriteriaForm
from releases.models import ChangeKind, ChangeRequest
from releases.models.change_request import WAITS_FOR_CALLER_SQL
from releases.states import ChangeRequestState


class ChangeRequestFilter(filters.FilterSet):
    """Declares and validates the filters. ``CHANGE_REQUEST_LIST_QUERY`` implements them in SQL."""

    project = filters.CharFilter("project__slug")
    environment = filters.CharFilter("environment__name", "now_or_formerly")
    state = filters.MultipleChoiceFilter(
        choices=[*ChangeRequestState.choices, ("open", "Open")],
        help_text="`open` stands for every state that is not final.",
    )
    kind = filters.ChoiceFilter(choices=ChangeKind.choices)
    release = filters.CharFilter("release__version")
    requested_by = filters.CharFilter("requested_by__username")
    waiting_for_me = filters.BooleanFilter(method="only_waiting")

    def only_waiting(
        self, queryset: QuerySet[ChangeRequest], name: str, value: object
    ) -> QuerySet[ChangeRequest]:
        """Filter by whether the request is waiting for the caller's approval."""
        waiting = ChangeRequest.objects.waiting_for(self.request.user).values("pk")
        return queryset.filter(pk__in=waiting) if value else queryset.exclude(pk__in=waiting)


CHANGE_REQUEST_LIST_QUERY: Final = JsonListQuery(
    key="cr.number",
    source="releases_changerequest cr",
    document=f"""json_build_object(
        'number', cr.number,
        'label', 'CR-' || cr.number,
        'project', p.slug,
        'environment', e.name,
        'release', json_build_object(
            'id', r.id, 'version', r.version, 'content_digest', r.content_digest
        ),
        'kind', cr.kind,
        'state', cr.state,
        'report_only', cr.report_only,
        'state_since', {UTC_TIMESTAMP_SQL.format("cr.state_since")},
        'requested_by', u.username,
        'requested_at', {UTC_TIMESTAMP_SQL.format("cr.requested_at")},
        'deployed_at', {UTC_TIMESTAMP_SQL.format("cr.deployed_at")},
        'statement_digest', s.digest
    )""",
    joins="""
        JOIN catalog_project p ON p.id = cr.project_id
        JOIN catalog_environment e ON e.id = cr.environment_id
        JOIN releases_release r ON r.id = cr.release_id
        JOIN catalog_user u ON u.id = cr.requested_by_id
        LEFT JOIN releases_statement s ON s.id = cr.statement_id
    """,
    conditions={
        "of": "cr.project_id = %(of)s",
        "project": "cr.project_id = (SELECT id FROM catalog_project WHERE slug = %(project)s)",
        "environment": (
            "cr.environment_id IN (SELECT id FROM catalog_environment en "  # noqa: S608 -- constants
            f"WHERE {environment_name_matches_sql('en', '%(environment)s')})"
        ),
        "kind": "cr.kind = %(kind)s",
        "release": """cr.release_id IN (
            SELECT id FROM releases_release WHERE version = %(release)s
            UNION SELECT completed.id FROM releases_release completed
            JOIN releases_release base ON base.id = completed.base_id WHERE base.version = %(release)s
        )""",
        "requested_by": (
            "cr.requested_by_id = (SELECT id FROM catalog_user WHERE username = %(requested_by)s)"
        ),
        "waiting_for_me": f"{WAITS_FOR_CALLER_SQL} = %(waiting_for_me)s",
    },
)


def build_change_request_query(
    params: QueryDict, caller: User, project: Project | None = None
) -> PageFetcher:
    """Return a function that fetches the matching change requests.

    Args:
        params: The query string.
        caller: Without ``project``, only requests that this user can view are listed.
        project: Limits the list to a project, which the caller must be able to view.

    Raises:
        ValidationError: A filter value is invalid.
    """
    parameters: dict[str, Any] = {
        **clean_filters(ChangeRequestFilter, params),
        **get_visibility_parameters(caller),
    }
    states = set(parameters.pop("state", []))
    if "open" in states:
        states = (states - {"open"}) | {state.value for state in UNFINISHED_STATES}
    conditions = build_state_conditions("cr.state", states)
    within = None
    if params.keys() & ChangeCriteriaForm.base_fields:
        form = ChangeCriteriaForm(params, reader=caller)
        within = form.apply(ChangeRequest.objects.all()) if clean_form(form) else None
    if project is not None:
        parameters["of"] = project.pk
    elif not parameters["sees_everything"]:
        # For a list, it is faster to look up the visible projects first.
        conditions.append(f"cr.project_id = ANY(ARRAY({build_visible_project_ids_sql()}))")
    return CHANGE_REQUEST_LIST_QUERY.build_fetcher(conditions, parameters, within=within)
