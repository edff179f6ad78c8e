"""Forms for memberships, service accounts and tokens."""

from datetime import date, datetime, timedelta
from typing import Any

from django import forms
from django.db.models import Q
from django.utils import timezone

from audit.days import DayField, end_of_day
from catalog.forms.users import TeamChoiceField, UsernameField
from catalog.models import (
    Environment,
    Project,
    Role,
    TokenScope,
    User,
    UserKind,
)
from catalog.models.service_account import CI_JOB_SCOPES

TOKEN_LIFETIME_CHOICES = [
    (7, "7 days"),
    (30, "30 days"),
    (90, "90 days"),
    (180, "180 days"),
    (365, "365 days"),
]


class AssignRoleForm(forms.Form):
    """Assigns a role to a user or team, optionally limited to environments or until a date."""

    user = UsernameField(label="User or service account", required=False)
    team = TeamChoiceField(required=False, empty_label="No team")
    role = forms.ModelChoiceField(Role.objects.all(), label="Role", empty_label="Select a role")
    environments = forms.ModelMultipleChoiceField(
        Environment.objects.none(),
        label="Environments",
        required=False,
        widget=forms.CheckboxSelectMultiple,
        help_text="Leave empty for all environments, including future ones.",
    )
    expires_at = DayField(
        label="Expiry date",
        required=False,
        help_text="The role expires at the end of this day.",
    )

    def __init__(self, project: Project, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        environments = self.fields["environments"]
        if isinstance(environments, forms.ModelMultipleChoiceField):
            environments.queryset = project.environments.in_use().order_by("position")
        self.accounts = User.objects.filter(
            Q(kind=UserKind.PERSON) | Q(service_account__project=project)
        )
        user = self.fields["user"]
        if isinstance(user, UsernameField):
            user.suggest(self.accounts)
        for name in ("user", "team"):  # one of the two is required, so neither is labeled optional
            self.fields[name].is_needed = True  # type: ignore[attr-defined]  # for components/field.html

    def clean_user(self) -> User | None:
        """Return the selected account, if any."""
        username = self.cleaned_data["user"]
        if not username:
            return None
        account = self.accounts.filter(username=username).first()
        if account is None:
            raise forms.ValidationError(
                "No user or service account of this project has this username."
            )
        return account

    def clean_expires_at(self) -> datetime | None:
        """Return the end of the selected day."""
        day: date | None = self.cleaned_data["expires_at"]
        return end_of_day(day) if day else None


class NewServiceAccountForm(forms.Form):
    """A new service account."""

    username = forms.CharField(
        label="Username",
        max_length=63,
        help_text="Unique. Use lowercase letters, digits and hyphens. Cannot be changed later.",
    )
    description = forms.CharField(
        label="Description",
        max_length=300,
        required=False,
        widget=forms.Textarea(attrs={"rows": 2}),
    )


class NewTokenForm(forms.Form):
    """A new token."""

    name = forms.CharField(label="Token name", max_length=100)
    scopes = forms.MultipleChoiceField(
        label="Scopes",
        choices=TokenScope.choices,
        widget=forms.CheckboxSelectMultiple,
        help_text="Scopes only restrict what the account's roles allow.",
    )
    days = forms.TypedChoiceField(
        label="Expires in", choices=TOKEN_LIFETIME_CHOICES, coerce=int, initial=90
    )

    def __init__(self, account: User, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        scopes = self.fields["scopes"]
        if isinstance(scopes, forms.MultipleChoiceField) and not account.is_person:
            scopes.initial = list(CI_JOB_SCOPES)
            scopes.help_text = "The selected scopes are those that a pipeline needs."
            scopes.choices = [
                choice for choice in TokenScope.choices if choice[0] != TokenScope.APPROVE
            ]

    def clean(self) -> dict[str, Any]:
        """Convert the lifetime to ``expires_at``."""
        fields = super().clean() or self.cleaned_data
        if days := fields.pop("days", None):
            fields["expires_at"] = timezone.now() + timedelta(days=days)
        return fields
