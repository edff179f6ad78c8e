"""The query parameters that the inventory page, its export and the API share."""

from typing import Any, Final

from django import forms
from django.http import QueryDict

from catalog.models import Tier, User
from common.filter_form import FilterForm
from deployments.inventory.query import (
    InventoryQuery,
    PackageQuery,
    parse_query,
    parse_vulnerabilities,
)
from deployments.inventory.version_range import VersionRange
from releases.evidence.package_identity import MAX_VALUE_LENGTH
from releases.models import Package, Vulnerability

MISSING_QUERY_MESSAGE: Final = "Enter either a vulnerability ID or a package."


def _build_text_field(label: str, placeholder: str, help_text: str) -> forms.CharField:
    attrs = {"placeholder": f"e.g. {placeholder}", "autocapitalize": "none", "spellcheck": "false"}
    return forms.CharField(
        required=False,
        max_length=MAX_VALUE_LENGTH,
        label=label,
        help_text=help_text,
        widget=forms.TextInput(attrs),
    )


class InventoryQueryForm(FilterForm):
    """Sets ``cleaned_data["query"]`` to an ``InventoryQuery`` or None."""

    vulnerability = _build_text_field(
        "Vulnerability ID", "CVE-2021-44228", "Vulnerability IDs, aliases or advisory URLs."
    )
    package = _build_text_field(
        "Package name or URL",
        "log4j 2.14",
        "Names or URLs with optional versions, such as `log4j 2.14, tomcat-*`.",
    )
    versions = _build_text_field(
        "Version range", ">=2.0, <2.17.1", "A range for `package`, such as `>=2.0, <2.17.1`."
    )
    tier = forms.ChoiceField(required=False, choices=[("", "All tiers"), *reversed(Tier.choices)])
    project = forms.SlugField(required=False, max_length=63)

    def __init__(self, data: QueryDict | dict[str, str], user: User) -> None:
        super().__init__(data)
        self.user = user

    def clean_versions(self) -> VersionRange | None:
        """Parse the range."""
        try:
            return VersionRange.parse(text) if (text := self.cleaned_data["versions"]) else None
        except ValueError as error:
            raise forms.ValidationError(str(error)) from None

    def clean(self) -> dict[str, Any]:
        """Combine the fields into one query."""
        fields = self.cleaned_data
        if self.errors:
            return fields
        if fields["vulnerability"] and fields["package"]:
            raise forms.ValidationError({"package": MISSING_QUERY_MESSAGE})
        if fields["versions"] and not fields["package"]:
            raise forms.ValidationError({"package": "Enter the package that the range refers to."})
        field = "package" if fields["package"] else "vulnerability"
        try:
            query = self._read_package() if fields["package"] else self._read_vulnerability()
        except ValueError as error:
            raise forms.ValidationError({field: str(error)}) from None
        return {**fields, "query": query}

    def _read_vulnerability(self) -> InventoryQuery | None:
        """An ID of any form is accepted if one of the user's reports has it."""
        text = self.cleaned_data["vulnerability"]
        try:
            query = parse_vulnerabilities(text) if text else None
        except ValueError:
            stated = Vulnerability.objects.filter(identifiers__contains=[text.upper()])
            if not stated.visible_to(self.user).exists():
                raise
            return InventoryQuery(vulnerabilities=(text.upper(),))
        return query

    def _read_package(self) -> InventoryQuery:
        """Text of any form is also searched as a name if one of the user's reports has such a name."""
        text, versions = self.cleaned_data["package"], self.cleaned_data["versions"]
        literal = PackageQuery(text, versions=versions)
        try:
            query = parse_query(text, versions)
        except ValueError:
            if not self._is_listed(text):
                raise
            return InventoryQuery(packages=(literal,))
        if query.packages and literal not in query.packages and self._is_listed(text):
            return InventoryQuery(packages=(*query.packages, literal))
        return query

    def _is_listed(self, name: str) -> bool:
        return Package.objects.visible_to(self.user).containing(name).exists()
