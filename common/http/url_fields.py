"""URL fields that accept host names without a dot, such as Compose and Kubernetes service names.

Django's fields reject them. Whether a host may be called is for ``common.http.guard`` to decide.
"""

import re
from typing import TYPE_CHECKING, Any, Final

from django import forms
from django.core.validators import URLValidator
from django.db import models

_SERVICE_NAME: Final = r"[a-z](?:[a-z0-9_-]{0,61}[a-z0-9])?"


class _Validator(URLValidator):
    # The stubs allow a string for the regex, but Django's is compiled.
    regex = re.compile(
        URLValidator.regex.pattern.replace("|localhost)", f"|{_SERVICE_NAME})"),  # type: ignore[union-attr]
        re.IGNORECASE,
    )


class URLFormField(forms.URLField):
    """The form field. A single word without a scheme is more likely a mistake than a host."""

    default_validators = [_Validator()]

    def clean(self, value: Any) -> Any:
        url = super().clean(value)
        if url and "://" not in value:
            URLValidator(message=self.error_messages["invalid"])(url)
        return url


# Django's class is not subscriptable at run time.
if TYPE_CHECKING:
    _DjangoField = models.URLField[str, str]
else:
    _DjangoField = models.URLField


class URLField(_DjangoField):
    """The model field. Its column is that of Django's field, which migrations therefore use."""

    default_validators = [_Validator()]

    def formfield(self, **kwargs: Any) -> Any:
        return super().formfield(**{"form_class": URLFormField, **kwargs})

    def deconstruct(self) -> Any:
        name, _, args, kwargs = super().deconstruct()
        return name, "django.db.models.URLField", args, kwargs
