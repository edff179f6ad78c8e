"""Forms for creating, editing and activating policies."""

import io
import json
from collections.abc import Iterable, Sequence
from itertools import count
from pathlib import Path
from typing import Any, Final

from django import forms
from django.db.models import QuerySet

from catalog.errors import InvalidInput
from catalog.models import Environment
from releases.forms.policy_time_limits import TimeLimitsForm
from releases.models import PolicyActivation, PolicyVersion
from releases.policy.document.descriptions import order_policy_fields
from releases.policy_presets import get_policy_presets
from report_formats.errors import EvidenceRejected, InvalidJson
from report_formats.parsing.strict_json import read_json

MAX_DOCUMENT_LENGTH: Final = 200_000
"""In characters. Enough for more than 50 gates with long descriptions."""

SAMPLE_POLICY_PATH: Final = Path(__file__).parent / "starting_policy.json"


def format_policy_json(document: Any) -> str:
    return json.dumps(order_policy_fields(document), indent=2, ensure_ascii=False)


class NewPolicyForm(forms.Form):
    """Create a policy without a version."""

    name = forms.CharField(
        label="Name",
        max_length=63,
        help_text="Lowercase letters, digits and hyphens. Cannot be changed later.",
    )
    title = forms.CharField(label="Title", max_length=100)
    begins_with = forms.ChoiceField(
        label="Template",
        required=False,
        choices=lambda: [
            ("", "Example with tests and two approver groups"),
            *((name, preset["title"]) for name, preset in get_policy_presets().items()),
        ],
        help_text=(
            "The starting point for the first version, which you can edit before publishing. "
            "Templates are not legal advice."
        ),
    )


class PolicyDocumentForm(forms.Form):
    """A policy document as JSON."""

    document = forms.CharField(
        label="Document",
        strip=False,
        max_length=MAX_DOCUMENT_LENGTH,
        widget=forms.Textarea(
            attrs={"rows": 24, "class": "gh-mono gh-editor", "spellcheck": "false", "wrap": "off"}
        ),
    )
    based_on = forms.CharField(required=False, widget=forms.HiddenInput)
    """The digest of the newest version when the editor was opened."""

    def clean(self) -> None:
        """Merge the changes from the time limits form into the document."""
        document = self.cleaned_data.get("document")
        if isinstance(document, dict):
            try:
                self.cleaned_data["document"] = TimeLimitsForm(self.data).apply_to_document(
                    document
                )
            except InvalidInput as error:
                raise forms.ValidationError(error.message) from None

    def clean_document(self) -> Any:
        """Parse the document. JSON errors include the line and column."""
        raw = self.cleaned_data["document"].encode(errors="replace")
        try:
            return read_json(io.BytesIO(raw), limit=4 * MAX_DOCUMENT_LENGTH)
        except InvalidJson as error:
            raise forms.ValidationError(f"The document {error.problem}") from None
        except EvidenceRejected:
            raise forms.ValidationError("The document is not valid JSON.") from None


def get_common_gates() -> dict[str, dict[str, Any]]:
    """Return the gates of the policy presets, by name."""
    presets = get_policy_presets().values()
    return {gate["name"]: gate for preset in presets for gate in preset["document"]["gates"]}


def make_unique_name(name: str, others: Sequence[Any]) -> str:
    """Return the name, with a numeric suffix if it is already taken."""
    taken = {item.get("name") for item in others if isinstance(item, dict)}
    numbered = (f"{name}-{number}" for number in count(2))
    return (
        name
        if name not in taken
        else next(candidate for candidate in numbered if candidate not in taken)
    )


class _PolicyVersionField(forms.ModelChoiceField):  # type: ignore[type-arg]  # not subscriptable at run time
    def label_from_instance(self, obj: Any) -> str:
        return f"{obj.policy.title}, version {obj.number}"


class ChoosePolicyForm(forms.Form):
    """Select the policy to activate in an environment."""

    policy_version = _PolicyVersionField(
        PolicyVersion.objects.none(),
        label="Policy",
        empty_label="Select a policy",
        help_text="The latest published version of each policy is listed.",
    )

    def __init__(self, data: Any = None, *, offered: QuerySet[PolicyVersion]) -> None:
        super().__init__(data)
        field = self.fields["policy_version"]
        if isinstance(field, forms.ModelChoiceField):
            field.queryset = offered


class _EnvironmentField(forms.ModelChoiceField):  # type: ignore[type-arg]  # not subscriptable at run time
    """An environment choice field whose labels include the project."""

    def label_from_instance(self, environment: Any) -> str:
        return f"{environment.project.name}, {environment.name}"


class PreviewEnvironmentForm(forms.Form):
    """Select the environment in which to preview a policy."""

    environment = _EnvironmentField(Environment.objects.none(), empty_label="Select an environment")

    def __init__(self, data: Any, *, visible: Any) -> None:
        super().__init__(data, auto_id="place_%s")
        field = self.fields["environment"]
        if isinstance(field, forms.ModelChoiceField):
            field.queryset = visible.select_related("project").order_by("project__slug", "position")


class ActivatePolicyForm(forms.Form):
    """Select the environment in which to activate a policy version."""

    environment = _EnvironmentField(
        Environment.objects.none(), label="Environment", empty_label="Select an environment"
    )

    def __init__(
        self,
        data: Any = None,
        *,
        visible: QuerySet[Environment],
        offered: QuerySet[Environment],
    ) -> None:
        """List the ``offered`` environments.

        Other visible ones pass validation so that the action denies them.
        """
        super().__init__(data)
        field = self.fields["environment"]
        if isinstance(field, forms.ModelChoiceField):
            environments = offered.select_related("project").order_by("project__slug", "position")
            field.queryset = visible.select_related("project")
            field.choices = [
                ("", "Select an environment"),
                *((row.pk, field.label_from_instance(row)) for row in environments),
            ]


class ReplaceVersionsForm(forms.Form):
    """Select among the environments in which another version is active."""

    def __init__(self, data: Any, *, activations: Iterable[PolicyActivation]) -> None:
        super().__init__(data)
        self.activations = {str(row.environment_id): row for row in activations}
        self.fields["environments"] = forms.TypedMultipleChoiceField(
            label="Replace in",
            choices=[
                (
                    key,
                    f"{row.environment.project.name} {row.environment.name} (v{row.policy_version.number})",
                )
                for key, row in self.activations.items()
            ],
            coerce=lambda key: self.activations[key].environment,
            initial=list(self.activations),
            widget=forms.CheckboxSelectMultiple,
            error_messages={
                "required": "Select at least one environment.",
                "invalid_choice": "An environment no longer uses another version. Check the list.",
            },
        )


class CompareVersionsForm(forms.Form):
    """The numbers of two policy versions to compare."""

    old = forms.IntegerField(min_value=1, max_value=2**31 - 1)
    new = forms.IntegerField(min_value=1, max_value=2**31 - 1)
