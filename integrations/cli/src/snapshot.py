"""The ``snapshot`` command."""

from __future__ import annotations

import argparse
import os
import re
import sys
from pathlib import Path
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.arguments import (
    add_string_options,
    parse_duration,
    parse_environment,
    require_non_empty,
)
from integrations.cli.src.ci import detect_ci
from integrations.cli.src.descriptions import describe_file, parse_file_name
from integrations.cli.src.errors import EXIT_FAILURE, EXIT_SUCCESS, EXIT_USAGE, CommandError
from integrations.cli.src.folders import compute_folder_digest, hash_folder

MAX_SNAPSHOT_INPUT_BYTES = 8 * 1024 * 1024
MAX_FOLDER_FILES = 200
"""A larger folder is reported only as a whole."""

_NAMED_ITEM = re.compile(r"([A-Za-z0-9][\w./-]*)=(.+)")
_ITEM_DIGEST = re.compile(r"(?:([^@]+)@)?(sha256:[0-9a-f]{64})", re.IGNORECASE)
_REPO_DIGESTS = re.compile(r"\[[^\"',\[\]]*\]")
"""How Docker prints the references of one image. Their digests can differ (moby/moby#36789)."""
_CHECKSUM_LINE = re.compile(r"([0-9a-f]{64}) [ *](.+)")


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
    help_text = "name or path pattern to leave out of folders, such as '*.log'; can be repeated"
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

    console, items, is_complete = client.console, [], True
    for argument in args.items or ["-"]:
        found = (
            parse_snapshot_input(read_snapshot_input())
            if argument == "-"
            else describe_running_item(argument, args.exclude)
        )
        if not found:
            is_complete = False
            console.warn(f"Found nothing in {'standard input' if argument == '-' else argument}.")
        items += found
    source = args.source or ("ci" if detect_ci().marker or os.environ.get("CI") else gethostname())
    body: dict[str, Any] = {
        "source": source,
        "dry_run": args.dry_run,
        "artifacts": list({str(item): item for item in items}.values()),
    }
    if args.interval != "":
        body["interval_seconds"] = int(args.interval)
    path = f"{client.project_path}environments/{args.environment}/snapshots/"
    result = console.result = client.post(path, body, key=None)
    count, verb = len(body["artifacts"]), "Would report" if args.dry_run else "Reported"
    console.info(
        f"{verb} {count} item{'' if count == 1 else 's'} in {args.environment} as {source}."
    )
    if "config_change" in result:
        console.warn(
            "The longer interval needs a second person: "
            f"{client.url}/config-changes/{result['config_change']}/"
        )
        result.update(client.post(path, {**body, "dry_run": True}, key=None))  # for the differences
    if result.get("why_not"):
        console.warn(f"The live state is unknown. {result['why_not']}")
    for difference in result.get("differences", ()):
        console.warn(difference)
    return EXIT_SUCCESS if is_complete else EXIT_FAILURE


def describe_running_item(argument: str, excluded: list[str]) -> list[dict[str, Any]]:
    """Return the item, or nothing for a missing path or an empty folder: a deleted file is a change."""
    named = None if os.path.lexists(argument) else _NAMED_ITEM.fullmatch(argument)
    text = named[2] if named else argument
    if os.path.isfile(text):
        try:
            item = describe_running_file(text, describe_file(text)["digest"])
        except OSError as error:
            raise CommandError(EXIT_USAGE, f"Cannot read {text}: {error.strerror}.") from error
    elif os.path.isdir(text):
        item = describe_running_folder(text, excluded)
    elif ":" in text[2:] and not os.path.isabs(text):
        item = parse_running_image(text)
    else:
        item = {}
    return [{**item, "artifact": named[1]} if named else item] if item else []


def describe_running_file(path: str, digest: str) -> dict[str, Any]:
    name = parse_file_name(path)[0] or os.path.basename(path)
    uri = Path(os.path.abspath(path)).as_uri()
    return {"digest": digest, "artifact": name if name.isprintable() else "", "uri": uri}


def describe_running_folder(folder: str, excluded: list[str]) -> dict[str, Any]:
    if not (files := hash_folder(folder, excluded)):
        return {}
    listed = [
        describe_running_file(os.path.join(folder, path), f"sha256:{files[path]['sha256']}")
        for path in (files if len(files) <= MAX_FOLDER_FILES else ())
    ]
    return {
        "digest": compute_folder_digest(files),
        "uri": Path(os.path.abspath(folder)).as_uri(),
        "files": listed,
    }


def parse_running_image(text: str) -> dict[str, Any]:
    named = _NAMED_ITEM.fullmatch(text)
    match = _ITEM_DIGEST.fullmatch(named[2] if named else text)
    if match is None:
        raise CommandError(
            EXIT_USAGE,
            f"{text:.200} has no SHA-256 digest, and a tag does not identify the content. Use "
            "IMAGE@sha256:…. Nothing was reported.",
        )
    return {
        "digest": match[2].lower(),
        "uri": match[1] or "",
        "artifact": named[1] if named else "",
    }


def read_snapshot_input() -> str:
    if sys.stdin is None or sys.stdin.isatty():
        raise CommandError(
            EXIT_USAGE, "Name the files to report, or pipe image references to this command."
        )
    content = sys.stdin.buffer.read(MAX_SNAPSHOT_INPUT_BYTES + 1)
    if len(content) > MAX_SNAPSHOT_INPUT_BYTES:
        raise CommandError(EXIT_USAGE, "Standard input is larger than 8 MB. Nothing was reported.")
    is_utf16 = content.startswith((b"\xff\xfe", b"\xfe\xff"))  # from Windows PowerShell
    return content.decode("utf-16" if is_utf16 else "utf-8-sig", "replace")


def parse_snapshot_input(text: str) -> list[dict[str, Any]]:
    """Read lists of references, lines with an image and its digest, and the output of sha256sum."""
    items = []
    for line in map(str.strip, text.splitlines()):
        words = re.findall(r"""[^\s,;"'\[\]]+""", line.partition("#")[0])
        if checksum := _CHECKSUM_LINE.fullmatch(line):
            items.append(describe_running_file(checksum[2], f"sha256:{checksum[1]}"))
        elif _REPO_DIGESTS.fullmatch(line):
            first, *others = map(parse_running_image, words or ["An image that was never pushed"])
            items.append({**first, "other_digests": [other["digest"] for other in others]})
        elif [word.startswith("sha256:") for word in words] == [False, True]:
            items.append(parse_running_image(f"{words[0].partition('@')[0]}@{words[1]}"))
        else:
            if words[1:] == ["None"]:  # how the AWS CLI prints a missing digest
                words.pop()
            items += map(parse_running_image, words)
    return items
