"""The form that activates or changes a baseline policy."""

from typing import Any

from django import forms

from catalog.models import Project, User
from catalog.models.project import RiskTier, Tier
from releases.models import PolicyVersion


class _VersionField(forms.ModelChoiceField):  # type: ignore[type-arg]  # not subscriptable at run time
    def label_from_instance(self, obj: Any) -> str:
        draft = " (draft)" if obj.state == PolicyVersion.State.DRAFT else ""
        return f"{obj.policy.title}, version {obj.number}{draft}"


class BaselineForm(forms.Form):
    """A policy version and the environments that it applies to."""

    policy_version = _VersionField(
        PolicyVersion.objects.filter(policy__project=None)
        .select_related("policy")
        .defer("document")
        .order_by("policy__title", "-number"),
        label="Policy",
        empty_label="Select a policy version",
    )
    tiers = forms.MultipleChoiceField(
        choices=Tier.choices,
        label="Environment tiers",
        required=False,
        widget=forms.CheckboxSelectMultiple,
        help_text="Select none to include all tiers.",
    )
    risk_tiers = forms.MultipleChoiceField(
        choices=RiskTier.choices,
        label="Project risk tiers",
        required=False,
        widget=forms.CheckboxSelectMultiple,
        help_text="Select none to include all risk tiers.",
    )
    only_matching_rules = forms.BooleanField(
        required=False,
        label="Apply only matching rules",
        help_text="A rule with a condition applies only to the changes that it matches, and each project "
        "decides about cross review.",
    )
    require_protection = forms.BooleanField(
        required=False,
        help_text="Protects every environment in scope. Projects cannot turn this off.",
    )

    field_order = [
        "policy_version",
        "only_matching_rules",
        "tiers",
        "risk_tiers",
        "projects",
        "require_protection",
    ]

    def __init__(self, data: Any = None, *, user: User, **options: Any) -> None:
        super().__init__(data, **options)
        self.fields["projects"] = forms.ModelMultipleChoiceField(
            Project.objects.visible_to(user),
            required=False,
            widget=forms.CheckboxSelectMultiple,
            help_text="Select none to include all projects, also those created later.",
        )
        self.order_fields(self.field_order)

    @property
    def selected_project_count(self) -> int:
        return len(self["projects"].value() or ())
