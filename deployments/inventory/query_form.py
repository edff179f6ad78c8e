"""The query parameters that the inventory page, its export and the API share."""

from typing import Any, Final

from django import forms
from packageurl import PackageURL

from catalog.models import Tier
from deployments.inventory.matching import PackageQuery
from deployments.inventory.version_range import VersionRange
from releases.evidence.indexing import MAX_VALUE_LENGTH, identify_package
from report_formats.inventory import ListedPackage

MISSING_QUERY_MESSAGE: Final = "Enter either a vulnerability ID or a package."


def _build_text_field(label: str, placeholder: str) -> forms.CharField:
    attrs = {"placeholder": placeholder, "autocapitalize": "none", "spellcheck": "false"}
    return forms.CharField(
        required=False, max_length=MAX_VALUE_LENGTH, label=label, widget=forms.TextInput(attrs)
    )


class InventoryQueryForm(forms.Form):
    """Sets ``cleaned_data["query"]`` to a vulnerability ID, a ``PackageQuery`` or None."""

    vulnerability = _build_text_field("Vulnerability ID", "CVE-2021-44228")
    package = _build_text_field("Package name or URL", "log4j")
    versions = _build_text_field("Version range", ">=2.0, <2.17.1")
    tier = forms.ChoiceField(required=False, choices=[("", "All tiers"), *reversed(Tier.choices)])
    project = forms.SlugField(required=False, max_length=63)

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
        query = fields["package"] and _parse_package(fields["package"], fields["versions"])
        return {**fields, "query": query or fields["vulnerability"] or None}


def _parse_package(text: str, versions: VersionRange | None) -> PackageQuery:
    if not text.lower().startswith("pkg:"):
        is_quoted = text.startswith('"') and text.endswith('"')
        return PackageQuery(text.strip('"'), versions=versions, is_exact=is_quoted)
    purl = f"pkg:{text[len('pkg:') :]}"
    try:
        PackageURL.from_string(purl)
    except ValueError:
        message = f"“{text}” is not a package URL. Use the form pkg:type/namespace/name."
        raise forms.ValidationError({"package": message}) from None
    ecosystem, name, version = identify_package(ListedPackage("", purl=purl))
    if version and versions:
        message = "The package URL already has a version. Remove either that or the range."
        raise forms.ValidationError({"versions": message})
    return PackageQuery(
        name, ecosystem, VersionRange(((("=", version),),)) if version else versions
    )
