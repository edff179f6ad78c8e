"""What people type about absences."""

from collections.abc import Iterable
from typing import Any

from django import forms

from catalog.forms.moments import MomentField
from catalog.forms.people import PersonChoice
from catalog.models import User, UserKind


class AbsenceForm(forms.Form):
    """From when until when."""

    starts_at = MomentField(label="Away from")
    ends_at = MomentField(label="Until", help_text="You need not say why.")


class DeputyForm(forms.Form):
    """Who has a role of somebody who is away."""

    role = forms.ChoiceField(label="Role of who is away")
    person = PersonChoice(label="Deputy")

    def __init__(self, data: Any = None, *, roles: Iterable[tuple[str, str]]) -> None:
        super().__init__(data, auto_id="id_deputy_%s")
        field = self.fields["role"]
        if isinstance(field, forms.ChoiceField):
            field.choices = list(roles)
        deputy = self.fields["person"]
        if isinstance(deputy, PersonChoice):
            deputy.suggest(User.objects.filter(kind=UserKind.PERSON))
