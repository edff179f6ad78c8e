"""Forms of the model inventory."""

from functools import cache
from typing import Any, Final

from django import forms
from django.db.models import Exists, OuterRef, Q, QuerySet

from catalog.models import Project, ProjectUserObjectPermission, RiskTier, User, UserKind
from catalog.permissions import Permission, is_administrator
from models_registry.inventory.models import InventoryModel, Lifecycle
from models_registry.models import Finding, RegisteredModel
from releases.forms.user_choices import UserChoiceField, get_users_with_permission, set_user_choices
from releases.models import ReleaseItem

IN_SERVICE: Final = ~Q(lifecycle=Lifecycle.RETIRED) & Q(project__archived_at=None)
"""The models that the dashboard counts."""


def get_editable_projects(user: User) -> QuerySet[Project]:
    """Return the projects whose inventory the user may edit."""
    projects = Project.objects.visible_to(user).filter(archived_at=None)
    if is_administrator(user):
        return projects
    card, project = (
        ProjectUserObjectPermission.objects.granted_to(user, permission.codename)
        for permission in (Permission.EDIT_MODEL_CARD, Permission.MANAGE_PROJECT)
    )
    return projects.filter(
        Q(pk__in=card.values("content_object")) | Q(pk__in=project.values("content_object"))
    )


@cache
def _has_findings() -> Q:
    findings = Finding.objects.open()
    return Q(Exists(findings.filter(inventory_model=OuterRef("pk")))) | Q(
        Exists(
            findings.about_model(
                *map(OuterRef, ("artifact__registered_model", "project", "artifact__name"))
            )
        )
    )


def _is_left_over() -> Q:
    """Match a model that a wider name pattern imported, and that the project never used."""
    deselected = RegisteredModel.objects.filter(artifact=OuterRef("artifact"), is_deselected=True)
    released = ReleaseItem.objects.filter(artifact_version__artifact=OuterRef("artifact"))
    return Q(Exists(deselected), ~Exists(released), edited_at=None)


class InventoryFilter(forms.Form):
    """Filters for the list and its export."""

    q = forms.CharField(required=False, label="Name", max_length=200)
    project = forms.ChoiceField(required=False)
    risk_tier = forms.ChoiceField(required=False, choices=[("", "Any"), *RiskTier.choices])
    lifecycle = forms.ChoiceField(required=False, choices=[("", "Any"), *Lifecycle.choices])
    show = forms.ChoiceField(
        required=False,
        choices=[
            ("", "All models"),
            ("mine", "Owned or validated by me"),
            ("findings", "With open findings"),
            ("no-owner", "Without an owner"),
            ("no-validator", "Without a validator"),
            ("vendor", "Vendor models"),
        ],
    )

    def __init__(self, data: Any, user: User) -> None:
        super().__init__(data)
        self._user = user
        projects = Project.objects.visible_to(user).order_by("name")
        rows = list(projects.values_list("slug", "name", Exists(get_editable_projects(user))))
        choices = [("", "Any"), *(row[:2] for row in rows)]
        self.fields["project"] = forms.ChoiceField(required=False, choices=choices)
        self.may_edit = any(row[2] for row in rows)

    def get_records(self) -> QuerySet[InventoryModel]:
        """Return the visible records that match the valid filters."""
        self.is_valid()
        data = self.cleaned_data
        lookups = {
            "project__slug": data.get("project"),
            "risk_tier": data.get("risk_tier"),
            "lifecycle": data.get("lifecycle"),
        }
        condition = {
            "mine": Q(owner=self._user) | Q(validator=self._user),
            "findings": _has_findings(),
            "no-owner": Q(owner=None) & IN_SERVICE,
            "no-validator": Q(validator=None) & IN_SERVICE,
            "vendor": ~Q(vendor=""),
        }.get(data.get("show", ""), Q())
        if text := data.get("q"):
            condition &= Q(name__icontains=text) | Q(artifact__name__icontains=text)
        else:
            condition &= ~_is_left_over()
        return InventoryModel.objects.visible_to(self._user).filter(
            condition, **{lookup: value for lookup, value in lookups.items() if value}
        )


class RecordForm(forms.Form):
    """Edit a record."""

    purpose = forms.CharField(
        required=False,
        max_length=2000,
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text="The decisions that the model supports, and who uses it.",
    )
    owner = UserChoiceField(required=False, empty_label="Unassigned")
    validator = UserChoiceField(required=False, empty_label="Unassigned")
    risk_tier = forms.ChoiceField(
        choices=RiskTier.choices,
        help_text="Policies can depend on the tier. Lowering it needs a second person.",
    )
    lifecycle = forms.ChoiceField(
        choices=Lifecycle.choices,
        help_text="A retired model cannot be promoted. Reinstating it needs a second person.",
    )
    vendor = forms.CharField(
        required=False, max_length=200, help_text="Leave empty for a model developed in house."
    )
    dependencies = forms.CharField(
        required=False,
        widget=forms.Textarea(attrs={"rows": 2}),
        help_text="The models of this project whose output it uses, one name per line.",
    )

    def __init__(self, project: Project, data: Any = None, **options: Any) -> None:
        super().__init__(data, **options)
        members = get_users_with_permission(Permission.VIEW_PROJECT, project).filter(
            kind=UserKind.PERSON, is_active=True
        )
        for name in ("owner", "validator"):
            people = User.objects.filter(Q(pk__in=members) | Q(pk=self.initial.get(name)))
            set_user_choices(self.fields[name], people.order_by("full_name"))

    def clean_dependencies(self) -> list[str]:
        return list(filter(None, map(str.strip, self.cleaned_data["dependencies"].splitlines())))


class NewRecordForm(RecordForm):
    """Add a record."""

    name = forms.CharField(
        max_length=200,
        help_text="Cannot be changed. A model registered under this name later is linked to the record.",
    )
    field_order = ["name"]


class ImportForm(forms.Form):
    """Upload an inventory file."""

    file = forms.FileField(label="CSV file", max_length=255)
