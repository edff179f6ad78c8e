"""A form over part of a policy document. It writes only the fields that the user changed."""

import copy
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from django import forms

from releases.actions.save_policy_version import find_policy_problems
from releases.policy.document.problems import PolicyProblem
from releases.policy_names.checks import check_names
from releases.policy_names.recent_builds import RecentBuilds
from releases.policy_names.result import NameChecks

type Path = tuple[str | int, ...]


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

    def __init__(
        self, data: Any, document: dict[str, Any], path: Path, builds: RecentBuilds
    ) -> None:
        super().__init__(data)
        self.document, self.path, self.builds = copy.deepcopy(document), path, builds
        self._original = document
        self._checks = NameChecks()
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

    @property
    def name_checks(self) -> NameChecks:
        """What the rule's names match: as entered, or as they were when the form opened."""
        checks = self._checks if self.is_bound else check_names(self._original, self.builds)
        return checks.under(_format_path(self.path))

    def apply_changes(self) -> None:
        for name in sorted(self._paths.keys() & self.changed_data):
            *parents, key = self._paths[name]
            parent: Any = self.rule
            for step in parents:
                parent = parent[step] if isinstance(step, int) else parent.setdefault(step, {})
            value = parent[key] = self.cleaned_data[name]
            if value in forms.Field.empty_values:
                del parent[key]
            if not parent and parents in (["when"], ["applies_to"], ["touches"]):
                del self.rule[str(parents[0])]

    def clean(self) -> None:
        """Validate the whole document, and show each problem at its field."""
        if self.errors:
            return
        self.apply_changes()
        problems = find_policy_problems(self.document)
        if not problems:
            self._checks = check_names(self.document, self.builds)
            mistakes = self._checks.find_new_mistakes(self._original)
            problems = [PolicyProblem(row.term.path, row.problem) for row in mistakes]
        names = {_format_path((*self.path, *path)): name for name, path in self._paths.items()}
        for problem in problems:
            name = names.get(problem.path) or names.get(problem.path.rpartition("[")[0])
            self.add_error(name, problem.sentence)


def _read(value: Any, path: Path) -> Any:
    for step in path:
        value = value[step]
    return value


def _format_path(path: Path) -> str:
    return "$" + "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in path)
