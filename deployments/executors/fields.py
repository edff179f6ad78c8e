"""Target fields, each declared once for the form, the API and the database."""

from dataclasses import dataclass
from typing import Any, Final

from django import forms
from rest_framework import serializers

from catalog.api.strict import StrictCharField
from catalog.db.validation import FieldErrors, collect_field_errors, collect_text_errors
from catalog.secrets.fields import CredentialField
from common.forms.lists import TextListField
from common.http.url_fields import URLFormField
from deployments.models import Target

PLAIN_TEXT_ATTRS: Final = {"autocapitalize": "off", "spellcheck": "false"}


@dataclass(frozen=True, kw_only=True)
class TargetField:
    """A text field of a target. Subclasses handle other types.

    Attributes:
        name: the name of the form field, the API field and, if there is one, the column.
        missing: the error message for an empty value. Without one, the field is optional.
        for_clients: the field's description in API responses.
        is_shown: whether the target settings page displays the field.
    """

    name: str
    label: str
    help: str = ""
    longest: int = 200
    missing: str = ""
    for_clients: str = ""
    is_shown: bool = True

    # Forms and API

    def on_form(self, help_text: str) -> forms.Field:
        """Return the form field. It is optional here, and validated once the executor is known."""
        return forms.CharField(
            required=False,
            max_length=self.longest,
            label=self.label,
            help_text=help_text,
            widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
        )

    def in_request(self) -> serializers.Field[Any, Any, Any, Any]:
        return StrictCharField(max_length=self.longest, required=False, allow_blank=True)

    def in_answer(self) -> serializers.Field[Any, Any, Any, Any]:
        return serializers.CharField(**self._response_options())

    def _response_options(self) -> dict[str, Any]:
        options: dict[str, Any] = {"help_text": self.for_clients} if self.for_clients else {}
        return (
            options
            if self._has_column
            else {**options, "source": f"options.{self.name}", "default": ""}
        )

    # Storage

    @property
    def empty(self) -> Any:
        """The value stored for a target whose executor does not use the field."""
        return ""

    def of(self, target: Target) -> Any:
        if self._has_column:
            return getattr(target, self.name)
        return target.options.get(self.name, self.empty)

    def display(self, target: Target) -> Any:
        """Return the value for the target settings page."""
        return self.of(target)

    def put(self, target: Target, value: Any) -> None:
        """Set the value on the target. The caller saves it."""
        if self._has_column:
            setattr(target, self.name, value)
        elif value == self.empty:
            target.options.pop(self.name, None)
        else:
            target.options[self.name] = value

    def complaints(self, target: Target) -> FieldErrors:
        """Return the validation errors for the target's value, keyed by the field name."""
        value = self.of(target)
        if self.missing and value == self.empty:
            return {self.name: [self.missing]}
        if self._has_column:
            return collect_field_errors(target, self.name)
        return collect_text_errors(self.name, value, max_length=self.longest)

    @property
    def _has_column(self) -> bool:
        return any(self.name == column.name for column in Target._meta.concrete_fields)


@dataclass(frozen=True, kw_only=True)
class NamesField(TargetField):
    """Comma-separated names."""

    allows_spaces: bool = False

    def on_form(self, help_text: str) -> forms.Field:
        return TextListField(
            allows_spaces=self.allows_spaces,
            max_length=self.longest,
            label=self.label,
            help_text=help_text,
        )


class FlagField(TargetField):
    """An option that is off by default."""

    @property
    def empty(self) -> bool:
        return False

    def on_form(self, help_text: str) -> forms.Field:
        return forms.BooleanField(required=False, label=self.label, help_text=help_text)

    def in_request(self) -> serializers.Field[Any, Any, Any, Any]:
        return serializers.BooleanField(required=False, help_text=self.for_clients)

    def in_answer(self) -> serializers.Field[Any, Any, Any, Any]:
        options: dict[str, Any] = self._response_options() | {"default": False}
        return serializers.BooleanField(**options)

    def display(self, target: Target) -> str:
        return "Yes" if self.of(target) else ""

    def complaints(self, target: Target) -> FieldErrors:
        return {} if isinstance(self.of(target), bool) else {self.name: ["Use true or false."]}


class AddressField(TargetField):
    """A URL field."""

    def on_form(self, help_text: str) -> forms.Field:
        """Return the form field. A URL without a scheme defaults to ``https``."""
        return URLFormField(
            required=False,
            max_length=self.longest,
            assume_scheme="https",
            label=self.label,
            help_text=help_text,
        )


@dataclass(frozen=True, kw_only=True)
class SecretField(TargetField):
    """The name of a secret. The form also takes a new value."""

    longest: int = 100
    is_shown: bool = False

    def on_form(self, help_text: str) -> forms.Field:
        return CredentialField(required=False, label=self.label, help_text=help_text)
