"""Form fields for secrets. None of them sends a secret's value back to the browser."""

from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from django import forms
from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.text import slugify

from catalog.forms.suggestions import DatalistInput
from catalog.secrets.pasted import PastedSecret
from catalog.secrets.stored import MAX_VALUE_LENGTH
from common.http.webhook_signing import SECRET_NAME_PATTERN
from common.secret_names import looks_like_token, mask_name

# typed.js does not save the controls that have data-secret.
_ATTRS: Final = {
    "autocomplete": "off",
    "spellcheck": "false",
    "autocapitalize": "off",
    "data-secret": True,
}


class _WriteOnlyTextarea(forms.Textarea):
    """Stays empty when a form is shown again with errors."""

    def format_value(self, value: Any) -> None:
        return None


class SecretValueField(forms.CharField):
    """A secret's value, which can span lines."""

    is_needed = True
    """Omits the "optional" mark where an empty field keeps the current value."""

    def __init__(self, *, rows: int = 3, **options: Any) -> None:
        widget = _WriteOnlyTextarea({"rows": rows, **_ATTRS})
        super().__init__(max_length=MAX_VALUE_LENGTH, widget=widget, **options)


class SecretNameField(forms.CharField):
    """A secret's name, where no value can be stored. The action rejects a token."""

    current = ""

    def widget_attrs(self, widget: forms.Widget) -> dict[str, Any]:
        """Omit ``maxlength``, with which a browser would cut off a long token."""
        return dict(_ATTRS)

    def __init__(self, **options: Any) -> None:
        super().__init__(max_length=100, **options)

    def get_bound_field(self, form: forms.BaseForm, field_name: str) -> forms.BoundField:
        self.current = form.initial.get(field_name) or ""
        return super().get_bound_field(form, field_name)

    def to_python(self, value: Any) -> str:
        """The page may have shown the current name masked."""
        name = super().to_python(value) or ""
        return self.current if name == mask_name(self.current) else name

    def bound_data(self, data: Any, initial: Any) -> Any:
        name = self.to_python(data)
        is_name = SECRET_NAME_PATTERN.fullmatch(name) and not looks_like_token(name)
        return name if is_name or name == self.current else ""


class _Input(NamedTuple):
    name: str
    value: str = ""


class _CredentialWidget(DatalistInput):
    """``NAME_value`` takes a new value, and ``NAME`` the name of an existing secret."""

    def value_from_datadict(self, data: Mapping[str, Any], files: Any, name: str) -> _Input:
        return _Input(data.get(name, "").strip(), data.get(f"{name}_value", "").strip())

    def use_required_attribute(self, initial: Any) -> bool:
        return False

    def render(
        self, name: str, value: Any, attrs: dict[str, Any] | None = None, renderer: Any = None
    ) -> SafeString:
        entered, attrs = value if isinstance(value, _Input) else _Input(value), attrs or {}
        name_id = f"{attrs.get('id', name)}_name"
        textarea = _WriteOnlyTextarea({**_ATTRS, "rows": 2, "placeholder": "Paste a new value"})
        return format_html(
            '{}{}<label class="gh-help gh-alternative" for="{}">Or the name of an existing secret</label>{}',
            textarea.render(f"{name}_value", None, attrs, renderer),
            format_html('<p class="errorlist">{}</p>', "The value was not saved. Paste it again.")
            if entered.value
            else "",
            name_id,
            super().render(
                name,
                entered.name,
                {**attrs, "id": name_id, "placeholder": "Name, not the value"},
                renderer,
            ),
        )


class CredentialField(SecretNameField):
    """An existing secret's name, or a ``PastedSecret``. Use it on a ``CredentialFormPage``."""

    widget = _CredentialWidget

    def __init__(self, *, purpose: str = "", **options: Any) -> None:
        """``purpose`` starts the name of a new secret. It defaults to the label."""
        super().__init__(**options)
        self.purpose = purpose

    def offer(self, secrets: Iterable[tuple[str, str]]) -> None:
        """Suggest these names, each with a description."""
        self.widget.suggestions = secrets

    def clean(self, value: _Input) -> str | PastedSecret:
        """A new value replaces the current secret."""
        entered = self._interpret(value)
        if entered.value:
            return PastedSecret(slugify(self.purpose or str(self.label)), entered.value)
        return str(super().clean(entered.name))

    def bound_data(self, data: _Input, initial: Any) -> _Input:
        entered = self._interpret(data)
        return entered._replace(name=super().bound_data(entered.name, initial))

    def _interpret(self, entered: _Input) -> _Input:
        """Accept a known name or a token in either control."""
        text = entered.value or entered.name
        if text == self.current or text in dict(self.widget.suggestions):
            return _Input(text)
        return _Input(self.current, text) if looks_like_token(text) else entered
