"""Forms for stored secrets."""

from django import forms

from catalog.secrets.fields import SecretNameField, SecretValueField


class RotateSecretForm(forms.Form):
    """A new value, and where it may be sent."""

    value = SecretValueField(
        help_text="A token, user:password, key or webhook URL. You cannot view it after saving."
    )
    hosts = forms.CharField(
        label="Allowed hosts",
        required=False,
        help_text="Where the value may be sent, separated by commas, such as api.github.com. Not "
        "needed for chat webhook URLs or for the signing keys of targets, triggers and gates.",
    )

    def clean_hosts(self) -> list[str]:
        """Split the list."""
        return str(self.cleaned_data["hosts"]).replace(",", " ").split()


class NewSecretForm(RotateSecretForm):
    """A new secret."""

    name = SecretNameField(help_text="For example, github-token.")

    field_order = ("name", "value", "hosts")
