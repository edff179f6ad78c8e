"""Identifying a local model folder by the digest that the server gives the same files."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.errors import EXIT_FAILURE, EXIT_USAGE, CommandError
from integrations.cli.src.folders import compare_files, compute_folder_digest, hash_folder

if TYPE_CHECKING:
    from collections.abc import Mapping


_MAX_LISTED_DIFFERENCES = 20
_WHOLE_FOLDER_ADVICE = (
    "verify compares the whole folder, including the paths from register --exclude. To apply those "
    "exclusions, use gatehouse snapshot with --dry-run."
)


def identify_model_folder(
    client: ApiClient, folder: str, environment: Mapping[str, Any], name: str | None
) -> str:
    """Return the digest of the model in the folder.

    Args:
        environment: The API's description of the environment.
        name: The artifact that the folder must be a version of, or None for any.

    Raises:
        CommandError: No registered version has these files.
    """
    try:
        local = hash_folder(folder)
    except CommandError as error:
        raise CommandError(EXIT_USAGE, f"{error.message} {_WHOLE_FOLDER_ADVICE}") from error
    if not local:
        raise CommandError(EXIT_FAILURE, f"{folder} contains no model files.")
    digest = compute_folder_digest(local)
    known = client.get(f"{client.project_path}artifact-versions/", digest=digest)["results"]
    if any(name in (None, version["artifact"]) for version in known):
        return digest
    deployed = [
        client.get(f"model-versions/{entry['model_version']}/")
        for entry in environment.get("verification", ())
        if entry.get("model_version") and name in (None, entry["artifact"])
    ]
    compared = [(compare_model_files(local, row["files"]), row) for row in deployed if row["files"]]
    client.console.result = {
        "digest": digest,
        "environment": environment["name"],
        "approved": False,
    }
    if not compared:
        raise CommandError(EXIT_FAILURE, explain_unknown_folder(client, folder, environment, name))
    differences, closest = min(compared, key=lambda pair: len(pair[0]))
    if not differences:
        return str(closest["digest"])
    client.console.result["differences"] = differences
    for difference in differences[:_MAX_LISTED_DIFFERENCES]:
        client.console.item(difference)
    raise CommandError(
        EXIT_FAILURE,
        f"The files in {folder} differ from {closest['model']} {closest['version']}, which is "
        f"approved for {environment['name']}. Download that version into an empty folder.",
    )


def explain_unknown_folder(
    client: ApiClient, folder: str, environment: Mapping[str, Any], name: str | None
) -> str:
    """A snapshot can find the folder in sync, because it applies the deployed version's exclusions."""
    for row in environment["should_run"]:
        if row["kind"] == "image" or name not in (None, row["artifact"]):
            continue
        version = client.get(f"artifact-versions/{row['artifact_version']}/")
        if patterns := version.get("exclude"):
            return (
                f"The files in {folder} do not have the digest of {version['artifact']} "
                f"{version['version']}, which excludes {', '.join(patterns)}. {_WHOLE_FOLDER_ADVICE}"
            )
    return (
        f"The files in {folder} match no version of {name or 'any artifact'} in this project. A model "
        "from a registry can be verified only if its files were hashed or pinned."
    )


def compare_model_files(local: Mapping[str, Any], approved: list[dict[str, Any]]) -> list[str]:
    """Return one line for each file that differs. KServe does not download empty files from S3."""
    expected = [file for file in approved if file["size"] or file["path"] in local]
    return [f"{change}: {path}" for change, path in compare_files(local, expected)]
