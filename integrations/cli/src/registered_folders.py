"""Describing a folder and its exclusions for ``register``."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from integrations.cli.src.errors import EXIT_USAGE, CommandError
from integrations.cli.src.folders import compute_folder_digest
from integrations.cli.src.output import Console
from integrations.cli.src.path_patterns import is_path_excluded

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

MAX_REGISTERED_FILES = 100_000
MAX_FILE_LIST_BYTES = 20 * 1024 * 1024


def describe_folder(
    files: Mapping[str, Any], exclude: Sequence[str], console: Console
) -> dict[str, Any]:
    """The digest covers every file, whatever is excluded."""
    description = {"kind": "file", "digest": compute_folder_digest(files), "exclude": list(exclude)}
    if not (problem := find_file_list_problem(files)):
        return {**description, "files": list(files.values())}
    if excluded := next((path for path in files if is_path_excluded(path, exclude)), None):
        raise CommandError(
            EXIT_USAGE, f"Cannot exclude {excluded}, because {problem}. Remove it from the folder."
        )
    console.warn(f"Snapshots will not name the files that differ, because {problem}.")
    return description


def find_file_list_problem(files: Mapping[str, Any]) -> str:
    """Return why the server would not accept the list."""
    if (
        len(files) > MAX_REGISTERED_FILES
        or len(json.dumps(list(files.values()))) > MAX_FILE_LIST_BYTES
    ):
        return "the folder has too many files to list"
    invalid = (path for path in files if path.encode("utf-8", "replace").decode() != path)
    return next((f"the name {path} is not valid UTF-8" for path in invalid), "")


def explain_exclusions(description: Mapping[str, Any], console: Console) -> None:
    """Show what each pattern matches, because one that is too wide hides changes."""
    paths = [file["path"] for file in description.get("files", ())]
    for pattern in description.get("exclude", ()) if paths else ():
        if not (matched := [path for path in paths if is_path_excluded(path, [pattern])]):
            console.warn(
                f"--exclude {pattern!r} matches no registered file. It applies only if such files "
                "appear on a host, so check its spelling."
            )
            continue
        by_folder = {path.rpartition("/")[0]: path for path in reversed(matched)}
        examples = ", ".join(sorted(by_folder.values())[:5])
        console.info(
            f"--exclude {pattern!r} leaves {len(matched)} of {len(paths)} files out of snapshots, "
            f"such as {examples}."
        )
