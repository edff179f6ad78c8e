"""API endpoint for the dashboard."""

from collections.abc import Sequence
from dataclasses import asdict
from functools import partial
from typing import Any

from django.urls import path
from rest_framework import serializers
from rest_framework.exceptions import ValidationError
from rest_framework.request import Request
from rest_framework.response import Response

from catalog.api.endpoint import BaseApiView
from catalog.api.openapi import api_operation
from deployments.status.health import Condition, HealthStatus
from deployments.status.live_status import get_live_status
from deployments.status.observed_versions import apply_findings
from portal.api.pagination import CursorPagination
from portal.dashboard.forms import DashboardFilterForm
from portal.dashboard.grid import MAX_PENDING_CHANGES, Cell, Row, load_rows
from portal.dashboard.selection import ProjectSummary, select_projects
from portal.dashboard.trains import load_active_trains


class DashboardArtifact(serializers.Serializer[Any]):
    """A deployed artifact version."""

    name = serializers.CharField()
    kind = serializers.CharField()
    version = serializers.CharField()
    digest = serializers.CharField()
    verification = serializers.CharField()


class DashboardCondition(serializers.Serializer[Any]):
    """A problem, a warning, a gap in verification or a restriction."""

    kind = serializers.CharField()
    title = serializers.CharField()
    message = serializers.CharField()


class DashboardChange(serializers.Serializer[Any]):
    """A pending change request."""

    number = serializers.IntegerField()
    state = serializers.CharField()
    kind = serializers.CharField()
    release = serializers.CharField()
    train = serializers.IntegerField(allow_null=True, help_text="The ID of its release train.")


class DashboardPromotion(serializers.Serializer[Any]):
    """A newer release that you can request for the environment."""

    release_id = serializers.IntegerField()
    release = serializers.CharField()
    source_environment = serializers.CharField()


class DashboardEnvironment(serializers.Serializer[Any]):
    """One cell of the grid."""

    name = serializers.CharField()
    tier = serializers.CharField()
    release = serializers.CharField(allow_null=True, help_text="The last deployed release.")
    deployed_at = serializers.DateTimeField(allow_null=True)
    artifacts = DashboardArtifact(many=True)
    health = serializers.ChoiceField(HealthStatus.choices)
    drift = serializers.BooleanField(
        allow_null=True, help_text="Null if no drift is known and the live state is not observed."
    )
    frozen = serializers.BooleanField()
    conditions = DashboardCondition(many=True, help_text="The reasons for `health`, worst first.")
    restrictions = DashboardCondition(many=True)
    pending_changes = DashboardChange(
        many=True, help_text=f"At most {MAX_PENDING_CHANGES}: the running one, then the newest."
    )
    pending_count = serializers.IntegerField()
    promotion = DashboardPromotion(allow_null=True)


class DashboardProject(serializers.Serializer[Any]):
    """One row of the grid."""

    project = serializers.CharField(help_text="The project's slug.")
    name = serializers.CharField()
    team = serializers.CharField(allow_null=True, help_text="The team it is grouped under.")
    has_models = serializers.BooleanField()
    environments = DashboardEnvironment(many=True)


class DashboardTotals(serializers.Serializer[Any]):
    """Counts over all pages. They ignore the `problems` filter."""

    projects = serializers.IntegerField()
    projects_with_problems = serializers.IntegerField()
    unscanned_environments = serializers.IntegerField(
        help_text="Environments with drift, or an artifact without a usable, indexed vulnerability scan."
    )
    critical_vulnerabilities = serializers.IntegerField(
        help_text="Distinct critical vulnerabilities that are deployed and not waived."
    )
    pending_changes = serializers.IntegerField()
    models = serializers.IntegerField(help_text="Inventory models that are not retired.")
    models_without_owner = serializers.IntegerField()


class DashboardTrain(serializers.Serializer[Any]):
    """An unfinished release train with a member in a matching project."""

    id = serializers.IntegerField()
    name = serializers.CharField()
    state = serializers.CharField()
    stages = serializers.IntegerField()
    passed_stages = serializers.IntegerField()


class Dashboard(serializers.Serializer[Any]):
    """One page of the grid."""

    next = serializers.URLField(allow_null=True)
    previous = serializers.URLField(allow_null=True)
    results = DashboardProject(many=True)
    totals = DashboardTotals()
    trains = DashboardTrain(many=True)


class DashboardView(BaseApiView):
    """``GET /api/v1/dashboard/``."""

    filter_form_class = DashboardFilterForm

    @api_operation(
        "projects",
        "Get the dashboard",
        name="dashboard",
        response=Dashboard,
    )
    def get(self, request: Request) -> Response:
        """Returns the state of each environment of your active projects, newest project first."""
        form = DashboardFilterForm(request.query_params)
        if not form.is_valid():
            raise ValidationError(
                {name: list(map(str, errors)) for name, errors in form.errors.items()}
            )
        selection = select_projects(self.caller, form.get_filter())
        paginator = CursorPagination()
        projects = paginator.paginate_fetched(partial(_fetch_page, selection.projects), request)
        results = [_serialize_row(row) for row in load_rows(projects, self.caller)]
        trains = DashboardTrain(load_active_trains(selection.projects), many=True).data
        return Response(
            {**paginator.page(results), "totals": asdict(selection.totals), "trains": trains}
        )


def _fetch_page(
    projects: Sequence[ProjectSummary], direction: str, start: int | None, limit: int
) -> list[ProjectSummary]:
    is_forward = direction == "b"
    remaining = [
        project
        for project in projects
        if start is None or (project.pk < start if is_forward else project.pk > start)
    ]
    return sorted(remaining, key=lambda project: project.pk, reverse=is_forward)[:limit]


def _serialize_row(row: Row) -> dict[str, Any]:
    project = row.project
    return {
        "project": project.slug,
        "name": project.name,
        "team": project.team.slug if project.team else None,
        "has_models": project.has_models,
        "environments": list(map(_serialize_cell, row.cells)),
    }


def _serialize_cell(cell: Cell) -> dict[str, Any]:
    state, health, promotion = cell.state, cell.health, cell.promotion
    findings = [
        (row["kind"], row["artifact"]) for row in get_live_status(cell.environment).findings
    ]
    return {
        "name": cell.environment.name,
        "tier": cell.environment.tier,
        "release": state.release or None,
        "deployed_at": state.since and serializers.DateTimeField().to_representation(state.since),
        "artifacts": [
            {
                "name": run.artifact,
                "kind": run.kind,
                "version": run.version,
                "digest": run.digest,
                "verification": run.verification.value,
            }
            for run in apply_findings(state.applied, findings)
        ],
        "health": health.status.value,
        "drift": bool(health.drifted) if health.drifted or health.is_observed else None,
        "frozen": any(restriction.kind == "freeze" for restriction in cell.restrictions),
        "conditions": list(map(_serialize_condition, [*health.issues, *health.notes])),
        "restrictions": list(map(_serialize_condition, cell.restrictions)),
        "pending_changes": list(map(vars, cell.pending)),
        "pending_count": cell.pending_count,
        "promotion": promotion
        and {
            "release_id": promotion.release_id,
            "release": promotion.release,
            "source_environment": promotion.source,
        },
    }


def _serialize_condition(condition: Condition) -> dict[str, str]:
    return {"kind": condition.kind, "title": condition.style.label, "message": condition.message}


urlpatterns = [path("dashboard/", DashboardView.as_view())]
