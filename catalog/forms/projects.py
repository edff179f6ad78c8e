"""Forms about projects and environments. What the actions check is left to them."""

from typing import Final

from django import forms
from django.utils.text import slugify

from catalog.models import RiskTier, Tier

LONGEST_DESCRIPTION: Final = 2000
LONGEST_SLUG: Final = 63


class ProjectForm(forms.Form):
    """What may change about a project."""

    name = forms.CharField(max_length=100, help_text="As people call it, such as Payments.")
    risk_tier = forms.ChoiceField(
        choices=RiskTier,
        initial=RiskTier.MEDIUM,
        label="Risk",
        help_text="How much harm a wrong release can do. The inbox shows the riskiest first.",
    )
    description = forms.CharField(
        required=False, max_length=LONGEST_DESCRIPTION, widget=forms.Textarea(attrs={"rows": 3})
    )


class NewProjectForm(ProjectForm):
    """A new project."""

    slug = forms.CharField(
        max_length=LONGEST_SLUG,
        required=False,
        label="Short name",
        help_text="Lower-case letters, digits and hyphens; left empty, it is made of the name. "
        "It stands in addresses and stays.",
        widget=forms.TextInput(attrs={"autocapitalize": "off", "spellcheck": "false"}),
    )

    field_order = ("name", "slug", "risk_tier", "description")

    def clean_slug(self) -> str:
        """Make it of the name where nobody typed one."""
        typed: str = self.cleaned_data["slug"]
        name = self.cleaned_data.get("name", "")
        if not typed and any(each.isalnum() and not slugify(each) for each in name):
            raise forms.ValidationError(
                "Type one: not every letter of this name can stand in an address."
            )
        return typed or slugify(name).replace("_", "-")[:LONGEST_SLUG].strip("-")


class NewEnvironmentForm(forms.Form):
    """A new place for releases."""

    name = forms.CharField(
        max_length=63,
        help_text="Lower-case letters, digits and hyphens, such as staging. It stays.",
        widget=forms.TextInput(attrs={"autocapitalize": "off", "spellcheck": "false"}),
    )
    tier = forms.ChoiceField(choices=Tier, help_text="What kind of place it is.")
    position = forms.IntegerField(
        required=False,
        min_value=0,
        max_value=999,
        help_text="Its place on the promotion path; without a number it comes last.",
    )
    protected = forms.TypedChoiceField(
        label="Protection",
        choices=[("", "On if the tier is production"), ("on", "On"), ("off", "Off")],
        coerce=lambda value: value == "on",
        empty_value=None,
        required=False,
        help_text="A second person must approve changes that could weaken a protected environment, including "
        "its first policy and target. To set it up alone, choose Off and turn protection on afterwards.",
    )

    def clean_protected(self) -> bool:
        """Protect production environments by default."""
        chosen: bool | None = self.cleaned_data["protected"]
        return self.cleaned_data.get("tier") == Tier.PRODUCTION if chosen is None else chosen


class ProtectionForm(forms.Form):
    """The requested state of the protection switch."""

    protected = forms.BooleanField(required=False)


class EnvironmentForm(forms.Form):
    """What may change about an environment."""

    tier = forms.ChoiceField(choices=Tier, help_text="What kind of place it is.")
    position = forms.IntegerField(
        min_value=0, max_value=999, help_text="Its place on the promotion path."
    )


class ClosingForm(forms.Form):
    """Why an environment is retired, or a project archived."""

    reason = forms.CharField(
        max_length=LONGEST_DESCRIPTION,
        label="Why",
        help_text="Whoever looks for it later reads this.",
        widget=forms.Textarea(attrs={"rows": 2}),
    )


class RenameForm(forms.Form):
    """Another name for an environment."""

    name = forms.CharField(
        max_length=63,
        label="New name",
        help_text="Lower-case letters, digits and hyphens.",
        widget=forms.TextInput(attrs={"autocapitalize": "off", "spellcheck": "false"}),
    )
