"""Streaming destination forms. The actions do the remaining validation."""

from typing import Any, Final

from django import forms

from assurance.destinations.actions.pause import MAX_REASON_LENGTH
from audit.streaming.models import BodyLayout, DestinationKind, RecordFormat
from audit.streaming.spec import MAX_NAME_LENGTH, MAX_URL_LENGTH
from catalog.secrets.fields import SecretNameField
from common.forms.numbers import NumberField

_START_CHOICES: Final = (
    ("beginning", "The first entry of the log"),
    ("now", "New events only"),
)
_SECRET_FILE_HELP: Final = "The name of a file in STREAMING_SECRETS_DIR."  # noqa: S105 -- says where it is
_MAX_FILE_NAME_LENGTH: Final = 100
MAX_BIGINT: Final = 2**63 - 1


class _SecretFileField(SecretNameField):
    def __init__(self, label: str, help_text: str = _SECRET_FILE_HELP) -> None:
        super().__init__(label=label, required=False, help_text=help_text)


class DestinationForm(forms.Form):
    """A destination's configuration. Shows only the fields for its kind."""

    name = forms.CharField(
        label="Name", max_length=MAX_NAME_LENGTH, help_text="Lowercase letters, digits and hyphens."
    )
    format = forms.ChoiceField(label="Record format", choices=RecordFormat.choices)
    url = forms.CharField(
        label="URL",
        max_length=MAX_URL_LENGTH,
        help_text="https://host/path, without a query string.",
    )
    layout = forms.ChoiceField(label="Request body", choices=BodyLayout.choices)
    signing_secret = SecretNameField(label="Signing secret", help_text=_SECRET_FILE_HELP)
    authorization_secret = _SecretFileField(
        "Authorization header",
        f"{_SECRET_FILE_HELP} Its content is sent as the Authorization header.",
    )
    host = forms.CharField(label="Host", max_length=253)
    port = NumberField(label="Port", min_value=1, max_value=65_535, initial=6514)
    ca_file = _SecretFileField(
        "CA certificates", f"{_SECRET_FILE_HELP} Defaults to the system's certificates."
    )
    certificate_file = _SecretFileField(
        "Client certificate", f"{_SECRET_FILE_HELP} Needed if the receiver requires mutual TLS."
    )
    key_file = _SecretFileField(
        "Client key", f"{_SECRET_FILE_HELP} Leave empty if the certificate file includes the key."
    )
    file_name = forms.CharField(
        label="File name",
        max_length=_MAX_FILE_NAME_LENGTH,
        help_text="A file in STREAMING_ROOT, such as audit.jsonl.",
    )
    start = forms.ChoiceField(label="Start from", choices=_START_CHOICES)

    def __init__(self, kind: str, *args: Any, is_new: bool, **options: Any) -> None:
        super().__init__(*args, **options)
        visible = {"name", "format", *_FIELDS_BY_KIND[kind], *(["start"] if is_new else [])}
        for name in set(self.fields) - visible:
            del self.fields[name]


_FIELDS_BY_KIND: Final[dict[str, tuple[str, ...]]] = {
    DestinationKind.WEBHOOK: ("url", "layout", "signing_secret", "authorization_secret"),
    DestinationKind.SYSLOG: ("host", "port", "ca_file", "certificate_file", "key_file"),
    DestinationKind.FILE: ("file_name",),
}


class ReplayForm(forms.Form):
    from_index = NumberField(label="From entry", min_value=0)

    def __init__(self, *args: Any, reached: int, **options: Any) -> None:
        super().__init__(*args, **options)
        last = max(reached - 1, 0)
        self.fields[
            "from_index"
        ].help_text = f"The index of an entry that was already sent, from 0 to {last}."


class PauseForm(forms.Form):
    why = forms.CharField(label="Reason", max_length=MAX_REASON_LENGTH)


class DeadLetterForm(forms.Form):
    """Selects one undelivered event, or all of them if the index is empty."""

    index = forms.IntegerField(
        min_value=0, max_value=MAX_BIGINT, required=False, widget=forms.HiddenInput
    )


class DismissForm(DeadLetterForm):
    why = forms.CharField(
        label="Reason",
        max_length=MAX_REASON_LENGTH,
        widget=forms.Textarea(attrs={"rows": 3}),
        help_text=(
            "Explain why the destination does not need these events. The reason is saved in the "
            "audit log."
        ),
    )
