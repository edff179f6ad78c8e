"""Source paths: the parts of a monorepo whose commits count toward an artifact's authors.

People who changed nothing under these paths can approve the artifact. The paths are therefore a
project setting, and a pipeline cannot narrow them.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from catalog.db.validation import check_text, run_validator
from catalog.errors import InvalidInput
from catalog.models import Project
from catalog.models.artifact import ARTIFACT_NAME_VALIDATOR

ANY_ARTIFACT: Final = "*"
MAX_PATHS: Final = 20
MAX_COUNTED_PATHS: Final = 2 * MAX_PATHS
"""With the project's pipeline files."""
MAX_PATH_LENGTH: Final = 300
_MAX_ARTIFACTS: Final = 200

SourcePaths = Mapping[str, Sequence[str]]
"""Paths by artifact name. No paths means the whole repository."""


def clean_paths(field: str, paths: Sequence[str], limit: int = MAX_PATHS) -> list[str]:
    """Return the distinct paths, sorted and without trailing slashes.

    Raises:
        InvalidInput: a path is not a plain path below the repository's root.
    """
    if len(paths) > limit:
        raise InvalidInput.for_field(field, f"Use at most {limit} paths per artifact.")
    cleaned = set()
    for value in paths:
        path = check_text(field, value, max_length=MAX_PATH_LENGTH).strip()
        path = path.removeprefix("./").rstrip("/")
        if {"", ".", ".."} & set(path.split("/")) or set(path) & set("*?\\:,\n\r"):
            raise InvalidInput.for_field(
                field,
                f"Invalid path {value!r}. Enter a directory or file relative to the repository's "
                "root, such as services/api, without wildcards.",
            )
        cleaned.add(path)
    return sorted(cleaned)


def clean_source_paths(setting: SourcePaths) -> dict[str, list[str]]:
    """Validate and normalize a project's setting."""
    if len(setting) > _MAX_ARTIFACTS:
        raise InvalidInput.for_field("source_paths", f"List at most {_MAX_ARTIFACTS} artifacts.")
    for name in setting.keys() - {ANY_ARTIFACT}:
        run_validator(ARTIFACT_NAME_VALIDATOR, "source_paths", name)
    return {name: clean_paths("source_paths", setting[name]) for name in sorted(setting)}


def get_paths(setting: SourcePaths, artifact: str) -> Sequence[str]:
    """Return the artifact's own paths, or else the project's default."""
    return setting.get(artifact, setting.get(ANY_ARTIFACT, ()))


def covers(paths: Sequence[str], required: Sequence[str]) -> bool:
    """Return whether every file under ``required`` is also under ``paths``."""
    return not paths or (
        bool(required)
        and all(any(f"{inner}/".startswith(f"{outer}/") for outer in paths) for inner in required)
    )


def is_narrowed(before: SourcePaths, after: SourcePaths) -> bool:
    """Return whether a file stops counting for any artifact."""
    return any(
        not covers(get_paths(after, name), get_paths(before, name)) for name in {*before, *after}
    )


def check_counted_paths(project: Project, artifact: str, paths: Sequence[str]) -> list[str]:
    """Return the cleaned paths for which a pipeline counted authors.

    Raises:
        InvalidInput: they leave out a part of the repository that counts for the artifact.
    """
    counted = clean_paths("paths", paths, MAX_COUNTED_PATHS)
    required = get_paths(project.source_paths, artifact)
    if not covers(counted, required):
        raise InvalidInput.for_field(
            "paths",
            f"The authors of {artifact} must cover {', '.join(required) or 'the whole repository'}, "
            f"but they cover only {', '.join(counted)}. A project administrator can change the "
            "source paths in the project settings.",
        )
    return counted
