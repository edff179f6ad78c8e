"""The page of the measures: for whoever asks where it waits."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any, Final

from django.utils import timezone

from assurance.delivery.measures import Measures, measured
from catalog.models import Project, Team, Tier
from catalog.templatetags.ui import duration
from catalog.views.page import Page

TIMES: Final = {"7": "7 days", "30": "30 days", "90": "90 days", "365": "a year"}
_TITLES: Final = {"all": "Everything", "software": "Software", "models": "With models"}
_WAITED: Final = {
    "people": "for signatures",
    "machines": "for machines",
    "blocked": "blocked",
    "calendar": "for their time",
}


class DeliveryPage(Page):
    """``/delivery/``."""

    template_name = "audit/delivery.html"

    def context(self) -> dict[str, Any]:
        """Show one project, those of a team, or all that the reader sees."""
        asked = self.request.GET
        days = asked.get("days", "") if asked.get("days", "") in TIMES else "30"
        tier = asked.get("tier", "") if asked.get("tier", "") in Tier.values else ""
        seen = Project.objects.visible_to(self.caller).order_by("slug")
        visible = list(seen)
        teams = list(
            Team.objects.filter(
                memberships__project__in=seen, memberships__ended_at=None
            ).distinct()
        )
        team = next((each for each in teams if each.slug == asked.get("team")), None)
        slug = next((each.slug for each in visible if each.slug == asked.get("project")), "")
        chosen = [
            each for each in (seen.of_team(team.pk) if team else visible) if slug in {"", each.slug}
        ]
        ends = timezone.now()
        found, by_project = measured(
            [each.pk for each in chosen],
            ends - timedelta(days=int(days)),
            ends,
            tier=tier or None,
        )
        return {
            "rows": [(title, _row(found[name], int(days))) for name, title in _TITLES.items()],
            "of_projects": [
                (each.name, _row(by_project[each.pk], int(days)))
                for each in chosen
                if each.pk in by_project
            ],
            "waited": list(_parts(found["all"])),
            "projects": visible,
            "project": slug,
            "teams": teams,
            "team": team,
            "times": TIMES.items(),
            "days": days,
            "tiers": Tier.choices,
            "tier": tier,
        }


def _row(found: Measures, days: int) -> dict[str, str]:
    weekly = found.deployments * 7 / days
    return {
        "deployments": f"{found.deployments} ({weekly:.1f} a week)"
        if found.deployments
        else "none",
        "lead": _time(found.lead_seconds),
        "failures": "none" if found.failure_rate is None else f"{100 * found.failure_rate:.0f} %",
        "restore": _time(found.restore_seconds),
    }


def _time(seconds: float | None) -> str:
    return "none" if seconds is None else str(duration(round(seconds)))


def _parts(found: Measures) -> Iterator[dict[str, Any]]:
    whole = sum(found.waited.values())
    for name, seconds in found.waited.items():
        part = seconds / whole if whole else 0
        yield {"title": _WAITED[name], "percent": round(part * 100), "time": _time(seconds)}
