"""Reject a form that would overwrite a change that was made after it was opened."""

from typing import Any, Final

from django import forms
from django.db.models import Model, QuerySet
from django.utils.crypto import salted_hmac

from common.text_lists import join_first

OPENED_VALUES: Final = "opened_values"
_DIGEST_LENGTH: Final = 8


def reject_if_outdated[FormT: forms.Form](form: FormT, **replaced: object) -> FormT:
    """Add a hidden field with digests of the initial values, and return the form.

    A bound form needs the initial values that are stored now. Data without the field is not checked.

    Args:
        replaced: what the form replaces without showing it in a field, such as ``secret=version``.
    """
    form.fields[OPENED_VALUES] = _OpenedValuesField(form, replaced)
    return form


class _OpenedValuesField(forms.Field):
    widget = forms.HiddenInput

    def __init__(self, form: forms.Form, replaced: dict[str, object]) -> None:
        self.form, self.replaced = form, replaced
        super().__init__(required=False, initial=self._format_digests)

    def has_changed(self, initial: Any, data: Any) -> bool:
        return False

    def bound_data(self, data: Any, initial: Any) -> Any:
        return data or initial

    def validate(self, value: Any) -> None:
        """A field conflicts if it has changed since, and the form would change it again."""
        opened = dict(entry.partition("=")[::2] for entry in str(value or "").split())
        changed = [
            name for name, now in self._get_digests().items() if opened.get(name, now) != now
        ]
        conflicts = [f"the {name}" for name in changed if name in self.replaced]
        conflicts += [
            str(self.form[name].label) for name in changed if name in self.form.changed_data
        ]
        if conflicts:
            raise forms.ValidationError(
                f"Nothing was saved, because someone changed {join_first(conflicts)} after you "
                "opened this form. Open the page again, and repeat your change.",
                code="outdated",
            )

    def _format_digests(self) -> str:
        return " ".join(f"{name}={digest}" for name, digest in self._get_digests().items())

    def _get_digests(self) -> dict[str, str]:
        fields = (field for field in self.form if field.name != OPENED_VALUES)
        values = {field.name: field.initial for field in fields} | self.replaced
        return {name: _digest(value) for name, value in values.items()}


def _digest(value: Any) -> str:
    # Forms that were opened before an upgrade carry SHA-1 digests.
    signature = salted_hmac(OPENED_VALUES, _describe(value), algorithm="sha1")
    return signature.hexdigest()[:_DIGEST_LENGTH]


def _describe(value: Any) -> str:
    """Return text that depends only on the value. Rows without an order may load in any."""
    if isinstance(value, Model):
        return str(value.pk)
    if isinstance(value, set | frozenset | QuerySet):
        return repr(sorted(map(_describe, value)))
    if isinstance(value, list | tuple):
        return repr([_describe(item) for item in value])
    return "" if value is None else str(value)
