"""The form for adding an OIDC trust."""

import json
from typing import Any

from django import forms

from integrations.ci_identity.issuers.base import OidcIssuerType


class OidcTrustForm(forms.Form):
    """The IDs of a repository, and optional claims that jobs must also match."""

    issuer = forms.CharField(
        label="Issuer", max_length=500, help_text="The URL of the OIDC issuer."
    )
    claims = forms.CharField(
        label="Additional claims",
        required=False,
        widget=forms.Textarea(attrs={"rows": 3}),
    )
    keys = forms.CharField(
        label="Issuer keys",
        required=False,
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="The issuer's JWKS. Leave empty unless Gatehouse cannot reach the issuer.",
    )

    def __init__(self, kind: OidcIssuerType, data: Any = None) -> None:
        super().__init__(data)
        self.kind = kind
        self.fields["issuer"].initial = kind.default_url
        if kind.example_url:
            self.fields[
                "issuer"
            ].help_text = f"The URL of the OIDC issuer, such as {kind.example_url}."
        last_claim = list(kind.identity_claims)[-1]
        self.identity_fields = {f"claims.{name}": name for name in kind.identity_claims}
        for field, name in self.identity_fields.items():
            help_text = kind.identity_help if name == last_claim else ""
            self.fields[field] = forms.CharField(label=name, max_length=500, help_text=help_text)
        optional_claims = ", ".join(kind.optional_claims)
        self.fields[
            "claims"
        ].help_text = (
            f"One per line, such as {kind.example_claim}. Supported claims: {optional_claims}."
        )
        self.order_fields(["issuer", *self.identity_fields, "claims", "keys"])
        if not kind.optional_claims:
            del self.fields["claims"]

    def clean_claims(self) -> dict[str, str]:
        """Parse the ``name=value`` lines into a dictionary."""
        lines = [line.strip() for line in self.cleaned_data["claims"].splitlines() if line.strip()]
        if invalid_lines := [line for line in lines if "=" not in line]:
            raise forms.ValidationError(
                f"Invalid line: {invalid_lines[0]}. Use the format name=value."
            )
        return {
            name.strip(): value.strip()
            for name, _, value in (line.partition("=") for line in lines)
        }

    def clean_keys(self) -> Any:
        """Parse the JWKS."""
        try:
            return json.loads(self.cleaned_data["keys"] or "null")
        except ValueError:
            raise forms.ValidationError(
                'Enter valid JSON. A JWKS starts with {"keys": [.'
            ) from None

    def get_trust_arguments(self) -> dict[str, Any]:
        """Return the keyword arguments for ``create_trust``."""
        cleaned = self.cleaned_data
        claims = {name: cleaned[field] for field, name in self.identity_fields.items()}
        return {
            "issuer": cleaned["issuer"],
            "kind": self.kind.kind,
            "claims": claims | cleaned.get("claims", {}),
            "keys": cleaned["keys"],
        }
