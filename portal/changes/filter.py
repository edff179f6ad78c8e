"""Filter form for the list of change requests. Filters are in the URL, so they can be shared."""

from typing import Any, Final

from django import forms
from django.db.models import QuerySet

from catalog.models import Project, User
from releases.forms.change_criteria import UNFINISHED_STATES, ChangeCriteriaForm
from releases.models import ChangeKind, ChangeRequest
from releases.states import ChangeRequestState

MAX_PROJECT_CHOICES: Final = 500
"""Limit for the project dropdown. The project in the URL is always included."""


class ChangesFilter(ChangeCriteriaForm):
    """Adds the filters that the page offers as dropdowns."""

    project = forms.ChoiceField(required=False)
    environment = forms.CharField(required=False, max_length=63)
    state = forms.ChoiceField(
        required=False, choices=[("", "Any"), ("open", "Open"), *ChangeRequestState.choices]
    )
    kind = forms.ChoiceField(required=False, choices=[("", "Any"), *ChangeKind.choices])

    field_order = ("project", "tier", "environment", "state", "risk", "kind")

    def __init__(self, data: Any, *, reader: User) -> None:
        super().__init__(data, reader=reader)
        field = self.fields["project"]
        if isinstance(field, forms.ChoiceField):
            field.choices = [("", "Any"), *self._get_project_choices()]

    def filter_queryset(self, requests: QuerySet[ChangeRequest]) -> QuerySet[ChangeRequest]:
        """Apply the filters. Returns no rows if the form is invalid."""
        if not self.is_bound:
            return requests
        if not self.is_valid():
            return requests.none()
        data = self.cleaned_data
        columns = {
            "project__slug": data["project"],
            "kind": data["kind"],
            "environment__name__now_or_formerly": data["environment"],
            "state__in": UNFINISHED_STATES
            if data["state"] == "open"
            else [*filter(None, [data["state"]])],
        }
        return self.apply(
            requests.filter(**{name: value for name, value in columns.items() if value})
        )

    def _get_project_choices(self) -> list[tuple[str, str]]:
        visible = Project.objects.visible_to(self._viewer).order_by("name", "slug")
        choices = list(visible.values_list("slug", "name")[:MAX_PROJECT_CHOICES])
        selected = str(self.data.get("project", "")) if self.is_bound else ""
        if len(choices) == MAX_PROJECT_CHOICES and selected not in dict(choices):
            choices += visible.filter(slug=selected).values_list("slug", "name")
        return choices
