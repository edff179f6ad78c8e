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

from assurance.controls.checks import get_all_checks
from assurance.controls.errors import InvalidControlCatalog
from assurance.rules.check import ControlCheck

_PACKAGE_DIR: Final = Path(__file__).parent
_SCHEMA_FILE: Final = _PACKAGE_DIR / "catalogue.schema.json"


@dataclass(frozen=True, kw_only=True)
class ComplianceControl:
    """One requirement of a compliance framework.

    Attributes:
        framework: The framework's key.
        id: The framework's own identifier for the control.
        title: A paraphrased title.
        asks: A summary of the requirement.
        checks: The checks that provide evidence. Empty if Gatehouse has none.
        population: The names of the checks that must have records for the control to be met.
        left_to: The evidence needed from outside Gatehouse, if any.
    """

    framework: str
    id: str
    title: str
    asks: str
    checks: tuple[ControlCheck, ...]
    population: tuple[str, ...]
    left_to: str

    @property
    def name(self) -> str:
        """The qualified name, such as ``soc2/CC8.1``."""
        return f"{self.framework}/{self.id}"


@dataclass(frozen=True, kw_only=True)
class ComplianceFramework:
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
    controls: tuple[ComplianceControl, ...]


@cache
def get_frameworks() -> tuple[ComplianceFramework, ...]:
    """Return the built-in frameworks followed by those in settings.CONTROLS_DIR.

    Raises:
        InvalidControlCatalog: A catalog file is invalid.
    """
    loaded = [load_framework(path) for path in _find_catalog_files()]
    keys = [framework.key for framework in loaded]
    if duplicates := {key for key in keys if keys.count(key) > 1}:
        raise InvalidControlCatalog(f"Two catalogs define the framework {min(duplicates)}.")
    return tuple(loaded)


def find_control(name: str) -> ComplianceControl | None:
    """Return the control with a qualified name such as ``soc2/CC8.1``, or None."""
    return _get_controls_by_name().get(name)


def load_framework(path: Path) -> ComplianceFramework:
    """Load a framework from a catalog file.

    Raises:
        InvalidControlCatalog: The file is invalid.
    """
    try:
        document = yaml.safe_load(path.read_text(encoding="utf-8"))
    except (yaml.YAMLError, UnicodeDecodeError) as error:
        raise InvalidControlCatalog(f"Cannot parse {path.name}: {error}") from error
    problems = sorted(_get_validator().iter_errors(document), key=lambda problem: problem.json_path)
    if problems:
        raise InvalidControlCatalog(f"{path.name}, {problems[0].json_path}: {problems[0].message}")
    return _build_framework(path.name, document)


@cache
def _get_controls_by_name() -> Mapping[str, ComplianceControl]:
    return {
        control.name: control for framework in get_frameworks() for control in framework.controls
    }


def _find_catalog_files() -> Iterator[Path]:
    for directory in (_PACKAGE_DIR / "frameworks", settings.CONTROLS_DIR):
        if directory:
            yield from sorted(Path(directory).glob("*.yaml"))


@cache
def _get_validator() -> Draft202012Validator:
    return Draft202012Validator(json.loads(_SCHEMA_FILE.read_text(encoding="utf-8")))


def _build_framework(file: str, document: Mapping[str, Any]) -> ComplianceFramework:
    key = document["framework"]
    controls = tuple(_build_control(file, key, definition) for definition in document["controls"])
    ids = [control.id for control in controls]
    if duplicates := {control_id for control_id in ids if ids.count(control_id) > 1}:
        raise InvalidControlCatalog(f"{file} defines the control {min(duplicates)} more than once.")
    return ComplianceFramework(
        key=key,
        title=document["title"],
        edition=document["edition"],
        note=document.get("note", ""),
        controls=controls,
    )


def _build_control(file: str, framework: str, definition: Mapping[str, Any]) -> ComplianceControl:
    checks = tuple(_resolve_checks(file, definition))
    counted = [check.name for check in checks if not check.informational]
    population = tuple(definition.get("population", counted[:1]))
    if unknown := set(population) - set(counted):
        raise InvalidControlCatalog(
            f"{file}, {definition['id']}: the population {min(unknown)!r} must be in shown_by, "
            "and cannot be an informational check."
        )
    return ComplianceControl(
        framework=framework,
        id=definition["id"],
        title=definition["title"],
        asks=definition["asks"],
        checks=checks,
        population=population,
        left_to=definition.get("left_to", ""),
    )


def _resolve_checks(file: str, definition: Mapping[str, Any]) -> Iterator[ControlCheck]:
    available = get_all_checks()
    names: Sequence[str] = definition.get("shown_by", ())
    for name in names:
        if name not in available:
            raise InvalidControlCatalog(
                f"{file}, {definition['id']}: unknown check {name!r}. Available checks: "
                f"{', '.join(sorted(available))}."
            )
        yield available[name]
