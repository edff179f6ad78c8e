"""The change request filters that the Changes page and the API share."""

from collections.abc import Sequence
from typing import Any, Final

from django import forms
from django.db.models import Q, QuerySet

from audit.days import PeriodBoundField, PeriodFilterForm
from catalog.accounts.lookup import find_users_by_name
from catalog.models import Tier, User
from catalog.models.project import RiskTier
from releases.models import Approval, ChangeRequest, Contributor
from releases.states import FINAL_STATES, ChangeRequestState

MAX_MATCHING_USERS: Final = 20
"""Limit for users who match one name."""
CURRENT_USER: Final = "me"
"""Stands for the current user, so one link shows each user their own changes."""

UNFINISHED_STATES: Final = [state for state in ChangeRequestState if state not in FINAL_STATES]


class ChangeCriteriaForm(PeriodFilterForm):
    tier = forms.ChoiceField(required=False, choices=[("", "Any"), *Tier.choices])
    risk = forms.ChoiceField(
        label="Risk tier",
        required=False,
        choices=[("", "Any"), *RiskTier.choices],
        help_text="The project's risk tier.",
    )
    person = forms.CharField(
        label="User",
        help_text="The username or full name of someone involved, or `me`.",
        required=False,
        max_length=150,
        widget=forms.TextInput(attrs={"placeholder": "Name or “me”", "autocomplete": "off"}),
    )
    part = forms.ChoiceField(
        required=False,
        label="Involvement",
        help_text="Limits `person` to the requester, a contributor or a reviewer.",
        choices=[
            ("", "Any"),
            ("asked", "Requester"),
            ("made", "Contributor"),
            ("decided", "Reviewer"),
        ],
    )
    since = PeriodBoundField(subject="Requested", label="Requested from")
    until = PeriodBoundField(subject="Requested", is_end=True, label="Requested until")

    def __init__(self, data: Any, *, reader: User) -> None:
        super().__init__(data, auto_id="filter_%s")
        self._viewer = reader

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

    def clean(self) -> None:
        """Reject incomplete or contradictory filters."""
        super().clean()
        data = self.cleaned_data
        if data.get("part") and "person" in data and data["person"] is None:
            self.add_error("person", "Enter a name or “me” to filter by involvement.")

    def apply(self, requests: QuerySet[ChangeRequest]) -> QuerySet[ChangeRequest]:
        """Return the requests that match a valid form."""
        data = self.cleaned_data
        columns = {
            "project__risk_tier": data["risk"],
            "environment__tier": data["tier"],
            "requested_at__gte": data["since"],
            "requested_at__lt": data["until"],
        }
        requests = requests.filter(**{name: value for name, value in columns.items() if value})
        if data["person"] is None:
            return requests
        return requests.filter(_build_involvement_filter(data["person"], data["part"]))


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
