"""Forms for projects and environments. Business rules are validated by the actions."""

from typing import Any, Final

from django import forms
from django.utils.text import slugify

from catalog.models import RiskTier, Tier
from common.forms.lists import ListField, format_list
from common.forms.numbers import NumberField

MAX_DESCRIPTION_LENGTH: Final = 2000
MAX_SLUG_LENGTH: Final = 63


class ProjectForm(forms.Form):
    """A project's editable settings."""

    name = forms.CharField(max_length=100, help_text="The display name, such as Payments.")
    risk_tier = forms.ChoiceField(
        choices=RiskTier,
        initial=RiskTier.MEDIUM,
        label="Risk tier",
        help_text="The potential impact of a bad release. The inbox lists higher tiers first.",
    )
    description = forms.CharField(
        required=False, max_length=MAX_DESCRIPTION_LENGTH, widget=forms.Textarea(attrs={"rows": 3})
    )


class SourcePathsField(forms.CharField):
    """Edits paths by artifact name as lines such as ``api: services/api, libs``."""

    def prepare_value(self, value: Any) -> Any:
        if not isinstance(value, dict):
            return value
        return "\n".join(f"{name}: {format_list(paths)}" for name, paths in value.items())

    def has_changed(self, initial: Any, data: Any) -> bool:
        return super().has_changed(self.prepare_value(initial), str(data or "").replace("\r", ""))

    def clean(self, value: Any) -> dict[str, list[str]] | None:
        """Return None if the field was not submitted, which keeps the setting."""
        if value is None:
            return None
        setting: dict[str, list[str]] = {}
        for line in filter(str.strip, super().clean(value).splitlines()):
            name, colon, paths = line.partition(":")
            if not colon:
                raise forms.ValidationError(
                    f"Start each line with an artifact name and a colon, such as *: {line.strip()}"
                )
            setting.setdefault(name.strip(), []).extend(ListField(allows_spaces=True).clean(paths))
        return setting


class ProjectSettingsForm(ProjectForm):
    """The settings of an existing project."""

    source_paths = SourcePathsField(
        required=False,
        widget=forms.Textarea(attrs={"rows": 3, "autocapitalize": "off", "spellcheck": "false"}),
        help_text=(
            "For a monorepo. One artifact per line, such as “api: services/api, libs”, or * for all "
            "others. Only commits under these paths, or to the setup wizard's pipeline file, Dockerfile and "
            "deploy.sh, count toward its authors. Leave empty to count all commits."
        ),
    )


class NewProjectForm(ProjectForm):
    """A new project."""

    slug = forms.CharField(
        max_length=MAX_SLUG_LENGTH,
        required=False,
        label="Slug",
        help_text=(
            "Lowercase letters, digits and hyphens. Used in URLs and cannot be changed later. "
            "Leave empty to derive it from the name."
        ),
        widget=forms.TextInput(attrs={"autocapitalize": "off", "spellcheck": "false"}),
    )

    field_order = ("name", "slug", "risk_tier", "description")

    def clean_slug(self) -> str:
        """Derive the slug from the name if none was entered."""
        slug: str = self.cleaned_data["slug"]
        name = self.cleaned_data.get("name", "")
        if not slug and any(character.isalnum() and not slugify(character) for character in name):
            raise forms.ValidationError(
                "Enter a slug. The name contains characters that cannot be used in a URL."
            )
        return slug or slugify(name).replace("_", "-")[:MAX_SLUG_LENGTH].strip("-")


class NewEnvironmentForm(forms.Form):
    """A new environment."""

    name = forms.CharField(
        max_length=63,
        help_text="Lowercase letters, digits and hyphens, such as staging.",
        widget=forms.TextInput(attrs={"autocapitalize": "off", "spellcheck": "false"}),
    )
    tier = forms.ChoiceField(
        choices=Tier, help_text="Policies and freezes can apply to environments by tier."
    )
    position = NumberField(
        required=False,
        min_value=0,
        max_value=999,
        help_text="Position in the promotion order. Leave empty to add it last.",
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
    """An environment's editable settings."""

    tier = forms.ChoiceField(
        choices=Tier, help_text="Policies and freezes can apply to environments by tier."
    )
    position = NumberField(
        min_value=0,
        max_value=999,
        help_text="Position in the promotion order. If it is taken, the other environments shift.",
    )
    auto_promote = forms.BooleanField(
        required=False,
        label="Promote releases to this environment automatically",
        help_text="Opens a change request when a release is verified in the previous environment. "
        "Gates and approvals still apply.",
    )


class ArchiveReasonForm(forms.Form):
    """The reason for retiring an environment or archiving a project."""

    reason = forms.CharField(
        max_length=MAX_DESCRIPTION_LENGTH,
        label="Reason",
        help_text="Recorded in the audit log.",
        widget=forms.Textarea(attrs={"rows": 2}),
    )


class RenameForm(forms.Form):
    """Renames an environment."""

    name = forms.CharField(
        max_length=63,
        label="New name",
        help_text="Lowercase letters, digits and hyphens.",
        widget=forms.TextInput(attrs={"autocapitalize": "off", "spellcheck": "false"}),
    )
