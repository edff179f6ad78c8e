"""The gates that each evidence kind offers in the policy editor."""

import re
from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import Any

from django import forms

from catalog.errors import InvalidInput
from common.forms.numbers import NumberField
from releases.forms.policies import make_unique_name
from releases.forms.policy_draft import format_gate_condition, get_rule_list
from releases.forms.policy_rules.expressions import build_limit_field
from releases.forms.policy_rules.fields import LicensesField
from report_formats.discovery import get_uploadable_kinds
from report_formats.gate_presets import Preset, PresetParameter


class PresetForm(forms.Form):
    """The parameters of one preset. Its fields are rendered outside the editor's form element."""

    def __init__(self, kind: str, preset: Preset, data: Mapping[str, str] | None = None) -> None:
        self.kind, self.preset = kind, preset
        super().__init__(data, prefix=f"{kind}:{preset.name}")
        for name, default in preset.asks.items():
            field = self.fields[name] = self._build_field(name, default)
            field.required = data is not None and self.add_prefix(name) in data
            field.widget.attrs["form"] = "policy"

    def add_prefix(self, field_name: str) -> str:
        return f"{self.prefix}:{field_name}"

    def _build_field(self, name: str, default: PresetParameter) -> forms.Field:
        label = name.replace("_", " ")
        if isinstance(default, tuple):
            return LicensesField(label=label, initial=default)
        if isinstance(default, str):
            return forms.CharField(label=label, initial=default, max_length=200)
        fact = re.search(rf"evidence\.([\w.]+) \S+ \{{{name}\}}", self.preset.expression)
        return build_limit_field(self.kind, fact[1] if fact else name, label=label, initial=default)

    def build_gate(self) -> dict[str, Any]:
        values = {}
        for name, value in self.cleaned_data.items():
            if value in forms.Field.empty_values:
                continue
            is_number = isinstance(self.fields[name], NumberField)
            values[name] = Decimal(value) if is_number else value
        return self.preset.build_gate(self.kind, values)


def add_preset_gate(document: Any, preset_key: str, data: Mapping[str, str]) -> tuple[Any, str]:
    """Add a gate from a preset and return the new document and the gate's title.

    Args:
        preset_key: ``<kind>:<preset name>``, as sent by the preset's button.
        data: The submitted form values.

    Raises:
        InvalidInput: The preset does not exist or a value is invalid.
    """
    kind, _, name = preset_key.partition(":")
    preset = next((row for row in get_kind_presets(kind) if row.name == name), None)
    if preset is None or not isinstance(document, dict):
        raise InvalidInput(
            "Cannot add the gate. Select an existing preset and make sure that the document is a JSON object."
        )
    form = PresetForm(kind, preset, data)
    for name, errors in form.errors.items():
        raise InvalidInput(f"The value for {form[name].label} is not valid. {errors[0]}")
    gate = form.build_gate()
    gates = get_rule_list(document, "gates")
    gate["name"] = make_unique_name(preset.name, gates)
    return {**document, "gates": [*gates, gate]}, str(gate["title"])


def get_kind_presets(kind: str) -> Sequence[Preset]:
    """Return the presets of an evidence kind, or none if the kind cannot be uploaded."""
    return next((parser.presets for parser in get_uploadable_kinds() if parser.kind == kind), ())


def find_edited_preset(data: Mapping[str, str]) -> tuple[str, Preset] | None:
    """Return the kind and the first preset whose fields the user changed."""
    for kind in get_uploadable_kinds():
        for preset in kind.presets:
            form = PresetForm(kind.kind, preset, data)
            if any(form.add_prefix(name) in data for name in form.changed_data):
                return kind.kind, preset
    return None


def get_preset_choices(data: Mapping[str, str] | None = None) -> list[dict[str, Any]]:
    """Return each evidence kind that has presets, with every preset's fields and resulting rule."""
    return [
        {
            "kind": kind.kind,
            "title": kind.title,
            "presets": [_describe_preset(kind.kind, preset, data) for preset in kind.presets],
        }
        for kind in get_uploadable_kinds()
        if kind.presets
    ]


def _describe_preset(kind: str, preset: Preset, data: Mapping[str, str] | None) -> dict[str, Any]:
    is_submitted = any(name.startswith(f"{kind}:{preset.name}:") for name in data or ())
    form = PresetForm(kind, preset, data if is_submitted else None)
    return {
        "key": f"{kind}:{preset.name}",
        "title": preset.format_title(),
        "rule": format_gate_condition(preset.build_gate(kind, {})),
        "fields": form,
    }
