"""The DORA metrics page."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any, Final

from django.utils import timezone

from assurance.dora_metrics.calculation import DoraMetrics, compute_dora_metrics
from catalog.models import Project, Team, Tier
from catalog.templatetags.ui import duration
from catalog.views.page import Page

PERIOD_CHOICES: Final = {"7": "7 days", "30": "30 days", "90": "90 days", "365": "1 year"}
_KIND_LABELS: Final = {
    "all": "All releases",
    "software": "Software",
    "models": "Releases with models",
}
_WAIT_LABELS: Final = {
    "people": "Waiting for approval",
    "machines": "Checks and deployment",
    "blocked": "Blocked",
    "calendar": "Waiting for schedule",
}


class DoraMetricsPage(Page):
    """``/delivery/``."""

    template_name = "assurance/dora/metrics.html"

    def get_context(self) -> dict[str, Any]:
        """Return metrics for one project, a team's projects, or all visible projects."""
        params = self.request.GET
        days = params.get("days", "") if params.get("days", "") in PERIOD_CHOICES else "30"
        tier = params.get("tier", "") if params.get("tier", "") in Tier.values else ""
        projects = Project.objects.visible_to(self.caller).order_by("slug")
        visible = list(projects)
        teams = list(
            Team.objects.filter(
                memberships__project__in=projects, memberships__ended_at=None
            ).distinct()
        )
        team = next((team for team in teams if team.slug == params.get("team")), None)
        slug = next(
            (project.slug for project in visible if project.slug == params.get("project")), ""
        )
        selected = [
            project
            for project in (projects.for_team(team.pk) if team else visible)
            if slug in {"", project.slug}
        ]
        end = timezone.now()
        metrics, by_project = compute_dora_metrics(
            [project.pk for project in selected],
            end - timedelta(days=int(days)),
            end,
            tier=tier or None,
        )
        return {
            "rows": [
                (title, _format_row(metrics[name], int(days)))
                for name, title in _KIND_LABELS.items()
            ],
            "of_projects": [
                (project.name, _format_row(by_project[project.pk], int(days)))
                for project in selected
                if project.pk in by_project
            ],
            "waited": list(_build_wait_breakdown(metrics["all"])),
            "projects": visible,
            "project": slug,
            "teams": teams,
            "team": team,
            "times": PERIOD_CHOICES.items(),
            "days": days,
            "tiers": Tier.choices,
            "tier": tier,
        }


def _format_row(metrics: DoraMetrics, days: int) -> dict[str, str]:
    weekly = metrics.deployments * 7 / days
    return {
        "deployments": f"{metrics.deployments} ({weekly:.1f} per week)"
        if metrics.deployments
        else "none",
        "lead": _format_duration(metrics.lead_seconds),
        "failures": "none"
        if metrics.failure_rate is None
        else f"{100 * metrics.failure_rate:.0f} %",
        "restore": _format_duration(metrics.restore_seconds),
    }


def _format_duration(seconds: float | None) -> str:
    return "none" if seconds is None else str(duration(round(seconds)))


def _build_wait_breakdown(metrics: DoraMetrics) -> Iterator[dict[str, Any]]:
    total = sum(metrics.waited.values())
    for name, seconds in metrics.waited.items():
        share = seconds / total if total else 0
        yield {
            "title": _WAIT_LABELS[name],
            "percent": round(share * 100),
            "time": _format_duration(seconds),
        }
