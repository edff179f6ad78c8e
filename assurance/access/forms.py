"""Access review forms."""

from datetime import date, datetime
from typing import Any

from django import forms

from audit.days import DayField, end_of
from catalog.models import Project, User
from catalog.permissions import Permission
from releases.forms.holders import AccountField, holders_of, offer


class OpenReviewForm(forms.Form):
    owner = AccountField(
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
        managers = holders_of(Permission.MANAGE_MEMBERS, project) | superusers
        offer(self.fields["owner"], managers.order_by("username"))

    def clean_due_at(self) -> datetime | None:
        """Return the end of the selected day."""
        day: date | None = self.cleaned_data["due_at"]
        return end_of(day) if day else None


class SignReviewForm(forms.Form):
    digest = forms.CharField(max_length=71, widget=forms.HiddenInput)
    comment = forms.CharField(
        label="Comment",
        required=False,
        max_length=4000,
        widget=forms.Textarea(attrs={"rows": 3}),
    )
