"""Forms for users, roles and teams."""

from typing import Any

from django import forms

from catalog.accounts.lookup import find_users_by_name
from catalog.forms.suggestions import MAX_SUGGESTIONS, DatalistInput
from catalog.models import IdentityKind, Team, User, UserKind
from catalog.permissions import (
    ENVIRONMENT_PERMISSIONS,
    GLOBAL_PERMISSION_LABELS,
    PERMISSION_LABELS,
    Permission,
)


class UserFilterForm(forms.Form):
    """Filters for the user list."""

    q = forms.CharField(label="Name", max_length=150, required=False)
    state = forms.ChoiceField(
        label="Status",
        choices=[("", "All"), ("active", "Active"), ("inactive", "Deactivated")],
        required=False,
    )


class UserProfileForm(forms.Form):
    """A user's profile."""

    full_name = forms.CharField(label="Full name", max_length=150, required=False)
    email = forms.EmailField(
        label="Email address",
        max_length=254,
        required=False,
        help_text="Commits with this address are attributed to the user, even after it changes.",
    )
    job_title = forms.CharField(label="Job title", max_length=100, required=False)


class NewUserForm(UserProfileForm):
    """A new user."""

    username = forms.CharField(
        label="Username",
        max_length=150,
        help_text="Used to sign in and to name the user in policies. Cannot be changed later.",
        widget=forms.TextInput(attrs={"autocomplete": "off"}),
    )
    password = forms.CharField(
        label="Initial password",
        max_length=128,
        required=False,
        strip=False,
        help_text="At least 12 characters. Leave empty to generate a password, which is shown once.",
        widget=forms.PasswordInput(attrs={"autocomplete": "new-password"}),
    )
    field_order = ["username", "full_name", "email", "job_title", "password"]


class PasswordForm(forms.Form):
    """Resets another user's password."""

    password = forms.CharField(
        label="New password",
        max_length=128,
        required=False,
        strip=False,
        help_text="At least 12 characters. Leave empty to generate a password, which is shown once.",
        widget=forms.PasswordInput(attrs={"autocomplete": "new-password"}),
    )


class IdentityForm(forms.Form):
    """An identity to link to an account."""

    kind = forms.ChoiceField(label="Identity type", choices=IdentityKind.choices)
    value = forms.CharField(label="Email address or username", max_length=254)


class GlobalPermissionsForm(forms.Form):
    """A user's global permissions."""

    permissions = forms.MultipleChoiceField(
        label="Global permissions",
        required=False,
        widget=forms.CheckboxSelectMultiple,
        choices=[
            (name.value.partition(".")[2], title)
            for name, title in GLOBAL_PERMISSION_LABELS.items()
        ],
    )


def _build_permission_choice(permission: Permission) -> tuple[str, str]:
    scope = "environment" if permission in ENVIRONMENT_PERMISSIONS else "project"
    return permission.codename, f"{PERMISSION_LABELS[permission].capitalize()} ({scope})"


class RoleForm(forms.Form):
    """A role's name, description and permissions."""

    title = forms.CharField(label="Display name", max_length=100)
    description = forms.CharField(
        label="Description",
        max_length=300,
        required=False,
        widget=forms.Textarea(attrs={"rows": 2}),
    )
    permissions = forms.MultipleChoiceField(
        label="Permissions",
        choices=[_build_permission_choice(permission) for permission in Permission],
        widget=forms.CheckboxSelectMultiple,
        help_text='Every role must include "View the project".',
    )


class NewRoleForm(RoleForm):
    """A new role."""

    slug = forms.CharField(
        label="Slug",
        max_length=63,
        help_text=(
            "Lowercase letters, digits and hyphens. Policies refer to the role by its slug. "
            "Cannot be changed later."
        ),
    )
    field_order = ["slug", "title", "description", "permissions"]


class NewTeamForm(forms.Form):
    """A new team."""

    slug = forms.CharField(
        label="Slug",
        max_length=63,
        help_text="Lowercase letters, digits and hyphens. Cannot be changed later.",
    )
    name = forms.CharField(label="Display name", max_length=100)


class RenameTeamForm(forms.Form):
    """A team's new display name."""

    name = forms.CharField(label="Display name", max_length=100)


class UsernameField(forms.CharField):
    """Accepts a username or full name, with suggestions, and returns the username."""

    def __init__(self, **options: Any) -> None:
        super().__init__(max_length=150, widget=DatalistInput, **options)

    def clean(self, value: Any) -> Any:
        """Return the username if exactly one active user matches, and otherwise the entered text."""
        text = super().clean(value)
        if not text or User.objects.filter(username=text).exists():
            return text
        matches = find_users_by_name(text).filter(is_active=True)[:2]
        return matches[0].username if len(matches) == 1 else text

    def suggest(self, accounts: Any) -> None:
        """Suggest these accounts. The queryset is evaluated when the field is rendered."""
        users = accounts.filter(is_active=True).order_by("username")[:MAX_SUGGESTIONS]
        if not isinstance(self.widget, DatalistInput):
            raise TypeError("This field requires the DatalistInput widget.")
        self.widget.suggestions = ((user.username, user.display_name) for user in users)


class TeamMemberForm(forms.Form):
    """Adds a user to a team."""

    user = UsernameField(label="User")

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        field = self.fields["user"]
        if isinstance(field, UsernameField):
            field.suggest(User.objects.filter(kind=UserKind.PERSON))

    def clean_user(self) -> User:
        users = User.objects.filter(kind=UserKind.PERSON)
        user = users.filter(username=self.cleaned_data["user"]).first()
        if user is None:
            raise forms.ValidationError("No user has this username.")
        return user


class TeamChoiceField(forms.ModelChoiceField):  # type: ignore[type-arg]  # not subscriptable at run time
    """Shows the slug too, because display names can repeat."""

    def __init__(self, **options: Any) -> None:
        super().__init__(Team.objects.in_use(), label="Team", **options)

    def label_from_instance(self, team: Any) -> str:
        return f"{team.name} ({team.slug})"
