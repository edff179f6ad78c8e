"""Load the YAML catalogs that define each framework's controls and their checks."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Final

import yaml
from django.conf import settings
from jsonschema import Draft202012Validator

from assurance.controls.check import Check
from assurance.controls.checks import all_checks
from assurance.controls.errors import BrokenCatalogue

_HERE: Final = Path(__file__).parent
_SCHEMA_FILE: Final = _HERE / "catalogue.schema.json"


@dataclass(frozen=True, kw_only=True)
class Control:
    """One requirement of a compliance framework.

    Attributes:
        framework: The framework's key.
        id: The framework's own identifier for the control.
        title: A paraphrased title.
        asks: A summary of the requirement.
        checks: The checks that provide evidence. Empty if Gatehouse has none.
        left_to: The evidence needed from outside Gatehouse, if any.
    """

    framework: str
    id: str
    title: str
    asks: str
    checks: tuple[Check, ...]
    left_to: str

    @property
    def name(self) -> str:
        """The qualified name, such as ``soc2/CC8.1``."""
        return f"{self.framework}/{self.id}"


@dataclass(frozen=True, kw_only=True)
class Framework:
    """A compliance framework.

    Attributes:
        key: The identifier used in URLs.
        edition: The version of the standard that the control IDs refer to.
        note: A remark displayed with the framework.
    """

    key: str
    title: str
    edition: str
    note: str
    controls: tuple[Control, ...]


@cache
def frameworks() -> tuple[Framework, ...]:
    """Return the built-in frameworks followed by those in settings.CONTROLS_DIR.

    Raises:
        BrokenCatalogue: A catalog file is invalid.
    """
    loaded = [read(path) for path in _files()]
    keys = [framework.key for framework in loaded]
    if duplicates := {key for key in keys if keys.count(key) > 1}:
        raise BrokenCatalogue(f"Two catalogs define the framework {min(duplicates)}.")
    return tuple(loaded)


def control_named(name: str) -> Control | None:
    """Return the control with a qualified name such as ``soc2/CC8.1``, or None."""
    return _by_name().get(name)


def read(path: Path) -> Framework:
    """Load a framework from a catalog file.

    Raises:
        BrokenCatalogue: The file is invalid.
    """
    try:
        document = yaml.safe_load(path.read_text(encoding="utf-8"))
    except (yaml.YAMLError, UnicodeDecodeError) as error:
        raise BrokenCatalogue(f"Cannot parse {path.name}: {error}") from error
    problems = sorted(_validator().iter_errors(document), key=lambda problem: problem.json_path)
    if problems:
        raise BrokenCatalogue(f"{path.name}, {problems[0].json_path}: {problems[0].message}")
    return _framework(path.name, document)


@cache
def _by_name() -> Mapping[str, Control]:
    return {control.name: control for framework in frameworks() for control in framework.controls}


def _files() -> Iterator[Path]:
    for directory in (_HERE / "frameworks", settings.CONTROLS_DIR):
        if directory:
            yield from sorted(Path(directory).glob("*.yaml"))


@cache
def _validator() -> Draft202012Validator:
    return Draft202012Validator(json.loads(_SCHEMA_FILE.read_text(encoding="utf-8")))


def _framework(file: str, document: Mapping[str, Any]) -> Framework:
    key = document["framework"]
    controls = tuple(_control(file, key, definition) for definition in document["controls"])
    ids = [control.id for control in controls]
    if duplicates := {control_id for control_id in ids if ids.count(control_id) > 1}:
        raise BrokenCatalogue(f"{file} defines the control {min(duplicates)} more than once.")
    return Framework(
        key=key,
        title=document["title"],
        edition=document["edition"],
        note=document.get("note", ""),
        controls=controls,
    )


def _control(file: str, framework: str, definition: Mapping[str, Any]) -> Control:
    return Control(
        framework=framework,
        id=definition["id"],
        title=definition["title"],
        asks=definition["asks"],
        checks=tuple(_checks(file, definition)),
        left_to=definition.get("left_to", ""),
    )


def _checks(file: str, definition: Mapping[str, Any]) -> Iterator[Check]:
    available = all_checks()
    names: Sequence[str] = definition.get("shown_by", ())
    for name in names:
        if name not in available:
            raise BrokenCatalogue(
                f"{file}, {definition['id']}: unknown check {name!r}. Available checks: "
                f"{', '.join(sorted(available))}."
            )
        yield available[name]
