"""The DORA metrics page."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any, Final

from django.utils import timezone

from assurance.delivery.measures import Measures, measured
from catalog.models import Project, Team, Tier
from catalog.templatetags.ui import duration
from catalog.views.page import Page

TIMES: Final = {"7": "7 days", "30": "30 days", "90": "90 days", "365": "1 year"}
_TITLES: Final = {"all": "All releases", "software": "Software", "models": "Releases with models"}
_WAITED: Final = {
    "people": "Waiting for approval",
    "machines": "Checks and deployment",
    "blocked": "Blocked",
    "calendar": "Waiting for schedule",
}


class DeliveryPage(Page):
    """``/delivery/``."""

    template_name = "audit/delivery.html"

    def context(self) -> dict[str, Any]:
        """Return metrics for one project, a team's projects, or all visible projects."""
        params = self.request.GET
        days = params.get("days", "") if params.get("days", "") in TIMES else "30"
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
            for project in (projects.of_team(team.pk) if team else visible)
            if slug in {"", project.slug}
        ]
        end = timezone.now()
        metrics, by_project = measured(
            [project.pk for project in selected],
            end - timedelta(days=int(days)),
            end,
            tier=tier or None,
        )
        return {
            "rows": [(title, _row(metrics[name], int(days))) for name, title in _TITLES.items()],
            "of_projects": [
                (project.name, _row(by_project[project.pk], int(days)))
                for project in selected
                if project.pk in by_project
            ],
            "waited": list(_parts(metrics["all"])),
            "projects": visible,
            "project": slug,
            "teams": teams,
            "team": team,
            "times": TIMES.items(),
            "days": days,
            "tiers": Tier.choices,
            "tier": tier,
        }


def _row(metrics: Measures, days: int) -> dict[str, str]:
    weekly = metrics.deployments * 7 / days
    return {
        "deployments": f"{metrics.deployments} ({weekly:.1f} per week)"
        if metrics.deployments
        else "none",
        "lead": _time(metrics.lead_seconds),
        "failures": "none"
        if metrics.failure_rate is None
        else f"{100 * metrics.failure_rate:.0f} %",
        "restore": _time(metrics.restore_seconds),
    }


def _time(seconds: float | None) -> str:
    return "none" if seconds is None else str(duration(round(seconds)))


def _parts(metrics: Measures) -> Iterator[dict[str, Any]]:
    total = sum(metrics.waited.values())
    for name, seconds in metrics.waited.items():
        share = seconds / total if total else 0
        yield {"title": _WAITED[name], "percent": round(share * 100), "time": _time(seconds)}
