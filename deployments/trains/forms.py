"""Forms for release trains."""

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from django import forms

from catalog.forms.moments import MomentField
from catalog.models import Environment, Tier
from catalog.templatetags.status_styles import StatusStyle
from common.forms.numbers import NumberField
from deployments.status.health import Condition
from deployments.trains.actions.create_train import NewRequest, StageSpec
from deployments.trains.models import (
    MAX_BAKE_SECONDS,
    MAX_MEMBERS,
    MAX_NAME_LENGTH,
    MAX_REASON_LENGTH,
    MAX_STAGES,
)
from deployments.trains.readiness import describe_release, load_restrictions
from deployments.trains.suggestions import ReleaseChoices
from releases.forms.shown_risks import ShownRisksField
from releases.forms.warnings import SHOWN_WARNINGS_FIELD, WarningForm
from releases.models import Release
from releases.workflow.decisions import MAX_COMMENT_LENGTH

MAX_BAKE_MINUTES: Final = MAX_BAKE_SECONDS // 60
_APPROVAL: Final = re.compile(r"([0-9]{1,18}) (sha256:[0-9a-f]{64})")


def _build_textarea(max_length: int, *, required: bool = False, **options: Any) -> forms.CharField:
    widget = forms.Textarea(attrs={"rows": 2})
    return forms.CharField(max_length=max_length, required=required, widget=widget, **options)


class EnvironmentRow(NamedTuple):
    """One environment that a new train can include, with its fields."""

    environment: Environment
    deployed: Release | None
    restrictions: Sequence[Condition]
    readiness: Mapping[str, StatusStyle]
    """By the value of each choice of ``release``."""
    include: forms.BoundField
    release: forms.BoundField
    stage: forms.BoundField
    bake: forms.BoundField


class EnvironmentFilter(forms.Form):
    """Limits the environments that the new train page lists."""

    q = forms.CharField(label="Project or environment", required=False, max_length=100)
    tier = forms.ChoiceField(required=False, choices=[*Tier.choices, ("all", "All tiers")])


class NewTrainForm(WarningForm):
    """The train's settings, and four fields for each environment."""

    SETTINGS: Final = ("name", "stage_size", "bake_minutes", "starts_at", "reason", "ticket")

    name = forms.CharField(
        max_length=MAX_NAME_LENGTH, help_text="Visible in every project on the train."
    )
    stage_size = NumberField(
        label="Environments per stage",
        required=False,
        initial=1,
        min_value=1,
        max_value=MAX_MEMBERS,
        help_text="Environments in one stage deploy in parallel.",
    )
    bake_minutes = NumberField(
        label="Bake time in minutes",
        required=False,
        initial=0,
        min_value=0,
        max_value=MAX_BAKE_MINUTES,
        help_text="How long each stage must stay healthy before the next one starts.",
    )
    starts_at = MomentField(label="Earliest start", required=False)
    reason = _build_textarea(
        MAX_REASON_LENGTH, help_text="Shown to approvers. Defaults to the name."
    )
    ticket = forms.CharField(max_length=200, required=False)

    def __init__(
        self,
        data: Any,
        *,
        environments: Sequence[Environment],
        choices: Mapping[int, ReleaseChoices],
        initial: dict[str, Any],
    ) -> None:
        super().__init__(data, initial=initial)
        self.environments, self.choices = environments, choices
        for environment in environments:
            self._add_row(environment, choices[environment.pk])

    def _add_row(self, environment: Environment, choices: ReleaseChoices) -> None:
        name, pk = f"{environment.project.name} {environment.name}", environment.pk
        requests = {key: f" ({request.label})" for key, request in choices.open_requests.items()}
        fields: dict[str, forms.Field] = {
            "include": forms.BooleanField(label=f"Include {name}", required=False),
            "release": forms.TypedChoiceField(
                label=f"Release for {name}",
                required=False,
                coerce={str(release.pk): release for release in choices.releases}.get,
                choices=[
                    *([] if choices.preselected else [("", "Select a release")]),
                    *((r.pk, f"{r}{requests.get(r.pk, '')}") for r in choices.releases),
                ],
                initial=choices.preselected.pk if choices.preselected else None,
            ),
            "stage": NumberField(
                label=f"Stage of {name}", required=False, min_value=1, max_value=MAX_STAGES
            ),
            "bake": NumberField(
                label=f"Bake time after {name}",
                required=False,
                min_value=0,
                max_value=MAX_BAKE_MINUTES,
            ),
        }
        for key, field in fields.items():
            field.widget.attrs |= {"aria-label": field.label, "form": "new-train"}
            self.fields[f"{key}_{pk}"] = field

    @property
    def settings(self) -> list[forms.BoundField]:
        return [self[name] for name in (*self.SETTINGS, SHOWN_WARNINGS_FIELD)]

    @property
    def rows(self) -> list[EnvironmentRow]:
        restrictions = load_restrictions(self.environments)
        return [
            EnvironmentRow(
                environment,
                choices.deployed,
                restrictions[environment.pk],
                {str(item.pk): describe_release(item, choices) for item in choices.releases},
                *(
                    self[f"{key}_{environment.pk}"]
                    for key in ("include", "release", "stage", "bake")
                ),
            )
            for environment in self.environments
            for choices in [self.choices[environment.pk]]
        ]

    def clean(self) -> dict[str, Any]:
        """Add ``stages``. Rows without a stage number follow the others, in the listed order."""
        data = super().clean() or {}
        included = [env for env in self.environments if data.get(f"include_{env.pk}")]
        if not included:
            raise forms.ValidationError("Select at least one environment.")
        stages: dict[int, list[Environment]] = defaultdict(list)
        unnumbered = [env for env in included if not data.get(f"stage_{env.pk}")]
        for environment in included:
            if not data.get(f"release_{environment.pk}"):
                raise forms.ValidationError(
                    f"Select a release for {environment.project.name} {environment}."
                )
            position = data.get(f"stage_{environment.pk}") or (
                MAX_STAGES + 1 + unnumbered.index(environment) // (data.get("stage_size") or 1)
            )
            stages[position].append(environment)
        return {**data, "stages": [_build_stage(stages[key], data) for key in sorted(stages)]}


def _build_stage(environments: Sequence[Environment], data: Mapping[str, Any]) -> StageSpec:
    """The longest bake time among a stage's rows applies, or else the train's default."""
    entered = (data.get(f"bake_{environment.pk}") for environment in environments)
    minutes = max(
        (value for value in entered if value is not None), default=data.get("bake_minutes") or 0
    )
    return StageSpec(
        new_requests=[NewRequest(data[f"release_{env.pk}"], env) for env in environments],
        bake_seconds=minutes * 60,
    )


class CancelForm(forms.Form):
    keep_existing = forms.BooleanField(
        label="Keep change requests that existed before the train",
        required=False,
        initial=True,
        help_text="They keep their approvals, and wait until a user who can deploy starts them.",
    )
    reason = _build_textarea(MAX_REASON_LENGTH)


class RollbackForm(forms.Form):
    reason = _build_textarea(MAX_REASON_LENGTH, required=True)


class RescheduleForm(forms.Form):
    starts_at = MomentField(
        label="Earliest start", required=False, help_text="Leave empty to continue immediately."
    )


class TemplateForm(forms.Form):
    name = forms.CharField(label="Template name", max_length=MAX_NAME_LENGTH)


class MemberForm(forms.Form):
    change_request = forms.IntegerField(min_value=1, widget=forms.HiddenInput)


class ReviewedStatementsField(forms.Field):
    """Checkboxes whose values are a change request number and the statement digest on the page."""

    widget = forms.MultipleHiddenInput

    def to_python(self, value: Any) -> dict[int, str]:
        matches = [_APPROVAL.fullmatch(entry) for entry in value or ()]
        if not all(matches) or len(matches) > MAX_MEMBERS:
            raise forms.ValidationError("The selection is invalid. Reload the page.")
        return {int(match[1]): match[2] for match in matches if match}


class ApproveMembersForm(forms.Form):
    statement_digests = ReviewedStatementsField(
        error_messages={"required": "Select at least one change request."}
    )
    comment = _build_textarea(MAX_COMMENT_LENGTH, help_text="Added to each approval.")

    def clean(self) -> dict[str, Any]:
        """Each member's card has a hidden field with the risks that it showed."""
        risks = {
            number: ShownRisksField().clean(self.data.get(f"risks_{number}"))
            for number in self.cleaned_data.get("statement_digests", ())
        }
        return {**self.cleaned_data, "risks": risks}
