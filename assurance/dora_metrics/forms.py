"""The filters of the Insights pages."""

from datetime import date, datetime, time, timedelta
from typing import Any, Final

from django import forms
from django.core.validators import MaxValueValidator, MinValueValidator
from django.http import QueryDict
from django.utils import timezone
from django.utils.http import urlencode

from assurance.dora_metrics.scope import ReportScope
from audit.days import DayField
from catalog.models import Membership, Project, Team, Tier, User

PERIOD_CHOICES: Final = {
    "7": "7 days",
    "30": "30 days",
    "90": "90 days",
    "365": "1 year",
}
DEFAULTS: Final = {"days": "30", "tier": Tier.PRODUCTION.value}
"""Used if a parameter is absent. An empty ``tier`` selects all tiers."""
MIN_DATE: Final = date(2000, 1, 1)
MAX_DATE: Final = date(2999, 12, 31)


def _choice_field(label: str, choices: Any = ()) -> forms.ChoiceField:
    message = f"Unknown {label.lower()}. Choose one of the options."
    return forms.ChoiceField(
        label=label, choices=choices, required=False, error_messages={"invalid_choice": message}
    )


def _date_field(label: str) -> DayField:
    return DayField(
        label=label,
        required=False,
        validators=[MinValueValidator(MIN_DATE), MaxValueValidator(MAX_DATE)],
    )


class ReportFilterForm(forms.Form):
    """Selects the projects, tier and period. An invalid filter shows its error and is ignored."""

    project = _choice_field("Project")
    team = _choice_field("Team")
    tier = _choice_field("Tier", [("", "All tiers"), *Tier.choices])
    days = _choice_field("Period", PERIOD_CHOICES)

    def __init__(self, query: QueryDict, user: User) -> None:
        super().__init__({**DEFAULTS, **query.dict()})
        visible = Project.objects.visible_to(user)
        self.projects: list[Any] = list(
            visible.order_by("slug").values_list("pk", "slug", "name", named=True)
        )
        roles = Membership.objects.filter(project__in=visible, ended_at=None)
        teams = Team.objects.filter(pk__in=roles.values("team")).order_by("name")
        self.teams: list[Any] = list(teams.values_list("pk", "slug", "name", named=True))
        self.fields["project"] = _choice_field(
            "Project", [("", "All projects"), *((row.slug, row.name) for row in self.projects)]
        )
        self.fields["team"] = _choice_field(
            "Team", [("", "All teams"), *((row.slug, row.name) for row in self.teams)]
        )
        # "from" is a Python keyword, so it cannot be a class attribute.
        self.fields.update({"from": _date_field("From"), "to": _date_field("To")})
        self.full_clean()

    def clean(self) -> None:
        first = self.cleaned_data.get("from")
        if first and first > (self.cleaned_data.get("to") or timezone.localdate()):
            self.add_error("from", "The start of the period must not be after its end.")

    @property
    def shown_fields(self) -> list[forms.BoundField]:
        team = ["team"] if self.teams or "team" in self.errors else []
        period = ["from", "to"] if self.has_dates else ["days"]
        return [self[name] for name in ("project", *team, "tier", *period)]

    @property
    def kept_parameters(self) -> list[tuple[str, str]]:
        """The parameters of the page that filtering leaves as they are."""
        return [(name, self.data[name]) for name in ("show", "kind", "sort") if self.data.get(name)]

    @property
    def has_dates(self) -> bool:
        """Whether dates were entered, which take precedence over ``days``."""
        return bool(self.data.get("from") or self.data.get("to"))

    def get_scope(self) -> ReportScope:
        """Return the selection, as whole days in the user's time zone."""
        fields = self.cleaned_data
        ids = [row.pk for row in self.projects if fields.get("project", "") in {"", row.slug}]
        if team := next((row for row in self.teams if row.slug == fields.get("team")), None):
            ids = list(
                Project.objects.filter(pk__in=ids).for_team(team.pk).values_list("pk", flat=True)
            )
        end = (fields.get("to") or timezone.localdate()) + timedelta(days=1)
        days = int(fields.get("days") or DEFAULTS["days"])
        start = fields.get("from") or end - timedelta(days=days)
        tier = fields.get("tier", DEFAULTS["tier"]) or None
        tomorrow = timezone.localdate() + timedelta(days=1)
        return ReportScope(
            ids, _get_midnight(start), _get_midnight(end), tier, _get_midnight(tomorrow)
        )

    def get_query(self, period: ReportScope | None = None, **overrides: Any) -> str:
        """Return a query string with the valid filters, optionally for another period."""
        values = {**self.cleaned_data, **overrides}
        if period is not None:
            values |= {"days": None, "from": period.start.date(), "to": get_last_day(period)}
        return urlencode({name: value for name, value in values.items() if value or name == "tier"})


def get_last_day(period: ReportScope) -> date:
    """Return the last day of a period that consists of whole days."""
    return period.end.date() - timedelta(days=1)


def _get_midnight(day: date) -> datetime:
    return datetime.combine(day, time.min, timezone.get_current_timezone())
