"""Build form fields from model fields, so that labels, help, choices and limits are defined once."""

from collections.abc import Sequence
from typing import Any

from django import forms
from django.db import models

from catalog.forms.moments import MomentField


def build_form_fields(model: type[models.Model], names: Sequence[str]) -> dict[str, forms.Field]:
    """Return form fields for the named model fields, in the given order."""
    return forms.fields_for_model(model, names, formfield_callback=_build_form_field)


def _build_form_field(field: "models.Field[Any, Any]", **options: Any) -> forms.Field | None:
    if isinstance(field, models.DateTimeField):
        options["form_class"] = MomentField
    if isinstance(field, models.TextField):
        options["widget"] = forms.Textarea(attrs={"rows": 3})
    return field.formfield(**options)
