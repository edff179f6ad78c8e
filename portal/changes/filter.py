"""What people ask of the list of changes. The address holds the whole question, so it can be passed on."""

from collections.abc import Sequence
from typing import Any, Final

from django import forms
from django.db.models import Q, QuerySet

from audit.days import DayField, begin_of, end_of
from catalog.called import called
from catalog.models import Project, Tier, User
from releases.models import Approval, ChangeRequest, Contributor
from releases.states import FINAL, ChangeRequestState

MOST_PROJECTS: Final = 500
"""In the list to choose from; one that a link names is always in it."""
MOST_PEOPLE: Final = 20
"""Who may share a name."""
ME: Final = "me"
"""In place of a name, so that a link shows everybody their own."""

_OPEN: Final = [state for state in ChangeRequestState if state not in FINAL]


class ChangesFilter(forms.Form):
    """Which changes to list."""

    project = forms.ChoiceField(required=False)
    tier = forms.ChoiceField(required=False, choices=[("", "Any"), *Tier.choices])
    environment = forms.CharField(required=False, max_length=63)
    state = forms.ChoiceField(
        required=False, choices=[("", "Any"), ("open", "Open"), *ChangeRequestState.choices]
    )
    person = forms.CharField(
        required=False,
        max_length=150,
        widget=forms.TextInput(attrs={"placeholder": "name, or me", "autocomplete": "off"}),
    )
    part = forms.ChoiceField(
        required=False,
        label="What they did",
        choices=[
            ("", "Anything"),
            ("asked", "Asked for it"),
            ("made", "Made something in it"),
            ("decided", "Approved or rejected it"),
        ],
    )
    since = DayField(required=False, label="Asked for since")
    until = DayField(required=False, label="until")

    def __init__(self, data: Any, *, reader: User) -> None:
        super().__init__(data, auto_id="filter_%s")
        self._reader = reader
        field = self.fields["project"]
        if isinstance(field, forms.ChoiceField):
            field.choices = [("", "Any"), *self._projects()]

    def clean_person(self) -> Sequence[int] | None:
        """Return whom the name means; None when nobody was named."""
        typed: str = " ".join(self.cleaned_data["person"].replace("\x00", "").split())
        if not typed:
            return None
        if typed.lower() == ME:
            return [self._reader.pk]
        people = list(called(typed).values_list("pk", flat=True)[:MOST_PEOPLE])
        if not people:
            raise forms.ValidationError(
                "Nobody has this name. Type it in full, or the sign-in name."
            )
        return people

    def clean(self) -> dict[str, Any]:
        """Refuse what no change can be."""
        asked: dict[str, Any] = super().clean() or self.cleaned_data
        if asked.get("part") and "person" in asked and asked["person"] is None:
            self.add_error("person", "Say whom you mean, or “me”.")
        if asked.get("since") and asked.get("until") and asked["since"] > asked["until"]:
            self.add_error("until", "The period ends before it begins.")
        return asked

    def among(self, requests: "QuerySet[ChangeRequest]") -> "QuerySet[ChangeRequest]":
        """Return those that are asked for; none while the question makes no sense."""
        if not self.is_bound:
            return requests
        if not self.is_valid():
            return requests.none()
        asked = self.cleaned_data
        columns = {
            "project__slug": asked["project"],
            "environment__tier": asked["tier"],
            "environment__name__now_or_formerly": asked["environment"],
            "state__in": _OPEN if asked["state"] == "open" else [*filter(None, [asked["state"]])],
            "requested_at__gte": begin_of(asked["since"]) if asked["since"] else None,
            "requested_at__lt": end_of(asked["until"]) if asked["until"] else None,
        }
        requests = requests.filter(**{name: value for name, value in columns.items() if value})
        people = asked["person"]
        return requests if people is None else requests.filter(_part(people, asked["part"]))

    def _projects(self) -> list[tuple[str, str]]:
        visible = Project.objects.visible_to(self._reader).order_by("name", "slug")
        listed = list(visible.values_list("slug", "name")[:MOST_PROJECTS])
        named = str(self.data.get("project", "")) if self.is_bound else ""
        if len(listed) == MOST_PROJECTS and named not in dict(listed):
            listed += visible.filter(slug=named).values_list("slug", "name")
        return listed


def _part(people: Sequence[int], part: str) -> Q:
    """Return the changes in which these people had such a part.

    Whoever asked for one is a contributor, so that their changes are found by that table's index.
    """
    made = Q(pk__in=Contributor.objects.filter(person__in=people).values("change_request"))
    decided = Q(pk__in=Approval.objects.filter(person__in=people).values("change_request"))
    asked = made & Q(requested_by__in=people)
    return {"asked": asked, "made": made, "decided": decided}.get(part, made | decided)
