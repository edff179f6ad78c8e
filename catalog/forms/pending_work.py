"""The form that decides about pending work when a token is revoked or an account deactivated."""

from collections.abc import Mapping
from typing import Any, Final

from django import forms

_STOP: Final = "stop"
_CONTINUE: Final = "go_on"
KEEP_PENDING_WORK: Final = {"under_way": _CONTINUE}
"""Initial data for a token that has a replacement."""


class PendingWorkForm(forms.Form):
    """Whether to stop pending work. Stopping is the safe default."""

    under_way = forms.ChoiceField(
        label="Pending work",
        choices=[
            (_STOP, "Stop it. It can be requested again."),
            (_CONTINUE, "Let it continue, for example when rotating a pipeline's token."),
        ],
        initial=_STOP,
        widget=forms.RadioSelect,
    )

    def __init__(self, data: Mapping[str, Any] | None = None) -> None:
        # The field is not shown if nothing is pending. Work that appears in the meantime is
        # stopped.
        super().__init__(None if data is None else {"under_way": data.get("under_way", _STOP)})

    def clean(self) -> dict[str, Any]:
        """Convert the choice to a boolean."""
        fields = super().clean() or self.cleaned_data
        return {"keep_pending_work": fields.get("under_way") == _CONTINUE}
