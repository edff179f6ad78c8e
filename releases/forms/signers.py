"""The form that adds a trusted signer to a project."""

import json
from typing import Any

from django import forms


class SignerForm(forms.Form):
    """A public key, or a certificate identity and its issuer."""

    name = forms.CharField(
        max_length=100,
        help_text="The name used in policies and on pages, such as release pipeline.",
    )
    public_key = forms.CharField(
        required=False,
        max_length=10_000,
        widget=forms.Textarea(attrs={"rows": 4, "class": "gh-mono", "spellcheck": "false"}),
        label="Public key",
        help_text=(
            "In PEM format, as in cosign.pub. For keyless signing, leave this empty and fill in "
            "the fields below."
        ),
    )
    issuer = forms.CharField(
        required=False,
        max_length=300,
        help_text=(
            "The OIDC issuer of the identity. For GitHub, use "
            "https://token.actions.githubusercontent.com."
        ),
    )
    identity = forms.CharField(
        required=False,
        max_length=500,
        help_text=(
            "The workflow and its ref. You can use * after the @: "
            "https://github.com/acme/api/.github/workflows/release.yml@refs/tags/*."
        ),
    )
    repository = forms.CharField(
        required=False,
        max_length=300,
        help_text="The repository URL or ID. Required if other repositories use the same workflow.",
    )
    trusted_root = forms.CharField(
        required=False,
        max_length=200_000,
        widget=forms.Textarea(attrs={"rows": 4, "class": "gh-mono", "spellcheck": "false"}),
        label="Trusted root",
        help_text=(
            "Leave empty to use the public Sigstore root. For private GitHub repositories, run "
            "gh attestation trusted-root and paste the line for GitHub's own certificate "
            "authority."
        ),
    )

    def clean_trusted_root(self) -> Any:
        """Return the parsed root, or None for the public Sigstore root."""
        text = self.cleaned_data["trusted_root"]
        if not text:
            return None
        try:
            return json.loads(text)
        except ValueError, RecursionError:
            raise forms.ValidationError(
                "Enter a single JSON object. gh prints one root per line, so paste only one line."
            ) from None
