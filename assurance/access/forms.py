"""Access review forms."""

from datetime import date, datetime
from typing import Any

from django import forms

from audit.days import DayField, end_of_day
from catalog.models import Project, User
from catalog.permissions import Permission
from releases.forms.user_choices import UserChoiceField, get_users_with_permission, set_user_choices


class OpenReviewForm(forms.Form):
    owner = UserChoiceField(
        label="Owner",
        help_text="The user who signs the review. They must be able to manage this project's members.",
    )
    due_at = DayField(
        label="Due date",
        required=False,
        help_text="Defaults to two weeks from today.",
    )

    def __init__(self, project: Project, data: Any = None) -> None:
        super().__init__(data)
        superusers = User.objects.filter(is_superuser=True, is_active=True)
        managers = get_users_with_permission(Permission.MANAGE_MEMBERS, project) | superusers
        set_user_choices(self.fields["owner"], managers.order_by("username"))

    def clean_due_at(self) -> datetime | None:
        """Return the end of the selected day."""
        day: date | None = self.cleaned_data["due_at"]
        return end_of_day(day) if day else None


class SignReviewForm(forms.Form):
    digest = forms.CharField(max_length=71, widget=forms.HiddenInput)
    comment = forms.CharField(
        label="Comment",
        required=False,
        max_length=4000,
        widget=forms.Textarea(attrs={"rows": 3}),
    )
