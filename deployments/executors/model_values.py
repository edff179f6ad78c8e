"""Set the Helm values that a target binds to models and prompts."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final, Self

from catalog.db.validation import FieldErrors
from catalog.models import Artifact, ArtifactVersion
from deployments.delivery.plan import MODEL_VALUES_OPTION
from deployments.delivery.references import (
    SCHEMES,
    build_reference,
    find_expected_models,
)
from deployments.executors.image_slots import Key, get_value
from deployments.executors.object_field import ObjectField
from deployments.executors.pinning import Pins
from deployments.models import ReferenceForm, Target
from deployments.rendering import Manifest, Rendering
from deployments.rendering.chart_values import Values

_NAME: Final = r"(?:[^.\s\[\]\\]|\\\.)+"
_STEP: Final = rf"{_NAME}(?:\[[0-9]{{1,3}}\])*"
_KEY: Final = re.compile(rf"{_STEP}(?:\.{_STEP}){{0,15}}")
"""A key as ``helm --set`` takes it: https://helm.sh/docs/intro/using_helm/."""


def parse_key(text: str) -> Key:
    steps = re.findall(rf"\[([0-9]+)\]|({_NAME})", text)
    return tuple(int(index) if index else name.replace("\\.", ".") for index, name in steps)


def format_key(key: Key) -> str:
    steps = (
        f"[{step}]" if isinstance(step, int) else "." + step.replace(".", "\\.") for step in key
    )
    return "".join(steps).removeprefix(".")


def _expand(entry: Any) -> dict[str, Any]:
    given = entry if isinstance(entry, dict) else {"key": entry}
    return {"key": "", "reference": ReferenceForm.REGISTRY.value, **given}


class _ModelValuesField(ObjectField):
    def find(self, target: Target, artifact: Artifact) -> dict[str, str] | None:
        """Return the artifact's ``key`` and ``reference``, if it is bound."""
        entries = self.of(target)
        entry = entries.get(artifact.name) or entries.get(artifact.display_name)
        return _expand(entry) if entry and artifact.kind in SCHEMES else None

    def display(self, target: Target) -> str:
        entries = self.of(target).items()
        return ", ".join(f"{name} → {_expand(entry)['key']}" for name, entry in entries)

    def complaints(self, target: Target) -> FieldErrors:
        """A model may be bound before its first version is imported."""
        if (errors := super().complaints(target)) or not self.of(target):
            return errors
        others = Artifact.objects.filter(
            project=target.environment.project_id, name__in=self.of(target)
        ).exclude(kind__in=SCHEMES)
        messages = [f"{artifact.name} is not a model or a prompt." for artifact in others]
        return {self.name: messages} if messages else {}

    def validate(self, value: dict[str, Any]) -> list[str]:
        entries = {name: _expand(entry) for name, entry in value.items()}
        if invalid := [
            f'Map {name!r:.80} to a values key, such as "model.uri", or to a key and a reference '
            f'({", ".join(ReferenceForm.values)}), such as {{"key": "model.uri", "reference": "storage"}}.'
            for name, entry in entries.items()
            if entry.keys() != {"key", "reference"}
            or entry["reference"] not in ReferenceForm.values
            or not (isinstance(entry["key"], str) and _KEY.fullmatch(entry["key"]))
        ]:
            return invalid
        is_unique = len({entry["key"] for entry in entries.values()}) == len(entries)
        return [] if is_unique else ["Give each model or prompt a key of its own."]


MODEL_VALUES_FIELD: Final = _ModelValuesField(
    name=MODEL_VALUES_OPTION,
    label="Model values",
    help='the Helm value that Gatehouse sets for each model or prompt, such as {"fraud": "modelUri"}.',
)


@dataclass(frozen=True)
class ModelValues:
    """The key and the reference of each bound artifact, by name."""

    entries: Mapping[str, tuple[str, str]]

    @classmethod
    def load(cls, versions: Sequence[ArtifactVersion], target: Target) -> Self:
        """A model that is not in the release keeps its deployed version, whatever the values say.

        Raises:
            PermanentError: a version has no usable reference.
        """
        if not MODEL_VALUES_FIELD.of(target):
            return cls({})
        expected = find_expected_models(target.environment, versions)
        return cls(
            {
                name: (entry["key"], build_reference(version, entry["reference"]))
                for name, version in expected.items()
                if (entry := MODEL_VALUES_FIELD.find(target, version.artifact))
            }
        )

    def apply(self, values: Mapping[str, Any], defaults: Values) -> Values:
        """Return a copy of the values with the references set."""
        assignments: dict[Key, Any] = {}
        for text, reference in self.entries.values():
            key = parse_key(text)
            # The chart's schema may require a number where its default is one.
            is_number = type(get_value(defaults, key)) is int and re.fullmatch(
                r"[1-9][0-9]{0,5}", reference
            )
            assignments[key] = int(reference) if is_number else reference
        return Pins(assignments, defaults).apply(values)

    def describe(
        self,
        rendering: Rendering,
        requested: Values | None,
        render: Callable[[ModelValues], Sequence[Manifest]],
    ) -> Rendering:
        """Add the bound values to a rendering. ``requested`` are the values that came with the request."""

        def render_with(name: str, reference: str) -> Sequence[Manifest]:
            return render(ModelValues({**self.entries, name: (self.entries[name][0], reference)}))

        bound = {
            name: (text, partial(render_with, name)) for name, (_, text) in self.entries.items()
        }
        warnings = [*rendering.warnings, *self._describe_overrides(requested or {})]
        return replace(rendering, bound_values=bound, warnings=warnings)

    def _describe_overrides(self, requested: Values) -> Iterator[str]:
        for key, reference in self.entries.values():
            if str(get_value(requested, parse_key(key)) or reference) != reference:
                yield f"The target sets {key} to {reference}, which overrides the values file."
