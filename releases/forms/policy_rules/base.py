"""A form over part of a policy document. It writes only the fields that the user changed."""

import copy
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, TypeAlias

from django import forms

from releases.actions.save_policy_version import find_policy_problems

Path: TypeAlias = tuple[str | int, ...]


class NamesField(forms.CharField):
    """A list of names, separated by commas."""

    def __init__(self, **options: Any) -> None:
        super().__init__(
            **{"required": False, "help_text": "Separate them with commas.", **options}
        )

    def prepare_value(self, value: Any) -> Any:
        return ", ".join(value) if isinstance(value, list) else value

    def has_changed(self, initial: Any, data: Any) -> bool:
        return super().has_changed(self.prepare_value(initial), data)

    def clean(self, value: Any) -> list[str]:
        return list(dict.fromkeys(filter(None, map(str.strip, super().clean(value).split(",")))))


class DecimalTextField(forms.DecimalField):
    """A number that the policy stores as text."""

    def __init__(self, **options: Any) -> None:
        widget = forms.NumberInput({"step": "any"})
        super().__init__(
            max_digits=30, decimal_places=15, widget=widget, **{"required": False, **options}
        )

    def has_changed(self, initial: Any, data: Any) -> bool:
        return super().has_changed(self.to_python(initial), data)

    def clean(self, value: Any) -> str | None:
        number = super().clean(value)
        return None if number is None else f"{number:f}"


def build_checkboxes(
    label: str, choices: Iterable[tuple[str, Any]], help_text: str = "", *, required: bool = False
) -> forms.Field:
    return forms.MultipleChoiceField(
        label=label,
        choices=list(choices),
        help_text=help_text,
        required=required,
        widget=forms.CheckboxSelectMultiple,
    )


class RuleForm(forms.Form):
    """Edits the object at ``path``. After validation, ``document`` is the edited copy."""

    prefix = "rule"
    heading = ""

    def __init__(self, data: Any, document: dict[str, Any], path: Path) -> None:
        super().__init__(data)
        self.document, self.path = copy.deepcopy(document), path
        self.rule: dict[str, Any] = _read(self.document, path)
        self._paths: dict[str, Path] = {}
        self._sections: dict[str, list[str]] = {"": []}
        self._section = ""

    def start_section(self, title: str) -> None:
        """Put the following fields in a collapsed section."""
        self._section = title

    def add(self, field: forms.Field, *path: str | int, name: str = "") -> None:
        """Add a field for the value at this path in the rule. A subclass applies one without a path."""
        name = name or "_".join(map(str, path))
        self.fields[name] = field
        self._sections.setdefault(self._section, []).append(name)
        if path:
            self._paths[name] = path
            with suppress(LookupError):
                self.initial[name] = _read(self.rule, path)

    @property
    def sections(self) -> list[tuple[str, list[forms.BoundField], bool]]:
        """Each section's title and fields, and whether it has an error."""
        return [
            (title, [self[name] for name in names], any(name in self.errors for name in names))
            for title, names in self._sections.items()
        ]

    def apply_changes(self) -> None:
        for name in sorted(self._paths.keys() & self.changed_data):
            *parents, key = self._paths[name]
            parent: Any = self.rule
            for step in parents:
                parent = parent[step] if isinstance(step, int) else parent.setdefault(step, {})
            value = parent[key] = self.cleaned_data[name]
            if value in forms.Field.empty_values:
                del parent[key]
            if not parent and parents in (["when"], ["applies_to"]):
                del self.rule[str(parents[0])]

    def clean(self) -> None:
        """Validate the whole document, and show each problem at its field."""
        if self.errors:
            return
        self.apply_changes()
        names = {_format_path((*self.path, *path)): name for name, path in self._paths.items()}
        for problem in find_policy_problems(self.document):
            name = names.get(problem.path) or names.get(problem.path.rpartition("[")[0])
            self.add_error(name, problem.sentence)


def _read(value: Any, path: Path) -> Any:
    for step in path:
        value = value[step]
    return value


def _format_path(path: Path) -> str:
    return "$" + "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in path)
