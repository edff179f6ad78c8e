"""The ``snapshot`` command."""

from __future__ import annotations

import argparse
import json
import os
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.arguments import (
    add_string_options,
    parse_duration,
    parse_environment,
    require_non_empty,
)
from integrations.cli.src.ci import detect_ci
from integrations.cli.src.descriptions import describe_file
from integrations.cli.src.errors import EXIT_FAILURE, EXIT_SUCCESS, EXIT_USAGE, CommandError
from integrations.cli.src.output import Console
from integrations.cli.src.snapshot_folders import FolderInspector
from integrations.cli.src.snapshot_items import (
    NAMED_ITEM,
    describe_running_file,
    is_indented_repo_digests,
    merges_repositories,
    parse_running_image,
    parse_snapshot_input,
    read_snapshot_input,
)

MAX_SNAPSHOT_BYTES = 1536 * 1024


def add_snapshot_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``snapshot``."""
    parser.add_argument("environment", type=parse_environment)
    help_text = (
        "a file, folder, digest or IMAGE@DIGEST, optionally after ARTIFACT=; use - to read images "
        "from standard input (the default)"
    )
    parser.add_argument("items", type=require_non_empty, nargs="*", metavar="ITEM", help=help_text)
    add_string_options(
        parser, source="name of this host or job (default: the host name, or ci in CI)"
    )
    help_text = "longest time between reports, such as 30m (default: unchanged, at first 1h)"
    parser.add_argument("--interval", type=parse_duration, help=help_text)
    help_text = (
        "name or end of a path to leave out of folders, such as '*.log', besides the exclusions from "
        "register; can be repeated"
    )
    parser.add_argument(
        "--exclude",
        type=require_non_empty,
        action="append",
        default=[],
        help=help_text,
        metavar="PATTERN",
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="show the differences, and record nothing"
    )


def handle_snapshot(client: ApiClient, args: argparse.Namespace) -> int:
    """Report the live state of an environment, from a host or a scheduled job."""
    from socket import gethostname

    console = client.console
    path = f"{client.project_path}environments/{args.environment}/snapshots/"
    folders = FolderInspector(client, path, args.exclude)
    items, is_complete = collect_items(args, folders, console)
    if args.items and "-" not in args.items:
        require_any_digest(items)
    shorten_file_lists(items)
    source = args.source or ("ci" if detect_ci().marker or os.environ.get("CI") else gethostname())
    body: dict[str, Any] = {"source": source, "dry_run": args.dry_run, "artifacts": items}
    body.update(folders.describe_exclusions())
    if args.interval != "":
        body["interval_seconds"] = int(args.interval)
    result = console.result = client.post(path, body, key=None)
    count, verb = len(items), "Would report" if args.dry_run else "Reported"
    console.info(
        f"{verb} {count} item{'' if count == 1 else 's'} in {args.environment} as {source}."
    )
    if "config_change" in result:
        console.warn(
            "The longer interval needs a second person: "
            f"{client.url}/config-changes/{result['config_change']}/"
        )
        result.update(client.post(path, {**body, "dry_run": True}, key=None))  # for the differences
    unverified = result.get("unverified", [])
    if result.get("why_not") and not unverified:
        console.warn(f"The live state is unknown. {result['why_not']}")
    for message in (*unverified, *result.get("differences", ())):
        console.warn(message)
    has_failed = unverified and any(item.keys() & {"error", "download_metadata"} for item in items)
    return EXIT_SUCCESS if is_complete and not has_failed else EXIT_FAILURE


def collect_items(
    args: argparse.Namespace, folders: FolderInspector, console: Console
) -> tuple[list[dict[str, Any]], bool]:
    """Return the distinct items, and whether every argument had one."""
    items, is_complete = [], True
    for argument in args.items or ["-"]:
        if argument == "-":
            found = describe_standard_input(console)
        else:
            found = describe_running_item(argument, folders)
        if not found:
            is_complete = False
            console.warn(f"Found nothing in {'standard input' if argument == '-' else argument}.")
        items += found
    return list({str(item): item for item in items}.values()), is_complete


def describe_standard_input(console: Console) -> list[dict[str, Any]]:
    """An unreadable line stays on the host, because it could contain anything."""
    text = read_snapshot_input()
    items, unreadable = parse_snapshot_input(text)
    if len(items) > 1 and is_indented_repo_digests(text):
        console.warn(
            f"Reading the JSON list as {len(items)} containers. If it is the RepoDigests of one "
            "image, print it on one line, as jq -c does."
        )
    for line in filter(merges_repositories, map(str.strip, text.splitlines())):
        console.warn(
            f"Reading {line!r:.400} as the RepoDigests of one image, so only one of its digests has "
            "to be approved. If these are separate containers, print each on its own line."
        )
    for line in unreadable:
        console.warn(f"Cannot read {line!r:.200} in standard input.")
    error = "A line of the job's input is not an image with a digest. Check the job's log."
    return [*items, {"error": error}] if unreadable else items


def describe_running_item(argument: str, folders: FolderInspector) -> list[dict[str, Any]]:
    """Return the item, or nothing for a missing path or an empty folder: a deleted file is a change."""
    named = None if os.path.lexists(argument) else NAMED_ITEM.fullmatch(argument)
    name, text = named.groups() if named else ("", argument)
    if os.path.isdir(text):
        item = folders.describe(text, name)
    elif ":" in text[2:] and not (os.path.isabs(text) or os.path.isfile(text)):
        item = parse_running_image(text)
    else:
        item = describe_running_path(text)
    return [{**item, "artifact": name} if name else item] if item else []


def describe_running_path(path: str) -> dict[str, Any]:
    try:
        os.stat(path)  # isfile() hides a denied access
        if os.path.isfile(path):
            return describe_running_file(path, digest=describe_file(path)["digest"])
    except (FileNotFoundError, NotADirectoryError):
        pass
    except OSError as error:
        message = f"Cannot read the file: {error.strerror}. Let the job read it."
        return describe_running_file(path, error=message)
    return {}


def require_any_digest(items: list[dict[str, Any]]) -> None:
    """Arguments that are all tags are a usage error. In standard input, they are what a platform knows."""
    if items and not any(
        "digest" in row or row.get("uri", "").startswith("file:") for row in items
    ):
        raise CommandError(EXIT_USAGE, f"{items[0]['error']} Nothing was reported.")


def shorten_file_lists(items: list[dict[str, Any]]) -> None:
    """Report the largest folders only as a whole, until the request is small enough."""
    size = len(json.dumps(items))
    for item in sorted(items, key=lambda item: -len(item.get("files", ()))):
        if size > MAX_SNAPSHOT_BYTES:
            size -= len(json.dumps(item.pop("files", ())))
