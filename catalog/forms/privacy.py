"""Forms for erasures, legal holds and retention periods."""

from django import forms

from audit.privacy.models import ErasureBasis, HoldKind
from catalog.actions.place_legal_hold import MAX_HOLD_REASON_LENGTH
from common.forms.numbers import NumberField


class ErasureForm(forms.Form):
    """The legal basis for an erasure."""

    basis = forms.ChoiceField(
        label="Legal basis",
        choices=ErasureBasis.choices,
        help_text="The ground under GDPR Article 17. It appears in the receipt.",
    )


class LegalHoldForm(forms.Form):
    """The target and reason of a legal hold."""

    kind = forms.ChoiceField(label="Applies to", choices=HoldKind.choices)
    about = forms.CharField(
        label="Identifier",
        max_length=200,
        help_text="A username, a project slug, or a change request number such as CR-12.",
    )
    reason = forms.CharField(
        label="Reason",
        max_length=MAX_HOLD_REASON_LENGTH,
        help_text="For example a case number. Stored separately from the audit log entries.",
    )


class RetentionForm(forms.Form):
    """The retention period of a data class."""

    days = NumberField(
        label="Retention period (days)",
        required=False,
        min_value=0,
        help_text="Leave empty to retain the data indefinitely.",
    )
