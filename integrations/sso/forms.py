"""Forms for identity providers, links and password sign-in."""

from typing import Any, Final

from django import forms

from common.forms.lists import ListField
from integrations.sso.models import IdentityProvider, ProviderKind
from integrations.sso.protocols.oidc import DEFAULT_SCOPES
from integrations.sso.validation import EDITABLE_FIELDS

_MAIN_FIELDS: Final = frozenset(
    {
        "name",
        "slug",
        "issuer",
        "client_id",
        "client_secret",
        "metadata_url",
        "metadata_xml",
        "create_accounts",
        "required_claims",
        "allow_public_sign_up",
    }
)


def _optional(label: str, help_text: str, **options: Any) -> forms.CharField:
    return forms.CharField(label=label, required=False, help_text=help_text, **options)


class ProviderForm(forms.Form):
    """The fields of one protocol. The action validates them."""

    name = forms.CharField(label="Name", help_text="Shown on the sign-in button.")
    slug = forms.CharField(
        label="Slug", help_text="Part of the URLs that you register. It cannot be changed."
    )
    issuer = forms.CharField(
        label="Issuer", help_text="The issuer URL, such as https://example.okta.com."
    )
    client_id = forms.CharField(label="Client ID")
    client_secret = _optional(
        "Client secret",
        "Stored encrypted and never shown again.",
        widget=forms.PasswordInput(attrs={"autocomplete": "new-password"}),
    )
    scopes = _optional("Scopes", f"Default: {DEFAULT_SCOPES}.")
    metadata_url = _optional("Metadata URL", "Gatehouse picks up new certificates from this URL.")
    metadata_xml = _optional(
        "Metadata XML", "Instead of the URL.", widget=forms.Textarea(attrs={"rows": 4})
    )
    create_accounts = forms.BooleanField(
        label="Create an account at a user's first sign-in", required=False
    )
    required_claims = _optional(
        "Required claims",
        "One claim=value per line, such as hd=example.com for Google. Repeat a claim to accept "
        "several values.",
        widget=forms.Textarea(attrs={"rows": 2}),
    )
    groups_claim = _optional(
        "Groups claim", "A claim name, or a path such as realm_access.roles.", initial="groups"
    )
    subject_claim = _optional(
        "Subject claim", "An ID that never changes. Default: sub, or the SAML NameID."
    )
    username_claim = _optional("Username claim", "Default: preferred_username or uid.")
    email_claim = _optional("Email claim", "Default: email or mail.")
    name_claim = _optional("Name claim", "Default: name or displayName.")
    allow_email_subject = forms.BooleanField(
        label="Allow an email address as the subject",
        required=False,
        help_text="The next holder of an address gets its account. Changing this can change the "
        "NameID of linked users.",
    )
    allow_unconfirmed_first_factor = forms.BooleanField(
        label="Allow adding a first passkey or authenticator app without auth_time",
        required=False,
        help_text="Anyone at a user's unlocked browser can then add one.",
    )
    allow_public_sign_up = forms.BooleanField(
        label="Create accounts without a required claim",
        required=False,
        help_text="Anyone with an account at this issuer can then sign in, unless the provider "
        "restricts the client.",
    )

    def __init__(
        self, kind: str, data: Any = None, provider: IdentityProvider | None = None
    ) -> None:
        initial = {name: getattr(provider, name) for name in EDITABLE_FIELDS} if provider else None
        super().__init__(data, initial=initial)
        if provider:
            self.initial["required_claims"] = "\n".join(
                f"{name}={value}"
                for name, values in provider.required_claims.items()
                for value in values
            )
        if provider and provider.encrypted_client_secret:
            self.fields["client_secret"].help_text = "Leave empty to keep the current secret."
        unused = ["metadata_url", "metadata_xml", "allow_email_subject"]
        if kind == ProviderKind.SAML:
            unused = ["client_id", "client_secret", "scopes", "allow_unconfirmed_first_factor"]
            self.fields["issuer"].label = "Entity ID"
            self.fields["issuer"].help_text = "The entityID in the provider's metadata."
        if not (provider and provider.has_public_issuer):
            unused.append("allow_public_sign_up")
        for name in [*unused, *(["slug"] if provider else [])]:
            del self.fields[name]

    @property
    def main_fields(self) -> list[forms.BoundField]:
        """The fields that connect to the provider and decide who can sign in."""
        return [field for field in self if field.name in _MAIN_FIELDS]

    @property
    def advanced_fields(self) -> list[forms.BoundField]:
        return [field for field in self if field.name not in _MAIN_FIELDS]

    @property
    def shows_advanced_fields(self) -> bool:
        """Whether one of them has an error, or is an option that relaxes a check and is on."""
        return any(field.errors or field.value() is True for field in self.advanced_fields)

    def clean_required_claims(self) -> dict[str, list[str]]:
        """Parse the lines."""
        required: dict[str, list[str]] = {}
        for line in filter(str.strip, self.cleaned_data["required_claims"].splitlines()):
            name, _, value = (part.strip() for part in line.partition("="))
            if not (name and value):
                raise forms.ValidationError(f"Invalid line: {line}. Use the format claim=value.")
            required.setdefault(name, []).append(value)
        return required

    def clean_metadata_xml(self) -> str:
        """Undo the browser's line endings, so that unchanged metadata is not a change."""
        xml = str(self.cleaned_data["metadata_xml"]).replace("\r\n", "\n")
        current = str(self.initial.get("metadata_xml", ""))
        return current if xml == current.replace("\r\n", "\n").strip() else xml


class LinkAccountsForm(forms.Form):
    """Usernames and their subjects."""

    subjects = forms.CharField(
        label="Accounts",
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="One per line, as username,subject. The subject is the user's ID at the provider.",
    )

    def clean_subjects(self) -> dict[str, str]:
        """Parse the lines."""
        subjects: dict[str, str] = {}
        for line in filter(str.strip, self.cleaned_data["subjects"].splitlines()):
            username, _, subject = (part.strip() for part in line.partition(","))
            if not subject or username in subjects:
                raise forms.ValidationError(
                    f"Invalid line: {line}. Use the format username,subject, once for each user."
                )
            subjects[username] = subject
        return subjects


class PasswordPolicyForm(forms.Form):
    """Who may sign in with a password."""

    break_glass_only = forms.BooleanField(
        label="Allow passwords only for break-glass accounts", required=False
    )
    break_glass_users = ListField(
        label="Break-glass accounts",
        help_text="Usernames, separated by commas. Include at least one superuser.",
    )
