"""The form renderer produces the same HTML as Django's own templates."""

import datetime as dt

import pytest
from django import forms
from django.forms.renderers import DjangoTemplates
from django.utils.safestring import mark_safe

from catalog.forms.renderer import Renderer

CHOICES = [
    ("", "Any"),
    ("Teams", [(1, "<b>One</b>"), (2, mark_safe("<i>Two</i>"))]),
    ("3", 'Th"ree'),
]
ATTRIBUTES = {
    "class": "form-control",
    "required": True,
    "disabled": False,
    "data-x": '"><script>',
    "maxlength": 9,
}


@pytest.mark.parametrize("value", ["", None, '"><b>x</b>', "1", 2, dt.date(2026, 12, 23)])
@pytest.mark.parametrize(
    "control",
    [
        forms.TextInput, forms.Textarea, forms.NumberInput, forms.EmailInput, forms.URLInput, forms.DateInput,
        forms.DateTimeInput, forms.TimeInput, forms.HiddenInput, forms.PasswordInput, forms.CheckboxInput,
        forms.Select, forms.SelectMultiple, forms.RadioSelect, forms.CheckboxSelectMultiple,
    ],
)  # fmt: skip
def test_widget_html_matches_django(control, value):
    choices = {"choices": CHOICES} if issubclass(control, forms.widgets.ChoiceWidget) else {}
    widget_value = (
        [value] if control in {forms.SelectMultiple, forms.CheckboxSelectMultiple} else value
    )
    widget = control(attrs=ATTRIBUTES, **choices)
    ours, django = (
        widget.render("a&b", widget_value, renderer=renderer())
        for renderer in (Renderer, DjangoTemplates)
    )
    assert ours == django


def test_field_errors_render_only_when_present():
    class Form(forms.Form):
        name = forms.CharField()

    assert "This field is required." in str(Form({}, renderer=Renderer())["name"].errors)
    assert not str(Form({"name": "x"}, renderer=Renderer())["name"].errors)
