"""Registering artifact versions."""

from __future__ import annotations

import argparse
import re
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.ci import detect_ci, expand_variables
from integrations.cli.src.descriptions import parse_file_name, parse_wheel_name
from integrations.cli.src.errors import EXIT_FORBIDDEN, EXIT_USAGE, CommandError
from integrations.cli.src.git import Checkout
from integrations.cli.src.history import (
    collect_source_details,
    downgrade_source,
    list_trusted_versions,
)
from integrations.cli.src.rebuilds import get_exact_label, list_rebuilt_versions
from integrations.cli.src.registered_folders import explain_exclusions

if TYPE_CHECKING:
    from collections.abc import Mapping


_CORRECTABLE_FIELDS = {
    "file_name",
    "rebuild",
    "source.other_commits",
    "source.build_url",
    "source.tag_object",
    "source.changed_paths",
    "source.outside_commits",
    "source.starting_commit",
}
_FOLDER_FIELDS = {"exclude", "files"}
"""Gatehouse 0.6.0 does not know them."""
_OPTIONAL_COMMIT_FIELD = re.compile(r"source\.commits\W.*\.(reverts|paths)")


def convert_tag_to_version(tag: str) -> str:
    return re.sub(r"[^A-Za-z0-9.+_-]+", "-", tag)


def get_build_version() -> str:
    """Return the Git tag being built, else the commit; empty if there is neither."""
    tag = expand_variables(detect_ci().tag)
    if tag.startswith("refs/tags/"):
        return convert_tag_to_version(tag[len("refs/tags/") :])
    return (expand_variables(detect_ci().commit) or Checkout().commit)[:12]


def get_build_commit() -> str:
    return Checkout().commit or expand_variables(detect_ci().commit)


def resolve_version(args: argparse.Namespace, default: str = "") -> str:
    """Return the build's version: the option if given, else the Git tag, else the commit."""
    version = args.version or get_build_version() or default
    if not version:
        raise CommandError(
            EXIT_USAGE, "No version specified. Use --version or set GATEHOUSE_VERSION."
        )
    return str(version)


def choose_file_artifact(client: ApiClient, description: Mapping[str, Any], version: str) -> str:
    """Return the name without the version, unless an artifact has the file name or that name is taken."""
    path, file_name = f"{client.project_path}artifact-versions/", str(description["file_name"])
    name, own_version = parse_file_name(file_name)
    if any(list_trusted_versions(client, file_name)):
        return file_name
    namesakes = client.get(path, artifact=name)["results"]
    if namesakes and namesakes[0]["kind"] != description["kind"]:
        return file_name
    if own_version.lstrip("v") != version.lstrip("v") and not file_name.endswith(".whl"):
        # One build can have both runtime-3.11.zip and runtime-3.12.zip.
        siblings = client.get(path, artifact=name, version=version)["results"]
        if siblings and siblings[0].get("file_name") != file_name:
            return file_name
    return name


def choose_chart_name(client: ApiClient, name: str) -> str:
    """Return the name that an import gave the chart, unless a chart already has the plain name."""
    for candidate in (name, f"{name}-chart"):
        found = client.get(f"{client.project_path}artifact-versions/", artifact=candidate)[
            "results"
        ]
        if found and found[0]["kind"] == "chart":
            return candidate
    return name


def remove_rejected_fields(body: dict[str, Any], rejected: set[str]) -> None:
    """Remove the optional parts of a registration that the server did not accept."""
    if "file_name" in rejected:  # Gatehouse 0.4.0 matches gates only by the artifact's name
        file_name = body.pop("file_name")
        body["artifact"] = body["artifact"] if file_name.endswith(".whl") else file_name
    for name in rejected & _FOLDER_FIELDS:
        body.pop(name, None)
    if "source.other_commits" in rejected:
        downgrade_source(body["source"], rejected)
    for match in filter(None, map(_OPTIONAL_COMMIT_FIELD.fullmatch, rejected)):
        for commit in body["source"].get("commits", ()):
            commit.pop(match[1], None)
    for name in ("build_url", "tag_object", "changed_paths", "outside_commits"):
        if f"source.{name}" in rejected:
            body["source"].pop(name, None)


def is_correctable(fields: set[str], description: Mapping[str, Any], error: CommandError) -> bool:
    """Exclusions are never dropped, and neither is their absence if the stored version has some."""
    if fields & _FOLDER_FIELDS:
        return error.status == EXIT_USAGE and not description.get("exclude")
    return bool(fields & _CORRECTABLE_FIELDS) or any(map(_OPTIONAL_COMMIT_FIELD.fullmatch, fields))


def post_artifact_version(
    client: ApiClient, description: Mapping[str, Any], version: str, args: argparse.Namespace
) -> Any:
    """Create the version, correcting source details that the server rejects."""
    source = collect_source_details(client, description["artifact"], args)
    rejected: set[str] = set()
    while True:
        body = {**description, "version": version, "source": source}
        body |= {"rebuild": True} if args.rebuild and "rebuild" not in rejected else {}
        remove_rejected_fields(body, rejected)
        try:
            return client.post(f"{client.project_path}artifact-versions/", body)
        except CommandError as error:
            fields = error.problem.get("errors", {}).keys() - rejected
            if "artifact" in fields:
                message = (
                    f"Invalid artifact name {body['artifact']!r}. {error.message} Use "
                    "register --name to choose another."
                )
                raise CommandError(error.status, message, error.problem) from error
            if not is_correctable(fields, description, error):
                if "rebuild" in rejected and "registered_digest" in error.problem:
                    error.message += " This server does not support --rebuild. Upgrade it."
                raise
            rejected |= fields
            if "source.starting_commit" in fields:
                recorded = error.problem.get("starting_commit", "")
                source = collect_source_details(client, description["artifact"], args, recorded)
            if "source.build_url" in fields:
                client.console.warn(f"Omitting the build URL: {error.message}")


def register_artifact(
    client: ApiClient, description: dict[str, Any], args: argparse.Namespace
) -> dict[str, Any]:
    """Register an artifact version, import its attachments if wanted, and return it. Idempotent."""
    item = find_or_create_version(client, description, args)
    is_requested = getattr(args, "attachments", False)
    if is_requested or ("digest" not in description and item["kind"] == "image"):
        try:
            item["attachments"] = import_attachments(client, item)
        except CommandError as error:
            if is_requested or error.status != EXIT_FORBIDDEN:
                raise
            client.console.warn(f"The image's attachments were not imported. {error.message}")
    return item


def import_attachments(client: ApiClient, item: Mapping[str, Any]) -> Any:
    """Import the files that are attached to the image in its registry as evidence."""
    results = client.post(f"artifact-versions/{item['id']}/attachments/", {})["attachments"]
    for result in results:
        client.console.item(result["message"])
    return results


def choose_name_and_version(
    client: ApiClient, description: dict[str, Any], args: argparse.Namespace
) -> str:
    """Set the artifact's name in the description, and return the version to register."""
    file_name = description.get("file_name", "")
    wheel_version = parse_wheel_name(file_name)[1]
    version = get_exact_label(resolve_version(args, wheel_version))
    if file_name:
        description["artifact"] = choose_file_artifact(client, description, version)
        if wheel_version and re.match(r"v?\d+\.", version) and version.lstrip("v") != wheel_version:
            client.console.warn(f"{file_name} has version {wheel_version}, not {version}.")
    if description["kind"] == "chart" and not args.name:
        description["artifact"] = choose_chart_name(client, description["artifact"])
    return version


def has_other_address(description: Mapping[str, Any], item: Mapping[str, Any]) -> bool:
    """Another tag in the same repository is the same address."""
    uris = [description.get("uri") or item["uri"], item["uri"]]
    if item["kind"] in ("image", "chart"):
        uris = [re.sub(r"^\w+://|(:[^/@]*)?(@.*)?$", "", uri) for uri in uris]
    return len(set(uris)) > 1


def is_repeated_build(
    client: ApiClient,
    description: Mapping[str, Any],
    item: Mapping[str, Any],
    args: argparse.Namespace,
) -> bool:
    if args.rebuild and has_other_address(description, item):
        return False
    if set(description.get("exclude", ())) != set(item.get("exclude", ())):
        return False
    if "digest" in description:
        return bool(description["digest"] == item["digest"])
    body = {**description, "version": item["version"]}
    try:
        client.post(f"{client.project_path}artifact-versions/", body)
    except CommandError as error:
        if args.rebuild and "registered_digest" in error.problem:
            return False
        raise
    return True


def warn_about_ignored_input(
    client: ApiClient,
    description: Mapping[str, Any],
    item: Mapping[str, Any],
    args: argparse.Namespace,
) -> None:
    """Name what differs from the registered version, which is immutable."""
    warn, name = client.console.warn, f"{item['artifact']} {item['version']}"
    if has_other_address(description, item):
        option = "another --version" if args.rebuild else "--rebuild or another --version"
        warn(
            f"The address {description['uri']} was not recorded: {name} has "
            f"{item['uri'] or 'no address'}. To deploy from the new one, use {option}."
        )
    if args.kind not in ("", item["kind"]):
        warn(f"--kind has no effect: {name} has the kind {item['kind']}. Use another --name.")
    commit, recorded = get_build_commit(), item["source"]["commit"]
    if commit and not (recorded and commit.startswith(recorded)):
        warn(
            f"Commit {commit[:12]} was not recorded: {name} has {recorded[:12] or 'no commit'}. "
            "Use another --version."
        )


def find_or_create_version(
    client: ApiClient, description: dict[str, Any], args: argparse.Namespace
) -> dict[str, Any]:
    """Return the registered version. For a tag, the server checks that it has not moved."""
    version = choose_name_and_version(client, description, args)
    name = description["artifact"]
    existing = next(iter(list_trusted_versions(client, name, version=version)), None)
    if existing and args.rebuild:
        existing = list_rebuilt_versions(client, version).get(name, existing)
    if existing and args.since and not existing["source"].get("authors_since"):
        client.console.warn("--since has no effect on a registered version. Use a new one.")
    if existing and is_repeated_build(client, description, existing, args):
        client.console.info(f"{existing['artifact']} {existing['version']} is already registered.")
        warn_about_ignored_input(client, description, existing, args)
        return dict(existing)  # its authors were recorded then
    created = post_artifact_version(client, description, version, args)
    warn_about_ignored_input(client, description, created, args)
    explain_exclusions(description, client.console)
    count = len(created["source"]["authors"])
    authors = "1 author" if count == 1 else f"{count} authors"
    if count > 1:  # several can belong to one person, or to the Git provider
        authors = f"{count} author and committer addresses"
    if paths := created["source"].get("paths"):
        authors += f" under {', '.join(paths)}"
    client.console.info(
        f"Registered {created['artifact']} {created['version']} as {created['digest'][:19]}…, {authors}."
    )
    return dict(created)
