"""The list field splits what people type and paste."""

import pytest
from django import forms
from hypothesis import given, settings
from hypothesis import strategies as st

from common.forms.lists import ListField, TextListField, format_list
from common.forms.numbers import NumberField


@pytest.mark.parametrize(
    "typed",
    [
        "api, worker", "api,worker,", "api worker", "api; worker", "api\tworker", "api\r\nworker",
        "- api - worker", "\u2022 api\n\u2022 worker", '["api", "worker"]', "[api, worker]",
        "'api', 'worker'", "\u201capi\u201d \u201cworker\u201d", "api\u3001worker",
        "\ufeffapi,\u00a0worker, api",
    ],
)  # fmt: skip
def test_separators_and_decoration_give_the_same_list(typed):
    assert ListField().clean(typed) == ["api", "worker"]


@pytest.mark.parametrize("name", ["[Mm]igrations/[ab]", "*.{js,ts}", "o'brien", "renovate[bot]"])
def test_brackets_and_apostrophes_stay_in_a_name(name):
    assert ListField().clean(name) == [name]


def test_spaces_that_may_belong_to_a_name_need_quotes():
    field = ListField(allows_spaces=True)
    assert field.clean('sex, "age group"') == ["sex", "age group"]
    with pytest.raises(forms.ValidationError, match="Separate sex and age with commas"):
        field.clean("sex age, region")


def test_items_are_converted_and_may_repeat():
    assert ListField(item=NumberField()).clean("10; 10 50") == [10, 10, 50]


def test_long_text_is_rejected():
    with pytest.raises(forms.ValidationError, match="at most 20000 characters"):
        ListField().clean('"{' * 100_000)


@pytest.mark.parametrize(
    ("stored", "typed", "saved"),
    [("a,b c", None, "a,b c"), ("b c", None, "b c"), ("a", "a;b", "a, b"), ("a", "a,b", "a,b")],
)
def test_stored_text_changes_only_with_its_names(stored, typed, saved):
    class Form(forms.Form):
        names = TextListField(allows_spaces=True)

    typed = typed or Form(initial={"names": stored})["names"].value()
    form = Form({"names": typed}, initial={"names": stored})
    assert form.is_valid() and form.cleaned_data["names"] == saved


@settings(derandomize=True, max_examples=300)
@given(st.lists(st.text("ab ,;-*[]{}'", min_size=1).map(str.strip).filter(bool), unique=True))
def test_stored_list_is_shown_as_text_that_reads_the_same(names):
    assert ListField(allows_spaces=True).clean(format_list(names)) == names
