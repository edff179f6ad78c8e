"""The ``record-fix`` command."""

from __future__ import annotations

import argparse
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.arguments import parse_environment, require_non_empty
from integrations.cli.src.errors import EXIT_SUCCESS


def add_record_fix_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``record-fix``."""
    parser.add_argument("environment", type=parse_environment)
    for flag, help_text in {
        "--reason": "what you changed, and why",
        "--at": "time of the fix, such as 2027-01-10T03:10:00+01:00 (default: now)",
        "--artifact": "artifact that you changed, if the environment has several",
        "--digest": "digest of what you deployed",
        "--incident": "number or URL of the incident",
    }.items():
        parser.add_argument(
            flag, type=require_non_empty, required=flag == "--reason", help=help_text, metavar="…"
        )


def handle_record_fix(client: ApiClient, args: argparse.Namespace) -> int:
    """Record a fix that you made outside Gatehouse. Name what you deployed with --version."""
    names = ("reason", "artifact", "version", "digest", "incident")
    fields = {"fixed_at": args.at, **{name: getattr(args, name) for name in names}}
    path = f"{client.project_path}environments/{args.environment}/manual-fixes/"
    fix = client.post(path, {name: value for name, value in fields.items() if value})
    url = f"{client.url}/{path}{fix['id']}/"
    client.console.result = {**fix, "url": url}
    client.console.info(f"Recorded: {fix['description']}")
    if fix.get("resolution"):
        client.console.warn(fix["resolution"])
    client.console.info(url if fix["reviewed_at"] else f"Another person must review it: {url}")
    return EXIT_SUCCESS


def describe_manual_fixes(environment: dict[str, Any]) -> list[str]:
    return [f"Manual fix: {fix['description']}" for fix in environment.get("manual_fixes", ())]


def warn_about_manual_fixes(client: ApiClient, name: str) -> None:
    """A recorded fix does not change which state a rollback restores by default."""
    environment = client.get(f"{client.project_path}environments/{name}/")
    for line in describe_manual_fixes(environment):
        client.console.warn(
            f"{line} This rollback also undoes the deployment before it. To undo only the fix, use "
            f"--to CR-{environment['change_request']}."
        )
