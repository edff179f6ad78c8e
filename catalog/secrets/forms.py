"""Forms for stored secrets."""

from typing import Any

from django import forms

from catalog.forms.moments import MomentField
from catalog.secrets.fields import SecretNameField, SecretValueField
from catalog.secrets.models import StoredSecret
from common.forms.lists import ListField


class SecretForm(forms.Form):
    """A new value, and where it may be sent."""

    value = SecretValueField(
        help_text="A token, user:password, key or webhook URL. You cannot view it after saving."
    )
    hosts = ListField(
        label="Allowed hosts",
        help_text="Where the value may be sent, separated by commas, such as api.github.com. Not "
        "needed for chat webhook URLs or for the signing keys of targets, triggers and gates.",
    )
    expires_at = MomentField(
        label="Expires",
        required=False,
        help_text="Administrators get a task two weeks before. Gatehouse finds the expiry of a JWT, a "
        "certificate or a repository's GitHub token itself.",
    )


class NewSecretForm(SecretForm):
    """A new secret."""

    name = SecretNameField(help_text="For example, github-token.")

    field_order = ("name", "value", "hosts")


class RotateSecretForm(SecretForm):
    """A new value, or only a new expiry of the current one."""

    def __init__(self, secret: StoredSecret, data: Any = None) -> None:
        super().__init__(data, initial={"hosts": secret.hosts})
        self.secret = secret
        self.fields["value"].required = False

    def clean(self) -> None:
        fields = self.cleaned_data
        if self.errors or fields["value"]:
            return
        if not fields["expires_at"] or set(fields["hosts"]) != set(self.secret.hosts):
            self.add_error("value", "Enter a value. Only the expiry can change without it.")
