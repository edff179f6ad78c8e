"""Creating releases from registered artifact versions."""

from __future__ import annotations

import argparse
import os
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.descriptions import parse_file_name
from integrations.cli.src.errors import (
    EXIT_FAILURE,
    EXIT_FORBIDDEN,
    EXIT_USAGE,
    CommandError,
    MissingBuildError,
)
from integrations.cli.src.git import Checkout, parse_server_time
from integrations.cli.src.history import (
    find_missing_source_paths,
    find_nearest_version,
    get_source_paths,
    list_trusted_versions,
)
from integrations.cli.src.rebuilds import get_base_label, get_exact_label, list_rebuilt_versions
from integrations.cli.src.registry_models import list_imported_models

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


def get_registered_artifacts(
    client: ApiClient, version: str, names: Sequence[str]
) -> list[dict[str, Any]]:
    """Return the artifact versions registered as ``version``, optionally limited to ``names``."""
    return select_artifacts(list_registered_artifacts(client, version), version, names)


def list_registered_artifacts(client: ApiClient, version: str) -> dict[str, dict[str, Any]]:
    """Return the artifact versions registered as ``version``, by artifact name."""
    path = f"{client.project_path}artifact-versions/"
    return {item["artifact"]: item for item in client.paginate(path, version=version)}


def list_current_artifacts(
    client: ApiClient, version: str, build_url: str = ""
) -> dict[str, dict[str, Any]]:
    """Like ``list_registered_artifacts``, with the newest build of each artifact."""
    by_name = list_registered_artifacts(client, get_exact_label(version))
    return by_name | list_rebuilt_versions(client, version, build_url)


def resolve_artifact_name(name: str, by_name: Mapping[str, Mapping[str, Any]]) -> str:
    """Return the artifact that was registered from a file of this name, or else the name."""
    short = parse_file_name(name)[0]
    if name in by_name or short not in by_name:
        return name
    file_name = by_name[short].get("file_name")
    return short if not file_name or file_name == os.path.basename(name) else name


def select_artifacts(
    by_name: Mapping[str, dict[str, Any]], version: str, names: Sequence[str]
) -> list[dict[str, Any]]:
    """Return the named artifact versions, or all. A full file name also selects its artifact."""
    names = list(dict.fromkeys(resolve_artifact_name(name, by_name) for name in names))
    missing = [name for name in names if name not in by_name]
    if missing or not by_name:
        missing_names = ", ".join(missing) or "any artifact"
        raise MissingBuildError(
            EXIT_USAGE,
            f"Version {version} is not registered for {missing_names}. Run gatehouse register first, "
            "or use --model NAME/N for a model in a registry.",
        )
    return [by_name[name] for name in names or sorted(by_name)]


def select_release_items(
    client: ApiClient, version: str, args: argparse.Namespace
) -> list[dict[str, Any]]:
    """Return the built and the reused artifact versions, provided that none is missing."""
    by_name = list_current_artifacts(client, version)
    reused = dict(entry.partition("=")[::2] for entry in args.reuse)
    drop_unnamed_models(client, by_name, version, args)
    drop_imported_charts(client, by_name, args)
    for name, label in reused.items():
        if resolve_artifact_name(name, by_name) not in by_name:
            item = (
                get_registered_artifacts(client, label, [name])[0]
                if label
                else find_unchanged_version(client, name)
            )
            if by_name.setdefault(item["artifact"], item) is item:
                client.console.info(f"Reusing {name} {item['version']}.")
    names = list(dict.fromkeys([*args.artifact, *reused])) if args.artifact else []
    items = select_artifacts(by_name, version, names)
    select_artifacts({item["artifact"]: item for item in items}, version, args.expect)
    return items


def drop_unnamed_models(
    client: ApiClient, by_name: dict[str, dict[str, Any]], version: str, args: argparse.Namespace
) -> None:
    """Leave out imported models whose version number only happens to be the release's version."""
    if not any(item["kind"] in ("model", "prompt") for item in by_name.values()):
        return
    if len(by_name) == 1 and not args.reuse:
        return
    reused = dict(entry.partition("=")[::2] for entry in args.reuse)
    named = {name for name in (*args.artifact, *args.expect, *reused) if not reused.get(name)}
    imported = {row["artifact"]: row["name"] for row in list_imported_models(client)}
    dropped = [imported[name] for name in sorted(by_name) if name in imported and name not in named]
    for name in imported.keys() - named:
        by_name.pop(name, None)
    if dropped and not (args.reuse or args.artifact):
        hint = f"{', '.join(dropped)}. Select a model with --model NAME/{version}."
        if not by_name:
            raise CommandError(EXIT_USAGE, f"Several models have a version {version}: {hint}")
        client.console.warn(f"Not included, although they have a version {version}: {hint}")


def drop_imported_charts(
    client: ApiClient, by_name: dict[str, dict[str, Any]], args: argparse.Namespace
) -> None:
    """Leave out a chart that an import registered, whose version only happens to be the release's."""
    if args.artifact or len(by_name) == 1:
        return
    named = {*args.expect, *(entry.partition("=")[0] for entry in args.reuse)}
    for name, item in list(by_name.items()):
        if item["kind"] != "chart" or item["source"]["commit"] or name in named:
            continue
        if is_imported(client, item):
            del by_name[name]
            client.console.warn(
                f"Not included: {name} {item['version']}, which was imported from a cluster. To "
                f"include it, add --reuse {name}={item['version']}."
            )


def is_imported(client: ApiClient, item: Mapping[str, Any]) -> bool:
    """Return whether an import of the live state contains the artifact version."""
    registered_at = parse_server_time(item["registered_at"])
    for release in client.paginate(f"{client.project_path}releases/"):
        if parse_server_time(release["sealed_at"]) < registered_at:  # newest first
            break
        if not release["version"].startswith("imported-"):
            continue
        items = client.get(f"releases/{release['id']}/")["items"]
        if any(row["digest"] == item["digest"] for row in items):
            return True
    return False


def find_unchanged_version(client: ApiClient, name: str) -> dict[str, Any]:
    """Return the artifact's latest version from this history whose source paths are as they are now.

    Anything else could replace a build that failed with an outdated one.
    """
    if (short := parse_file_name(name)[0]) and not any(list_trusted_versions(client, name)):
        name = short
    checkout, project = Checkout(), client.get(client.project_path)
    paths = get_source_paths(project, name)
    missing = [] if checkout.error else find_missing_source_paths(checkout, project, paths)
    reason = checkout.error or (f"{', '.join(missing)} does not exist" if missing else "")
    if not paths:
        reason = "the project has no source paths for it"
    if not reason:
        reason = "no version of it is in this clone's history"
        if item := find_nearest_version(checkout, list_trusted_versions(client, name)):
            commit = item["source"]["commit"]
            changed = [
                path
                for path in paths
                if checkout.get_tree_entry(commit, path)
                != checkout.get_tree_entry(checkout.commit, path)
            ]
            if not changed:
                return dict(item)
            reason = f"{', '.join(changed)} changed after version {item['version']}"
    raise MissingBuildError(
        EXIT_USAGE,
        f"Cannot reuse {name}, because {reason}. Build and register it, or name a version with "
        f"--reuse {name}=VERSION.",
    )


def complete_release_items(
    client: ApiClient, built: list[dict[str, Any]], args: argparse.Namespace
) -> list[dict[str, Any]]:
    """Add the reused versions and, for only a chart on a Helm target, the deployed images.

    This runs before the release is created, so that an incomplete release does not use up its version.
    The server completes a release without a chart, with each environment's own chart and images.
    """
    path = f"{client.project_path}environments/{args.environment}/"
    kinds = {item["kind"] for item in built}
    is_partial = ("chart" not in kinds or kinds == {"chart"}) and is_helm_target(client, path)
    is_model_alone = is_single_model(built) and not args.release_version
    if (is_model_alone or not is_partial) and not args.reuse:
        return built
    available, needed, is_rerun = list_reusable_versions(client, path, args.release_version)
    wanted = dict.fromkeys(needed if is_partial else (), "")
    items = {item["artifact"]: item for item in built}
    known: dict[str, Any] = {name: {} for name in (*available, *items)}
    reused = {
        resolve_artifact_name(name, known): label
        for name, _, label in (entry.partition("=") for entry in args.reuse)
    }
    wanted.update(reused)
    repositories = {item["uri"] for item in built if item["kind"] == "image"}
    for name, label in wanted.items():
        if name in items:
            continue
        if not label and name not in available:
            raise MissingBuildError(
                EXIT_USAGE,
                f"Cannot reuse {name}, because it is not deployed to {args.environment}. Name a "
                f"version with --reuse {name}=VERSION.",
            )
        item = get_registered_artifacts(client, label or available[name], [name])[0]
        is_replaced = item["uri"] in repositories or (item["kind"] == "chart" and "chart" in kinds)
        if label or not is_replaced:
            items[name] = item
            client.console.info(f"Reusing {name} {item['version']}.")
    if is_rerun or not is_partial:
        return list(items.values())
    return select_for_helm(
        items, {*reused, *(item["artifact"] for item in built)}, args.environment
    )


def select_for_helm(
    items: dict[str, dict[str, Any]], named: set[str], environment: str
) -> list[dict[str, Any]]:
    """Leave the deployed versions to the server, unless the command names a chart."""
    charts = {name for name, item in items.items() if item["kind"] == "chart"}
    if not charts:
        raise CommandError(
            EXIT_FAILURE,
            f"No release was created, because {environment} is deployed with Helm and has no "
            "chart yet. Import the installed release, or register a chart and add --reuse "
            "NAME=VERSION.",
        )
    return [item for name, item in items.items() if name in named or charts & named]


def is_helm_target(client: ApiClient, environment_path: str) -> bool:
    """Return False also without a target or an environment, which the request then reports."""
    try:
        return bool(client.get(f"{environment_path}target/")["executor"] == "helm")
    except CommandError as error:
        if error.status != EXIT_FORBIDDEN:
            raise
        return False


def list_reusable_versions(
    client: ApiClient, environment_path: str, version: str
) -> tuple[dict[str, str], list[str], bool]:
    """Return the deployed versions by artifact, those that Helm needs again, and whether it is a rerun.

    A deployed model stays without being released. If an earlier run created the release, both are its items.
    """
    releases = client.get(f"{client.project_path}releases/", version=version)["results"]
    is_rerun = bool(version and releases)
    if is_rerun:
        items = needed = client.get(f"releases/{releases[0]['id']}/")["items"]
    else:
        environment = client.get(environment_path)
        statuses = {row["artifact"]: row["status"] for row in environment.get("verification", ())}
        items = [
            row
            for row in environment["should_run"]
            if statuses.get(row["artifact"]) != "not_applied"
        ]
        needed = [item for item in items if item["kind"] not in ("model", "prompt")]
    available = {item["artifact"]: item["version"] for item in items}
    return available, [item["artifact"] for item in needed], is_rerun


def get_release(client: ApiClient, version: str) -> dict[str, Any]:
    """Return the project's release with this version."""
    releases = client.get(f"{client.project_path}releases/", version=version)["results"]
    if not releases:
        raise MissingBuildError(
            EXIT_USAGE, f"Release {version} does not exist. Run gatehouse release first."
        )
    return dict(releases[0])


def identify_release(client: ApiClient, version: str) -> int | str:
    """Return how to name the release in a request. A build number can also be another release's ID."""
    return int(get_release(client, version)["id"]) if version.isdigit() else version


def create_release(
    client: ApiClient, version: str, items: Sequence[Mapping[str, Any]], notes: str
) -> dict[str, Any]:
    """Create a release and return it. Idempotent. Without a version, the server names it after its item."""
    body: dict[str, Any] = {"notes": notes} if notes else {}
    if version:
        path = f"{client.project_path}releases/"
        body.update(
            version=get_exact_label(version), artifact_versions=[item["id"] for item in items]
        )
        if any(get_base_label(item["version"]) == version != item["version"] for item in items):
            body["rebuild"] = True
    else:
        path = f"artifact-versions/{items[0]['id']}/release/"
    try:
        release = client.post(path, body)
    except CommandError as error:
        if error.status == EXIT_FAILURE and version.isdecimal() and is_single_model(items):
            error.message += " For a model in a registry, use --model NAME/N without --version."
        raise
    client.console.info(
        f"Release {release['version']}: {', '.join(item['artifact'] for item in release['items'])}."
    )
    if notes and notes.strip() != release["notes"].strip():
        client.console.warn(
            "The notes were not stored, because the release already exists. To change them, "
            "create another release with --version."
        )
    return dict(release)


def is_single_model(items: Sequence[Mapping[str, Any]]) -> bool:
    return len(items) == 1 and items[0]["kind"] in ("model", "prompt")
