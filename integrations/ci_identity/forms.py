"""What people type to let jobs of a repository in."""

import json
from typing import Any

from django import forms

from integrations.ci_identity.issuers.port import Issuer


class TrustForm(forms.Form):
    """The identity of a repository, and what else has to be so."""

    issuer = forms.CharField(
        label="Issuer", max_length=500, help_text="The address that vouches for the jobs."
    )
    claims = forms.CharField(
        label="Only where",
        required=False,
        widget=forms.Textarea(attrs={"rows": 3}),
    )
    keys = forms.CharField(
        label="Keys of the issuer",
        required=False,
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="Its JWKS, where the portal cannot reach it. Leave it empty otherwise.",
    )

    def __init__(self, kind: Issuer, data: Any = None) -> None:
        super().__init__(data)
        self.kind = kind
        self.fields["issuer"].initial = kind.usual
        if kind.like:
            self.fields["issuer"].help_text = f"The address that vouches for the jobs: {kind.like}."
        last = list(kind.identity)[-1]
        self.parts = {f"claims.{name}": name for name in kind.identity}
        for field, name in self.parts.items():
            help_text = kind.where if name == last else ""
            self.fields[field] = forms.CharField(label=name, max_length=500, help_text=help_text)
        further = ", ".join(kind.further)
        self.fields[
            "claims"
        ].help_text = f"One a line, such as {kind.example}. Known are {further}."
        self.order_fields(["issuer", *self.parts, "claims", "keys"])
        if not kind.further:
            del self.fields["claims"]

    def clean_claims(self) -> dict[str, str]:
        """Return the further claims by their names."""
        lines = [line.strip() for line in self.cleaned_data["claims"].splitlines() if line.strip()]
        if wrong := [line for line in lines if "=" not in line]:
            raise forms.ValidationError(f"{wrong[0]}: write it as name=value.")
        return {
            name.strip(): value.strip()
            for name, _, value in (line.partition("=") for line in lines)
        }

    def clean_keys(self) -> Any:
        """Return the keys as JSON."""
        try:
            return json.loads(self.cleaned_data["keys"] or "null")
        except ValueError:
            raise forms.ValidationError('This is no JSON. A JWKS begins with {"keys": [.') from None

    def trusted(self) -> dict[str, Any]:
        """Return what the action takes."""
        typed = self.cleaned_data
        claims = {name: typed[field] for field, name in self.parts.items()}
        return {
            "issuer": typed["issuer"],
            "kind": self.kind.kind,
            "claims": claims | typed.get("claims", {}),
            "keys": typed["keys"],
        }
