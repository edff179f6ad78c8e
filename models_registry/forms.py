"""Forms for findings and retraining. Actions validate the business rules."""

from typing import Any, Final

from django import forms

from catalog.secrets.fields import CredentialField
from common.forms.numbers import NumberField
from common.http.url_fields import URLFormField
from models_registry.actions.resolve_finding import MAX_COMMENT_LENGTH
from models_registry.models import Finding, RetrainingTrigger, TriggerKind
from models_registry.retraining.rules import MAX_TEXT_LENGTH

SECONDS_PER_HOUR: Final = 3600
PLAIN_TEXT_ATTRS: Final = {"autocapitalize": "off", "spellcheck": "false"}


class AliasForm(forms.Form):
    alias = forms.CharField(
        required=False,
        max_length=100,
        help_text="Such as champion. Leave it empty if no client loads models by alias.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )


class ResolveFindingForm(forms.Form):
    """Resolves a finding. Field IDs include the finding ID because a page has several of these forms."""

    comment = forms.CharField(
        max_length=MAX_COMMENT_LENGTH,
        label="Resolution",
        widget=forms.Textarea(attrs={"rows": 3}),
    )

    def __init__(self, finding: Finding, data: Any = None) -> None:
        super().__init__(data, auto_id=f"id_finding_{finding.pk}_%s")


class ModelFilter(forms.Form):
    q = forms.CharField(required=False, label="Name starts with", max_length=200)


class RetrainingRequestForm(forms.Form):
    reason = forms.CharField(
        max_length=MAX_TEXT_LENGTH,
        label="Reason",
        help_text="For example, data drift in a segment. Recorded in the audit log.",
        widget=forms.Textarea(attrs={"rows": 3}),
    )
    override = forms.CharField(
        required=False,
        max_length=MAX_TEXT_LENGTH,
        label="Reason for overriding the cooldown",
        help_text="Only project administrators can override the cooldown.",
        widget=forms.Textarea(attrs={"rows": 2}),
    )

    def __init__(self, *args: Any, in_cooldown: bool = True, **options: Any) -> None:
        super().__init__(*args, **options)
        if not in_cooldown:
            del self.fields["override"]


class WithdrawForm(forms.Form):
    comment = forms.CharField(
        max_length=MAX_TEXT_LENGTH, label="Reason", widget=forms.Textarea(attrs={"rows": 3})
    )


class VerifyRetrainingStartForm(forms.Form):
    has_begun = forms.ChoiceField(
        label="Run status",
        choices=[("yes", "The run started"), ("no", "The run did not start (trigger it again)")],
        widget=forms.RadioSelect,
    )
    comment = forms.CharField(
        max_length=MAX_TEXT_LENGTH,
        label="What you checked",
        widget=forms.Textarea(attrs={"rows": 2}),
    )


class TriggerForm(forms.Form):
    kind = forms.ChoiceField(choices=TriggerKind.choices, label="Tool")
    address = URLFormField(
        max_length=500,
        assume_scheme="https",
        help_text=(
            "The tool's API URL, such as …/api/v4/projects/42, …/actions/workflows/train.yml, "
            "…/_apis/pipelines/7, …/job/train or …/api/v2/dags/train, or the webhook URL."
        ),
    )
    ref = forms.CharField(
        required=False,
        max_length=200,
        label="Branch or tag",
        help_text="For GitLab, GitHub and Azure, such as main.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    secret = CredentialField(
        label="Secret",
        purpose="retraining",
        required=False,
        help_text="The token, user:password or signing secret. Leave empty only to use the GitHub App.",
    )
    parameters = forms.CharField(
        required=False,
        help_text="One name=value pair per line. Sent with the request ID and the model name.",
        widget=forms.Textarea(attrs={"rows": 3, **PLAIN_TEXT_ATTRS}),
    )
    cooldown_hours = NumberField(
        min_value=0,
        initial=6,
        label="Cooldown (hours)",
        help_text="Minimum time between training runs of the same model.",
    )
    timeout_hours = NumberField(
        min_value=1,
        initial=24,
        label="Timeout (hours)",
        help_text="The request expires if no new version appears within this time.",
    )
    is_active = forms.BooleanField(required=False, initial=True, label="Enabled")

    @staticmethod
    def get_initial_data(trigger: RetrainingTrigger | None) -> dict[str, Any]:
        if trigger is None:
            return {}
        current = {name: getattr(trigger, name) for name in ("kind", "address", "ref", "secret")}
        lines = [f"{name}={text}" for name, text in sorted(trigger.parameters.items())]
        return {
            **current,
            "parameters": "\n".join(lines),
            "cooldown_hours": trigger.cooldown_seconds // SECONDS_PER_HOUR,
            "timeout_hours": max(1, trigger.timeout_seconds // SECONDS_PER_HOUR),
            "is_active": trigger.is_active,
        }

    def clean_parameters(self) -> dict[str, str]:
        lines = [line.strip() for line in self.cleaned_data["parameters"].splitlines()]
        pairs = [line.partition("=") for line in lines if line]
        if any(not equals for _, equals, _ in pairs):
            raise forms.ValidationError("Enter each parameter as name=value.")
        return {name.strip(): text.strip() for name, _, text in pairs}

    def clean(self) -> dict[str, Any]:
        """Convert the hour fields to seconds."""
        fields = dict(super().clean() or {})
        for name in ("cooldown", "timeout"):
            if (hours := fields.pop(f"{name}_hours", None)) is not None:
                fields[f"{name}_seconds"] = hours * SECONDS_PER_HOUR
        return fields
