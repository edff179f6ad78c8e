"""The ``config`` commands. The server reads and writes the YAML."""

from __future__ import annotations

import argparse
import codecs
import json
import sys
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.arguments import require_non_empty
from integrations.cli.src.errors import EXIT_PENDING, EXIT_SUCCESS, EXIT_USAGE, CommandError
from integrations.cli.src.files import expand_file_patterns, read_bytes, write_output
from integrations.cli.src.output import Console, sanitize_log_line

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


MAX_CONFIG_BYTES = 1024 * 1024
CONFIG_TIMEOUT_SECONDS = 600.0
"""Creating many projects is one long request."""
CHANGE_SYMBOLS = {"create": "+", "update": "~", "remove": "-"}


def add_config_export_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``config export``."""
    help_text = "file to write (default: standard output)"
    parser.add_argument("file", type=require_non_empty, nargs="?", metavar="FILE", help=help_text)


def add_config_apply_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``config apply``."""
    help_text = "YAML files; use - for standard input"
    parser.add_argument("files", type=require_non_empty, nargs="+", metavar="FILE", help=help_text)
    help_text = "remove the environments, memberships and bindings that the listed projects omit"
    parser.add_argument("--prune", action="store_true", help=help_text)


def add_config_plan_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``config plan``."""
    add_config_apply_arguments(parser)
    parser.add_argument("--exit-code", action="store_true", help="exit with 8 if there are changes")


def handle_config_export(client: ApiClient, args: argparse.Namespace) -> int:
    """Export the configuration as YAML: all visible projects, or the one in --project."""
    result = client.get("config/", **({"project": args.project} if args.project else {}))
    client.console.result = result
    content = result["content"].encode()
    if args.file and args.file != "-":
        write_output(args.file, content)
        client.console.info(f"Exported {args.project or 'all visible projects'} to {args.file}.")
    elif not client.console.as_json:
        write_output("-", content)
    return EXIT_SUCCESS


def handle_config_plan(client: ApiClient, args: argparse.Namespace) -> int:
    """Show what applying configuration files would change; nothing is changed."""
    result = send_config(client, "plan", args)
    print_config_summary(
        client.console, result["changes"], "Plan", ("to create", "to update", "to remove")
    )
    if result["changes"] and not result["token_can_apply"]:
        client.console.warn("Applying these changes requires a token with the admin scope.")
    return EXIT_PENDING if args.exit_code and result["changes"] else EXIT_SUCCESS


def handle_config_apply(client: ApiClient, args: argparse.Namespace) -> int:
    """Apply configuration files. Changes to protected environments wait for a second person."""
    result = send_config(client, "apply", args)
    changes = result["changes"]
    for review in result.get("reviews", ()):
        client.console.info(f"Review all changes: {review['url']}")
    print_config_summary(client.console, changes, "Applied", ("created", "updated", "removed"))
    is_complete = all(change["status"] == "immediate" for change in changes)
    return EXIT_SUCCESS if is_complete else EXIT_PENDING


def send_config(client: ApiClient, operation: str, args: argparse.Namespace) -> Any:
    """Send the files, print the changes or the errors, and return the response."""
    paths = (
        ["-"] if args.files == ["-"] else expand_file_patterns(args.files, hint="Check the path.")
    )
    files = [
        {"name": "<stdin>" if path == "-" else path, "content": read_config_file(path)}
        for path in paths
    ]
    if sum(len(file["content"].encode()) for file in files) > MAX_CONFIG_BYTES:
        raise CommandError(
            EXIT_USAGE, "The files exceed the limit of 1 MB. Apply fewer projects at once."
        )
    body = json.dumps({"files": files, "prune": args.prune}, ensure_ascii=False).encode()
    client.timeout = CONFIG_TIMEOUT_SECONDS
    try:
        result = client.request("POST", f"config/{operation}/", body=body).json()
    except CommandError as error:
        for problem in error.problem.get("problems", ()):
            client.console.diagnostic(format_config_message(problem, "error"))
        raise
    client.console.result = result
    for change in result["changes"]:
        print_config_change(client.console, change)
    for warning in result["warnings"]:
        client.console.diagnostic(format_config_message(warning, "warning"))
    return result


def read_config_file(path: str) -> str:
    """Return the text of a UTF-8 file, or of the UTF-16 that Windows PowerShell redirects to."""
    limit = 4 * MAX_CONFIG_BYTES
    content = sys.stdin.buffer.read(limit) if path == "-" else read_bytes(path, limit)
    if len(content) == limit:
        raise CommandError(EXIT_USAGE, f"{path} exceeds the limit of 1 MB.")
    encoding = "utf-8-sig"
    if content.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        encoding = "utf-32"
    elif content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        encoding = "utf-16"
    try:
        text = content.decode(encoding)
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        problem = "The text is not valid UTF-8"
    else:
        if "\0" not in text:
            return text
        line = text.count("\n", 0, text.index("\0")) + 1
        problem = "The text contains a NUL character"
    raise CommandError(EXIT_USAGE, f"{path}:{line}: {problem}. Save the file as UTF-8.")


def format_config_message(message: Mapping[str, Any], severity: str) -> str:
    """Format a message as compilers do, so that editors link to its line."""
    path = f"{message['path']}: " if message["path"] else ""
    return f"{message['file']}:{message['line']}: {severity}: {path}{message['message']}"


def print_config_change(console: Console, change: Mapping[str, Any]) -> None:
    """Print one change with its fields."""
    status = {"needs_approval": " (needs approval)", "deferred": " (deferred)"}.get(
        change["status"], ""
    )
    console.info(f"{CHANGE_SYMBOLS[change['action']]} {change['type']} {change['name']}{status}")
    for row in change["diff"]:
        console.info(format_config_field(row["field"], row["before"], row["after"]), indent=4)
    if change["note"]:
        console.info(change["note"], indent=4)
    if change["url"]:
        console.info(f"Review: {change['url']}", indent=4)


def format_config_field(field: str, before: str | None, after: str | None) -> str:
    """Format one row of a diff. Values that differ only in invisible characters are escaped."""
    if before is None:
        return f"+ {field}: {after}"
    if after is None:
        return f"- {field}: {before}"
    if not (before and after) or sanitize_log_line(before) == sanitize_log_line(after):
        before, after = json.dumps(before), json.dumps(after)
    return f"~ {field}: {before} -> {after}"


def print_config_summary(
    console: Console, changes: Sequence[Mapping[str, Any]], title: str, verbs: Sequence[str]
) -> None:
    """Print the number of changes of each kind."""
    if not changes:
        console.info("No changes. The configuration matches the files.")
        return
    outcomes = [row["action"] if row["status"] == "immediate" else row["status"] for row in changes]
    labels = dict(zip(CHANGE_SYMBOLS, verbs))
    waiting = {"needs_approval": "waiting for approval", "deferred": "deferred"}
    labels.update({status: label for status, label in waiting.items() if status in outcomes})
    counts = ", ".join(f"{outcomes.count(outcome)} {label}" for outcome, label in labels.items())
    console.info(f"{title}: {counts}.")
