"""Forms for absences and delegates."""

from collections.abc import Iterable
from typing import Any

from django import forms

from catalog.forms.moments import MomentField
from catalog.forms.users import UsernameField
from catalog.models import User, UserKind


class AbsenceForm(forms.Form):
    """The start and end of an absence."""

    starts_at = MomentField(label="Start")
    ends_at = MomentField(label="End")


class DelegateForm(forms.Form):
    """Assigns a delegate for an absent user's role."""

    role = forms.ChoiceField(label="Role to delegate")
    person = UsernameField(label="Delegate")

    def __init__(self, data: Any = None, *, roles: Iterable[tuple[str, str]]) -> None:
        super().__init__(data, auto_id="id_deputy_%s")
        field = self.fields["role"]
        if isinstance(field, forms.ChoiceField):
            field.choices = list(roles)
        delegate_field = self.fields["person"]
        if isinstance(delegate_field, UsernameField):
            delegate_field.suggest(User.objects.filter(kind=UserKind.PERSON))
