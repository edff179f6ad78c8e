"""Telling a rerun from a new instruction, and skipping an outdated build."""

from __future__ import annotations

import argparse
import json
import re
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.errors import EXIT_FAILURE, EXIT_SUCCESS, EXIT_USAGE, CommandError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping


OUTDATED_BUILD = "outdated_build"


def skip_if_outdated(
    client: ApiClient, args: argparse.Namespace, command: Callable[[], int]
) -> int:
    """Run the command. With ``--no-downgrade``, an outdated or superseded build is no failure."""
    try:
        status = command()
        if not (args.no_downgrade and client.console.result.get("state") == "superseded"):
            return status
        reason = " ".join(client.console.result["reasons"][:1])
    except CommandError as error:
        if error.problem.get("code") != OUTDATED_BUILD:
            raise
        reason = error.message
    client.console.result.update(skipped=True, detail=reason)
    client.console.info(f"Skipping {args.environment} because of --no-downgrade. {reason}")
    return EXIT_SUCCESS


def get_build_status(client: ApiClient, args: argparse.Namespace, **query: str) -> Any:
    """Return what the environment's history says about a release. Empty before Gatehouse 0.6.0."""
    try:
        return client.get(
            f"{client.project_path}environments/{args.environment}/gate/build/", **query
        )
    except CommandError as error:
        if error.problem.get("status") != 404:
            raise
        if args.no_downgrade:
            raise CommandError(EXIT_USAGE, "--no-downgrade requires Gatehouse 0.6.0.") from error
        return {}


def check_not_outdated(client: ApiClient, version: str, args: argparse.Namespace) -> None:
    """Stop before any file is fetched or verified. The server checks again when the job starts."""
    if args.no_downgrade and (
        reason := get_build_status(client, args, release=version)["outdated"]
    ):
        raise CommandError(EXIT_FAILURE, reason, {"code": OUTDATED_BUILD})


def check_not_quarantined(status: Mapping[str, Any], version: str) -> None:
    """Fail a rerun for a deployed build that has been quarantined since."""
    if status.get("is_quarantined"):
        raise CommandError(
            EXIT_FAILURE,
            f"The deployed build {version} is quarantined. Roll back, or release other content.",
        )


def fingerprint_command(args: argparse.Namespace) -> str:
    """Identify the deployment command. It may contain secrets, so the hash is slow and short."""
    from hashlib import pbkdf2_hmac

    command = json.dumps(args.program).encode()
    return pbkdf2_hmac("sha256", command, args.project.encode(), 100_000, 4).hex()


def check_still_deployed(client: ApiClient, request: Mapping[str, Any]) -> bool:
    """Fail if another release has replaced that of a deployed request. Return False if it was retired."""
    environment = client.get(f"{client.project_path}environments/{request['environment']}/")
    is_running = any(
        row["change_request"] == request["number"] for row in environment["should_run"]
    )
    if not is_running and environment["release"] != request["release"]["version"]:
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{request['number']} was deployed, but {environment['release']} has replaced it. "
            "Submit a rollback to return to it.",
        )
    return is_running or not environment.get("may_apply_more")


def skip_deployed_request(
    client: ApiClient, request: Mapping[str, Any], args: argparse.Namespace
) -> int:
    """Succeed without deploying again, unless the environment or the command has changed since."""
    if not check_still_deployed(client, request):
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{request['number']} was deployed, but its artifacts were retired. To bring them "
            "back, add --redeploy.",
        )
    client.console.result["state"] = "deployed"
    query = {"release": request["release"]["version"], "command": fingerprint_command(args)}
    status = get_build_status(client, args, **query)
    check_not_quarantined(status, query["release"])
    if status.get("is_new_command"):
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{request['number']} was already deployed with another command, so this one was not "
            "run. Put all steps in one script, or add --redeploy to run it under a new change request.",
        )
    client.console.info(
        f"CR-{request['number']} is already deployed. The command was not run. To deploy again, "
        "add --redeploy."
    )
    return EXIT_SUCCESS


def list_ignored_options(request: Mapping[str, Any], args: argparse.Namespace) -> list[str]:
    """Return the given options that an existing change request does not reflect."""
    start = request.get("not_before")
    differs = {
        f"--{name}": getattr(args, name).strip() not in ("", request.get(name))
        for name in ("reason", "ticket", "incident")
    }
    differs["--not-before"] = bool(args.not_before) and not is_same_time(
        args.not_before, start or ""
    )
    differs["--commit"] = not request.get("commit", "").startswith(args.commit)
    differs["--when"] = bool(args.when) and not start
    differs["--change-kind"] = args.change_kind not in ("promotion", request.get("kind"))
    return [option for option, is_different in differs.items() if is_different]


def is_same_time(first: str, second: str) -> bool:
    """Compare two ISO 8601 times to the second."""
    from datetime import datetime

    def parse(text: str) -> datetime:  # Python 3.9 reads only the form that it writes
        text = re.sub(r"\.\d+", "", text.strip()).replace("Z", "+00:00")
        return datetime.fromisoformat(re.sub(r"([+-]\d\d)(\d\d)$", r"\1:\2", text))

    try:
        return parse(first) == parse(second)
    except ValueError:
        return False


def check_repeated_request(client: ApiClient, number: int, args: argparse.Namespace) -> None:
    """Accept a request for the running release only if it repeats one that was deployed."""
    version = args.release_version
    check_not_quarantined(get_build_status(client, args, release=version), version)
    message = f"{version} is already deployed to {args.environment}."
    if list_ignored_options({}, args):
        current = client.get(f"change-requests/{number}/")
        earlier = client.paginate(
            f"{client.project_path}change-requests/",
            release=current["release"]["version"],
            environment=current["environment"],
            state="deployed",
        )
        details = (client.get(f"change-requests/{row['number']}/") for row in earlier)
        ignored = list_ignored_options(current, args)
        if ignored and all(list_ignored_options(row, args) for row in details):
            raise CommandError(
                EXIT_FAILURE,
                f"{message} No request was created, so {', '.join(ignored)} had no effect. To "
                "deploy it again, add --redeploy.",
            )
    client.console.info(f"{message} To deploy it again, add --redeploy.")
