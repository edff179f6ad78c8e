"""Whether the callers of one model version can call another, according to their signatures.

Inputs follow MLflow's signature enforcement (``_enforce_schema`` in mlflow/models/utils.py): it ignores
extra columns, reorders named ones, and converts a type only without loss.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from catalog.models import ArtifactKind

CODE_KINDS: Final = (ArtifactKind.IMAGE, ArtifactKind.PACKAGE, ArtifactKind.FILE)
"""The kinds of artifacts that can call a model."""
_MAX_CHANGES: Final = 5
_LOSSLESS: Final = frozenset({("integer", "long"), ("integer", "double"), ("float", "double")})
_TENSOR: Final = re.compile(r"tensor (?P<type>\S+) \[[^,\]]*(?:, (?P<shape>.*))?\]")
_FAMILIES: Final = {
    "whole number": re.compile(r"u?int\d*|integer|long|bool|boolean"),
    "number": re.compile(r"float\d*|double"),
    "text": re.compile(r"str|string|object"),
}

Signature = Mapping[str, Any]


class _Column(NamedTuple):
    type: str
    is_required: bool
    is_named: bool


class _Change(NamedTuple):
    text: str
    breaks_callers: bool


@dataclass(frozen=True)
class SignatureChange:
    """The differences, with those that break callers first. A description is empty if there are none."""

    inputs: str = ""
    outputs: str = ""
    is_incompatible: bool = False

    @property
    def description(self) -> str:
        return ", ".join(filter(None, (self.inputs, self.outputs)))


def compare_signatures(before: Signature, after: Signature) -> SignatureChange:
    """A version without a signature is not known to be incompatible."""
    inputs = list(_compare_inputs(_get_columns(before, "input"), _get_columns(after, "input")))
    outputs = list(_compare_outputs(_get_columns(before, "output"), _get_columns(after, "output")))
    is_incompatible = any(change.breaks_callers for change in (*inputs, *outputs))
    return SignatureChange(_describe(inputs), _describe(outputs), is_incompatible)


def _get_columns(signature: Signature, part: str) -> dict[str, _Column]:
    columns = {}
    for position, row in enumerate(signature.get(f"{part}s", ()), start=1):
        name = row["name"] or f"{part} {position}"
        columns[name] = _Column(row["type"], row.get("required", True), bool(row["name"]))
    return columns


def _compare_inputs(old: Mapping[str, _Column], new: Mapping[str, _Column]) -> Iterator[_Change]:
    if bool(old) != bool(new):
        side = "new" if old else "deployed"
        yield _Change(f"the {side} version declares no inputs to compare", breaks_callers=False)
        return
    if old == new and list(old) != list(new):
        yield _Change("the columns are in a different order", breaks_callers=False)
    for name, column in old.items():
        if name not in new:
            yield _Change(f"removed {name}", not column.is_named)
    for name, column in new.items():
        yield from _compare_input(name, old.get(name), column)


def _compare_input(name: str, old: _Column | None, new: _Column) -> Iterator[_Change]:
    if old is None:
        kind = new.type if new.is_required else f"optional {new.type}"
        yield _Change(f"added {name} ({kind})", new.is_required)
        return
    if old.type != new.type:
        is_lossless = (old.type, new.type) in _LOSSLESS
        yield _Change(f"{name} from {old.type} to {new.type}", not is_lossless)
    if new.is_required and not old.is_required:
        yield _Change(f"{name} is required", breaks_callers=True)


def _compare_outputs(old: Mapping[str, _Column], new: Mapping[str, _Column]) -> Iterator[_Change]:
    """Libraries differ in how they name and size a single prediction, which callers do not notice."""
    if not (old and new):
        return
    if len(old) == len(new) == 1:
        new = dict(zip(old, new.values(), strict=True))
    for name, column in old.items():
        label = f"the output {name}" if column.is_named else name
        if name not in new:
            yield _Change(f"removed {label}", breaks_callers=True)
        elif _classify(column.type) != _classify(new[name].type):
            yield _Change(f"{label} from {column.type} to {new[name].type}", breaks_callers=True)


def _classify(column_type: str) -> tuple[str, str]:
    """Return the family of the values, and the shape of one prediction."""
    tensor = _TENSOR.fullmatch(column_type)
    name, shape = (tensor["type"], tensor["shape"] or "") if tensor else (column_type, "")
    for family, pattern in _FAMILIES.items():
        if pattern.fullmatch(name):
            return family, shape
    return name, shape


def _describe(changes: list[_Change]) -> str:
    texts = [change.text for change in sorted(changes, key=lambda row: not row.breaks_callers)]
    if len(texts) > _MAX_CHANGES:
        texts[_MAX_CHANGES:] = [f"and {len(texts) - _MAX_CHANGES} more"]
    return ", ".join(texts)
