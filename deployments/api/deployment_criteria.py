"""The filters of the Insights page's deployment list, for the API."""

from django import forms
from django.db.models import QuerySet

from audit.days import PeriodBoundField, PeriodFilterForm
from catalog.models import Project, Team, Tier
from deployments.models import Deployment


class DeploymentCriteriaForm(PeriodFilterForm):
    """As in Insights, the period applies to the end of a deployment."""

    tier = forms.ChoiceField(required=False, choices=Tier.choices)
    team = forms.SlugField(required=False, help_text="A team that has a role in the project.")
    since = PeriodBoundField(label="From", subject="Finished")
    until = PeriodBoundField(label="To", subject="Finished", is_end=True)
    show = forms.ChoiceField(
        required=False,
        choices=[(name, name) for name in ("all", "successful", "failures", "restored")],
        help_text="The deployments behind a DORA metric, which leave out rollbacks and imports.",
    )
    kind = forms.ChoiceField(
        required=False,
        choices=[(name, name) for name in ("software", "models")],
        help_text="Whether the release contains a model. Makes `show` default to `all`.",
    )

    def select_deployments(self) -> QuerySet[Deployment]:
        """Return the deployments that match a valid form, except for ``show`` and ``kind``."""
        data = self.cleaned_data
        columns = {
            "environment__tier": data["tier"],
            "finished_at__gte": data["since"],
            "finished_at__lt": data["until"],
        }
        rows = Deployment.objects.filter(
            **{name: value for name, value in columns.items() if value}
        )
        if not data["team"]:
            return rows
        team = Team.objects.filter(slug=data["team"]).values_list("pk", flat=True).first()
        return rows.filter(environment__project__in=Project.objects.for_team(team or 0))
