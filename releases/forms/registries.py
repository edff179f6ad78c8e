"""The form that adds an OCI registry."""

from django import forms

from catalog.secrets.fields import CredentialField


class RegistryForm(forms.Form):
    """A registry's address and credentials."""

    url = forms.CharField(
        label="Registry host",
        max_length=290,
        help_text="Such as ghcr.io. Enter a listed host to replace its credentials.",
    )
    username = forms.CharField(
        max_length=200, required=False, help_text="Not needed for a public registry."
    )
    secret = CredentialField(label="Password or token", purpose="oci-registry", required=False)
