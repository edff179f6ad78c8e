"""Forms for group mappings, SCIM tokens and linking accounts."""

from collections.abc import Sequence
from typing import Any

from django import forms

from catalog.errors import InvalidInput
from catalog.forms.members import TOKEN_LIFETIME_CHOICES
from catalog.forms.users import TeamChoiceField
from catalog.models import Environment, Project, Role, User
from integrations.directory.models import MAX_NAME_LENGTH
from integrations.sso.models import IdentityProvider


def _build_group_field() -> forms.CharField:
    return forms.CharField(
        label="Group",
        max_length=MAX_NAME_LENGTH,
        help_text="The group's name or ID, exactly as the identity provider sends it.",
    )


def find_accounts(names: Sequence[tuple[str, str]]) -> list[tuple[User, str]]:
    """Replace the username in each pair with its account.

    Raises:
        InvalidInput: a username is unknown.
    """
    users = User.objects.in_bulk([username for username, _ in names], field_name="username")
    if unknown := [username for username, _ in names if username not in users]:
        raise InvalidInput.for_field("accounts", f"Unknown usernames: {', '.join(unknown):.500}.")
    return [(users[username], name) for username, name in names]


class TeamMappingForm(forms.Form):
    """Maps a group to a team."""

    group = _build_group_field()
    team = TeamChoiceField(empty_label="Select a team")


class RoleMappingForm(forms.Form):
    """Maps a group to a project role."""

    provider = forms.ModelChoiceField(
        IdentityProvider.objects.all(), label="Identity provider", empty_label=None
    )
    group = _build_group_field()
    role = forms.ModelChoiceField(Role.objects.all(), label="Role", empty_label="Select a role")
    environments = forms.ModelMultipleChoiceField(
        Environment.objects.none(),
        label="Environments",
        required=False,
        widget=forms.CheckboxSelectMultiple,
        help_text="Leave empty for all environments, including future ones.",
    )

    def __init__(self, project: Project, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        environments = self.fields["environments"]
        if isinstance(environments, forms.ModelMultipleChoiceField):
            environments.queryset = project.environments.in_use().order_by("position")


class ScimTokenForm(forms.Form):
    """A new SCIM token."""

    days = forms.TypedChoiceField(
        label="Lifetime", choices=TOKEN_LIFETIME_CHOICES, coerce=int, initial=365
    )


class LinkAccountsForm(forms.Form):
    """Existing accounts to bring under SCIM."""

    accounts = forms.CharField(
        label="Accounts",
        widget=forms.Textarea(attrs={"rows": 4}),
        help_text=(
            "One username per line. If the provider does not know the user by the account's email "
            "address, add a space and the provider's username."
        ),
    )

    def clean_accounts(self) -> list[tuple[str, str]]:
        """Return each username with its name in the provider, which may be empty."""
        lines = (line.strip().partition(" ") for line in self.cleaned_data["accounts"].splitlines())
        return [(username, name.strip()) for username, _, name in lines if username]
