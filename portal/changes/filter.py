"""Filter form for the list of change requests. Filters are in the URL, so they can be shared."""

from collections.abc import Sequence
from typing import Any, Final

from django import forms
from django.db.models import Q, QuerySet

from audit.days import DayField, end_of_day, start_of_day
from catalog.accounts.lookup import find_users_by_name
from catalog.models import Project, Tier, User
from catalog.models.project import RiskTier
from releases.models import Approval, ChangeKind, ChangeRequest, Contributor
from releases.states import FINAL_STATES, ChangeRequestState

MAX_PROJECT_CHOICES: Final = 500
"""Limit for the project dropdown. The project in the URL is always included."""
MAX_MATCHING_USERS: Final = 20
"""Limit for users who match one name."""
CURRENT_USER: Final = "me"
"""Stands for the current user, so one link shows each user their own changes."""

_OPEN_STATES: Final = [state for state in ChangeRequestState if state not in FINAL_STATES]


class ChangesFilter(forms.Form):
    project = forms.ChoiceField(required=False)
    tier = forms.ChoiceField(required=False, choices=[("", "Any"), *Tier.choices])
    environment = forms.CharField(required=False, max_length=63)
    state = forms.ChoiceField(
        required=False, choices=[("", "Any"), ("open", "Open"), *ChangeRequestState.choices]
    )
    risk = forms.ChoiceField(required=False, choices=[("", "Any"), *RiskTier.choices])
    kind = forms.ChoiceField(required=False, choices=[("", "Any"), *ChangeKind.choices])
    person = forms.CharField(
        label="User",
        required=False,
        max_length=150,
        widget=forms.TextInput(attrs={"placeholder": "Name or “me”", "autocomplete": "off"}),
    )
    part = forms.ChoiceField(
        required=False,
        label="Involvement",
        choices=[
            ("", "Any"),
            ("asked", "Requester"),
            ("made", "Contributor"),
            ("decided", "Reviewer"),
        ],
    )
    since = DayField(required=False, label="Requested from")
    until = DayField(required=False, label="Requested until")

    def __init__(self, data: Any, *, reader: User) -> None:
        super().__init__(data, auto_id="filter_%s")
        self._viewer = reader
        field = self.fields["project"]
        if isinstance(field, forms.ChoiceField):
            field.choices = [("", "Any"), *self._get_project_choices()]

    def clean_person(self) -> Sequence[int] | None:
        """Return the IDs of the users who match the name, or None if the field is empty."""
        name: str = " ".join(self.cleaned_data["person"].replace("\x00", "").split())
        if not name:
            return None
        if name.lower() == CURRENT_USER:
            return [self._viewer.pk]
        user_ids = list(find_users_by_name(name).values_list("pk", flat=True)[:MAX_MATCHING_USERS])
        if not user_ids:
            raise forms.ValidationError("No user has this name. Enter a full name or username.")
        return user_ids

    def clean(self) -> dict[str, Any]:
        """Reject incomplete or contradictory filters."""
        data: dict[str, Any] = super().clean() or self.cleaned_data
        if data.get("part") and "person" in data and data["person"] is None:
            self.add_error("person", "Enter a name or “me” to filter by involvement.")
        if data.get("since") and data.get("until") and data["since"] > data["until"]:
            self.add_error("until", "The end date must not be before the start date.")
        return data

    def filter_queryset(self, requests: "QuerySet[ChangeRequest]") -> "QuerySet[ChangeRequest]":
        """Apply the filters. Returns no rows if the form is invalid."""
        if not self.is_bound:
            return requests
        if not self.is_valid():
            return requests.none()
        data = self.cleaned_data
        columns = {
            "project__slug": data["project"],
            "project__risk_tier": data["risk"],
            "kind": data["kind"],
            "environment__tier": data["tier"],
            "environment__name__now_or_formerly": data["environment"],
            "state__in": _OPEN_STATES
            if data["state"] == "open"
            else [*filter(None, [data["state"]])],
            "requested_at__gte": start_of_day(data["since"]) if data["since"] else None,
            "requested_at__lt": end_of_day(data["until"]) if data["until"] else None,
        }
        requests = requests.filter(**{name: value for name, value in columns.items() if value})
        user_ids = data["person"]
        return (
            requests
            if user_ids is None
            else requests.filter(_build_involvement_filter(user_ids, data["part"]))
        )

    def _get_project_choices(self) -> list[tuple[str, str]]:
        visible = Project.objects.visible_to(self._viewer).order_by("name", "slug")
        choices = list(visible.values_list("slug", "name")[:MAX_PROJECT_CHOICES])
        selected = str(self.data.get("project", "")) if self.is_bound else ""
        if len(choices) == MAX_PROJECT_CHOICES and selected not in dict(choices):
            choices += visible.filter(slug=selected).values_list("slug", "name")
        return choices


def _build_involvement_filter(user_ids: Sequence[int], involvement: str) -> Q:
    """Return the condition for requests in which the users were involved in the given way.

    Every requester is also a contributor, so that table's index serves both filters.
    """
    contributed = Q(pk__in=Contributor.objects.filter(person__in=user_ids).values("change_request"))
    reviewed = Q(pk__in=Approval.objects.filter(person__in=user_ids).values("change_request"))
    requested = contributed & Q(requested_by__in=user_ids)
    return {"asked": requested, "made": contributed, "decided": reviewed}.get(
        involvement, contributed | reviewed
    )
